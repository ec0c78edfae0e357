/** A sample of `synod top` as a table or as JSON. It must never show a zero for what is not known, nor let a name act on the terminal. */

import { isQuiet, type Order, type RateRow, type Rates, ROWS_MAX, rateText, sumOf } from "../../api/operator/traffic.ts";
import { formatBytes } from "../../base/quantities.ts";
import { renderTextTable } from "../../terminal/output/table.ts";
import { printable, textOf } from "../../terminal/output/text.ts";
import { certificateLines, certificateNotes, certificatesJson } from "./certificates.ts";
import type { Sample, Source } from "./source.ts";

export type View = Pick<Source, "kind" | "notes"> & { readonly by: "prefix" | "caller"; readonly order: Order };
/** Of the terminal. */
export type Size = { readonly columns: number; readonly rows: number };

type Line = Rates & Partial<Pick<RateRow, "waiting">>;
type Column = readonly [heading: string, text: (line: Line) => string];

const size = (bytes: number): string => formatBytes(Math.ceil(bytes));
const WRITES: Column = ["WRITES", ({ writes }) => rateText(writes)];
const IN: Column = ["IN", ({ bytesIn }) => size(bytesIn)];
const COUNTED: readonly Column[] = [
  WRITES,
  ["READS", ({ reads }) => rateText(reads)],
  ["REFUSED", ({ refused }) => rateText(refused)],
  IN,
  ["OUT", ({ bytesOut }) => size(bytesOut)],
];
const OF_CALLERS: readonly Column[] = [
  ...COUNTED,
  ["OTHER", ({ otherCalls }) => rateText(otherCalls)],
  ["WAITING", ({ waiting }) => (waiting === undefined ? "" : rateText(waiting))],
];
/** The order in which a narrow terminal loses columns. It keeps the one that the rows are sorted by. */
const DISPENSABLE = ["OTHER", "WAITING", "OUT", "IN", "REFUSED", "READS"];
/** Columns go before a name is cut shorter than this. */
const NAME_COLUMNS_MIN = 24;
const GAP_COLUMNS = 2;

export const OTHERS = "(others)";

export function prefixText(name: Uint8Array): string {
  return name.length === 0 ? "(no folder)" : printable(textOf(name));
}

/** One line. `null` stands for what is not known. */
export function sampleJson(sample: Sample, { by, kind, order, notes }: View, time: Date): string {
  const { tables, missing } = sample;
  const round = (rate: number): number => Number(rate.toFixed(3));
  const counted = (rate: number): number | null => (kind === "watch" ? null : round(rate));
  const ratesOf = ({ writes, reads, otherCalls, refused, bytesIn, bytesOut }: Rates) => ({
    writes: round(writes),
    reads: counted(reads),
    refused: counted(refused),
    bytesIn: round(bytesIn),
    bytesOut: counted(bytesOut),
    ...(by === "caller" ? { otherCalls: round(otherCalls) } : {}),
  });
  const { rows, others } = sumOf(tables, order);
  const rowOf = (row: RateRow) =>
    by === "prefix"
      ? { prefix: textOf(row.name), ...ratesOf(row) }
      : { [row.isUser ? "user" : "address"]: textOf(row.name), ...ratesOf(row), waiting: row.waiting, connection: row.connection };
  return JSON.stringify({
    time,
    by,
    source: kind,
    rows: rows.map(rowOf),
    others: tables.length === 0 ? null : ratesOf(others),
    ...(by === "caller" && { certificates: certificatesJson(sample) }),
    missing,
    notes: [...notes, ...certificateNotes(sample)],
  });
}

/** At most `size.rows` lines of at most `size.columns`. What is missing comes first, so that it is never cut off. */
export async function sampleLines(sample: Sample, view: View, time: Date, size: Size): Promise<readonly string[]> {
  const { tables, missing } = sample;
  const servers = view.kind === "watch" ? "by a watch" : `at ${tables.length} of ${tables.length + missing.length} servers`;
  const head = [
    `${time.toTimeString().split(" ")[0]}  per second, ${servers}`,
    ...missing.map(({ server, reason }) => `Incomplete: ${printable(`${server} ${reason}`)}.`),
    ...view.notes,
    ...certificateNotes(sample),
  ].flatMap((line) => wrapped(line, size.columns));
  const foot = (await certificateLines(sample, Math.floor(size.rows / 3))).map((line) => clipped(line, size.columns));
  const body = tables.length === 0 ? [] : await tableLines(sample, view, { ...size, rows: size.rows - head.length - foot.length - 1 });
  return [...head, "", ...body, ...foot].slice(0, size.rows).map((line) => line.trimEnd());
}

async function tableLines({ tables }: Sample, { by, kind, order }: View, size: Size): Promise<readonly string[]> {
  // Two lines are for the headings and the others.
  const { rows, others } = sumOf(tables, order, Math.max(1, Math.min(ROWS_MAX, size.rows - 2)));
  const lines: readonly Line[] = isQuiet(others) ? rows : [...rows, others];
  if (lines.length === 0) {
    return [kind === "watch" ? "No writes." : "No requests."];
  }
  const names = [by.toUpperCase(), ...rows.map(({ name }) => prefixText(name)), OTHERS].slice(0, lines.length + 1);
  const all = kind === "watch" ? [WRITES, IN] : by === "prefix" ? COUNTED : OF_CALLERS;
  let columns = all.map(([heading, text]) => [heading, ...lines.map(text)]);
  const room = (): number => columns.reduce((left, cells) => left - GAP_COLUMNS - Math.max(...cells.map(widthOf)), size.columns);
  for (const lost of DISPENSABLE) {
    if (lost !== order.toUpperCase() && room() < Math.min(NAME_COLUMNS_MIN, Math.max(...names.map(widthOf)))) {
      columns = columns.filter(([heading]) => heading !== lost);
    }
  }
  const nameColumns = room();
  const [header = [], ...cells] = names.map((name, line) => [clipped(name, nameColumns), ...columns.map((column) => column[line] ?? "")]);
  const numbers = columns.map((_, index) => index + 1);
  return (await renderTextTable(header, cells, numbers)).trimEnd().split("\n");
}

/** At least the columns that `text` takes: a character beyond the European scripts may take two. */
function widthOf(text: string): number {
  return [...text].reduce((sum, character) => sum + (character < "\u1100" ? 1 : 2), 0);
}

function clipped(text: string, columns: number): string {
  if (widthOf(text) <= columns) {
    return text;
  }
  let kept = "";
  for (const character of text) {
    if (widthOf(kept + character) >= columns) {
      break;
    }
    kept += character;
  }
  return `${kept}…`;
}

function wrapped(text: string, columns: number): readonly string[] {
  return text.length <= columns ? [text] : (text.match(new RegExp(`\\S.{0,${columns - 1}}(?= |$)|\\S{1,${columns}}`, "gu")) ?? []);
}
