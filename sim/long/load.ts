/** The quiet load of a long seed: a put or two a minute, short watches, and leases, sessions and tokens that their clients abandon. */
import { Auth, KV, Lease, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import { nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import { MILLIS_A_SECOND } from "../../src/base/time.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { ApiClient, PLAIN_CALLER, type Result } from "../api/client.ts";
import { pick, range } from "../scenario/random.ts";
import { DAY, HOUR, MINUTE, PUT_EVERY_MS, TICK_MS } from "./plan.ts";
import { ROOT, type Stage } from "./stage.ts";

export const KEYS = range(10).map((number) => utf8Encode(`key/${number}`));
/** No election takes longer. */
export const ELECTION_MS = 15 * TICK_MS;
/** The mean pause between two of a kind: watches, leases, sessions, logins. */
const RARE_EVERY_MS = 30 * MINUTE;
const WATCH_MS = 5 * MINUTE;
const CALL = { deadlineMs: ELECTION_MS };

/** A call that creates something. Without an answer it may have done so at any time up to `endedAt`. */
export type Creation = { readonly askedAt: number; endedAt: number; isAnswered: boolean };
export type Grant = Creation & { readonly id: bigint; readonly ttlMs: number; readonly server: number };

export class Load {
  readonly sessions: Creation[] = [];
  readonly logins: Creation[] = [];
  readonly grants: Grant[] = [];
  private readonly stage: Stage;
  private readonly prng: Prng;

  constructor(stage: Stage) {
    this.stage = stage;
    this.prng = splitPrng(stage.prng);
  }

  start(): void {
    this.repeat(PUT_EVERY_MS, (server) => this.put(server));
    this.repeat(RARE_EVERY_MS, (server) => this.watch(server));
    this.repeat(RARE_EVERY_MS, (server) => this.grant(server));
    this.repeat(RARE_EVERY_MS, (server) => this.register(server));
    this.repeat(RARE_EVERY_MS, (server) => this.logIn(server));
  }

  private repeat(meanMs: number, work: (server: number) => Promise<void>): void {
    const { api } = this.stage;
    api.spawn(async () => {
      for (;;) {
        await api.sleep(nextInt(this.prng, (2 * meanMs) / 3, (4 * meanMs) / 3));
        const members = this.stage.members(TICK_MS);
        if (members.length > 0) {
          await work(pick(this.prng, members).index);
        }
      }
    });
  }

  private async put(server: number): Promise<void> {
    const { stage } = this;
    const askedAt = stage.now;
    const result = await stage.api.call(server, KV.method.put, { key: pick(this.prng, KEYS), value: utf8Encode(`${askedAt}`) }, CALL);
    const isExcused = askedAt < stage.lossAt + ELECTION_MS;
    stage.demand("the cluster serves", result.ok || isExcused, () => `n${server + 1} fails a put: ${result.ok || result.text}`);
  }

  private async watch(server: number): Promise<void> {
    const { api } = this.stage;
    const stream = api.open(server, Watch.method.watch, { onMessage: () => {}, onEnd: () => {} });
    stream.send({ requestUnion: { case: "createRequest", value: { key: pick(this.prng, KEYS) } } });
    await api.sleep(WATCH_MS);
    stream.cancel();
  }

  private async grant(server: number): Promise<void> {
    const { api } = this.stage;
    const ttlSeconds = nextInt(this.prng, HOUR / MILLIS_A_SECOND, DAY / MILLIS_A_SECOND);
    const id = BigInt(this.grants.length + 1);
    const grant = { ...this.begin(), id, ttlMs: ttlSeconds * MILLIS_A_SECOND, server };
    this.grants.push(grant);
    this.end(grant, await api.call(server, Lease.method.leaseGrant, { ID: id, TTL: BigInt(ttlSeconds) }, CALL));
    await api.call(server, KV.method.put, { key: utf8Encode(`leased/${id}`), lease: id }, CALL);
  }

  private async register(server: number): Promise<void> {
    const session = this.begin();
    this.sessions.push(session);
    this.end(session, await this.stage.api.call(server, KeyValueStore.method.registerSession, {}, CALL));
  }

  /** The token is used once, right after the login. */
  private async logIn(server: number): Promise<void> {
    const api = new ApiClient(this.stage.cluster, PLAIN_CALLER);
    const login = this.begin();
    this.logins.push(login);
    const result = await api.call(server, Auth.method.authenticate, ROOT, CALL);
    if (result.ok) {
      await api.call(server, KV.method.range, { key: pick(this.prng, KEYS) }, { ...CALL, token: result.response.token });
    }
    this.end(login, result);
  }

  private begin(): Creation {
    return { askedAt: this.stage.now, endedAt: Number.POSITIVE_INFINITY, isAnswered: false };
  }

  private end(creation: Creation, { ok }: Result<unknown>): void {
    creation.endedAt = this.stage.now + (ok ? 0 : ELECTION_MS);
    creation.isAnswered = ok;
  }
}
