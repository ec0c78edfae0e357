/**
 * Sets, changes, removes and lists quotas on the keys of all other clients, at any server, several calls at a time. It also writes below
 * nested prefixes of its own, to judge the words of a refusal. Where there are users, it makes some calls as one of them.
 */
import { Quotas } from "../../src/api/gen/quotas_pb.ts";
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { NOBODY, OPERATOR } from "../../src/core/kv/auth/model.ts";
import { errorText } from "../../src/core/kv/error.ts";
import type { Operation } from "../../src/core/kv/model.ts";
import type { Command } from "../../src/core/kv/operations/command.ts";
import type { Reply } from "../../src/core/kv/operations/reply.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { ApiClient, type Options, type Result } from "../api/client.ts";
import { levelIn } from "../checkers/levels.ts";
import { demandAnswer, show } from "../checkers/store/answers.ts";
import { demandDetail, QuotaChecker } from "../checkers/store/quotas.ts";
import { LOCK, type Replay, TENANT } from "../checkers/store/replay.ts";
import type { Right } from "../checkers/store/rights.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { beginsWith, withUse } from "../model/prefix-quotas.ts";
import { Violation } from "../observer.ts";
import { pick, range } from "../scenario/random.ts";
import { detailOfFullPrefix } from "./attempt.ts";
import { callKv } from "./kv-messages.ts";
import { firstValueOf } from "./tenant.ts";
import type { Tenants } from "./tenants.ts";
import { textBytes } from "./texts.ts";

const OWN = `${TENANT} q/`;
const OWN_KEYS = ["a/1", "a/2", "a", "b/1", "b/2"].map((name) => utf8Encode(OWN + name));
/** A tenant may read "tenant" at most, so it must not learn of "t". */
const OWN_PREFIXES = ["t", TENANT, OWN, `${OWN}a`, `${OWN}a/`, `${OWN}b/`].map((name) => utf8Encode(name));
/** Those of the workload, the holders, Kubernetes and the explorer. */
const OTHER_PREFIXES = ["k", "k1", LOCK, `${LOCK} queue`, "/", "/registry/pods/"].map((name) => utf8Encode(name));
/** The other clients are there for other checks, so their quotas are seldom tight. */
const TIGHT_CHANCE = { own: 0.6, other: 0.3 } as const;
const AMPLE_BYTES = 1_000_000;
const DEADLINE_MS = 2000;
/** The first level with quotas. */
const QUOTA_LEVEL = 14;

export type QuotaClientOptions = {
  readonly cluster: Cluster;
  readonly replay: Replay;
  readonly pauseMs: number;
  readonly tenants: Tenants | undefined;
  /** Selects the servers of another lineage, which it does not call. */
  readonly isOutsider?: (server: number) => boolean;
};

/** One call, as of its sending. */
type Visit = {
  readonly server: number;
  readonly api: ApiClient;
  readonly options: Options;
  /** The last slot that was decided, and the last that the server had applied. */
  readonly decided: number;
  readonly applied: number;
  /** The ids that the caller may have. */
  readonly callers: readonly number[];
  /** Demands that the caller had this right, since the call was served. */
  readonly demandRight: (what: string, slot: number, right: Right) => void;
};

/** A command that was sent. The log fills in `reply`. */
type Sent = { reply?: Reply; isRuledOut?: boolean };

export class QuotaClient {
  private readonly options: QuotaClientOptions;
  private readonly prng: Prng;
  private readonly api: ApiClient;
  private readonly checker: QuotaChecker;
  /** By a name that no two commands share. */
  private readonly sent = new Map<string, Sent>();
  private isStopped = false;

  constructor(options: QuotaClientOptions, prng: Prng) {
    this.options = options;
    this.prng = prng;
    this.api = new ApiClient(options.cluster).fromPort(30_002);
    this.checker = new QuotaChecker(options.replay);
    options.replay.onRan.push((_, command, reply) => this.ran(command, reply));
  }

  start(): void {
    const { api, prng } = this;
    const { cluster, pauseMs, isOutsider } = this.options;
    const calls = [this.set, this.set, this.remove, this.list, this.list, this.write, this.write, this.write];
    api.spawn(async () => {
      while (!this.isStopped) {
        const { index } = pick(prng, cluster.machines);
        if (isOutsider?.(index) !== true) {
          api.spawn(() => pick(prng, calls).call(this, this.visit(index)));
        }
        await api.sleep(nextInt(prng, 0, 2 * pauseMs + 1));
      }
    });
  }

  stop(): void {
    this.isStopped = true;
  }

  private visit(server: number): Visit {
    const { prng } = this;
    const { cluster, replay, tenants } = this.options;
    const options = { deadlineMs: DEADLINE_MS, ...(nextChance(prng, 0.1) && { cancelAfterMs: pick(prng, [1, 3, 50]) }) };
    const known = { server, decided: replay.slot, applied: cluster.server(server)?.store.appliedSlot ?? 0 };
    if (tenants === undefined || nextChance(prng, 0.5)) {
      return { ...known, options, api: this.api, callers: [OPERATOR], demandRight: () => {} };
    }
    const asking = tenants.asking(server, pick(prng, tenants.newestProofs));
    return {
      ...known,
      options: { ...options, token: asking.proof?.token },
      api: tenants.api,
      callers: asking.proof?.users.map(({ id }) => id) ?? [NOBODY],
      demandRight: (what, slot, right) => tenants.rights.allowed(what, asking, { slot }, right),
    };
  }

  private async set({ server, api, options, decided }: Visit): Promise<void> {
    const { prng } = this;
    const { cluster, replay } = this.options;
    const whose = pick(prng, ["own", "other"] as const);
    const prefix = pick(prng, whose === "own" ? OWN_PREFIXES : OTHER_PREFIXES);
    const usedBytes = withUse([{ prefix, limitBytes: 0 }], replay.model.pairs)[0]?.usedBytes ?? 0;
    let limitBytes = nextChance(prng, TIGHT_CHANCE[whose]) ? Math.max(0, usedBytes + nextInt(prng, -100, 300)) : AMPLE_BYTES;
    while (this.sent.has(nameOfSet(prefix, limitBytes))) {
      limitBytes++;
    }
    const call = () => api.call(server, Quotas.method.set, { prefix, limitBytes: BigInt(limitBytes) }, options);
    const { result } = await this.send(server, nameOfSet(prefix, limitBytes), call);
    if (!result.ok && result.status === GRPC_STATUS.FAILED_PRECONDITION) {
      const level = levelIn(cluster.protocol.history, decided + 1);
      if (level >= QUOTA_LEVEL || !result.text.includes("synod upgrade finish")) {
        throw new Violation("quotas", `n${server + 1} refuses a quota at level ${level}: ${result.text}`);
      }
      this.note("refused below level 14");
    } else if (!result.ok && result.text === errorText("permission-denied")) {
      this.note("set denied");
    }
  }

  private async remove({ server, api, options, decided, demandRight }: Visit): Promise<void> {
    const { prng } = this;
    const existing = this.options.replay.model.prefixQuotas.limits.map(({ prefix }) => prefix);
    const prefix = pick(prng, [...existing, pick(prng, OWN_PREFIXES)]);
    const result = await api.call(server, Quotas.method.remove, { prefix }, options);
    if (result.ok) {
      demandRight("takes up the removal of a quota", decided, (users, id) => users.isRoot(id));
      this.checker.removed(server, decided, prefix, result.response.removed);
      this.note(result.response.removed ? "removed" : "none to remove");
    }
  }

  private async list({ server, api, options, decided, applied, callers, demandRight }: Visit): Promise<void> {
    const { prng } = this;
    const sometimes = (): Uint8Array => (nextChance(prng, 0.3) ? pick(prng, [...OWN_PREFIXES, ...OTHER_PREFIXES]) : EMPTY_BYTES);
    const request = { prefix: sometimes(), from: sometimes() };
    const result = await api.call(server, Quotas.method.list, request, options);
    if (result.ok) {
      const { mayBeOld, quotas } = result.response;
      const slot = mayBeOld ? applied : decided;
      const plain = quotas.map(({ prefix, ...one }) => ({ prefix, limitBytes: Number(one.limitBytes), usedBytes: Number(one.usedBytes) }));
      demandRight("lists quotas", slot, () => true);
      this.checker.listed({ server, slot, callers, ...request }, plain);
      this.note(mayBeOld ? "listed without a quorum" : "listed");
    }
  }

  /** A put, alone or with writes of other keys, which other quotas may cover. */
  private async write({ server, api, options }: Visit): Promise<void> {
    const { prng } = this;
    const { cluster, replay } = this.options;
    const label = `${OWN}${cluster.engine.now}.${this.sent.size}`;
    const key = pick(prng, OWN_KEYS);
    const put = { kind: "put", key, value: textBytes(label, pick(prng, [0, 100, 300])) } as const;
    const others = range(nextInt(prng, 0, 3)).map(() => pick(prng, OWN_KEYS));
    const more = [...new Set(others).difference(new Set([key]))].map(
      (other): Operation => (nextChance(prng, 0.4) ? { ...put, key: other } : { kind: "deleteRange", key: other }),
    );
    const operation: Operation = more.length === 0 ? put : { kind: "txn", compares: [], success: [put, ...more], failure: [] };
    const { result, reply } = await this.send(server, label, () => callKv(api, server, { operation }, options));
    if (result.ok) {
      return demandAnswer(replay, { operation, client: 0, server, start: 0, result: result.response });
    }
    const detail = detailOfFullPrefix(result.trailers);
    if (detail !== undefined) {
      demandDetail(server, detail, reply?.kind === "error" ? reply.error : undefined);
      this.note(detail.includes('"') ? "prefix named" : "prefix withheld");
    }
  }

  /** An acknowledged command has taken effect, and one that was said not to be applied never does. */
  private async send<Response>(server: number, name: string, call: () => Promise<Result<Response>>) {
    const sent: Sent = {};
    this.sent.set(name, sent);
    const result = await call();
    const { reply } = sent;
    const hasEffect = reply !== undefined && reply.kind !== "error";
    sent.isRuledOut = !result.ok && result.outcome === "not-applied";
    if (result.ok ? !hasEffect : sent.isRuledOut && hasEffect) {
      throw new Violation("quotas", `n${server + 1} answers ${name} with "${result.ok ? "ok" : result.text}"; the log says ${show(reply)}`);
    }
    return { result, reply };
  }

  private ran(command: Command, reply: Reply): void {
    const isSet = command.kind === "setPrefixQuota" && command.limitBytes !== undefined;
    const name = isSet ? nameOfSet(command.prefix, command.limitBytes) : (firstValueOf(command) ?? "");
    const sent = this.sent.get(name);
    if (sent === undefined ? isSet : sent.reply !== undefined || (sent.isRuledOut === true && reply.kind !== "error")) {
      throw new Violation(
        "quotas",
        `${name} runs in slot ${this.options.replay.slot}, although it was refused, has run, or was never sent`,
      );
    }
    if (sent !== undefined) {
      sent.reply = reply;
    }
    if (isSet && reply.kind === "quotaSet") {
      const around = this.options.replay.model.prefixQuotas.limits.filter(({ prefix }) => beginsWith(command.prefix, prefix));
      this.note(around.length > 1 ? "set inside another" : "set");
    } else if (reply.kind === "error" && reply.error.kind === "prefix-full") {
      this.note(sent === undefined ? `${command.kind} of another client refused` : `${command.kind} refused`);
    }
  }

  private note(what: string): void {
    this.options.cluster.tally.add(`quotas: ${what}`);
  }
}

function nameOfSet(prefix: Uint8Array, limitBytes: number | undefined): string {
  return `the quota of ${limitBytes} bytes on ${show(prefix)}`;
}
