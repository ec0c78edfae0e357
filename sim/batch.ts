/** Runs many seeds in turn and sums up what they covered. It must keep nothing else of a clean run, so that memory stays constant. */
import { Tally } from "./engine/tally.ts";
import type { Observer } from "./observer.ts";
import { type RunResult, runScenario } from "./run.ts";
import { type DrawOptions, drawScenario } from "./scenario/draw.ts";
import type { Scenario } from "./scenario/scenario.ts";

/** The seeds to run, and the callbacks between them. */
export type BatchOptions = {
  /** The first seed, and the number of seeds. */
  readonly from: number;
  readonly count: number;
  /** The parts of each scenario that are not drawn. */
  readonly draw: DrawOptions;
  /** As for runScenario. */
  readonly drain: () => Promise<void>;
  /** Observers in addition to the checkers. */
  readonly observersOf?: (scenario: Scenario) => readonly Observer[];
  /** Asked before each seed; false ends the batch. */
  readonly keepGoing?: () => boolean;
  /** Waited for before the next seed. */
  readonly onResult?: (seed: number, result: RunResult, totals: BatchTotals) => void | Promise<void>;
};

/** The sums over the finished seeds. */
export type BatchTotals = {
  readonly tally: Tally;
  seeds: number;
  /** Seeds with a violation. */
  violations: number;
  virtualMicros: number;
  events: number;
  operations: number;
  decided: number;
};

/** The sums of an empty batch. */
export function newTotals(): BatchTotals {
  return { tally: new Tally(), seeds: 0, violations: 0, virtualMicros: 0, events: 0, operations: 0, decided: 0 };
}

/** Runs the seeds; a violation does not end the batch. */
export async function runSeeds(options: BatchOptions): Promise<BatchTotals> {
  const totals = newTotals();
  for (let seed = options.from; seed < options.from + options.count && options.keepGoing?.() !== false; seed++) {
    const scenario = drawScenario(seed, options.draw);
    const result = await runScenario(scenario, { drain: options.drain, observers: options.observersOf?.(scenario) ?? [] });
    addResult(totals, result);
    await options.onResult?.(seed, result, totals);
  }
  return totals;
}

/** Adds one run to the sum. */
export function addResult(totals: BatchTotals, result: RunResult): void {
  totals.seeds++;
  totals.violations += result.violation === null ? 0 : 1;
  totals.virtualMicros += result.virtualMicros;
  totals.events += result.events;
  totals.operations += result.operations.length;
  totals.decided += result.decided;
  totals.tally.addAll(result.tally);
}
