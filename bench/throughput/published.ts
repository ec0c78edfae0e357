/**
 * A run of Synod, under one or two versions of Node.js, and of etcd, as docs/internals/performance.md and the README show it. Pure. The
 * manual must never leave out a row that etcd wins.
 */
import { tableOf } from "../../test/support/page.ts";
import { ratioText } from "../common/chart.ts";
import type { Spread } from "../common/statistics.ts";
import { fullName } from "../common/text.ts";
import { cell, clearWinner, pairsOf, type RowResult, type Run, rangeText, ratioOf } from "./report.ts";
import type { Row } from "./rows.ts";

/** The rows that the README shows, whoever wins them, with titles that need no other page. The last two are etcd's strengths. */
const HEADLINE_ROWS: ReadonlyMap<string, string> = new Map([
  ["production at saturation", "calls a second at saturation, under a load like Kubernetes'"],
  ["put 16x16", "small writes a second, 256 at once"],
  ["memory with a million keys", "memory of a server with a million keys"],
  ["coordinator killed", "pause of writes when the leader's process is killed"],
  ["API server", "CPU time while Kubernetes' API server starts"],
  ["memory of a server under an API server", "memory of a server under that API server"],
]);

/** The tables of the page, by their marks. */
export const TABLES = ["api-server", "production", "benchmark"] as const;
type Table = (typeof TABLES)[number];

const tableOfRow = ({ kind }: Row): Table => (kind === "api-server" || kind === "production" ? kind : "benchmark");

function betterOne(result: RowResult): "Synod" | "etcd" | "neither" {
  const side = clearWinner(result);
  return side === undefined ? "neither" : side === 0 ? "Synod" : "etcd";
}

const overEtcd = ({ row, figures }: RowResult): Spread => ratioOf(figures, row.judged.figure) as Spread;
const majorOf = ({ systems }: Run): string => `Node ${Number.parseInt(systems[0]?.node?.version ?? "", 10)}`;

/** The rows of one table: the first Node.js in full, and the ratio of the second beside it. */
export function publishedTable(run: Run, table: Table): string {
  const [main = run, ...others] = pairsOf({ ...run, results: run.results.filter(({ row }) => tableOfRow(row) === table) });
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

/** For the README: those of `HEADLINE_ROWS` that the run has measured, in their units. The better figure is bold. */
export function headline(run: Run, cores: number): string {
  const [main = run] = pairsOf(run);
  const lineOf = (title: string, result: RowResult): string[] => {
    const { judged } = result.row;
    const unit = judged.unit.replace(/^\/s$| CPU$/, "");
    const bold = ["Synod", "etcd"].indexOf(betterOne(result));
    const figures = cell(result.figures, judged.figure).split(" / ");
    return [title, ...figures.map((figure, side) => (side === bold ? `**${figure}${unit}**` : figure + unit))];
  };
  return tableOf(
    [`On one machine with ${cores} cores`, `Synod on ${majorOf(main)}`, ...main.systems.slice(1).map(fullName)],
    [...HEADLINE_ROWS].flatMap(([name, title]) =>
      main.results.filter(({ row }) => row.name === name).map((result) => lineOf(title, result)),
    ),
  );
}
