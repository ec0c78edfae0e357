/** The table of `npm run bench -- large`, with a column for each size. Pure. It must never hide a missed target or a failed run. */
import { tableOf } from "../../test/support/page.ts";
import { numberText } from "../common/text.ts";
import { type Figure, ROWS, type Target } from "./rows.ts";

/** One store in one row. After a failure it has the figures that were taken until then. */
export type Side = { readonly system: string; readonly figures: readonly Figure[]; readonly failure?: string };
/** One row at one size. Synod is the first of its sides. */
export type Run = { readonly row: string; readonly size: number; readonly machine: string; readonly sides: readonly Side[] };

function targetText(target: Target | undefined): string {
  return target === undefined ? "" : "atMost" in target ? `${target.atMost}` : `${target.timesEtcd} x etcd`;
}

function headOf(size: number): string {
  return size === 1 ? "Synod / etcd" : `with ${size} of the data: Synod / etcd`;
}

function cellOf(run: Run | undefined, { name, target }: Figure): string {
  const values = run?.sides.map(({ figures }) => figures.find((figure) => figure.name === name)?.value) ?? [];
  const [ours, theirs = Number.POSITIVE_INFINITY] = values;
  const most = target === undefined ? Number.POSITIVE_INFINITY : "atMost" in target ? target.atMost : target.timesEtcd * theirs;
  const text = values.map((value) => (value === undefined ? "none" : numberText(value))).join(" / ");
  return ours !== undefined && ours > most ? `${text} **missed**` : text;
}

export function textOf(runs: readonly Run[]): string {
  const sizes = [...new Set(runs.map(({ size }) => size))].sort((a, b) => a - b);
  const lines = ROWS.flatMap(({ name, title }) => {
    const own = runs.filter(({ row }) => row === name);
    const figures = new Map(own.flatMap(({ sides }) => sides.flatMap((side) => side.figures)).map((figure) => [figure.name, figure]));
    const bySize = sizes.map((size) => own.find((run) => run.size === size));
    return [...figures.values()].map((figure, at) => [
      at === 0 ? `**${name}**: ${title}` : "",
      figure.name,
      ...bySize.map((run) => cellOf(run, figure)),
      targetText(figure.target),
    ]);
  });
  const systems = new Set(runs.flatMap(({ sides }) => sides.map(({ system }) => system)));
  const failures = runs.flatMap(({ row, size, sides }) =>
    sides.flatMap(({ system, failure }) => (failure === undefined ? [] : `- In **${row}** at size ${size}, ${system} ${failure}`)),
  );
  return [
    `${[...systems].sort().join(", ")}. ${[...new Set(runs.map(({ machine }) => machine))].join(" ")}`,
    tableOf(["workload", "figure", ...sizes.map(headOf), "target, at most"], lines),
    failures.join("\n"),
  ].join("\n\n");
}
