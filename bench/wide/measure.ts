/** Measures one row on the stores in turns: the CPU time for an operation. */
import { cpuSince } from "../../test/support/usage.ts";
import { pause, within } from "../../test/support/wait.ts";
import { type Case, type Operation, times, type Work } from "./row.ts";
import type { Stage, Visit } from "./stage.ts";

export type Pace = {
  readonly rounds: number;
  /** A turn begins operations for this long. */
  readonly turnMs: number;
  /** Synod first does a row's own work for this long, while Node compiles its code. etcd gets a quarter of it. */
  readonly warmUpMs: number;
  /** The same on new servers, and in rows of small calls until `WARM_CALLS` are done. If both hold, it counts twice. */
  readonly longWarmUpMs: number;
  /** A turn's CPU time counts for this long after its last answer. That covers etcd's commit, which comes every 100 ms. */
  readonly tailMs: number;
};

export const FULL: Pace = { rounds: 3, turnMs: 115, warmUpMs: 350, longWarmUpMs: 1000, tailMs: 115 };
export const QUICK: Pace = { ...FULL, rounds: 1, warmUpMs: 200, longWarmUpMs: 700 };
export const TRIAL: Pace = { rounds: 1, turnMs: 1, warmUpMs: 0, longWarmUpMs: 0, tailMs: 0 };

/** What one store did in one round. */
export type Turn = { readonly micros: number; readonly operations: number };

/** Node optimizes code that runs once in a call only after thousands of calls. */
const WARM_CALLS = 10_000;
const ETCD_WARM_UP_SHARE = 1 / 4;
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

  async warmUp({ warmUpMs, longWarmUpMs, tailMs }: Pace, isCold: boolean): Promise<void> {
    const { isOnce, via, width = 1 } = this.row;
    if (isOnce) {
      return;
    }
    const share = this.visit.system.kind === "etcd" && via !== "library" ? ETCD_WARM_UP_SHARE : 1;
    const from = performance.now();
    const goesOn = (): boolean => {
      const lacksCalls = width > 1 && this.operations < WARM_CALLS;
      const longMs = longWarmUpMs * (Number(isCold) + Number(lacksCalls));
      return performance.now() - from < share * Math.max(warmUpMs, longMs);
    };
    do {
      await this.before?.();
      await this.operate(goesOn);
    } while (goesOn());
    this.counted = pause(tailMs); // the warm-up has a tail too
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
    const endsAt = performance.now() + turnMs * (this.row.length ?? 1);
    const operations = await this.operate(() => performance.now() < endsAt);
    const count = (): void => void this.turns.push({ micros: used() + this.visit.chargedMicros() - chargedBefore, operations });
    if (isLibrary) {
      count();
    } else {
      this.counted = pause(tailMs).then(count);
    }
  }

  /** Each lane does at least one operation. Returns how many were done. */
  private async operate(goesOn: () => boolean): Promise<number> {
    const first = this.operations;
    const work = async (lane: number): Promise<void> => {
      do {
        await this.run(this.operations++, lane);
      } while (this.before === undefined && goesOn());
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
  const warmSide = async (stage: Stage) => {
    const visit = stage.visit(row);
    const runner = new Runner(row, visit, await row.work(visit, stage.data));
    await runner.warmUp(pace, stage.isCold);
    stage.isCold = false;
    return { stage, visit, runner };
  };
  const sides = await Promise.all(stages.map((stage) => on(stage, () => warmSide(stage))));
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
