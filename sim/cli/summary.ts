/** Formats what a batch of seeds covered, and says whether that was enough. Pure. */
import { width } from "../../src/terminal/output/table.ts";
import type { BatchTotals } from "../batch.ts";
import { COVERAGE_SEEDS_MIN, missingCoverage, overusedExcuses } from "../checkers/coverage.ts";
import { nameInvariant } from "../narrate/words.ts";
import { FAMILIES, type SimOptions } from "./options.ts";
import { describeSpeed, faultsOf } from "./progress.ts";

const COLUMNS = 3;
const GAP = 4;
/** Seeds that are named for one invariant. */
const SEEDS_LISTED = 20;

/** The end of a batch's output. */
export type Summary = {
  readonly text: string;
  /** Cases that the batch ought to have seen and has not. */
  readonly missing: readonly string[];
  /** Reasons to demand no service that were too frequent. */
  readonly overused: readonly string[];
};

/** How a batch went. */
export type BatchRun = {
  readonly elapsedMs: number;
  /** It ran to its end. */
  readonly isWhole: boolean;
  /** Invariants that were broken, with the seeds that did. */
  readonly broken: ReadonlyMap<string, readonly number[]>;
};

/** The table and its verdict. */
export function summarize(totals: BatchTotals, options: SimOptions, run: BatchRun): Summary {
  const isSwarm = options.faults === null && options.servers === null && options.policy === null && !options.storm && !options.rise;
  const isJudged = isSwarm && run.isWhole && totals.seeds >= COVERAGE_SEEDS_MIN;
  const missing = isJudged ? missingCoverage(totals.tally, totals.seeds) : [];
  const overused = isJudged ? overusedExcuses(totals.tally, totals.seeds) : [];
  const families = Object.keys(FAMILIES).map((family) => `${family} ${faultsOf(totals, family)}`);
  const text = [
    `${totals.seeds} seeds${run.isWhole ? "" : " (interrupted)"}, ${totals.violations === 0 ? "no violation" : `violations: ${totals.violations}`}`,
    ...[...run.broken].map(([invariant, seeds]) => `  ${nameInvariant(invariant)}: ${listSeeds(seeds)}`),
    describeSpeed(totals, run.elapsedMs),
    `${totals.decided} slots decided, ${totals.operations} operations of clients, ${totals.events} events; faults: ${families.join(", ")}`,
    "",
    "Cases seen:",
    ...grid(totals),
    "",
    verdict(isJudged, isSwarm, missing),
    ...overused.map((text) => `Too many runs were excused: ${text}.`),
    "",
  ].join("\n");
  return { text, missing, overused };
}

function listSeeds(seeds: readonly number[]): string {
  const more = seeds.length > SEEDS_LISTED ? ` and ${seeds.length - SEEDS_LISTED} more` : "";
  return `seed${seeds.length === 1 ? "" : "s"} ${seeds.slice(0, SEEDS_LISTED).join(" ")}${more}`;
}

function verdict(isJudged: boolean, isSwarm: boolean, missing: readonly string[]): string {
  if (!isJudged) {
    return isSwarm
      ? `Coverage is judged from ${COVERAGE_SEEDS_MIN} seeds on.`
      : "Coverage is not judged: --faults, --servers, --policy, --storm and --rise leave cases out on purpose.";
  }
  return missing.length === 0 ? "Coverage: every case was seen." : `Coverage: these cases were never seen: ${missing.join(", ")}`;
}

/** Names and counts in columns, read downwards. */
function grid({ tally }: BatchTotals): readonly string[] {
  const cells = [...tally.counts].sort(([a], [b]) => (a < b ? -1 : 1));
  const rows = Math.ceil(cells.length / COLUMNS);
  const names = Math.max(0, ...cells.map(([name]) => width(name)));
  const counts = Math.max(0, ...cells.map(([, count]) => String(count).length));
  return Array.from({ length: rows }, (_, row) => {
    const line = Array.from({ length: COLUMNS }, (_, column) => cells[column * rows + row])
      .filter((cell) => cell !== undefined)
      .map(([name, count]) => `${name.padEnd(names)}  ${String(count).padStart(counts)}`);
    return `  ${line.join(" ".repeat(GAP))}`;
  });
}
