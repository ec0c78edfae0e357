/**
 * Investigates a violation: shrinks the scenario, runs it with a narrator, and reports it. The run is repeated first, to detect a simulator
 * that is not deterministic.
 */
import type { Failure } from "../cluster/monitor.ts";
import type { Narrator, NarratorOptions } from "../narrate/narrator.ts";
import type { Observer } from "../observer.ts";
import type { RunResult } from "../run.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { shrink } from "../shrink/shrink.ts";
import type { ShrinkMode } from "./options.ts";
import { writeReplay } from "./replay-file.ts";
import { type Report, renderReport } from "./report.ts";
import { drain, type Simulator } from "./simulator.ts";

/** The default time limit for shrinking. */
const SHRINK_SECONDS = 60;

/** A failed run, and how far to shrink it. */
export type Investigation = {
  readonly simulator: Simulator;
  /** The bug that was planted; null if none was. */
  readonly mutant: string | null;
  readonly result: RunResult;
  readonly violation: Failure;
  readonly mode: ShrinkMode;
  readonly revision: string;
  readonly command: string;
  /** Receives progress messages. */
  readonly say: (text: string) => void;
  readonly keepGoing: () => boolean;
};

/** The report on a violation. Writes the shrunk scenario to a file. */
export async function investigate(options: Investigation): Promise<string> {
  const { result, violation, mode, revision, command } = options;
  const shrunk = mode === "off" ? null : await makeSmaller(options);
  const shown = shrunk?.scenario ?? result.scenario;
  const told = await narrate(options.simulator, shown);
  const same = shrunk !== null || told.result.traceHash === result.traceHash;
  const file = shrunk === null ? "" : writeReplay({ scenario: shown, invariant: violation.invariant, mutant: options.mutant }, revision);
  const report: Report = {
    scenario: result.scenario,
    violation,
    revision,
    command,
    shrunk: shrunk === null ? null : { ...shrunk, file },
    transcript: told.narrator.last(),
    lines: told.narrator.total,
  };
  const warning = "The run differs when it is repeated: the simulator is not deterministic here, and the transcript is of another run.\n";
  return renderReport(report) + (same ? "" : warning);
}

/** Runs `scenario` with a narrator. */
export async function narrate(
  { Narrator, runScenario }: Simulator,
  scenario: Scenario,
  options: NarratorOptions = {},
  others: readonly Observer[] = [],
): Promise<{ readonly result: RunResult; readonly narrator: Narrator }> {
  const narrator = new Narrator(options);
  const result = await runScenario(scenario, { drain, observers: [narrator, ...others] });
  return { result, narrator };
}

async function makeSmaller({
  simulator: { runScenario },
  result,
  violation,
  mode,
  say,
  keepGoing,
}: Investigation): Promise<{ readonly scenario: Scenario; readonly runs: number; readonly isFinished: boolean }> {
  const until = performance.now() + (mode === "full" ? Number.POSITIVE_INFINITY : SHRINK_SECONDS * 1000);
  let isFinished = true;
  say(`Making seed ${result.scenario.seed} smaller${mode === "full" ? "" : `, for ${SHRINK_SECONDS} s at most`} ...\n`);
  const { scenario, runs } = await shrink(result.scenario, violation.at, {
    fails: async (candidate) => {
      const again = (await runScenario(candidate, { drain })).violation;
      return again?.invariant === violation.invariant ? { at: again.at } : null;
    },
    keepGoing: () => {
      isFinished = performance.now() < until && keepGoing();
      return isFinished;
    },
  });
  return { scenario, runs, isFinished };
}
