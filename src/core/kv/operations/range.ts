/**
 * Range reads, in slices and at one revision. Order of work as in etcd: read at the revision, filter, sort, cut by the limit;
 * the count is of all keys in the range. Never changes anything; holds a pin only while it sorts.
 */
import { FEW_UNITS } from "../../../base/slices.ts";
import { type KvError, kvError } from "../error.ts";
import { BackwardCursor } from "../index/backward-cursor.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import { LEAF_KEYS_MAX } from "../index/index-leaves.ts";
import { orderBy } from "../index/row-orders.ts";
import { SortedRows } from "../index/sorted-rows.ts";
import type { RangeScan } from "../kv-store.ts";
import { type Found, newFound, type Pair, type Pin, type RangeRequest, type RangeResult, revision } from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import type { CountedRange } from "../versions/range-counts.ts";
import type { Rows } from "../versions/rows.ts";
import { NO_BYTES, type Row } from "../versions/versions.ts";
import type { Budget, Sliced } from "./budget.ts";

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
export function sorts({ sortTarget = "key", countOnly }: RangeRequest): boolean {
  return sortTarget !== "key" && countOnly !== true;
}

/** Whether a read leaves out keys by the revisions at which they were created or last written. */
export function isFiltered(request: RangeRequest): boolean {
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = request;
  return minModRevision !== 0 || maxModRevision !== 0 || minCreateRevision !== 0 || maxCreateRevision !== 0;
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

function cursorOf({ index }: Mvcc, request: RangeRequest): IndexCursor | BackwardCursor {
  const { key, rangeEnd, sortOrder } = request;
  const isBackwards = sortOrder === "descend" && !sorts(request) && rangeEnd !== undefined;
  return isBackwards ? new BackwardCursor(index, key, rangeEnd) : new IndexCursor(index, key, rangeEnd);
}

/** The work of finding whether a key exists: in a leaf that was not written since, where its number tells, and in another. */
const CURRENT_UNITS = 0.01;
const OLDER_UNITS = 0.2;
/** The work of looking at a key that exists, and of adding it to a list of rows. */
const VISIT_UNITS = 0.2;
const LIST_UNITS = 0.2;

/** The rows of one step of a walk, which stays within a leaf. There is one for all reads, so nothing in it outlives a slice. */
const step = new Uint32Array(LEAF_KEYS_MAX);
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
  private readonly cursor: IndexCursor | BackwardCursor;
  private readonly isFiltered: boolean;
  private readonly pairs: Pair[] = [];
  /** Whether the rest of the keys are only counted. */
  private isCounting: boolean;
  /** Whether the walk is over: it has reached the end, or the count was remembered. */
  private isCounted = false;
  private count = 0;
  /** The pairs that have passed the filters so far. Unless the read sorts, it ends one above the limit. */
  matched = 0;
  /** The first key that exists, if the read has a limit. */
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
    this.cursor = cursorOf(mvcc, request);
    this.isFiltered = isFiltered(request);
    this.isCounting = request.countOnly === true;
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
    const sorted = sorts(this.request) ? this.startSorting() : undefined;
    for (this.walk(sorted); !this.isCounted; this.walk(sorted)) {
      yield;
      const overtaken = this.rows === undefined ? this.checkOvertaken() : undefined;
      if (overtaken !== undefined) {
        return overtaken;
      }
    }
    if (sorted !== undefined) {
      yield* this.takeSorted(sorted);
    }
    if (this.rest !== undefined) {
      this.mvcc.counts.set(this.rangeFrom(this.rest.key), this.count - this.rest.before);
    }
    return undefined;
  }

  /** A compaction may pass the read's revision in any pause, also in the one before the first slice. */
  private checkOvertaken(): KvError | undefined {
    return this.at < this.mvcc.oldestRevision ? kvError("compacted") : undefined;
  }

  /** Walks on until the keys are counted, or the budget is used up. */
  private walk(sorted: SortedRows | undefined): void {
    const { mvcc, cursor, budget, at } = this;
    cursor.resume();
    while (!this.isCounted) {
      this.count += cursor.skip(at, this.isCounting ? LEAF_KEYS_MAX : 0, budget);
      const affordable = this.isCounting ? LEAF_KEYS_MAX : budget.left / (VISIT_UNITS + LIST_UNITS);
      const length = cursor.read(step, Math.max(1, Math.ceil(affordable)));
      if (length === 0) {
        this.isCounted = true;
        return;
      }
      const isCurrent = mvcc.index.leaves.isCurrentAt(cursor.leaf, at);
      budget.left -= length * (isCurrent ? CURRENT_UNITS : OLDER_UNITS);
      const last = step[length - 1] as Row;
      const existing = mvcc.keepExisting(step, length, at, isCurrent);
      const visited = this.visitAll(existing, sorted);
      if (budget.left <= 0) {
        // The next slice reads again what this one has not visited.
        cursor.park(mvcc.versions.keyOf(visited < existing ? (step[visited - 1] as Row) : last));
        return;
      }
    }
  }

  /** Visits the first `length` rows of the step. Returns how many it has done: fewer only if the budget is used up, but at least one. */
  private visitAll(length: number, sorted: SortedRows | undefined): number {
    const { budget } = this;
    if (!this.isCounting) {
      this.prefetch(length, sorted);
    }
    let visited = 0;
    while (visited < length && !this.isCounting) {
      budget.left -= VISIT_UNITS + this.visit(step[visited++] as Row, sorted);
      if (budget.left <= 0) {
        return visited;
      }
    }
    if (!this.isCounted) {
      this.count += length - visited; // the rest is only counted
    }
    return length;
  }

  /** A sort and a list of rows prefetch by themselves. */
  private prefetch(length: number, sorted: SortedRows | undefined): void {
    const { versions } = this.mvcc;
    if (this.isFiltered) {
      versions.prefetchRows(step, 0, length);
    } else if (sorted === undefined && this.rows === undefined) {
      versions.prefetchRecords(step, 0, length);
    }
  }

  /** Counts a key that exists, and keeps it where it is wanted; returns the work done. */
  private visit(row: Row, sorted: SortedRows | undefined): number {
    const { mvcc, request } = this;
    const { limit = 0 } = request;
    this.count++;
    if (limit > 0) {
      this.first ??= mvcc.versions.keyOf(row);
    }
    if (this.isFiltered && !passes(mvcc, request, row)) {
      return 0;
    }
    this.matched++;
    if (sorted !== undefined) {
      return sorted.add(row);
    }
    if (limit > 0 && this.matched > limit) {
      this.endPage(row);
      return 0;
    }
    return this.keep(row);
  }

  /** `next` is the first pair beyond the limit. The page before this one may have left the count. */
  private endPage(next: Row): void {
    const { versions, counts, visibleRevision } = this.mvcc;
    this.isCounting = true;
    if (this.first === undefined || this.at > visibleRevision) {
      return;
    }
    this.rest = { key: versions.keyOf(next), before: this.count - 1 };
    const count = counts.get(this.rangeFrom(this.first));
    this.count = count ?? this.count;
    this.isCounted = count !== undefined;
  }

  private rangeFrom(key: Uint8Array): CountedRange {
    const { request, at } = this;
    const isBackwards = this.cursor instanceof BackwardCursor;
    return { at, key, rangeEnd: isBackwards ? request.key : (request.rangeEnd ?? NO_BYTES), isBackwards };
  }

  /** The sort is stable, so pairs that compare equal stay in the order of their keys, whichever way the target is sorted. */
  private startSorting(): SortedRows {
    const { sortTarget = "key", sortOrder } = this.request;
    this.pin = this.rows === undefined ? this.mvcc.pin(this.at) : undefined;
    return new SortedRows(orderBy(this.mvcc.versions, sortTarget, sortOrder === "descend"));
  }

  private keep(row: Row): number {
    const { mvcc, onPair, rows } = this;
    if (rows !== undefined) {
      rows.add(row);
      return LIST_UNITS;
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
    const length = limit > 0 ? Math.min(limit, this.matched) : this.matched;
    if (this.matched > FEW_UNITS) {
      yield; // ordering the runs among each other is a slice of its own
    }
    for (let kept = 0; kept < length; kept++) {
      this.budget.left -= 0.3 + this.keep(sorted.take() as Row);
      if (this.budget.left <= 0) {
        yield;
      }
    }
  }
}
