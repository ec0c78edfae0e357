/**
 * Callers without the secret, in a cluster that was founded with a root password. Whatever the runbooks do, no server serves a stranger or
 * a token from before a restore, and root's password stays valid (docs/reference/access.md).
 */

import { Auth, KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { errorText } from "../../src/core/kv/error.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { ApiClient, PLAIN_CALLER } from "../api/client.ts";
import { simPasswordHash } from "../engine/crypto.ts";
import { Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import type { UsersScenario } from "../scenario/scenario.ts";
import type { Site } from "./site.ts";
import { KEYS } from "./visitors.ts";

const ROOT = { name: "root", password: "sesame" };
const DEADLINE_MS = 1000;
const PAUSE_MS_MAX = 300;
/** A wrong password, or users that are off. */
const LOGIN_REFUSED: readonly number[] = [GRPC_STATUS.INVALID_ARGUMENT, GRPC_STATUS.FAILED_PRECONDITION];

export class UserVisitors {
  private readonly site: Site;
  private readonly api: ApiClient;
  /** Each with the era of the history in which it was answered. */
  private readonly logins: { readonly token: string; readonly era: number }[] = [];

  constructor(site: Site) {
    this.site = site;
    this.api = new ApiClient(site.cluster, PLAIN_CALLER);
  }

  /** Call it before the founding. They go on until the run ends. */
  start({ withPassword }: UsersScenario, prng: Prng): void {
    const { api } = this;
    const { machines } = this.site.cluster;
    for (const machine of machines) {
      machine.clock.synchronizeWall(); // signed tokens need that
      machine.rootPasswordHash = withPassword.includes(machine.index) ? utf8Encode(simPasswordHash(ROOT.password)) : undefined;
    }
    api.spawn(async () => {
      for (;;) {
        await api.sleep(nextInt(prng, 1, PAUSE_MS_MAX));
        const { index } = pick(prng, machines);
        api.spawn(() => (nextChance(prng, 0.1) ? this.logIn(index) : this.read(index, prng)));
      }
    });
  }

  private async logIn(server: number): Promise<void> {
    const result = await this.api.call(server, Auth.method.authenticate, ROOT, { deadlineMs: DEADLINE_MS });
    if (result.ok) {
      this.logins.push({ token: result.response.token, era: this.site.visitors.history.era });
      this.site.cluster.tally.add("operator: login");
    } else if (LOGIN_REFUSED.includes(result.status)) {
      throw new Violation("rights", `n${server + 1} refuses root's login: ${result.text}`);
    }
  }

  private async read(server: number, prng: Prng): Promise<void> {
    const login = this.logins.length > 0 && nextChance(prng, 0.5) ? pick(prng, this.logins) : undefined;
    const isValid = login?.era === this.site.visitors.history.era;
    const request = { key: utf8Encode(KEYS[0]), serializable: nextChance(prng, 0.7) };
    const result = await this.api.call(server, KV.method.range, request, { deadlineMs: DEADLINE_MS, token: login?.token });
    if (result.ok && !isValid) {
      throw new Violation("rights", `n${server + 1} answers a read ${login ? "with a token of the former cluster" : "without a login"}`);
    }
    if (result.ok || result.text === errorText("user-empty")) {
      this.site.cluster.tally.add(`operator: ${result.ok ? "read by a token" : "stranger refused"}`);
    }
  }
}
