/**
 * Range reads, in slices and at one revision. Order of work as in etcd: read at the revision, filter, sort, cut by the limit;
 * the count is of all keys in the range. Never changes anything; holds a pin only while it sorts.
 */
import { compareBytes } from "../../../base/bytes.js";
import { type KvError, kvError } from "../error.js";
import { IndexCursor } from "../index/index-cursor.js";
import { type RowOrder, SortedRows } from "../index/sorted-rows.js";
import type { RangeScan } from "../kv-store.js";
import { type Found, newFound, type Pair, type Pin, type RangeRequest, type RangeResult, revision, type SortTarget } from "../model.js";
import type { Mvcc } from "../versions/mvcc.js";
import type { CountedRange } from "../versions/range-counts.js";
import type { Rows } from "../versions/rows.js";
import { NO_BYTES, NO_ROW, type Row } from "../versions/versions.js";
import type { Budget, Sliced } from "./budget.js";

/** Why a request cannot be read while the newest revision is `now`; undefined when it can. */
export function checkRange(mvcc: Mvcc, request: RangeRequest, now: number): KvError | undefined {
  if (request.key.length === 0) {
    return kvError("key-not-provided");
  }
  const at = request.revision ?? 0;
  if (at > now) {
    return kvError("future-revision");
  }
  // The state at the compacted revision is complete, but etcd serves only later ones. It is served only while it is the newest.
  const lowest = Math.min(mvcc.compactedRevision + 1, mvcc.visibleRevision);
  return at > 0 && at < lowest ? kvError("compacted") : undefined;
}

/** The revision whose state `request` reads while the newest is `now`. */
export function revisionReadBy({ revision: asked = 0 }: RangeRequest, now: number): number {
  return asked > 0 ? asked : now;
}

/** True where pairs must be gathered before the first can be given out. */
export function sorts(request: RangeRequest): boolean {
  const target = request.sortTarget ?? "key";
  return target !== "key" || request.sortOrder === "descend";
}

function passes(mvcc: Mvcc, request: RangeRequest, row: Row): boolean {
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = request;
  const mod = mvcc.versions.revisionOf(row);
  const create = mvcc.versions.createRevisionOf(row);
  return (
    (minModRevision === 0 || mod >= minModRevision) &&
    (maxModRevision === 0 || mod <= maxModRevision) &&
    (minCreateRevision === 0 || create >= minCreateRevision) &&
    (maxCreateRevision === 0 || create <= maxCreateRevision)
  );
}

function byTarget(mvcc: Mvcc, target: SortTarget): RowOrder {
  const { versions } = mvcc;
  switch (target) {
    case "key":
      return (a, b) => versions.compareKeys(a, b);
    case "version":
      return (a, b) => versions.versionOf(a) - versions.versionOf(b);
    case "create":
      return (a, b) => versions.createRevisionOf(a) - versions.createRevisionOf(b);
    case "mod":
      return (a, b) => versions.revisionOf(a) - versions.revisionOf(b);
    case "value":
      return (a, b) => compareBytes(valueBytes(mvcc, a), valueBytes(mvcc, b));
  }
}

function valueBytes(mvcc: Mvcc, row: Row): Uint8Array {
  const { versions } = mvcc;
  versions.open(row);
  const from = versions.keyFrom + versions.keyLength;
  return versions.bytes.subarray(from, from + versions.valueLength);
}

/** Pairs that compare equal stay in the order of their keys, whichever way the target is sorted. */
function orderOf(mvcc: Mvcc, request: RangeRequest): RowOrder {
  const target = byTarget(mvcc, request.sortTarget ?? "key");
  const keys = byTarget(mvcc, "key");
  const sign = request.sortOrder === "descend" ? -1 : 1;
  return (a, b) => sign * target(a, b) || keys(a, b);
}

/** Handed on, and filled anew for each pair. */
const found = newFound();

export class RangeWork implements RangeScan {
  private readonly mvcc: Mvcc;
  private readonly budget: Budget;
  private readonly request: RangeRequest;
  /** The newest revision as this read sees it. */
  private readonly now: number;
  private readonly at: number;
  private readonly work: Sliced<KvError | undefined>;
  private readonly pairs: Pair[] = [];
  private count = 0;
  /** The pairs that have passed the filters so far. */
  matched = 0;
  /** The first key that exists, if the read is a page. */
  private first: Uint8Array | undefined;
  /** The key after a page, and the count of those before it. */
  private rest: { readonly key: Uint8Array; readonly before: number } | undefined;
  private error: KvError | undefined;
  private finished = false;
  private pin: Pin | undefined;
  /** Gets the pairs in place of `result`. */
  onPair: ((pair: Found) => void) | undefined;
  /** The same without copies. The caller has checked the request, and sees to it that the versions stay: compaction does not end the read. */
  rows: Rows | undefined;

  /** `now` is above the visible revision only inside a transaction that reads its own writes. */
  constructor(mvcc: Mvcc, request: RangeRequest, now: number, budget: Budget) {
    this.mvcc = mvcc;
    this.budget = budget;
    this.request = request;
    this.now = now;
    this.at = revisionReadBy(request, now);
    this.work = this.run();
  }

  step(units: number): boolean {
    if (!this.finished) {
      this.budget.left = units;
      this.turn();
    }
    return this.finished;
  }

  /** Runs the read as sliced work, for a caller that owns the budget. */
  *drive(): Sliced<undefined> {
    while (!this.turn()) {
      yield;
    }
  }

  result(): RangeResult | KvError {
    if (this.error !== undefined) {
      return this.error;
    }
    const { limit = 0, countOnly } = this.request;
    const more = countOnly !== true && limit > 0 && this.matched > limit;
    return { revision: revision(this.now), pairs: this.pairs, more, count: this.count };
  }

  close(): void {
    this.pin?.release();
    this.finished = true;
  }

  private turn(): boolean {
    const turn = this.work.next();
    if (turn.done === true) {
      this.error = turn.value;
      this.close();
    }
    return this.finished;
  }

  private *run(): Sliced<KvError | undefined> {
    const refused = this.rows === undefined ? (checkRange(this.mvcc, this.request, this.now) ?? this.checkOvertaken()) : undefined;
    if (refused !== undefined) {
      return refused;
    }
    const sorted = sorts(this.request) && this.request.countOnly !== true ? this.startSorting() : undefined;
    const { mvcc, budget, request } = this;
    const cursor = new IndexCursor(mvcc.index, request.key, request.rangeEnd);
    const isPage = sorted === undefined && request.rangeEnd !== undefined && (request.limit ?? 0) > 0 && this.at <= mvcc.visibleRevision;
    cursor.resume();
    for (let newest = cursor.next(); newest !== NO_ROW; newest = cursor.next()) {
      budget.left -= 0.2 + this.visit(newest, sorted);
      if (isPage && this.rest === undefined && this.recall(newest)) {
        break;
      }
      if (budget.left <= 0) {
        cursor.park(mvcc.versions.keyOf(newest));
        yield;
        const overtaken = this.rows === undefined ? this.checkOvertaken() : undefined;
        if (overtaken !== undefined) {
          return overtaken;
        }
        cursor.resume();
      }
    }
    if (sorted !== undefined) {
      yield* this.takeSorted(sorted);
    }
    if (this.rest !== undefined) {
      mvcc.counts.set(this.rangeFrom(this.rest.key), this.count - this.rest.before);
    }
    return undefined;
  }

  /** A compaction may pass the read's revision in any pause, also in the one before the first slice. */
  private checkOvertaken(): KvError | undefined {
    return this.at < this.mvcc.oldestRevision ? kvError("compacted") : undefined;
  }

  /** Notes where the page begins and ends. True if the page is complete, and the one before has left the count. */
  private recall(visited: Row): boolean {
    const { versions, counts } = this.mvcc;
    if (this.count === 0) {
      return false;
    }
    this.first ??= versions.keyOf(visited);
    if (this.matched <= (this.request.limit ?? 0)) {
      return false;
    }
    this.rest = { key: versions.keyOf(visited), before: this.count - 1 };
    const count = counts.get(this.rangeFrom(this.first));
    this.count = count ?? this.count;
    return count !== undefined;
  }

  private rangeFrom(key: Uint8Array): CountedRange {
    return { at: this.at, key, rangeEnd: this.request.rangeEnd ?? NO_BYTES };
  }

  private startSorting(): SortedRows {
    this.pin = this.rows === undefined ? this.mvcc.pin(this.at) : undefined;
    return new SortedRows(orderOf(this.mvcc, this.request));
  }

  /** Counts a key and keeps it where it is wanted; returns the work done. */
  private visit(newest: Row, sorted: SortedRows | undefined): number {
    const { mvcc, request } = this;
    const row = mvcc.existingAt(newest, this.at);
    if (row === NO_ROW) {
      return 0;
    }
    this.count++;
    if (request.countOnly === true || !passes(mvcc, request, row)) {
      return 0;
    }
    this.matched++;
    if (sorted !== undefined) {
      return sorted.add(row);
    }
    const { limit = 0 } = request;
    if (limit > 0 && this.matched > limit) {
      return 0;
    }
    return this.keep(row);
  }

  private keep(row: Row): number {
    const { mvcc, onPair, rows } = this;
    if (rows !== undefined) {
      rows.add(row);
      return 0.2;
    }
    const withValue = this.request.keysOnly !== true;
    if (onPair === undefined) {
      this.pairs.push(mvcc.pairOf(row, withValue));
    } else {
      mvcc.versions.find(row, found);
      found.valueEnd = withValue ? found.valueEnd : found.valueFrom;
      onPair(found);
    }
    return 0.8 + mvcc.versions.valueLength / 4096;
  }

  private *takeSorted(sorted: SortedRows): Sliced<undefined> {
    const { limit = 0 } = this.request;
    yield; // ordering the runs among each other is a slice of its own
    for (let kept = 0; limit <= 0 || kept < limit; kept++) {
      const row = sorted.take();
      if (row === undefined) {
        return;
      }
      this.budget.left -= 1 + this.keep(row);
      if (this.budget.left <= 0) {
        yield;
      }
    }
  }
}
