/**
 * Measures one row for one or more systems in turns. Rows of load share warm clusters, which are emptied between them; other rows get new
 * ones. Throws where a system did not do what it was asked: a wrong answer is never a result.
 */

import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { nextU32, type Prng, seedPrng } from "../../src/base/prng.ts";
import type { Servers } from "../../test/support/stores.ts";
import { cpuMeter, cpuMicros, privateBytes, residentBytes, threadMicros } from "../../test/support/usage.ts";
import { type Job, type Order, type Outcome, outcomesOf, type Reply } from "../common/load/job.ts";
import { randomTurns, turns } from "../common/statistics.ts";
import { empty, inProduction, type Protocol, type System, start, type View, viewOf } from "../common/systems.ts";
import { underApiServers } from "./api-server.ts";
import { type Counts, count, countable } from "./counts.ts";
import type { Figures } from "./figures.ts";
import { fill, restart } from "./restart.ts";
import type { Row } from "./rows.ts";

/** The number of rounds, and their durations in milliseconds. */
export type Pace = {
  readonly rounds: number;
  /**
   * How long a shared cluster is idle at first. A server shrinks its heap in its first quiet seconds, which drops some compiled code.
   * That must not come after the warm-up of one cluster, and before that of another.
   */
  readonly settleMs: number;
  /** Once for each shared cluster, under mixed loads: until its code is compiled. */
  readonly clusterWarmUpMs: number;
  /** Before the first turn of a row, under that row's load. */
  readonly firstWarmUpMs: number;
  /** Of the order of the turns, and of the calls. */
  readonly seed: number;
  /** The measured time of each system in a round of load. */
  readonly measureMs: number;
  /** The same for a production row, which needs more calls than a second has. */
  readonly productionMs: number;
  /** A paced one goes on for at least this many calls, so that its p99 is more than its few slowest. */
  readonly pacedCallsMin?: number;
  /** The time in which messages, timers, syncs and wake-ups are counted. */
  readonly countMs: number;
  /** How long a cluster is idle before its CPU time counts, and one round of that. */
  readonly ageMs: number;
  readonly idleMs: number;
  /** The time that counts beside an API server at rest. It first rests twice as long. Default: `ageMs`. */
  readonly restMs?: number;
  readonly faultMs: number;
};

/** The figures of each system, round by round, and its counts for a call or for a second of idling. */
export type Measured = { readonly figures: ReadonlyArray<readonly Figures[]>; readonly counts?: readonly Counts[] };

/** The running servers of a system. */
type Cluster = { readonly system: System; readonly protocol: Protocol; readonly servers: Servers };

type UntimedJob = Omit<Job, "measureMs">;

const ATTEMPTS_MAX = 3;
const WARM_UP_TURN_MS = 1000;
/** A machine's speed changes from second to second. Turns this short let all systems of a round meet the same changes. */
const SHORT_TURN_MS = 300;
/** Before each turn. etcd commits its database up to 100 ms after a write, so a turn inherits as much of that work as it leaves. */
const TURN_WARM_UP_MS = 100;
/** Before a turn at saturation, in which the queues must fill. */
const LONG_TURN_WARM_UP_MS = 200;
/** etcd is compiled ahead and runs at its full rate at once, so it gets only this part of each warm-up. */
const ETCD_WARM_UP_SHARE = 1 / 4;
/** Code that runs once for each batch gets hot only where batches are small. That takes longest, so it has most of the warm-up. */
const LONE_SHARE = 0.8;
const MIXED = { connections: 16, streams: 16, keys: 1, valueBytes: 256, putShare: 0.5 } as const;
/** The time that a server gets after a load, to write its snapshot and shrink its heap. */
const REST_MS = 15_000;
/** A store with fewer keys has nothing to tidy up. */
const MANY_KEYS = 10_000;

export class Contest {
  private readonly generator: ChildProcess = fork(join(import.meta.dirname, "../common/load/generator.ts"));
  private readonly pace: Pace;
  private readonly jobs = new Map<number, (reply: Reply) => void>();
  private readonly prng: Prng;
  private jobsSent = 0;
  /** The clusters that the rows of load share. */
  private warm: readonly Cluster[] = [];
  private warmKind: Row["kind"] = "load";
  /** Rounds that had to be taken again, in words. */
  readonly repeated: string[] = [];

  constructor(pace: Pace) {
    this.pace = pace;
    this.prng = seedPrng(pace.seed);
    this.generator.on("message", (reply: Reply) => this.jobs.get(reply.id)?.(reply));
  }

  async close(): Promise<void> {
    await this.endWarm();
    this.generator.disconnect();
  }

  async measure(row: Row, systems: readonly System[]): Promise<Measured> {
    const { kind } = row;
    if (kind !== this.warmKind || systems.some((system, side) => this.warm[side]?.system !== system)) {
      await this.endWarm();
    }
    switch (kind) {
      case "idle":
        return await this.withClusters(row, systems, (clusters) => this.idle(clusters));
      case "restart":
        return { figures: await this.withClusters(row, systems, (clusters) => this.restarts(row, clusters)) };
      case "production":
      case "load":
        this.warmKind = kind;
        return await (kind === "load" ? this.loads(row, systems) : this.production(row, systems)).catch(async (error: Error) => {
          await this.endWarm();
          throw error;
        });
      case "api-server":
        return { figures: await this.apiServers(row, systems) };
      case "kill":
        return {
          figures: await this.inTurns(row, systems, (system) =>
            this.withClusters(row, [system], ([cluster]) => this.disturb(row, cluster as Cluster)),
          ),
        };
    }
  }

  private async inTurns<Side>(row: Row, sides: readonly Side[], measure: (side: Side) => Promise<Figures>): Promise<Figures[][]> {
    const figures: Figures[][] = sides.map(() => []);
    for (const side of this.roundsOf(row, sides.length).flat()) {
      figures[side]?.push(await measure(sides[side] as Side));
    }
    return figures;
  }

  /** The order of the sides in each round. */
  private roundsOf(row: Row, sides: number): number[][] {
    return Array.from({ length: roundCount(row, this.pace) }, (_, round) => turns(sides, round));
  }

  private async apiServers(row: Row, systems: readonly System[]): Promise<Figures[][]> {
    const figures: Figures[][] = systems.map(() => []);
    for (const order of this.roundsOf(row, systems.length)) {
      const inOrder = order.map((side) => systems[side] as System);
      const round = await this.withClusters(row, inOrder, (clusters) =>
        underApiServers(row, clusters.map(serversOf), this.pace.restMs ?? this.pace.ageMs),
      );
      for (const [at, side] of order.entries()) {
        figures[side]?.push(round[at] as Figures);
      }
    }
    return figures;
  }

  private async withClusters<T>(row: Row, systems: readonly System[], use: (clusters: readonly Cluster[]) => Promise<T>): Promise<T> {
    const clusters = await startAll(row, systems);
    return await use(clusters).finally(() => closeAll(clusters));
  }

  private async endWarm(): Promise<void> {
    await closeAll(this.warm);
    this.warm = [];
  }

  private async startWarm(row: Row, systems: readonly System[]): Promise<void> {
    this.warm = await startAll(row, systems);
    await sleep(this.pace.settleMs);
  }

  private async loads(row: Row, systems: readonly System[]): Promise<Measured> {
    if (this.warm.length === 0) {
      await this.startWarm(row, systems);
      await this.warmUp(this.warm, this.pace.clusterWarmUpMs);
    }
    await Promise.all(this.warm.map(({ servers }) => empty(servers)));
    const { keys, valueBytes } = row.load;
    await this.loadAll(this.warm, 0, (cluster, view) => ({ ...baseJob(cluster, view), ...MIXED, keys, valueBytes }));
    await this.loadAll(this.warm, this.pace.firstWarmUpMs, (cluster, view) => jobOf(row, cluster, view));
    return { figures: await this.loadRounds(row) };
  }

  /** The clusters are warmed by the row's mix with one call in flight at each server, so that batches are small. */
  private async production(row: Row, systems: readonly System[]): Promise<Measured> {
    const { everyMs: _, ...unpaced } = row.load;
    const run = (load: Row["load"], millis: number): Promise<void> =>
      this.loadAll(this.warm, millis, (cluster, view) => jobOf({ ...row, load }, cluster, view));
    if (this.warm.length === 0) {
      await this.startWarm(row, systems);
      await run({ ...unpaced, streams: 16 }, 0);
      await run({ ...unpaced, streams: 1 }, this.pace.clusterWarmUpMs);
    }
    await run(row.load, this.pace.firstWarmUpMs);
    const figures = await this.loadRounds(row);
    return row.load.everyMs === undefined ? { figures } : { figures, counts: await this.countCalls(row) };
  }

  /** One cluster after the other, since calls that wait for a core would share their messages and syncs. */
  private async countCalls(row: Row): Promise<Counts[]> {
    const counts: Counts[] = [];
    const seed = nextU32(this.prng);
    for (const cluster of this.warm) {
      const job = { ...jobOf(row, cluster, await viewOf(cluster.servers)), seed, measureMs: this.pace.countMs };
      counts.push(await count(cluster.servers, async () => (await this.run(job)).calls));
    }
    return counts;
  }

  /** Gives the runtime time to compile the servers' code: many calls at once, then one at a time, at the coordinator and at a follower. */
  private async warmUp(clusters: readonly Cluster[], millis: number): Promise<void> {
    const many = (cluster: Cluster, view: View): UntimedJob => ({
      ...baseJob(cluster, view),
      ...MIXED,
      ports: view.servers.slice(0, 2).map((server) => server.port),
    });
    await this.loadAll(clusters, 0, many);
    await this.loadAll(clusters, (1 - LONE_SHARE) * millis, many);
    await this.loadAll(clusters, LONE_SHARE * millis, (...side) => ({ ...many(...side), connections: 2, streams: 1, putShare: 0.8 }));
  }

  /** A load that is not measured. It comes in turns too, so that the clusters grow equally warm. With 0 ms it writes each key once. */
  private async loadAll(clusters: readonly Cluster[], millis: number, jobFor: (cluster: Cluster, view: View) => UntimedJob): Promise<void> {
    const turnCount = Math.max(1, Math.ceil(millis / WARM_UP_TURN_MS));
    const timed = async (cluster: Cluster): Promise<Job> => ({
      ...jobFor(cluster, await viewOf(cluster.servers)),
      measureMs: (shareOf(cluster) * millis) / turnCount,
    });
    await this.again("warming up", async () => {
      await this.runInTurns(await Promise.all(clusters.map(timed)), randomTurns(this.prng, clusters.length, turnCount));
    });
  }

  private async loadRounds(row: Row): Promise<Figures[][]> {
    const rounds: Figures[][] = [];
    for (let round = 0; round < roundCount(row, this.pace); round++) {
      rounds.push(await this.again(row.name, () => this.loadRound(row)));
    }
    return this.warm.map((_, side) => rounds.map((round) => round[side] as Figures));
  }

  /** The warm clusters get the same calls, in turns. A cluster at saturation has one turn, since its work would spill into the next. */
  private async loadRound(row: Row): Promise<Figures[]> {
    const { everyMs, connections, streams } = row.load;
    const pacedMs = (this.pace.pacedCallsMin ?? 0) * (everyMs ?? 0);
    const roundMs = row.kind === "production" ? Math.max(this.pace.productionMs, pacedMs) : this.pace.measureMs;
    const isLight = everyMs !== undefined || connections * streams === 1;
    const turnCount = isLight ? Math.ceil(roundMs / SHORT_TURN_MS) : 1;
    const timing = { seed: nextU32(this.prng), warmUpMs: isLight ? TURN_WARM_UP_MS : LONG_TURN_WARM_UP_MS, measureMs: roundMs / turnCount };
    const sides = await Promise.all(
      this.warm.map(async (cluster) => {
        const before = await viewOf(cluster.servers);
        return { cluster, before, mainShare: mainThreadMeter(before.servers[0]?.pid as number) };
      }),
    );
    const jobs = sides.map(({ cluster, before }) => ({ ...jobOf(row, cluster, before), ...timing }));
    const outcomes = await this.runInTurns(jobs, randomTurns(this.prng, jobs.length, turnCount));
    return await Promise.all(
      sides.map(async ({ cluster, before, mainShare }, side) => {
        const outcome = outcomes[side] as Outcome;
        await checkRound(cluster, before, outcome);
        return loadFigures(outcome, mainShare());
      }),
    );
  }

  private async disturb(row: Row, cluster: Cluster): Promise<Figures> {
    await this.warmUp([cluster], this.pace.firstWarmUpMs);
    const before = await viewOf(cluster.servers);
    const coordinator = await cluster.servers.leader();
    cluster.servers.cluster.server(coordinator).mayEnd(true);
    const ports = before.servers.map((server) => server.port);
    const fault = { pid: before.servers[0]?.pid as number };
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

  /** All clusters at the same time, since they hardly disturb each other. Nothing warms them up but their age. */
  private async idle(clusters: readonly Cluster[]): Promise<Measured> {
    const { rounds, ageMs, idleMs, countMs } = this.pace;
    const figures: Figures[][] = clusters.map(() => []);
    await sleep(ageMs);
    for (let round = 0; round < rounds; round++) {
      const meters = clusters.map(pidsOf).map((pids) => ({ pids, percent: cpuMeter(pids) }));
      await sleep(idleMs);
      for (const [side, { pids, percent }] of meters.entries()) {
        figures[side]?.push({ cpuPercent: percent() / pids.length, residentMiB: meanMiB(pids), privateMiB: meanMiB(pids, privateBytes) });
      }
    }
    const counts = await Promise.all(clusters.map(({ servers }) => count(servers, () => sleep(countMs, countMs / 1000))));
    for (const { servers } of clusters) {
      servers.cluster.assertNoCrash();
    }
    return { figures, counts };
  }

  /** Memory is taken once, at rest before the first restart. */
  private async restarts(row: Row, clusters: readonly Cluster[]): Promise<Figures[][]> {
    const filled = [];
    for (const cluster of clusters) {
      filled.push({ ...cluster, keys: await fill(cluster.servers, row.load.keys) });
    }
    await sleep(row.load.keys < MANY_KEYS ? 0 : REST_MS);
    const sides = filled.map((side) => ({ ...side, residentMiB: meanMiB(pidsOf(side)) }));
    return await this.inTurns(row, sides, async ({ system, servers, keys, residentMiB }) => ({
      ...(await restart(system, servers, keys)),
      residentMiB,
    }));
  }

  /** A busy machine can cost a cluster its coordinator, and calls with it: such a round is taken again, and the results say so. */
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
    return (await this.runInTurns([job], [0]))[0] as Outcome;
  }

  private async runInTurns(jobs: readonly Job[], order: readonly number[]): Promise<readonly Outcome[]> {
    const id = this.jobsSent++;
    this.generator.send({ id, jobs, turns: order } satisfies Order);
    const reply = await new Promise<Reply>((resolve) => this.jobs.set(id, resolve));
    this.jobs.delete(id);
    return outcomesOf(reply);
  }
}

async function checkRound({ system, servers }: Cluster, before: View, { calls, puts }: Outcome): Promise<void> {
  const after = await viewOf(servers);
  if (after.servers[0]?.pid !== before.servers[0]?.pid) {
    throw new Error(`${system.name}: the coordinator changed during the round`);
  }
  if (calls === 0) {
    throw new Error(`${system.name}: no call was answered during the round`);
  }
  if (after.revision - before.revision !== puts) {
    throw new Error(`${system.name}: ${puts} puts were acknowledged, and the revision rose by ${after.revision - before.revision}`);
  }
}

async function startAll(row: Row, systems: readonly System[]): Promise<readonly Cluster[]> {
  const clusters: Cluster[] = [];
  try {
    for (const system of systems) {
      const setUp = setUpFor(row, system);
      const servers = await start(setUp, row.servers);
      clusters.push({ system, protocol: setUp.protocol, servers });
    }
    return clusters;
  } catch (error) {
    await closeAll(clusters);
    throw error;
  }
}

function setUpFor({ kind }: Row, system: System): System {
  if (kind === "production" || kind === "idle") {
    return countable(inProduction(system));
  }
  return kind === "api-server" ? inProduction(system) : system;
}

const closeAll = (clusters: readonly Cluster[]): Promise<unknown> => Promise.all(clusters.map(({ servers }) => servers.close()));
const roundCount = ({ roundsFactor }: Row, { rounds }: Pace): number => Math.round(rounds * roundsFactor);
const serversOf = ({ servers }: Cluster): Servers => servers;
const shareOf = ({ system }: Cluster): number => (system.kind === "etcd" ? ETCD_WARM_UP_SHARE : 1);

function baseJob(cluster: Cluster, view: View): Pick<Job, "name" | "api" | "isEncrypted" | "ports" | "pids" | "warmUpMs"> {
  return {
    name: cluster.system.name,
    ...cluster.protocol,
    ports: view.servers.slice(0, 1).map((server) => server.port),
    pids: view.servers.map((server) => server.pid),
    warmUpMs: 0,
  };
}

function jobOf(row: Row, cluster: Cluster, view: View): UntimedJob {
  return { ...baseJob(cluster, view), ...row.load, ports: portsOf(row, view) };
}

function portsOf({ kind }: Row, { servers }: View): readonly number[] {
  return (kind === "production" ? servers : servers.slice(0, 1)).map((server) => server.port);
}

const pidsOf = ({ servers }: Cluster): readonly number[] => servers.pids;
const meanMiB = (pids: readonly number[], bytesOf = residentBytes): number => sum(pids.map(bytesOf)) / pids.length / 2 ** 20;

/** Tells the main thread's share of the CPU time that the process has used since now. */
function mainThreadMeter(pid: number): () => number {
  const [main, all] = [threadMicros(pid), cpuMicros(pid)];
  return () => (threadMicros(pid) - main) / (cpuMicros(pid) - all);
}

function loadFigures({ calls, seconds, p50Ms, p99Ms, cpuMicros: cpu, ownCpuMicros }: Outcome, mainShare: number): Figures {
  const [coordinator = 0, ...followers] = cpu;
  return {
    perSecond: calls / seconds,
    p50Ms,
    p99Ms,
    clusterMicros: sum(cpu) / calls,
    coordinatorMicros: coordinator / calls,
    mainThreadMicros: (mainShare * coordinator) / calls,
    followerMicros: sum(followers) / followers.length / calls,
    clientMicros: ownCpuMicros / calls,
  };
}

const sum = (figures: readonly number[]): number => figures.reduce((total, figure) => total + figure, 0);
