/** The results of a run, as a table for people and as files in bench/results/. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { MACHINE, MACHINE_TEXT, tableOf } from "../../test/support/page.ts";
import { type Bar, drawChart, ratioText } from "../common/chart.ts";
import { pairRatios, type Spread, spread } from "../common/statistics.ts";
import { fullName, type Named, numberText } from "../common/text.ts";
import type { Measured, Pace } from "./contest.ts";
import type { Counts } from "./counts.ts";
import type { Figures } from "./figures.ts";
import type { Row } from "./rows.ts";

export type RowResult = Measured & {
  readonly row: Row;
  /** The ratios of systems that were measured against themselves. */
  readonly noChange?: readonly number[];
};

export type Run = {
  /** Each is compared with the last. */
  readonly systems: readonly Named[];
  readonly pace: Pace;
  readonly results: readonly RowResult[];
  /** Rounds that were taken again, and rows that failed. */
  readonly remarks: readonly string[];
};

/** Times better, for each pair of `figures`. */
export function ratiosOf({ judged }: Row, figures: ReadonlyArray<readonly Figures[]>): number[] {
  const [first = [], second = []] = figures.map((side) => side.map((each) => each[judged.figure] ?? Number.NaN));
  return pairRatios(first, second, judged.better);
}

/** The median of one figure for each system, "a / b"; empty where the row has none. */
export function cell(figures: ReadonlyArray<readonly Figures[]>, name: keyof Figures): string {
  const medians = figures.map((side) => side.flatMap((each) => each[name] ?? []));
  return medians.some((side) => side.length === 0) ? "" : medians.map((side) => numberText(spread(side).median)).join(" / ");
}

export function rangeText({ min, max }: Spread): string {
  return `${ratioText(min)} to ${ratioText(max)}`;
}

/** A median counts as a difference only if it is outside the range of systems measured against themselves. */
export function verdict(ratio: Spread, noChange: Spread): string {
  return ratio.median > noChange.max ? "better" : ratio.median < noChange.min ? "worse" : "no difference shown";
}

/** The figure of the first system over that of the second, for each round; undefined where there is no such pair. */
export function ratioOf(figures: ReadonlyArray<readonly Figures[]>, name: keyof Figures): Spread | undefined {
  const [first = [], second = []] = figures.map((side) => side.flatMap((each) => each[name] ?? []));
  return first.length === 0 || second.length === 0 ? undefined : spread(pairRatios(first, second, "higher"));
}

/** As `cell`, followed by the ratio. */
function cellWithRatio(figures: ReadonlyArray<readonly Figures[]>, name: keyof Figures): string {
  const ratio = ratioOf(figures, name);
  return ratio === undefined ? cell(figures, name) : `${cell(figures, name)} (${ratioText(ratio.median)})`;
}

/** Rounds on the same clusters share their luck, such as what V8 has inlined. So two clusters of one build can differ in every round. */
const LUCK_OF_A_CLUSTER = 1.05;

/** The side that was better in every round, and by more than luck in the median. */
export function clearWinner({ row, figures }: RowResult): 0 | 1 | undefined {
  const { median, min, max } = spread(ratiosOf(row, figures));
  if (min > 1 && median > LUCK_OF_A_CLUSTER) {
    return 0;
  }
  return max < 1 && median < 1 / LUCK_OF_A_CLUSTER ? 1 : undefined;
}

/** The system that is better in the median, with a question mark unless that is clear. */
function winner(result: RowResult, systems: readonly Named[]): string {
  const { median } = spread(ratiosOf(result.row, result.figures));
  return `${systems[median > 1 ? 0 : 1]?.name}${clearWinner(result) === undefined ? "?" : ""}`;
}

/** One run for each system but the last, of that system and the last, with a result for each line of the table. */
export function pairsOf(run: Run): Run[] {
  const lines = run.results.flatMap((result) => [
    result,
    ...result.row.also.map((more) => ({
      row: { ...result.row, ...more },
      figures: result.figures.map((side) => side.map((round) => ({ [more.judged.figure]: round[more.judged.figure] }))),
    })),
  ]);
  const last = run.systems.length - 1;
  return run.systems.slice(0, Math.max(1, last)).map((_, side) => {
    const isIn = (_: unknown, at: number): boolean => at === side || at === last;
    const results = lines.map((line) => ({ ...line, row: { ...line.row, also: [] }, figures: line.figures.filter(isIn) }));
    return { ...run, systems: run.systems.filter(isIn), results };
  });
}

/** The secondary figures of a row: their column titles, and how they are written. */
const MORE = [
  ["p99Ms", "p99 ms", cellWithRatio],
  ["clusterMicros", "cluster µs", cellWithRatio],
  ["clientMicros", "client µs", cell],
] as const;

/** The terminal has these too. */
const DETAILS = [
  ["p50Ms", "p50 ms", cell],
  ["coordinatorMicros", "coordinator µs", cell],
  ["followerMicros", "follower µs", cell],
  ["startMs", "first read ms", cell],
] as const;

/** Each row in one line, for the terminal while others are still measured. */
export function summary(run: Run): string {
  const lineOf = ({ row, figures }: RowResult, { node }: Named): string => {
    const ratio = ratioOf(figures, row.judged.figure);
    const ratioPart = ratio === undefined ? "" : `, ${ratioText(ratio.median)} (${rangeText(ratio)})`;
    const more = [...MORE, ...DETAILS].flatMap(([name, title, write]) => (cell(figures, name) ? `${title} ${write(figures, name)}` : []));
    const rounds = figures.map((side) => side.map((round) => numberText(round[row.judged.figure] ?? 0)).join(" ")).join(" / ");
    const name = run.systems.length > 2 ? `${row.name}, Node ${node?.version}` : row.name;
    return [`${name}: ${cell(figures, row.judged.figure)}${row.judged.unit}${ratioPart}`, ...more, `rounds ${rounds}`].join("; ");
  };
  return pairsOf(run)
    .flatMap(({ results, systems }) => results.map((result) => lineOf(result, systems[0] as Named)))
    .join("\n");
}

/** The table of one or two systems. */
export function table({ systems, results }: Run): string {
  const hasNoChange = results.some((result) => result.noChange !== undefined);
  const more = MORE.filter(([name]) => results.some(({ figures }) => cell(figures, name) !== ""));
  const heads = [
    "row",
    systems.map((system) => system.name).join(" / "),
    ...(systems.length === 2 ? ["ratio", "range", "better"] : []),
    ...(hasNoChange ? ["no change", "verdict"] : []),
    ...more.map(([, title]) => title),
  ];
  const lines = results.map((result) => {
    const { row, figures, noChange } = result;
    const ratio = ratioOf(figures, row.judged.figure);
    const still = noChange === undefined ? undefined : spread(noChange);
    return [
      row.name,
      `${cell(figures, row.judged.figure)}${row.judged.unit}`,
      ...(ratio === undefined ? [] : [`**${ratioText(ratio.median)}**`, rangeText(ratio), winner(result, systems)]),
      ...(still === undefined ? (hasNoChange ? ["", ""] : []) : [rangeText(still), verdict(spread(ratiosOf(row, figures)), still)]),
      ...more.map(([name, , write]) => write(figures, name)),
    ];
  });
  return tableOf(heads, lines);
}

const COUNTED: ReadonlyArray<readonly [keyof Counts, string]> = [
  ["messages", "messages"],
  ["timers", "timers"],
  ["syncs", "syncs of the log"],
  ["wakeUps", "wake-ups"],
];

/** The table of the rows that have counts, if there are any. */
function countsTable({ systems, results }: Run): string[] {
  const lines = results.flatMap(({ row, counts }) => {
    const text = (name: keyof Counts): string => (counts ?? []).map(({ [name]: n }) => (n === undefined ? "?" : numberText(n))).join(" / ");
    const title = `${row.name}, ${row.kind === "idle" ? "each second" : "each call"}`;
    return counts === undefined ? [] : [[title, ...COUNTED.map(([name]) => text(name))]];
  });
  const heads = [systems.map(({ name }) => name).join(" / "), ...COUNTED.map(([, title]) => title)];
  return lines.length === 0 ? [] : [tableOf(heads, lines)];
}

function chart(run: Run): string {
  const [main = run, other] = pairsOf(run);
  const [first, second] = main.systems as readonly [Named, Named];
  const bars = main.results.map(({ row, figures }, at): Bar => {
    const bar = { name: row.title, ratio: spread(ratiosOf(row, figures)) };
    return other === undefined ? bar : { ...bar, second: spread(ratiosOf(row, other.results[at]?.figures ?? [])).median };
  });
  const nodes = `on Node ${first.node?.version}${other === undefined ? "" : ` (bars) and ${other.systems[0]?.node?.version} (dots)`}`;
  const title = `${fullName(first)} ${nodes}, times better than ${fullName(second)}`;
  return drawChart(title, { worse: `${second.name} is better`, better: `${first.name} is better` }, bars);
}

/** The cost of a start over that of Node.js alone, if the run has that row. */
function startText({ results }: Run): string[] {
  const rounds = results.find(({ row }) => row.kind === "restart" && row.judged.figure === "startCpuMs")?.figures[0] ?? [];
  if (rounds.length === 0) {
    return [];
  }
  const median = (name: keyof Figures): number => spread(rounds.map((round) => round[name] ?? Number.NaN)).median;
  const bare = median("bareNodeCpuMs");
  return [`Node alone takes ${numberText(bare)} ms of CPU to start, and Synod **${ratioText(median("startCpuMs") / bare)}** that.`];
}

/** The paragraph of remarks, if there are any. */
export function remarksText({ remarks }: Run): string[] {
  const lines = ["Rounds that were taken again, and rows that failed:", ...remarks.map((remark) => `- ${remark}`)];
  return remarks.length === 0 ? [] : [lines.join("\n")];
}

/** The run with all its figures, and what was measured where. */
export function passage(run: Run): string {
  const { systems, pace, results } = run;
  const names = [...new Set(systems.map(fullName))].join(" against ");
  const times = [
    ...(results.some(({ row }) => row.kind === "load") ? [`rounds of ${pace.measureMs / 1000} s`] : []),
    ...(results.some(({ row }) => row.judged.figure === "cpuPercent") ? [`idle after ${pace.ageMs / 60_000} min`] : []),
    `seed ${pace.seed}`,
  ];
  const tables = pairsOf(run).flatMap((pair) => [
    ...(systems.length > 2 ? [`**Synod on Node ${pair.systems[0]?.node?.version}**`] : []),
    table(pair),
    ...startText(pair),
  ]);
  return [`${[names, ...times].join(", ")}. ${MACHINE_TEXT}`, ...tables, ...countsTable(run), ...remarksText(run)].join("\n\n");
}

/** Writes `latest.svg`, the chart of docs/internals/performance.md, and `latest.json` with the figures of every round. */
export function writeLatest(run: Run, folder: string): void {
  const systems = run.systems.map(({ name, version, node }) => ({ name, version, node: node?.version }));
  writeFileSync(join(folder, "latest.json"), `${JSON.stringify({ ...run, systems, machine: MACHINE, node: process.version }, rounded)}\n`);
  writeFileSync(join(folder, "latest.svg"), chart(run));
}

const rounded = (_: string, value: unknown): unknown => (typeof value === "number" ? Number(value.toPrecision(5)) : value);
