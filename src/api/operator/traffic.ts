/**
 * Makes rates of the servers' counts, and sums them over the cluster. It must never show a server as quiet whose counts are not known:
 * such a server is named.
 */

import type { TrafficCounts, TrafficResponse } from "../gen/clients_pb.ts";

const FIELDS = ["writes", "reads", "otherCalls", "refused", "bytesIn", "bytesOut"] as const;
const MICROS_A_SECOND = 1_000_000;
/** In the order by load, so many bytes weigh as much as a call. */
const BYTES_A_CALL = 1024;
export const ROWS_MAX = 256;

/** Each for one second. See `TrafficCounts`. */
export type Rates = Record<(typeof FIELDS)[number], number>;
export type RateRow = Rates & { readonly name: Uint8Array; readonly isUser: boolean; waiting: number; readonly connection: string };
export type RateTable = { readonly rows: readonly RateRow[]; readonly others: Rates };

/** What is known of a server after a question: its rates since the answer before, or why there are none. */
export type Reading = { readonly answer?: TrafficResponse | undefined; readonly table?: RateTable; readonly gap?: string };

/** The reasons for a gap. Each completes a sentence that begins with the server's address. */
export const GAP = {
  first: "has only begun to answer",
  silent: "does not answer",
  restarted: "has restarted",
  lapsed: "has begun to count anew",
} as const;

export const ORDERS = ["load", "writes", "reads", "refused", "in", "out"] as const;
export type Order = (typeof ORDERS)[number];

export function noRates(): Rates {
  return { writes: 0, reads: 0, otherCalls: 0, refused: 0, bytesIn: 0, bytesOut: 0 };
}

export function isQuiet(rates: Rates): boolean {
  return FIELDS.every((field) => rates[field] === 0);
}

/** The reading of a server that gave `answer`, and earlier `before`. */
export function readingOf(answer: TrafficResponse, before: TrafficResponse | undefined): Reading {
  if (before === undefined || before.startedMs !== answer.startedMs) {
    return { answer, gap: before === undefined ? GAP.first : GAP.restarted };
  }
  if (before.sinceUs !== answer.sinceUs || before.nowUs >= answer.nowUs) {
    return { answer, gap: GAP.lapsed };
  }
  const seconds = Number(answer.nowUs - before.nowUs) / MICROS_A_SECOND;
  const ratesOf = (now: TrafficCounts | undefined, earlier: ReadonlyArray<TrafficCounts | undefined>): Rates => {
    const rates = noRates();
    for (const field of FIELDS) {
      rates[field] = Number(earlier.reduce((rest, counts) => rest - (counts?.[field] ?? 0n), now?.[field] ?? 0n)) / seconds;
    }
    return rates;
  };
  const dropped = new Map(before.rows.map(({ id, counts }) => [id, counts]));
  const rows = answer.rows.map(({ id, name, isUser, counts, waiting, connection }) => {
    const rates = ratesOf(counts, [dropped.get(id)]);
    dropped.delete(id);
    return { name, isUser, waiting, connection, ...rates };
  });
  // `others` took over all that the dropped rows had ever counted.
  return { answer, table: { rows, others: ratesOf(answer.others, [before.others, ...dropped.values()]) } };
}

/** The sum of `tables`: at most `rowsMax` rows that are not quiet, the highest first, and the rest as `others`. */
export function sumOf(tables: readonly RateTable[], order: Order = "load", rowsMax = ROWS_MAX): RateTable {
  const sums = new Map<string, RateRow>();
  // The heaviest first: the sum keeps its connection.
  for (const row of tables.flatMap(({ rows }) => rows).sort(by("load"))) {
    const id = `${row.isUser} ${row.name.join()}`;
    const sum = sums.get(id) ?? { ...row, ...noRates(), waiting: 0 };
    add(sum, row).waiting += row.waiting;
    sums.set(id, sum);
  }
  const rows = [...sums.values()].filter((row) => row.waiting > 0 || !isQuiet(row)).sort(by(order));
  const rest = [...tables.map(({ others }) => others), ...rows.slice(rowsMax)];
  return { rows: rows.slice(0, rowsMax), others: rest.reduce<Rates>(add, noRates()) };
}

function add<T extends Rates>(sum: T, more: Rates): T {
  const rates: Rates = sum;
  for (const field of FIELDS) {
    rates[field] += more[field];
  }
  return sum;
}

function by(order: Order): (a: RateRow, b: RateRow) => number {
  const load = (row: RateRow): number =>
    row.writes + row.reads + row.otherCalls + row.waiting + (row.bytesIn + row.bytesOut) / BYTES_A_CALL;
  const field = order === "in" ? "bytesIn" : order === "out" ? "bytesOut" : order;
  return (a, b) => (field === "load" ? 0 : b[field] - a[field]) || load(b) - load(a);
}

/** `0`, `0.2`, `12,345`: a rate above zero never reads as 0. */
export function rateText(rate: number): string {
  return rate > 0 && rate < 1 ? Math.max(rate, 0.1).toFixed(1) : String(Math.round(rate)).replace(/\B(?=(\d{3})+$)/g, ",");
}
