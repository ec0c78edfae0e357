/**
 * Measures one row for one or more systems in turns. Clusters are new for each row, so that no row depends on those before it. Throws where a
 * system did not do what it was asked: a wrong answer is never a result.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Servers } from "../test/support/stores.js";
import { cpuMicros, residentBytes } from "../test/support/usage.js";
import type { Fault, Job, Outcome, Reply } from "./load/job.js";
import type { Row } from "./rows.js";
import { turns } from "./statistics.js";
import { type System, start, type View, viewOf } from "./systems.js";

/** The number of rounds, and their durations in milliseconds. */
export type Pace = {
  readonly rounds: number;
  /** Before the first turn, once for each cluster: until its code is compiled. */
  readonly firstWarmUpMs: number;
  /** Before each turn. */
  readonly warmUpMs: number;
  readonly measureMs: number;
  readonly idleMs: number;
  readonly faultMs: number;
};

/** The figures of one turn; the row's kind decides which there are. */
export type Figures = {
  readonly perSecond?: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly gapMs?: number;
  /** Percent of one core, as the mean of all servers. */
  readonly cpuPercent?: number;
  readonly residentMiB?: number;
  /** CPU time per call: of the coordinator, of a follower (the mean), of the load generator. */
  readonly coordinatorMicros?: number;
  readonly followerMicros?: number;
  readonly clientMicros?: number;
};

/** The running servers of a system. */
type Cluster = { readonly system: System; readonly servers: Servers };

const ATTEMPTS_MAX = 3;
/** Fewer than for a load, because each turn needs a new cluster. */
const FAULT_ROUNDS = 3;
const WARM_VALUE_BYTES = 256;
/** How long a new cluster is left alone before its idle time counts. */
const SETTLE_MS = 5000;

export class Contest {
  private readonly generator: ChildProcess = fork(fileURLToPath(new URL("load/generator.js", import.meta.url)));
  private readonly pace: Pace;
  /** Turns that had to be taken again, in words. */
  readonly repeated: string[] = [];

  constructor(pace: Pace) {
    this.pace = pace;
  }

  close(): void {
    this.generator.disconnect();
  }

  /** The figures of each system, round by round. */
  async measure(row: Row, systems: readonly System[]): Promise<Figures[][]> {
    const { kind } = row;
    if (kind === "idle") {
      return await this.withClusters(row, systems, (clusters) => this.idle(clusters));
    }
    if (kind === "load") {
      return await this.withClusters(row, systems, (clusters) => this.inTurns(clusters, (cluster) => this.load(row, cluster)));
    }
    const trial = (system: System) => this.withClusters(row, [system], ([cluster]) => this.disturb(row, kind, cluster as Cluster));
    return await this.inTurns(systems, trial, FAULT_ROUNDS);
  }

  private async inTurns<Side>(
    sides: readonly Side[],
    measure: (side: Side) => Promise<Figures>,
    rounds = this.pace.rounds,
  ): Promise<Figures[][]> {
    const figures: Figures[][] = sides.map(() => []);
    for (let round = 0; round < rounds; round++) {
      for (const side of turns(sides.length, round)) {
        figures[side]?.push(await measure(sides[side] as Side));
      }
    }
    return figures;
  }

  private async withClusters<T>(row: Row, systems: readonly System[], use: (clusters: readonly Cluster[]) => Promise<T>): Promise<T> {
    const clusters: Cluster[] = [];
    try {
      for (const system of systems) {
        clusters.push({ system, servers: await start(system, row.servers) });
        await system.prepare?.((clusters.at(-1) as Cluster).servers);
      }
      for (const cluster of clusters) {
        await this.again(`${row.name}: warming up ${cluster.system.name}`, () => this.warmUp(row, cluster));
      }
      return await use(clusters);
    } finally {
      await Promise.all(clusters.map((cluster) => cluster.servers.close()));
    }
  }

  /** Writes every key of the row, and gives the runtime time to compile the servers' code. */
  private async warmUp(row: Row, cluster: Cluster): Promise<void> {
    const { keys, valueBytes, work } = row.load;
    const job = {
      ...baseJob(cluster, await viewOf(cluster.servers)),
      connections: 16,
      streams: 16,
      keys,
      valueBytes: WARM_VALUE_BYTES,
      putShare: 0.5,
    };
    await this.run({ ...job, measureMs: 0 });
    await this.run({ ...job, ...(work === undefined ? {} : row.load), measureMs: this.pace.firstWarmUpMs });
    if (valueBytes !== WARM_VALUE_BYTES) {
      await this.run({ ...job, valueBytes, measureMs: 0 });
    }
  }

  private async load(row: Row, cluster: Cluster): Promise<Figures> {
    return await this.again(`${row.name}: ${cluster.system.name}`, async () => {
      const before = await viewOf(cluster.servers);
      const [coordinator, follower] = before.servers;
      const target = row.toFollower ? follower : coordinator;
      const { warmUpMs, measureMs } = this.pace;
      const ports = target === undefined ? [] : [target.port];
      const outcome = await this.run({ ...baseJob(cluster, before), ...row.load, ports, warmUpMs, measureMs });
      const after = await viewOf(cluster.servers);
      if (after.servers[0]?.pid !== coordinator?.pid) {
        throw new Error("the coordinator changed during the turn");
      }
      if (after.revision - before.revision !== outcome.puts) {
        throw new Error(`${outcome.puts} puts were acknowledged, and the revision rose by ${after.revision - before.revision}`);
      }
      return loadFigures(outcome);
    });
  }

  private async disturb(row: Row, signal: Fault, cluster: Cluster): Promise<Figures> {
    const before = await viewOf(cluster.servers);
    const coordinator = await cluster.servers.leader();
    cluster.servers.cluster.server(coordinator).mayEnd(true);
    const ports = before.servers.map((server) => server.port);
    const fault = { pid: before.servers[0]?.pid as number, signal };
    const measureMs = this.pace.faultMs;
    const outcome = await this.run({ ...baseJob(cluster, before), ...row.load, ports, pids: [], warmUpMs: 1000, measureMs, fault });
    await cluster.servers.kill(coordinator);
    const after = await viewOf(cluster.servers);
    if (after.revision - before.revision < outcome.puts) {
      throw new Error(
        `${cluster.system.name} lost writes: ${outcome.puts} acknowledged, the revision rose by ${after.revision - before.revision}`,
      );
    }
    return { gapMs: outcome.gapMs };
  }

  /** All clusters at the same time: they hardly disturb each other. */
  private async idle(clusters: readonly Cluster[]): Promise<Figures[][]> {
    await sleep(SETTLE_MS);
    const pids = await Promise.all(clusters.map(async (cluster) => (await viewOf(cluster.servers)).servers.map((server) => server.pid)));
    const figures: Figures[][] = clusters.map(() => []);
    for (let round = 0; round < this.pace.rounds; round++) {
      const from = performance.now();
      const before = pids.map((each) => sum(each.map(cpuMicros)));
      await sleep(this.pace.idleMs);
      const micros = (performance.now() - from) * 1000;
      for (const [side, each] of pids.entries()) {
        const used = sum(each.map(cpuMicros)) - (before[side] ?? 0);
        const residentMiB = sum(each.map(residentBytes)) / each.length / 2 ** 20;
        figures[side]?.push({ cpuPercent: (100 * used) / micros / each.length, residentMiB });
      }
    }
    return figures;
  }

  /** A busy machine can cost a cluster its coordinator, and calls with it: such a turn is taken again, and the results say so. */
  private async again<T>(what: string, measure: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await measure();
      } catch (error) {
        const text = `${what}: ${(error as Error).message}`;
        if (attempt === ATTEMPTS_MAX) {
          throw new Error(text, { cause: error });
        }
        this.repeated.push(text);
        console.error(`  once more, since ${text}`);
        await sleep(1000);
      }
    }
  }

  private async run(job: Job): Promise<Outcome> {
    this.generator.send(job);
    const [reply] = (await once(this.generator, "message")) as [Reply];
    if ("error" in reply) {
      throw new Error(reply.error);
    }
    return reply.outcome;
  }
}

function baseJob(cluster: Cluster, view: View): Pick<Job, "api" | "isEncrypted" | "token" | "ports" | "pids" | "warmUpMs"> {
  return {
    ...cluster.system.protocol,
    token: cluster.servers.token,
    ports: view.servers.slice(0, 1).map((server) => server.port),
    pids: view.servers.map((server) => server.pid),
    warmUpMs: 0,
  };
}

function loadFigures({ calls, seconds, p50Ms, p99Ms, cpuMicros: cpu, ownCpuMicros }: Outcome): Figures {
  const [coordinator = 0, ...followers] = cpu;
  return {
    perSecond: calls / seconds,
    p50Ms,
    p99Ms,
    coordinatorMicros: coordinator / calls,
    followerMicros: sum(followers) / followers.length / calls,
    clientMicros: ownCpuMicros / calls,
  };
}

const sum = (figures: readonly number[]): number => figures.reduce((total, figure) => total + figure, 0);
