/** All that the clients of one seed share: the cluster and its operator, the truth, and the verdicts. Times are milliseconds of true time. */
import { type Prng, seedPrng, splitPrng } from "../../../src/base/prng.ts";
import { TraceHash } from "../../checkers/trace-hash.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { Nemesis } from "../../cluster/nemesis.ts";
import { Engine, MICROS_A_MILLI } from "../../engine/engine.ts";
import { Tally } from "../../engine/tally.ts";
import type { Observer } from "../../observer.ts";
import { Site } from "../../operator/site.ts";
import type { Fault } from "../../scenario/faults.ts";
import { only } from "../../scenario/policies.ts";
import { range } from "../../scenario/random.ts";
import { PLAIN_SETTINGS, PLAIN_SPEEDS } from "../../shrink/simpler.ts";
import { drawPlan, isAmong, type Plan, RUNBOOKS, SERVERS, type Trouble } from "../plan.ts";
import type { ClientPromise } from "../promises.ts";
import { History } from "./history.ts";
import { Jobs } from "./jobs.ts";
import { Network } from "./network.ts";

/** Few, so that the trouble `evict` needs few calls. */
export const SESSIONS_MAX = 40;
/** For the trouble `full`. Without a backlog, the programs fill less than half of it. */
export const SMALL_QUOTA_BYTES = 256 * 1024;

export class Stage {
  readonly prng: Prng;
  readonly plan: Plan;
  /** What has the small quota, if the plan has the trouble `full`: the whole store, or the prefix of the clients' keys. */
  readonly small: "store" | "prefix" | undefined;
  readonly cluster: Cluster;
  readonly site: Site;
  readonly history: History;
  readonly jobs: Jobs;
  readonly network: Network;
  readonly trace = new TraceHash();
  readonly lines: string[] = [];
  /** The first breach of each promise. */
  readonly broken = new Map<string, string>();
  /** Those of the plan, and the operator's work for as long as it really takes. */
  readonly troubles: Trouble[];
  /** The leases that the operator has revoked, or taken a key from. */
  readonly revoked = new Set<string>();
  /** Checks that need the whole history. */
  readonly atEnd: Array<() => void> = [];
  private numbers = 0;

  constructor(seed: number, drain: () => Promise<void>) {
    this.prng = seedPrng(seed ^ 0xc11e);
    this.plan = drawPlan(splitPrng(this.prng), seed);
    const { tokens, troubles } = this.plan;
    this.small = troubles.some(({ kind }) => kind === "full") ? (seed % 2 === 1 ? "prefix" : "store") : undefined;
    this.troubles = troubles.filter(({ kind }) => !isAmong(RUNBOOKS, kind));
    const scenario = {
      ...{ servers: SERVERS, spares: 0, speeds: PLAIN_SPEEDS, policies: only("majority"), faults: troubles.flatMap(faultsOf), held: [] },
      settings: { ...PLAIN_SETTINGS, sessionsMax: SESSIONS_MAX, removeAfterMs: 3 * PLAIN_SETTINGS.grantMs },
      ...(tokens && { users: { ...tokens, withPassword: range(SERVERS) } }),
    };
    const engine = new Engine(drain);
    this.cluster = new Cluster(scenario, splitPrng(this.prng), {
      world: { engine, tally: new Tally() },
      observers: [this.trace, this.observer()],
      isOutsider: () => true,
      isRemoved: (index) => this.site.removed.has(index),
      config: { auditLog: null, ...(this.small === "store" && { quotaBytes: SMALL_QUOTA_BYTES }) },
    });
    this.site = new Site(this.cluster, scenario, { runbooks: [], beginMs: 1, probe: "/readyz" }, splitPrng(this.prng));
    this.history = new History(this.cluster);
    this.jobs = new Jobs(this.history);
    this.network = new Network(this.cluster, this.plan, splitPrng(this.prng));
    engine.beforeEvent = () => this.history.update();
    new Nemesis(this.cluster, scenario);
  }

  get now(): number {
    return this.cluster.engine.now / MICROS_A_MILLI;
  }

  /** A full store does not count, because the clients must end that trouble themselves. */
  get troublesEndAt(): number {
    return Math.max(...this.troubles.filter(({ kind }) => kind !== "full").map(({ at, forMs }) => at + forMs));
  }

  /** A higher number each time. */
  unique(): number {
    return ++this.numbers;
  }

  say(text: string): void {
    const line = `${this.now.toFixed(1)} ${text}`;
    this.lines.push(line);
    this.trace.add(line);
  }

  /** The run goes on after a breach, so that one fault does not hide another. */
  demand(promise: ClientPromise, holds: boolean, what: string): void {
    this.cluster.tally.add(promise);
    if (!holds && !this.broken.has(promise)) {
      this.broken.set(promise, `at ${Math.round(this.now)} ms, ${what}`);
      this.say(`BROKEN: ${promise}: ${what}`);
    }
  }

  /** Counts the time of `work` as a trouble of all. */
  async during(kind: Trouble["kind"], work: () => Promise<void>): Promise<void> {
    const trouble = { kind, at: this.now, forMs: Number.POSITIVE_INFINITY };
    this.troubles.push(trouble);
    await work();
    trouble.forMs = this.now - trouble.at;
    this.say(`${kind} is done`);
  }

  private observer(): Observer {
    return {
      ended: (_at, server) => this.network.onDeath(server),
      operated: (_at, text) => this.say(text),
      stepped: (_at, _server, _event, effects) => {
        for (const effect of effects) {
          if (effect.kind === "apply" && effect.batch.kind === "commands") {
            this.history.noteExpiries(effect.batch.payload);
          }
        }
      },
    };
  }
}

function faultsOf({ kind, at, forMs, server = 0, byMs = 0 }: Trouble): readonly Fault[] {
  const others = range(SERVERS).filter((other) => other !== server);
  switch (kind) {
    case "kill":
    case "stop":
    case "stall":
      return [{ kind, at, forMs, server }];
    case "freeze":
      return [{ kind: "pause", at, forMs, server }];
    case "cut":
      return [{ kind: "split", at, forMs, groups: [[server], others] }];
    case "lag":
      return [{ kind: "delay", at, forMs, links: { from: others, to: [server] }, byMs }];
    case "outage":
      return [{ kind: "power", at, forMs, servers: range(SERVERS) }];
    default:
      return [];
  }
}
