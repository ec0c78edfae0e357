/** Runs a batch, a replay, a story or a demonstration for `npm run sim`, prints the results and chooses the exit status. */

import { EXIT } from "../../src/terminal/errors.ts";
import type { Flags } from "../../src/terminal/flags.ts";
import { type BatchTotals, newTotals } from "../batch.ts";
import { recordStory } from "../demos/stories.ts";
import { Recorder } from "../narrate/recorder.ts";
import { nameInvariant } from "../narrate/words.ts";
import type { Observer } from "../observer.ts";
import type { RunResult } from "../run.ts";
import type { DrawOptions } from "../scenario/draw.ts";
import { modeOf } from "../scenario/policies.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { investigate, narrate } from "./investigate.ts";
import { type SimOptions, simOptions } from "./options.ts";
import { PageFile } from "./page-file.ts";
import { makeProgress } from "./progress.ts";
import { readReplay } from "./replay-file.ts";
import { describeServers, headingOf, renderReport, replayCommand, seedCommand } from "./report.ts";
import { describeRevision } from "./revision.ts";
import { drain, loadSimulator, SIM, type Simulator } from "./simulator.ts";
import { summarize } from "./summary.ts";
import { TraceFile } from "./trace-file.ts";

/** Runs what the flags ask for; resolves to the exit status. */
export async function runSim(flags: Flags): Promise<number> {
  const options = simOptions(flags);
  if (options.demo !== null) {
    const { tellDemo } = await import("./demo.ts");
    return tellDemo(options.demo, options.quorum, (line) => process.stdout.write(`${line}\n`));
  }
  const file = options.html === null ? null : new PageFile(options.html);
  if (options.story !== null && file !== null) {
    const origin = { command: `${SIM} --story ${options.story}`, revision: describeRevision() };
    const recording = await recordStory(options.story, { ...origin, drain, everything: options.pulse });
    process.stderr.write(file.write(recording));
    return recording.steps.some(({ kind }) => kind === "violation") ? EXIT.error : EXIT.ok;
  }
  const page = file === null ? null : pageOf(file, options);
  const trace = options.trace === null ? null : new TraceFile(options.trace);
  try {
    return options.replay === null
      ? await new Batch(options, await loadSimulator(options.mutant), { trace, page }).run()
      : await replay(options, options.replay, { trace, page });
  } finally {
    trace?.close();
  }
}

/** The files that a run is written to. */
type Outputs = { readonly trace: TraceFile | null; readonly page: Page | null };
type Page = { readonly recorder: Recorder; readonly write: (result: RunResult, command: string) => void };

function pageOf(file: PageFile, { pulse, from }: SimOptions): Page {
  const recorder = new Recorder({ everything: pulse, from: from === null ? undefined : from * 1_000_000 });
  return {
    recorder,
    write: ({ scenario, violation }, command) =>
      process.stderr.write(file.write(recorder.finish(headingOf(scenario, { command, revision: describeRevision() }), violation))),
  };
}

/** The first Ctrl-C ends the batch; its summary is still printed. */
function interruption(): { readonly happened: Promise<"interrupted">; readonly isOver: () => boolean; readonly end: () => void } {
  let over = false;
  let stop = (): void => {};
  const happened = new Promise<"interrupted">((resolve) => {
    stop = () => {
      over = true;
      resolve("interrupted");
    };
  });
  process.once("SIGINT", stop);
  return { happened, isOver: () => over, end: () => process.removeListener("SIGINT", stop) };
}

class Batch {
  private readonly options: SimOptions;
  private readonly simulator: Simulator;
  private readonly outputs: Outputs;
  private readonly revision = describeRevision();
  private readonly interrupted = interruption();
  private readonly began = performance.now();
  private readonly progress;
  private totals: BatchTotals = newTotals();
  /** The seeds that broke each invariant. */
  private readonly broken = new Map<string, number[]>();

  constructor(options: SimOptions, simulator: Simulator, outputs: Outputs) {
    this.options = options;
    this.simulator = simulator;
    this.outputs = outputs;
    this.progress = makeProgress(process.stderr, options.seeds, () => performance.now());
  }

  async run(): Promise<number> {
    const { options } = this;
    const work = this.simulator.runSeeds({
      from: options.seed,
      count: options.seeds,
      draw: drawOptions(options),
      drain,
      observersOf: (scenario) => this.observersOf(scenario),
      keepGoing: () => !this.interrupted.isOver(),
      onResult: (seed, result, totals) => this.take(seed, result, totals),
    });
    // A run cannot be ended from outside: an interrupted one is left alone, and the process ends.
    await Promise.race([work, this.interrupted.happened]);
    this.interrupted.end();
    this.progress.clear();
    return this.finish();
  }

  private observersOf(scenario: Scenario): readonly Observer[] {
    const { trace, page } = this.outputs;
    const { Narrator } = this.simulator;
    const recorders = page === null ? [] : [page.recorder];
    if (trace === null) {
      return recorders;
    }
    trace.add(`== seed ${scenario.seed}: ${scenario.name}, ${describeServers(scenario)}`);
    return [new Narrator({ sink: (line) => trace.add(line), everything: this.options.pulse }), ...recorders];
  }

  private async take(seed: number, result: RunResult, totals: BatchTotals): Promise<void> {
    this.totals = totals;
    this.outputs.page?.write(result, seedCommand(seed, this.options));
    if (result.violation !== null) {
      const { invariant } = result.violation;
      this.broken.getOrInsert(invariant, []).push(seed);
    }
    if (this.options.json) {
      process.stdout.write(`${JSON.stringify(asJson(seed, result))}\n`);
    } else if (result.violation !== null) {
      this.progress.clear();
      process.stdout.write(await this.explain(seed, result, totals.violations === 1));
    }
    this.progress.update(totals);
  }

  /** The first violation in full, the others in a line each, unless each was asked for. */
  private explain(seed: number, result: RunResult, isFirst: boolean): string | Promise<string> {
    const { violation } = result;
    const { shrink } = this.options;
    const command = seedCommand(seed, this.options);
    if (violation === null || (!isFirst && shrink !== "full")) {
      return `Violation of ${nameInvariant(violation?.invariant ?? "")}, seed ${seed}: ${command}\n`;
    }
    return investigate({
      simulator: this.simulator,
      mutant: this.options.mutant,
      result,
      violation,
      mode: shrink,
      revision: this.revision,
      command,
      say: (text) => process.stderr.write(text),
      keepGoing: () => !this.interrupted.isOver(),
    });
  }

  private finish(): number {
    const { options, totals } = this;
    const isWhole = totals.seeds === options.seeds;
    const { text, missing, overused } = summarize(totals, options, {
      elapsedMs: performance.now() - this.began,
      isWhole,
      broken: this.broken,
    });
    process.stdout.write(options.json ? `${JSON.stringify(totalsAsJson(totals, missing, isWhole))}\n` : text);
    if (totals.violations > 0 || missing.length > 0 || overused.length > 0) {
      return EXIT.error;
    }
    return isWhole ? EXIT.ok : EXIT.unhealthy;
  }
}

function drawOptions({ minutes, servers, faults, policy, storm, rise }: SimOptions): DrawOptions {
  return {
    storm,
    rise,
    ...(minutes === null ? {} : { minutes }),
    ...(servers === null ? {} : { servers }),
    ...(faults === null ? {} : { faults }),
    ...(policy === null ? {} : { policy }),
  };
}

function asJson(seed: number, result: RunResult): unknown {
  const { scenario, violation, traceHash, virtualMicros, events, decided, operations, tally } = result;
  return {
    seed,
    schedule: scenario.name,
    servers: scenario.servers,
    policy: modeOf(scenario),
    violation,
    traceHash,
    virtualMs: Math.round(virtualMicros / 1000),
    events,
    decided,
    operations: operations.length,
    seen: Object.fromEntries(tally.counts),
  };
}

function totalsAsJson(totals: BatchTotals, missing: readonly string[], isWhole: boolean): unknown {
  const { seeds, violations, virtualMicros, events, decided, operations, tally } = totals;
  const seen = Object.fromEntries(tally.counts);
  return {
    summary: true,
    seeds,
    isWhole,
    violations,
    virtualMs: Math.round(virtualMicros / 1000),
    events,
    decided,
    operations,
    missing,
    seen,
  };
}

/** Runs the scenario of a file, and says whether it still breaks what it broke. */
async function replay(options: SimOptions, path: string, { trace, page }: Outputs): Promise<number> {
  const { scenario, invariant, mutant } = readReplay(path);
  const { result, narrator } = await narrate(
    await loadSimulator(mutant),
    scenario,
    trace === null ? {} : { sink: (line) => trace.add(line), everything: options.pulse },
    page === null ? [] : [page.recorder],
  );
  const command = replayCommand(path);
  page?.write(result, command);
  const { violation } = result;
  if (options.json) {
    process.stdout.write(`${JSON.stringify(asJson(scenario.seed, result))}\n`);
  } else if (violation === null) {
    const was = invariant === null ? "" : ` It broke ${nameInvariant(invariant)} once.`;
    process.stdout.write(`No violation: ${path}, seed ${scenario.seed}, ${describeRevision()}.${was}\n`);
  } else {
    const shared = { scenario, violation, revision: describeRevision(), command, shrunk: null };
    process.stdout.write(renderReport({ ...shared, transcript: narrator.last(), lines: narrator.total }));
  }
  return violation === null ? EXIT.ok : EXIT.error;
}
