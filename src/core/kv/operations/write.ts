/**
 * The writes of one command: puts and delete ranges at one revision, which becomes visible only when all of them are done. A
 * refusal takes back what was written and leaves no trace. Long deletes run in slices. Quota and sessions are the caller's.
 */

import { type KvError, kvError } from "../error.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import { REPLY_BYTES_MAX } from "../limits.ts";
import {
  type DeleteRangeRequest,
  type DeleteRangeResult,
  NO_LEASE,
  newFound,
  type OperationResult,
  type Pair,
  type PutRequest,
  type PutResult,
  revision,
} from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import { Rows } from "../versions/rows.ts";
import { NO_ROW, type Row } from "../versions/versions.ts";
import type { Budget, Sliced } from "./budget.ts";
import { COPIES_MAX } from "./reply-pairs.ts";

/** From this many bytes on, a reply names its pairs in the store too, so that a slow client holds no copies. */
const LONG_REPLY_BYTES = 2048;
/** What a pair adds to a reply besides its key and value, at the least. */
const PAIR_BYTES = 8;

/** The most bytes of pairs that are copied for one reply, beside the first of each operation. */
const COPIED_BYTES_MAX = 1024 * 1024;

/** Filled anew for each pair. */
const found = newFound();

export class WriteSet {
  readonly mvcc: Mvcc;
  readonly budget: Budget;
  /** The revision that the writes get. */
  readonly revision: number;
  /** A larger pair is not copied for the reply, even as the first of its operation. */
  copyBytesMax = Number.POSITIVE_INFINITY;
  private readonly firstEvent: number;
  private readonly refusesLongReplies: boolean;
  /** The lowest revision whose pairs the reply may name. */
  private lowestRead: number;
  private replyBytes = 0;
  private replyPairs = 0;

  constructor(mvcc: Mvcc, budget: Budget, refusesLongReplies = false) {
    this.refusesLongReplies = refusesLongReplies;
    this.mvcc = mvcc;
    this.budget = budget;
    this.revision = mvcc.visibleRevision + 1;
    this.firstEvent = mvcc.log.end;
    this.lowestRead = mvcc.visibleRevision;
  }

  /** A list for pairs of the reply, which are read at revision `at`. The pin of any such list keeps them all. */
  newRows(withValues = true, at = this.lowestRead): Rows {
    this.lowestRead = Math.min(this.lowestRead, at);
    return new Rows(this.mvcc, withValues, () => this.lowestRead);
  }

  /** Whether anything was written: only then does the command take its revision. */
  get changed(): boolean {
    return this.mvcc.log.end > this.firstEvent;
  }

  /** The revision that a reply names now: the command's own once it wrote, else the newest. */
  get current(): number {
    return this.changed ? this.revision : this.mvcc.visibleRevision;
  }

  /** Makes the writes visible, all at once. */
  commit(): void {
    if (this.changed) {
      this.mvcc.visibleRevision = this.revision;
    }
  }

  /** Takes back all writes. */
  *rollBack(): Sliced<undefined> {
    while (this.changed) {
      this.mvcc.undo();
      this.budget.left -= 2;
      if (this.budget.left <= 0) {
        yield;
      }
    }
  }

  /**
   * Runs a put that `checkExisting` has checked against the state before the command. The command itself may have deleted the key since.
   */
  put(put: PutRequest): (PutResult & { readonly kind: "put" }) | KvError {
    const { mvcc } = this;
    const { versions } = mvcc;
    this.budget.left -= mvcc.index.writeUnits + put.value.length / 4096;
    mvcc.draftKey(put.key, 0, put.key.length);
    const found = mvcc.locateDraft();
    const before = found ? mvcc.existingAt(mvcc.index.row(), this.revision) : NO_ROW;
    if (needsKey(put) && before === NO_ROW) {
      return kvError("key-not-found");
    }
    if (put.ignoreValue === true) {
      versions.open(before);
      mvcc.draftValue(versions.bytes, versions.keyFrom + versions.keyLength, versions.valueLength);
    } else {
      mvcc.draftValue(put.value, 0, put.value.length);
    }
    if (put.ignoreLease === true) {
      mvcc.draftLease(versions.leaseLowOf(before), versions.leaseHighOf(before));
    } else {
      const lease = put.lease ?? NO_LEASE;
      mvcc.draftLease(
        lease === NO_LEASE ? 0 : Number(BigInt.asUintN(32, lease)),
        lease === NO_LEASE ? 0 : Number(BigInt.asUintN(32, lease >> 32n)),
      );
    }
    mvcc.putDraft(found, this.revision);
    const result = { kind: "put", revision: revision(this.revision) } as const;
    if (put.prevKv !== true || before === NO_ROW) {
      return result;
    }
    const rows = this.newRows();
    const copies: Pair[] = [];
    rows.add(before);
    return (
      this.copy(rows, 0, copies) ??
      this.listed(copies[0] === undefined ? result : { kind: "put", revision: result.revision, previous: copies[0] }, rows)
    );
  }

  /** Deletes every key of the range that exists, earlier writes of this command included. */
  *deleteRange(request: DeleteRangeRequest): Sliced<(DeleteRangeResult & { readonly kind: "deleteRange" }) | KvError> {
    const { mvcc, budget } = this;
    const previous: Pair[] = [];
    const rows = request.prevKv === true ? this.newRows() : undefined;
    let deleted = 0;
    const cursor = new IndexCursor(mvcc.index, request.key, request.rangeEnd);
    cursor.resume();
    for (let newest = cursor.nextAt(this.revision, budget); newest !== NO_ROW; newest = cursor.nextAt(this.revision, budget)) {
      budget.left -= 0.2;
      let last = newest;
      if (!mvcc.versions.isTombstone(newest)) {
        if (rows !== undefined) {
          rows.add(newest);
          const refused = this.copy(rows, deleted, previous);
          if (refused !== undefined) {
            return refused;
          }
        }
        last = mvcc.addTombstone(newest, this.revision);
        mvcc.index.leaves.setRow(cursor.leaf, cursor.slot, last);
        deleted++;
        budget.left -= mvcc.index.writeUnits;
      }
      if (budget.left <= 0) {
        cursor.park(mvcc.versions.keyOf(last));
        yield;
        cursor.resume();
      }
    }
    return this.listed({ kind: "deleteRange", revision: revision(this.current), deleted, previous }, rows);
  }

  /** Deletes the key whose newest version is `row`. */
  deleteRow(row: Row): void {
    const { mvcc } = this;
    const tombstone = mvcc.addTombstone(row, this.revision);
    mvcc.locateRow(tombstone);
    mvcc.index.setRow(tombstone);
    this.budget.left -= mvcc.index.writeUnits;
  }

  /**
   * Whether the reply names more pairs than this server has memory for. No session keeps such a reply, so the rest of the reads may be
   * left out, although other servers may do them.
   */
  get isReplyTooLong(): boolean {
    return this.replyPairs > this.mvcc.listedMax && this.replyBytes > REPLY_BYTES_MAX;
  }

  /** Counts a pair of the reply, and adds it to `copies` unless the reply has grown too large for that. */
  copy(rows: Rows, index: number, copies: Pair[]): KvError | undefined {
    rows.find(index, found);
    const bytes = found.valueEnd - found.keyFrom;
    rows.pairBytes += bytes;
    this.replyBytes += bytes;
    this.replyPairs++;
    if (this.replyBytes > REPLY_BYTES_MAX) {
      return this.refusesLongReplies ? kvError("reply-too-large", REPLY_BYTES_MAX, this.replyBytes) : undefined;
    }
    if (bytes <= this.copyBytesMax && (index === 0 || (this.replyPairs <= COPIES_MAX && this.replyBytes <= COPIED_BYTES_MAX))) {
      copies.push(rows.pairAt(index));
      this.budget.left -= 0.6 + bytes / 4096;
    }
    return undefined;
  }

  /** `result` with what it has of `rows`, once they are counted. */
  listed<const T extends OperationResult>(result: T, rows: Rows | undefined): T {
    const isLong = this.replyBytes + this.replyPairs * PAIR_BYTES >= LONG_REPLY_BYTES;
    return rows !== undefined && rows.length > 0 && isLong ? { ...result, list: rows } : result;
  }
}

function needsKey({ ignoreValue, ignoreLease }: PutRequest): boolean {
  return ignoreValue === true || ignoreLease === true;
}

/** Refuses a put whose options need an existing key, if the key is missing. */
export function checkExisting(mvcc: Mvcc, put: PutRequest): KvError | undefined {
  return needsKey(put) && mvcc.readKey(put.key, mvcc.visibleRevision) === NO_ROW ? kvError("key-not-found") : undefined;
}

/** Refuses a put whose lease does not exist. */
export function checkLease(mvcc: Mvcc, { lease = NO_LEASE }: PutRequest): KvError | undefined {
  return lease === NO_LEASE || mvcc.leases.get(lease) !== undefined ? undefined : kvError("lease-not-found");
}
