/** A list of pairs as the numbers of their versions: four bytes each, however large the pairs are. */
import type { Found, Pair, PairList, Pin } from "../model.ts";
import type { Mvcc } from "./mvcc.ts";
import { NO_ROW, type Row } from "./versions.ts";

/** The longest array that V8 keeps on its heap, where it is cheap. */
const ROWS_MIN = 16;
/** A list is read from its start, so this many pairs are prefetched at a time. */
const AHEAD_ROWS = 64;

export class Rows implements PairList {
  length = 0;
  /** Of a reply: the bytes of the keys and values that its command has counted. */
  pairBytes = 0;
  private readonly mvcc: Mvcc;
  private readonly withValues: boolean;
  private readonly revisionRead: () => number;
  private rows = new Uint32Array(ROWS_MIN);
  /** Where the last prefetch began. */
  private prefetchedFrom = -1;

  /** `revisionRead` gives the revision that `pin` keeps. */
  constructor(mvcc: Mvcc, withValues = true, revisionRead = (): number => mvcc.oldestRevision) {
    this.revisionRead = revisionRead;
    this.mvcc = mvcc;
    this.withValues = withValues;
  }

  get memoryBytes(): number {
    return this.rows.byteLength;
  }

  /** NO_ROW leaves a gap. */
  add(row: Row): void {
    if (this.length === this.rows.length) {
      const longer = new Uint32Array(2 * this.length);
      longer.set(this.rows);
      this.rows = longer;
    }
    this.rows[this.length++] = row;
  }

  clear(): void {
    this.length = 0;
    this.prefetchedFrom = -1;
  }

  find(index: number, out: Found): boolean {
    const row = this.rows[index] as Row;
    if (row === NO_ROW) {
      return false;
    }
    const { versions } = this.mvcc;
    if (index % AHEAD_ROWS === 0 && index !== this.prefetchedFrom && this.length > ROWS_MIN) {
      this.prefetchedFrom = index;
      versions.prefetchRecords(this.rows, index, Math.min(index + AHEAD_ROWS, this.length));
    }
    versions.find(row, out);
    out.valueEnd = this.withValues ? out.valueEnd : out.valueFrom;
    return true;
  }

  /** A copy of a pair. */
  pairAt(index: number): Pair {
    return this.mvcc.pairOf(this.rows[index] as Row, this.withValues);
  }

  pin(): Pin {
    return this.mvcc.pin(this.revisionRead());
  }
}
