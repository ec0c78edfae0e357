/**
 * A stable sort of any number of versions, in slices: runs of bounded length are sorted as they fill, and merged by a tournament as rows
 * are taken. So no single step takes longer than sorting one run, and taking the first few of many is cheap.
 */
import type { Row } from "../versions/versions.ts";

export type RowOrder = {
  /** Negative, zero or positive, like a comparator of Array.sort. */
  readonly compare: (a: Row, b: Row) => number;
  /** Brings what `compare` reads of these rows into the processor's cache. */
  readonly prefetch?: (rows: Uint32Array, from: number, end: number) => void;
};

const RUN_ROWS = 1024;
/** The work of sorting a run, for each of its rows. */
const ROW_UNITS = 0.5;
/** The merge prefetches this many rows of each run at a time. */
const AHEAD_ROWS = 16;

type Run = { readonly rows: Uint32Array; readonly number: number; at: number };

export class SortedRows {
  private readonly order: RowOrder;
  private readonly runs: Run[] = [];
  private filling: Row[] = [];
  /** A binary tree in which node i has the children 2i and 2i + 1. Its leaves are the runs, and each node has the run that goes first. */
  private winners: Run[] | undefined;

  constructor(order: RowOrder) {
    this.order = order;
  }

  /** Returns the work done, in units of about a microsecond. */
  add(row: Row): number {
    return this.filling.push(row) === RUN_ROWS ? this.closeRun() : 0;
  }

  /** The first row in order that was not taken yet, or undefined. No row may be added after the first call. */
  take(): Row | undefined {
    const winners = this.winners ?? this.beginMerge();
    const run = winners[1] as Run;
    if (run.at === run.rows.length) {
      return undefined;
    }
    const row = run.rows[run.at++] as Row;
    if (run.at % AHEAD_ROWS === 1) {
      this.order.prefetch?.(run.rows, run.at, Math.min(run.at + AHEAD_ROWS, run.rows.length));
    }
    for (let node = (this.runs.length + run.number) >> 1; node > 0; node >>= 1) {
      this.play(winners, node);
    }
    return row;
  }

  private closeRun(): number {
    const { filling, order, runs } = this;
    const rows = new Uint32Array(filling);
    order.prefetch?.(rows, 0, rows.length);
    // An array's sort, unlike a typed array's, takes linear time for rows that are in order already, or in the opposite one.
    rows.set(filling.sort(order.compare));
    runs.push({ rows, number: runs.length, at: 0 });
    this.filling = [];
    return rows.length * ROW_UNITS;
  }

  private beginMerge(): Run[] {
    this.closeRun();
    const winners = this.runs.concat(this.runs);
    for (let node = this.runs.length - 1; node > 0; node--) {
      this.play(winners, node);
    }
    this.winners = winners;
    return winners;
  }

  private play(winners: Run[], node: number): void {
    const left = winners[2 * node] as Run;
    const right = winners[2 * node + 1] as Run;
    winners[node] = this.goesFirst(left, right) ? left : right;
  }

  /** An empty run goes last. Among equal rows, the one that was added first wins. */
  private goesFirst(a: Run, b: Run): boolean {
    if (a.at === a.rows.length || b.at === b.rows.length) {
      return b.at === b.rows.length;
    }
    const difference = this.order.compare(a.rows[a.at] as Row, b.rows[b.at] as Row);
    return (difference || a.number - b.number) < 0;
  }
}
