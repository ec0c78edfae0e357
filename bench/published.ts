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
    ["", `Synod on ${majorOf(main)} / etcd`, "ratio", "range", "better", ...others.map((other) => `ratio on ${majorOf(other)}`)],
    lines,
  );
}

/** For the README: the production rows as a table, then each other row as a win, a tie or a loss. */
export function headline(run: Run): string {
  const [main = run] = pairsOf(run);
  const { results, systems } = main;
  const ratio = (result: RowResult): string => ratioText(overEtcd(result).median);
  const production = results.filter(({ row }) => isProduction(row)).map((result) => [result.row.title, ratio(result), betterOne(result)]);
  const list = (title: string, better: string): string[] => {
    const found = results.filter((result) => !isProduction(result.row) && betterOne(result) === better);
    return found.length === 0
      ? []
      : [wrap(`- **${title}:** ${found.map((result) => `${result.row.title} (${ratio(result)})`).join("; ")}.`, "  ")];
  };
  const setUp = `Three servers of Synod on ${majorOf(main)} against three of ${systems.slice(1).map(fullName)}, on ${MACHINE.cores} cores.`;
  const mix = "First as Kubernetes uses a store, with mutual TLS, objects of 2 KB, guarded updates, reads and watchers:";
  return [
    wrap(`${setUp} Each figure is Synod's over etcd's. ${mix}`, ""),
    tableOf(["", "Synod over etcd", "better in every round"], production),
    "Then one thing at a time, with clients in plain text:",
    [...list("Synod is better", "Synod"), ...list("No clear difference", "neither"), ...list("etcd is better", "etcd")].join("\n"),
  ].join("\n\n");
}

function wrap(text: string, indent: string): string {
  const width = LINE_CHARS - indent.length;
  return text.replace(new RegExp(`(?=.{${width + 1}})(.{1,${width}}) `, "g"), `$1\n${indent}`);
}
