/**
 * Walks the current keys in order, including deleted ones that are still in the history, and lists a key's earlier versions.
 * It never shows a partly applied command, and never changes anything.
 */
import { IndexCursor } from "../index/index-cursor.ts";
import type { KeyVersion, KeyWalk } from "../kv-store.ts";
import { revision } from "../model.ts";
import type { Mvcc } from "./mvcc.ts";
import { NO_BYTES, NO_ROW, type Row } from "./versions.ts";

export class IndexWalk implements KeyWalk {
  state: KeyWalk["state"] = "none";
  revision = 0;
  bytes: Uint8Array = NO_BYTES;
  keyFrom = 0;
  keyLength = 0;
  valueLength = 0;
  private readonly mvcc: Mvcc;
  private readonly cursor: IndexCursor;
  private row: Row = NO_ROW;
  private isParked = true;

  constructor(mvcc: Mvcc, from: Uint8Array, rangeEnd: Uint8Array) {
    this.mvcc = mvcc;
    this.cursor = new IndexCursor(mvcc.index, from, rangeEnd);
  }

  get lease(): bigint {
    return this.mvcc.versions.leaseOf(this.row);
  }

  next(): boolean {
    const { mvcc, cursor } = this;
    const { versions, visibleRevision } = mvcc;
    if (this.isParked) {
      this.isParked = false;
      cursor.resume();
    }
    const newest = cursor.next();
    if (newest === NO_ROW) {
      return false;
    }
    const visible = versions.revisionOf(newest) <= visibleRevision ? newest : versions.atRevision(newest, visibleRevision);
    const isShown = visible !== NO_ROW && !isForgotten(mvcc, visible);
    const row = isShown ? visible : newest;
    versions.open(row);
    this.row = row;
    this.state = !isShown ? "none" : versions.isTombstone(row) ? "deleted" : "exists";
    this.revision = versions.revisionOf(row);
    this.bytes = versions.bytes;
    this.keyFrom = versions.keyFrom;
    this.keyLength = versions.keyLength;
    this.valueLength = versions.valueLength;
    return true;
  }

  park(): void {
    if (!this.isParked) {
      this.isParked = true;
      this.cursor.park(this.bytes.slice(this.keyFrom, this.keyFrom + this.keyLength));
    }
  }
}

/** A deletion that compaction has passed is forgotten, also while its memory is not reclaimed yet. */
function isForgotten(mvcc: Mvcc, row: Row): boolean {
  return mvcc.versions.isTombstone(row) && mvcc.versions.revisionOf(row) <= mvcc.compactedRevision;
}

/** The versions of `key` below revision `before`, newest first, back to the one that was current at the oldest revision. */
export function* versionsOf(mvcc: Mvcc, key: Uint8Array, before: number): Generator<KeyVersion, undefined> {
  const { versions, index, visibleRevision, oldestRevision } = mvcc;
  if (!index.locateKey(key)) {
    return;
  }
  const oldest = versions.atRevision(index.row(), oldestRevision);
  const lowest = oldest === NO_ROW ? 0 : versions.revisionOf(oldest);
  let row = versions.atRevision(index.row(), Math.min(before - 1, visibleRevision));
  while (row !== NO_ROW && versions.revisionOf(row) >= lowest && !isForgotten(mvcc, row)) {
    const at = versions.revisionOf(row);
    yield versions.isTombstone(row) ? { kind: "delete", modRevision: revision(at) } : { kind: "put", pair: mvcc.lentPairOf(row) };
    const last = versions.previousOf(row);
    row = last === NO_ROW ? NO_ROW : versions.atRevision(last, at - 1); // a transaction may write a key twice at one revision
  }
}
