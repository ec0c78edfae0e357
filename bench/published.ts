/**
 * A run of Synod, under one or two versions of Node.js, and of etcd, as docs/PERFORMANCE.md and the README show it. Pure. It must never
 * leave out a row that Synod does not win.
 */
import { MACHINE, tableOf } from "../test/support/page.js";
import { ratioText } from "./chart.js";
import { cell, fullName, pairsOf, type RowResult, type Run, rangeText, ratioOf, ratiosOf } from "./report.js";
import type { Row } from "./rows.js";
import { type Spread, spread } from "./statistics.js";

const LINE_CHARS = 120;

/** The rows whose figures the README shows, with titles that need no other page. */
const HEADLINE_ROWS: ReadonlyMap<string, string> = new Map([
  ["production at 600/s, p50", "median time of an update, under a load like Kubernetes' at 600 calls a second"],
  ["production at saturation", "most calls a second under such a load"],
  ["put 16x16", "rate of small writes, 256 at once"],
  ["memory with a million keys", "memory of a lone server with a million keys"],
  ["coordinator killed", "pause of writes when the leader is killed"],
]);

export const isProduction = ({ kind }: Row): boolean => kind === "production";

/** A store is better only if it was so in every round. */
function betterOne({ row, figures }: RowResult): "Synod" | "etcd" | "neither" {
  const { min, max } = spread(ratiosOf(row, figures));
  return min > 1 ? "Synod" : max < 1 ? "etcd" : "neither";
}

const overEtcd = ({ row, figures }: RowResult): Spread => ratioOf(figures, row.judged.figure) as Spread;
const majorOf = ({ systems }: Run): string => `Node ${Number.parseInt(systems[0]?.node?.version ?? "", 10)}`;

/** The rows that `isShown` picks: the first Node.js in full, and the ratio of the second beside it. */
export function publishedTable(run: Run, isShown: (row: Row) => boolean): string {
  const [main = run, ...others] = pairsOf({ ...run, results: run.results.filter(({ row }) => isShown(row)) });
  const lines = main.results.map((result, at) => [
    result.row.title,
    `${cell(result.figures, result.row.judged.figure)}${result.row.judged.unit}`,
    `**${ratioText(overEtcd(result).median)}**`,
    rangeText(overEtcd(result)),
    betterOne(result),
    ...others.map(({ results }) => ratioText(overEtcd(results[at] as RowResult).median)),
  ]);
  return tableOf(
    ["", `Synod on ${majorOf(main)} / etcd`, "median of ratios", "range", "better", ...others.map((other) => `ratio on ${majorOf(other)}`)],
    lines,
  );
}

/** For the README: a few rows as times better than etcd, then by name every row that Synod does not win. */
export function headline(run: Run): string {
  const [main = run] = pairsOf(run);
  const { results, systems } = main;
  const figures = results.flatMap(({ row, figures }) => {
    const title = HEADLINE_ROWS.get(row.name);
    return title === undefined ? [] : [[title, ratioText(spread(ratiosOf(row, figures)).median)]];
  });
  const list = (title: string, better: string): string[] => {
    const found = results.filter((result) => betterOne(result) === better);
    return found.length === 0 ? [] : [wrap(`- **${title}:** ${found.map(({ row }) => row.title).join("; ")}.`, "  ")];
  };
  return [
    wrap(`Three servers of Synod on ${majorOf(main)} against three of ${systems.slice(1).map(fullName)}, on ${MACHINE.cores} cores:`, ""),
    tableOf(["", "times better than etcd"], figures),
    [...list("etcd is better", "etcd"), ...list("Neither wins every round", "neither")].join("\n"),
  ].join("\n\n");
}

function wrap(text: string, indent: string): string {
  const width = LINE_CHARS - indent.length;
  return text.replace(new RegExp(`(?=.{${width + 1}})(.{1,${width}}) `, "g"), `$1\n${indent}`);
}
