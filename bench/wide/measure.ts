/** Measures one row on the stores in turns: the CPU time for an operation. */
import { cpuSince } from "../../test/support/usage.js";
import { pause, within } from "../../test/support/wait.js";
import { type Case, type Operation, times, type Work } from "./row.js";
import type { Stage, Visit } from "./stage.js";

export type Pace = {
  readonly rounds: number;
  /** A turn begins operations for this long. */
  readonly turnMs: number;
  /** Synod first does a row's own work for this long, while Node compiles its code. etcd gets a quarter of it. */
  readonly warmUpMs: number;
  /** The same for the first row on new servers. */
  readonly firstWarmUpMs: number;
  /** A turn's CPU time counts for this long after its last answer. That covers etcd's commit, which comes every 100 ms. */
  readonly tailMs: number;
};

export const FULL: Pace = { rounds: 3, turnMs: 130, warmUpMs: 400, firstWarmUpMs: 1500, tailMs: 120 };
export const QUICK: Pace = { ...FULL, rounds: 1, warmUpMs: 250, firstWarmUpMs: 800 };
export const TRIAL: Pace = { rounds: 1, turnMs: 1, warmUpMs: 0, firstWarmUpMs: 0, tailMs: 0 };

/** What one store did in one round. */
export type Turn = { readonly micros: number; readonly operations: number };

const ROW_MS_MAX = 300_000;

function ownCpuSince(): () => number {
  const before = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(before);
    return user + system;
  };
}

/** One store at work on one row. */
class Runner {
  readonly turns: Turn[] = [];
  /** Resolves once the last turn is counted. */
  counted: Promise<void> = Promise.resolve();
  private readonly row: Case;
  private readonly visit: Visit;
  private readonly run: Operation;
  private readonly before: (() => Promise<unknown>) | undefined;
  private operations = 0;

  constructor(row: Case, visit: Visit, work: Work) {
    this.row = row;
    this.visit = visit;
    this.run = typeof work === "function" ? work : work.run;
    this.before = typeof work === "function" ? undefined : work.before;
  }

  async warmUp(ms: number): Promise<void> {
    if (this.row.isOnce) {
      return;
    }
    const endsAt = performance.now() + ms;
    do {
      await this.before?.();
      await this.operate(endsAt - performance.now());
    } while (performance.now() < endsAt);
  }

  /** Returns at the last answer, so that the other store's turn can run during the tail. */
  async takeTurn({ turnMs, tailMs }: Pace): Promise<void> {
    await this.counted;
    if (this.before !== undefined) {
      await this.before();
      await pause(tailMs);
    }
    const isLibrary = this.row.via === "library";
    const used = isLibrary ? ownCpuSince() : cpuSince(this.visit.servers.pids);
    const chargedBefore = this.visit.chargedMicros();
    const operations = await this.operate(turnMs * (this.row.length ?? 1));
    const count = (): void => void this.turns.push({ micros: used() + this.visit.chargedMicros() - chargedBefore, operations });
    if (isLibrary) {
      count();
    } else {
      this.counted = pause(tailMs).then(count);
    }
  }

  /** Each lane does at least one operation. Returns how many were done. */
  private async operate(ms: number): Promise<number> {
    const first = this.operations;
    const endsAt = this.before === undefined ? performance.now() + ms : 0;
    const work = async (lane: number): Promise<void> => {
      do {
        await this.run(this.operations++, lane);
      } while (performance.now() < endsAt);
    };
    await Promise.all(times(this.row.width ?? 1, work));
    return this.operations - first;
  }
}

/** Says on which store `action` failed. */
async function on<T>({ system }: Stage, action: () => Promise<T>): Promise<T> {
  try {
    return await within("the row", action(), ROW_MS_MAX);
  } catch (cause) {
    throw new Error(`on ${system.name}: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

/** The turns of each store. Rejects if any answer was wrong. */
export async function measure(row: Case, stages: readonly Stage[], pace: Pace): Promise<readonly (readonly Turn[])[]> {
  const sides: { stage: Stage; visit: Visit; runner: Runner }[] = [];
  for (const stage of stages) {
    const visit = stage.visit(row);
    const runner = new Runner(row, visit, await on(stage, async () => row.work(visit, stage.data)));
    const warmUpMs = stage.isCold ? pace.firstWarmUpMs : pace.warmUpMs;
    await on(stage, () => runner.warmUp(stage.system.kind === "etcd" && row.via !== "library" ? warmUpMs / 4 : warmUpMs));
    stage.isCold = false;
    runner.counted = pause(pace.tailMs); // the warm-up has a tail too
    sides.push({ stage, visit, runner });
  }
  await stages[0]?.profiled(row.name, async () => {
    for (let round = 0; round < (row.isOnce ? 1 : pace.rounds); round++) {
      for (const { stage, runner } of sides) {
        await on(stage, () => runner.takeTurn(pace));
      }
    }
  });
  for (const { stage, visit, runner } of sides) {
    await runner.counted;
    await on(stage, visit.leave);
  }
  return sides.map(({ runner }) => runner.turns);
}
