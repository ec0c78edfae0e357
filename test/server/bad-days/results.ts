/** The runs of all rows, and the table that is made of them. A measurement replaces only its own row and store. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tableOf, writeFigures } from "../../support/page.ts";
import { ROOT } from "../../support/processes.ts";
import { BAD_DAYS } from "./days.ts";
import { type Outcome, outcomeText, summaryOf, worseIn } from "./outcome.ts";

const FILE = join(ROOT, "bench", "results", "bad-days.json");
/** Fewer runs than this are shown one by one. */
const MEDIAN_RUNS_MIN = 3;

/** In the order of the table. */
export const STORES = ["etcd", "majority", "shrinking"] as const;

/** All runs of one row on one store. */
export type Measurement = {
  readonly row: string;
  readonly store: string;
  /** The version of etcd, or the commit of Synod. */
  readonly version: string;
  readonly machine: string;
  /** Null for a run whose steps could not be taken. */
  readonly runs: readonly (Outcome | null)[];
  /** Shown beside the number of runs. */
  readonly remark?: string;
};

/** The recorded runs. */
export function readResults(): readonly Measurement[] {
  return JSON.parse(readFileSync(FILE, "utf8"));
}

/** Puts `fresh` into the file of results, their table into bench/results/, and the verdict into the manual. */
export function writeResults(fresh: readonly Measurement[]): void {
  const all = merge(readResults(), fresh);
  writeFileSync(FILE, `[\n${all.map((measurement) => `  ${JSON.stringify(measurement)}`).join(",\n")}\n]\n`);
  writeFigures("../bench/results/bad-days", "bad days", pageOf(all));
  writeFigures("internals/bad-days", "verdict", verdictText(all));
}

/** One measurement for each row and store, in the order of the table. */
export function merge(old: readonly Measurement[], fresh: readonly Measurement[]): readonly Measurement[] {
  return BAD_DAYS.flatMap(({ name }) => STORES.flatMap((store) => find(fresh, name, store) ?? find(old, name, store) ?? []));
}

/** For each row that both have played, how `majority` is worse than etcd: "" if it is not. */
export function verdictsOn(results: readonly Measurement[]): ReadonlyMap<string, string> {
  const verdicts = new Map<string, string>();
  for (const { name } of BAD_DAYS) {
    const [ours = [], theirs = []] = ["majority", "etcd"].map((store) => playedOf(find(results, name, store)));
    if (ours.length > 0 && theirs.length > 0) {
      verdicts.set(name, verdictOn(ours, theirs));
    }
  }
  return verdicts;
}

function verdictOn(ours: readonly Outcome[], theirs: readonly Outcome[]): string {
  const by = (figure: "median" | "worst", words: string): readonly string[] => {
    const worse = worseIn(summaryOf(ours)[figure], summaryOf(theirs)[figure]);
    return worse.length === 0 ? [] : [`${words} (${worse.join(", ")})`];
  };
  const hasMedians = Math.min(ours.length, theirs.length) >= MEDIAN_RUNS_MIN;
  const byWorst = by("worst", ours.length === 1 ? "in its one run" : "by the worst");
  return [...(hasMedians ? by("median", "by the median") : []), ...byWorst].join(" and ");
}

/** Counts and names the rows in which `majority` is worse than etcd, in Markdown. */
export function verdictText(results: readonly Measurement[]): string {
  const verdicts = verdictsOn(results);
  const worse = [...verdicts].flatMap(([row, verdict]) => (verdict === "" ? [] : `- ${row}, ${verdict}`));
  const count = `Under \`majority\`, Synod is worse than etcd in ${worse.length} of ${verdicts.size} rows compared`;
  return [`${count}${worse.length === 0 ? "." : ":"}`, ...worse].join("\n");
}

/** The table, the machines and the verdict, in Markdown. */
export function pageOf(results: readonly Measurement[]): string {
  const machines = [...new Set(results.map(({ machine }) => machine))];
  const originOf = (one: Measurement): string =>
    `${one.version}, ${runsText(one)}${machines.length > 1 ? `, machine ${machines.indexOf(one.machine) + 1}` : ""}`;
  const firsts = STORES.flatMap((store) => results.find((one) => one.store === store) ?? []);
  const usualOrigins = new Map(firsts.map((one) => [one.store, originOf(one)]));
  const lines = results.map((one, at) => [
    results[at - 1]?.row === one.row ? "" : one.row,
    storeText(one.store) + (originOf(one) === usualOrigins.get(one.store) ? "" : ` ${originOf(one)}`),
    resultText(playedOf(one)),
  ]);
  const origins = [...usualOrigins].map(([store, origin]) => `- ${storeText(store)} ${origin}`);
  return [
    verdictText(results),
    ["Unless a line says otherwise, it is from:", ...origins].join("\n"),
    "A result has the calls served, the longest gap, the calls that failed, and the acknowledged writes that were lost.",
    tableOf(["row", "store", "result"], lines),
    ...machines.map((machine, at) => `Machine${machines.length > 1 ? ` ${at + 1}` : ""}: ${machine}`),
  ].join("\n\n");
}

function find(results: readonly Measurement[], row: string, store: string): Measurement | undefined {
  return results.find((one) => one.row === row && one.store === store);
}

function playedOf(measurement: Measurement | undefined): readonly Outcome[] {
  return measurement?.runs.filter((run) => run !== null) ?? [];
}

function storeText(store: string): string {
  return store === "etcd" ? store : `\`${store}\``;
}

function resultText(played: readonly Outcome[]): string {
  if (played.length < MEDIAN_RUNS_MIN) {
    return played.map(outcomeText).join("; ") || "**not played**";
  }
  const { median, worst } = summaryOf(played);
  return `median ${outcomeText(median)}; worst ${outcomeText(worst)}`;
}

function runsText({ runs, remark }: Measurement): string {
  const played = runs.filter((run) => run !== null).length;
  const count = played === runs.length ? played : `**${played} of ${runs.length}**`;
  return `${count} ${runs.length === 1 ? "run" : "runs"}${remark === undefined ? "" : `, ${remark}`}`;
}
