/**
 * Reads for answers that are sent as their clients take them. Each is gone through twice, to measure and to encode, and gives the same pairs
 * both times whatever is written or compacted meanwhile. Only a sorted range holds more than a slice of them.
 */

import { assert } from "../../../base/assert.js";
import { SHORT_SLICE_UNITS } from "../../../base/slices.js";
import type { KvError } from "../error.js";
import type { PinnedRange } from "../kv-store.js";
import type { PairList, Pin, RangeRequest, RangeResult } from "../model.js";
import type { Mvcc } from "../versions/mvcc.js";
import { Rows } from "../versions/rows.js";
import { RangeWork, revisionReadBy, sorts } from "./range.js";

const FEW_UNITS = 25;
/** A range of at most this many pairs is remembered, so that it is read only once. */
const REMEMBERED_MAX = 16_384;

export class PinnedRangeRead implements PinnedRange {
  readonly pin: Pin;
  private readonly mvcc: Mvcc;
  private readonly request: RangeRequest;
  private readonly now: number;
  private readonly rows: Rows;
  private work: RangeWork | undefined;
  private isRemembered = false;

  /** `request` has passed `checkRange`. */
  constructor(mvcc: Mvcc, request: RangeRequest) {
    this.mvcc = mvcc;
    this.request = request;
    this.now = mvcc.visibleRevision;
    this.rows = new Rows(mvcc, request.keysOnly !== true);
    this.pin = mvcc.pin(revisionReadBy(request, this.now));
  }

  get memoryBytes(): number {
    const sorted = sorts(this.request) && !this.isRemembered ? (this.work?.matched ?? 0) : 0;
    return this.request.key.buffer.byteLength + this.rows.memoryBytes + sorted * Uint32Array.BYTES_PER_ELEMENT;
  }

  few(): PairList | undefined {
    this.isRemembered = this.begin().step(FEW_UNITS);
    return this.isRemembered ? this.rows : undefined;
  }

  *slices(): Generator<PairList, undefined> {
    const { rows } = this;
    if (this.isRemembered) {
      yield rows;
      return;
    }
    const work = this.begin();
    let isAll = true;
    while (!work.step(SHORT_SLICE_UNITS)) {
      isAll &&= rows.length <= REMEMBERED_MAX;
      yield isAll ? new Rows(this.mvcc) : rows;
      if (!isAll) {
        rows.clear();
      }
    }
    this.isRemembered = isAll;
    yield rows;
  }

  result(): RangeResult {
    const result: RangeResult | KvError | undefined = this.work?.result();
    assert(result !== undefined && !("kind" in result), "a pinned range was read, and cannot fail");
    return result;
  }

  private begin(): RangeWork {
    this.work = new RangeWork(this.mvcc, this.request, this.now, { left: 0 });
    this.work.rows = this.rows;
    this.rows.clear();
    return this.work;
  }
}
