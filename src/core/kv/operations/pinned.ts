/**
 * Reads for answers that are sent as their clients take them. Each is gone through twice, to measure and to encode, and gives the same pairs
 * both times whatever is written or compacted meanwhile. Only a sorted range holds more than a slice of them.
 */

import { assert } from "../../../base/assert.ts";
import { FEW_UNITS, SHORT_SLICE_UNITS } from "../../../base/slices.ts";
import type { KvError } from "../error.ts";
import type { PinnedRange } from "../kv-store.ts";
import type { PairList, Pin, RangeRequest, RangeResult } from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import { Rows } from "../versions/rows.ts";
import { checkRange, RangeWork, revisionReadBy, sorts } from "./range.ts";

/** One answer remembers the ranges that fit into this many pairs together, so that they are read only once. */
export const REMEMBERED_MAX = 16_384;

/** What the ranges of one answer share. */
export type PinnedState = {
  /** The newest revision as the answer sees it. */
  readonly now: number;
  /** Keeps every revision that the answer reads. */
  readonly pin: Pin;
  /** The pairs that may still be remembered. */
  rememberedLeft: number;
  /** Whether a sorted range beyond them is remembered. The first is: to sort it again would take as much memory. */
  hasLongSort?: boolean;
};

/** See `KvStore.pinRange`. */
export function pinRange(mvcc: Mvcc, request: RangeRequest): PinnedRange | KvError {
  const now = mvcc.visibleRevision;
  const refused = checkRange(mvcc, request, now);
  if (refused !== undefined) {
    return refused;
  }
  const pin = mvcc.pin(revisionReadBy(request, now));
  return new PinnedRangeRead(mvcc, request, { now, pin, rememberedLeft: REMEMBERED_MAX });
}

export class PinnedRangeRead implements PinnedRange {
  private readonly mvcc: Mvcc;
  private readonly request: RangeRequest;
  private readonly state: PinnedState;
  /** The pairs of the slice under way, or all of them if they are remembered. */
  private rows: Rows | undefined;
  private work: RangeWork | undefined;
  private isRemembered = false;

  /** `request` had passed `checkRange` when `state` was pinned. */
  constructor(mvcc: Mvcc, request: RangeRequest, state: PinnedState) {
    this.mvcc = mvcc;
    this.request = request;
    this.state = state;
  }

  get pin(): Pin {
    return this.state.pin;
  }

  get memoryBytes(): number {
    return this.request.key.buffer.byteLength + this.rowBytes;
  }

  /** The memory of the row numbers that the read holds now. */
  get rowBytes(): number {
    const { rows, work } = this;
    const sorted = rows !== undefined && !this.isRemembered && sorts(this.request) ? (work?.matched ?? 0) : 0;
    return (rows?.memoryBytes ?? 0) + sorted * Uint32Array.BYTES_PER_ELEMENT;
  }

  few(): PairList | undefined {
    const { work, rows } = this.begin();
    this.isRemembered = work.step(FEW_UNITS);
    return this.isRemembered ? rows : undefined;
  }

  *slices(): Generator<PairList, undefined> {
    if (this.isRemembered && this.rows !== undefined) {
      yield this.rows;
      return;
    }
    const { state } = this;
    const { work, rows } = this.begin();
    const mayBeLong = sorts(this.request) && state.hasLongSort !== true;
    let isAll = true;
    while (!work.step(SHORT_SLICE_UNITS)) {
      isAll &&= mayBeLong || rows.length <= state.rememberedLeft;
      yield isAll ? new Rows(this.mvcc) : rows;
      if (!isAll) {
        rows.clear();
      }
    }
    const fits = rows.length <= state.rememberedLeft;
    this.isRemembered = isAll && (fits || mayBeLong);
    yield rows;
    if (!this.isRemembered) {
      this.rows = undefined;
      work.rows = undefined;
    } else if (fits) {
      state.rememberedLeft -= rows.length;
    } else {
      state.hasLongSort = true;
    }
  }

  result(): RangeResult {
    const result: RangeResult | KvError | undefined = this.work?.result();
    assert(result !== undefined && !("kind" in result), "a pinned range was read, and cannot fail");
    return result;
  }

  private begin(): { readonly work: RangeWork; readonly rows: Rows } {
    const work = new RangeWork(this.mvcc, this.request, this.state.now, { left: 0 });
    const rows = new Rows(this.mvcc, this.request.keysOnly !== true);
    work.rows = rows;
    this.work = work;
    this.rows = rows;
    return { work, rows };
  }
}
