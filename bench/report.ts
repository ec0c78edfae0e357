/** The results of a run, as a table for people and as files in bench/results/. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { MACHINE, MACHINE_TEXT, tableOf } from "../test/support/page.js";
import { type Bar, drawChart, ratioText } from "./chart.js";
import type { Figures, Pace } from "./contest.js";
import type { Row } from "./rows.js";
import { pairRatios, type Spread, spread } from "./statistics.js";

/** One row: the figures of each system, round by round. */
export type RowResult = {
  readonly row: Row;
  readonly figures: ReadonlyArray<readonly Figures[]>;
  /** The ratios of systems that were measured against themselves. */
  readonly noChange?: readonly number[];
};

export type Run = {
  readonly systems: ReadonlyArray<{ readonly name: string; readonly version: string }>;
  readonly pace: Pace;
  readonly results: readonly RowResult[];
  /** Turns that were taken again, and rows that failed. */
  readonly remarks: readonly string[];
};

/** Times better, for each pair of `figures`. */
export function ratiosOf({ judged }: Row, figures: ReadonlyArray<readonly Figures[]>): number[] {
  const [first = [], second = []] = figures.map((side) => side.map((each) => each[judged.figure] ?? Number.NaN));
  return pairRatios(first, second, judged.better);
}

/** A figure with three significant digits, or two below 1. */
export function numberText(value: number): string {
  return value >= 1000 ? Number(value.toPrecision(3)).toLocaleString("en-US") : String(Number(value.toPrecision(value < 1 ? 2 : 3)));
}

/** The median of one figure for each system, "a / b"; empty where the row has none. */
function cell(figures: ReadonlyArray<readonly Figures[]>, name: keyof Figures): string {
  const medians = figures.map((side) => side.flatMap((each) => each[name] ?? []));
  return medians.some((side) => side.length === 0) ? "" : medians.map((side) => numberText(spread(side).median)).join(" / ");
}

function rangeText({ min, max }: Spread): string {
  return `${ratioText(min)} to ${ratioText(max)}`;
}

/** A median counts as a difference only if it is outside the range of systems measured against themselves. */
export function verdict(ratio: Spread, noChange: Spread): string {
  return ratio.median > noChange.max ? "better" : ratio.median < noChange.min ? "worse" : "no difference shown";
}

/** The secondary figures of a row, with their column titles. */
const MORE = {
  p50Ms: "p50 ms",
  p99Ms: "p99 ms",
  coordinatorMicros: "coordinator µs",
  followerMicros: "follower µs",
  clientMicros: "client µs",
  residentMiB: "memory MiB",
} as const;

/** One row in one line, for the terminal while others are still measured. */
export function summary({ row, figures }: RowResult): string {
  const ratio = figures.length === 2 ? spread(ratiosOf(row, figures)) : undefined;
  const ratioPart = ratio === undefined ? "" : `, ${ratioText(ratio.median)} (${rangeText(ratio)})`;
  return `${row.name}: ${cell(figures, row.judged.figure)}${row.judged.unit}${ratioPart}`;
}

export function table({ systems, results }: Run): string {
  const isPair = systems.length === 2;
  const hasNoChange = results.some((result) => result.noChange !== undefined);
  const more = (Object.keys(MORE) as Array<keyof typeof MORE>).filter((name) => results.some(({ figures }) => cell(figures, name) !== ""));
  const heads = [
    "row",
    systems.map((system) => system.name).join(" / "),
    ...(isPair ? ["times better", "range"] : []),
    ...(hasNoChange ? ["no change", "verdict"] : []),
    ...more.map((name) => MORE[name]),
  ];
  const lines = results.map(({ row, figures, noChange }) => {
    const ratio = isPair ? spread(ratiosOf(row, figures)) : undefined;
    const still = noChange === undefined ? undefined : spread(noChange);
    return [
      row.name,
      `${cell(figures, row.judged.figure)}${row.judged.unit}`,
      ...(ratio === undefined ? [] : [`**${ratioText(ratio.median)}**`, rangeText(ratio)]),
      ...(ratio === undefined || still === undefined ? [] : [rangeText(still), verdict(ratio, still)]),
      ...more.map((name) => cell(figures, name)),
    ];
  });
  return tableOf(heads, lines);
}

/** When two commits of Synod are compared, each is named by its commit. */
export const fullName = ({ name, version }: Run["systems"][number]): string => (name === version ? name : `${name} ${version}`);

function chart({ systems, results }: Run): string {
  const [first, second] = systems.map(fullName);
  const bars = results.map(({ row, figures, noChange }): Bar => {
    const bar = { name: row.name, ratio: spread(ratiosOf(row, figures)) };
    return noChange === undefined ? bar : { ...bar, noChange: spread(noChange) };
  });
  return drawChart(`${first} against ${second}`, { worse: `${systems[1]?.name} is better`, better: `${systems[0]?.name} is better` }, bars);
}

/** The run as a passage of docs/PERFORMANCE.md. */
export function passage(run: Run): string {
  const { systems, pace, remarks } = run;
  const setting = `${systems.map(fullName).join(" against ")}, ${pace.rounds} rounds of ${pace.measureMs / 1000} s. ${MACHINE_TEXT}`;
  const repeated = ["Turns that were taken again, and rows that failed:", ...remarks.map((remark) => `- ${remark}`)].join("\n");
  return [setting, table(run), ...(remarks.length === 0 ? [] : [repeated])].join("\n\n");
}

/** Writes `latest.svg`, the chart that the README shows, and `latest.json` with the figures of every round. */
export function writeLatest(run: Run, folder: string): void {
  const systems = run.systems.map(({ name, version }) => ({ name, version }));
  writeFileSync(join(folder, "latest.json"), `${JSON.stringify({ ...run, systems, machine: MACHINE, node: process.version }, rounded)}\n`);
  writeFileSync(join(folder, "latest.svg"), chart(run));
}

const rounded = (_: string, value: unknown): unknown => (typeof value === "number" ? Number(value.toPrecision(5)) : value);
