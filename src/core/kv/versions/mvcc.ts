/**
 * The pairs and their history: the only place that changes versions, index, event log and their totals, so that these always agree. A
 * command of several writes is atomic because reads see nothing above `visibleRevision`, and `undo` takes back writes that are not visible
 * yet. Knows no commands or sessions, and refuses nothing.
 */
import { assert } from "../../../base/assert.ts";
import { KeyIndex } from "../index/key-index.ts";
import { LeaseTable } from "../leases/lease-table.ts";
import { EMPTY_REVISION, type LeaseId, type Pair, type Pin, revision } from "../model.ts";
import type { Budget, Sliced } from "../operations/budget.ts";
import { addFreed, EventLog, subtractFreed } from "./event-log.ts";
import { Pins } from "./pins.ts";
import { charge, PrefixQuotas, type QuotaEntry } from "./prefix-quotas.ts";
import { RangeCounts } from "./range-counts.ts";
import { HashSum } from "./state-hash.ts";
import { NO_BYTES, NO_ROW, type Row, Versions } from "./versions.ts";

/** The work of visiting one event, in units of a budget. */
const EVENT_UNITS = 0.2;
/** A reply names each pair in four bytes, and so takes a sixteenth of the memory at most. */
const MEMORY_BYTES_PER_LISTED = 64;
/** The first chunks of the tables, which even the smallest store has. */
export const FIRST_TABLE_BYTES = 64 * 1024;

export class Mvcc {
  readonly versions = new Versions();
  readonly index = new KeyIndex(this.versions);
  readonly log = new EventLog(this.versions);
  readonly leases = new LeaseTable(this.versions);
  readonly quotas = new PrefixQuotas(this.index);
  /** The innermost quota of the draft's key, as `locateDraft` found it. */
  draftQuota: QuotaEntry | undefined;
  readonly counts = new RangeCounts();
  /** All versions that compaction left, those of a command under way included. */
  readonly retained = new HashSum();
  /** The total that compacting to now would have freed since the store was created. */
  readonly freed = new HashSum();
  /** The part of it that was compacted. */
  readonly freedCompacted = new HashSum();
  /** Reads see nothing above it. */
  visibleRevision: number = EMPTY_REVISION;
  /** The events up to it are gone. */
  compactedRevision = 0;
  /** The last `dropReplaced`, and the positions of its events that are not reclaimed yet. A restored store has nothing to hide or reclaim. */
  private dropped = { revision: 0, from: 0, end: 0 };
  /** Keys that exist, the changes of a command under way included. */
  keys = 0;
  /** While a command runs no version is freed: its row could be reused at the command's revision, and stale links to it would look valid. */
  isCommandRunning = false;
  /** The most pairs that one reply may name. It follows this server's memory, so it must never change what a command does. */
  listedMax = Number.POSITIVE_INFINITY;
  /** For monitoring only: no part of the replicated state. */
  readonly done = { puts: 0, deletes: 0, txns: 0, leasesGranted: 0, leasesEnded: 0 };
  readonly pins = new Pins();

  fitTo(memoryBytes: number): void {
    this.listedMax = Math.floor(memoryBytes / MEMORY_BYTES_PER_LISTED);
    this.versions.slab.fitPagesTo(memoryBytes);
  }

  /** Keeps the state at revision `at` and every later event, as far as they are still in memory. */
  pin(at: number): Pin {
    return this.pins.add(at);
  }

  /** The oldest revision whose state is whole: the compacted one, or the next. Versions that had ended by it are gone, but for its events. */
  get oldestRevision(): number {
    return Math.max(this.compactedRevision, this.dropped.revision);
  }

  /** Replicated bytes of all that is kept. */
  get dataBytes(): number {
    return this.retained.bytes + this.leases.sum.bytes;
  }

  /** Bytes of `retained` that compacting to now would free. */
  get historyBytes(): number {
    return this.freed.bytes - this.freedCompacted.bytes;
  }

  /** Replicated bytes of the current versions and the leases. */
  get liveBytes(): number {
    return this.dataBytes - this.historyBytes;
  }

  get memoryBytes(): number {
    const { versions, index, log } = this;
    return versions.places.memoryBytes + versions.slab.memoryBytes + index.memoryBytes + log.memoryBytes;
  }

  /** Sets key and value of the next `putDraft`: both lie in `source`, the value ends it at `end`. No copy. */
  draftPair(source: Uint8Array, keyFrom: number, valueFrom: number, end: number): void {
    this.draftKey(source, keyFrom, valueFrom - keyFrom);
    this.draftValue(source, valueFrom, end - valueFrom);
    this.draftLease(0, 0);
  }

  draftKey(source: Uint8Array, from: number, length: number): void {
    const { draft } = this.versions;
    draft.keySource = source;
    draft.keyFrom = from;
    draft.keyLength = length;
  }

  draftValue(source: Uint8Array, from: number, length: number): void {
    const { draft } = this.versions;
    draft.valueSource = source;
    draft.valueFrom = from;
    draft.valueLength = length;
  }

  draftLease(low: number, high: number): void {
    this.versions.draft.leaseLow = low;
    this.versions.draft.leaseHigh = high;
  }

  /** Looks for the key of the draft; true when the index has it, even as a tombstone. `putDraft` writes at that place. */
  locateDraft(): boolean {
    const { draft } = this.versions;
    this.draftQuota = this.quotas.find(draft.keySource, draft.keyFrom, draft.keyFrom + draft.keyLength);
    this.index.setProbe(draft.keySource, draft.keyFrom, draft.keyFrom + draft.keyLength);
    return this.index.locate();
  }

  /** Writes the draft at `at` over what `locateDraft` just found (or did not). */
  putDraft(found: boolean, at: number): Row {
    const { draft } = this.versions;
    const before = found ? this.index.row() : NO_ROW;
    const exists = found && !this.versions.isTombstone(before);
    draft.previous = before;
    draft.revision = at;
    draft.createRevision = exists ? this.versions.createRevisionOf(before) : at;
    draft.version = exists ? this.versions.versionOf(before) + 1 : 1;
    const row = this.versions.add();
    if (found) {
      this.index.setRow(row);
    } else {
      this.index.insert(row);
    }
    this.keys += exists ? 0 : 1;
    this.done.puts++;
    if (exists) {
      this.leases.detach(before);
    }
    this.leases.attach(row);
    if (this.draftQuota !== undefined) {
      charge(this.draftQuota, this.liveWeightOf(row) - this.liveWeightOf(before));
    }
    this.record(row);
    return row;
  }

  /** Writes a tombstone over `before`, the newest version of a key, which exists. The caller puts the row into the index. */
  addTombstone(before: Row, at: number): Row {
    const row = this.versions.end(before, at);
    this.keys--;
    this.done.deletes++;
    this.leases.detach(before);
    this.chargeQuotas(before, row);
    this.record(row);
    return row;
  }

  /** Tells the quotas of a key that its newest version is no longer `old`, but `next`, which may be NO_ROW. */
  private chargeQuotas(old: Row, next: Row): void {
    const { versions, quotas } = this;
    if (quotas.all.length > 0) {
      versions.open(old);
      const innermost = quotas.find(versions.bytes, versions.keyFrom, versions.keyFrom + versions.keyLength);
      charge(innermost, this.liveWeightOf(next) - this.liveWeightOf(old));
    }
  }

  private liveWeightOf(row: Row): number {
    return row === NO_ROW || this.versions.isTombstone(row) ? 0 : this.versions.weightOf(row);
  }

  /** Takes back the newest event. Its revision was never visible. */
  undo(): void {
    const row = this.log.pop();
    const { versions, index } = this;
    assert(versions.revisionOf(row) > this.visibleRevision, "what was visible is not taken back");
    const before = versions.previousOf(row);
    const existed = before !== NO_ROW && !versions.isTombstone(before);
    subtractFreed(versions, row, this.freed);
    this.retained.subtract(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
    this.keys += (existed ? 1 : 0) - (versions.isTombstone(row) ? 0 : 1);
    this.leases.detach(row);
    if (existed) {
      this.leases.attach(before);
    }
    this.chargeQuotas(row, before);
    this.locateRow(row);
    if (before === NO_ROW) {
      index.remove();
    } else {
      index.setRow(before);
    }
    versions.free(row);
  }

  /** The newest version of the probed key that exists at `at`, or NO_ROW. The probe of the index is set. */
  readProbe(at: number): Row {
    return this.index.locate() ? this.existingAt(this.index.row(), at) : NO_ROW;
  }

  readKey(key: Uint8Array, at: number): Row {
    this.index.setProbe(key, 0, key.length);
    return this.readProbe(at);
  }

  /** The version of a key at revision `at`, given its newest version; NO_ROW if the key did not exist then. */
  existingAt(newest: Row, at: number): Row {
    const { versions } = this;
    const row = versions.revisionOf(newest) <= at ? newest : versions.atRevision(newest, at);
    return row === NO_ROW || versions.isTombstone(row) ? NO_ROW : row;
  }

  /**
   * `existingAt` for the first `length` of `rows`, in place and without the gaps. Returns how many are left.
   * If they `areCurrent`, none is newer than `at`. Then their numbers tell all, and no row is fetched.
   */
  keepExisting(rows: Uint32Array, length: number, at: number, areCurrent: boolean): number {
    const { versions } = this;
    if (!areCurrent) {
      versions.prefetchPast(rows, length, at);
    }
    let kept = 0;
    for (let i = 0; i < length; i++) {
      const row = areCurrent ? (rows[i] as Row) : this.existingAt(rows[i] as Row, at);
      if (row !== NO_ROW && !versions.isTombstone(row)) {
        rows[kept++] = row;
      }
    }
    return kept;
  }

  /** A copy of a version; without its value where that is not wanted. */
  pairOf(row: Row, withValue = true): Pair {
    const { versions } = this;
    versions.open(row);
    const { bytes, keyFrom, keyLength, valueLength } = versions;
    const valueFrom = keyFrom + keyLength;
    return this.pair(row, bytes.slice(keyFrom, valueFrom), withValue ? bytes.slice(valueFrom, valueFrom + valueLength) : NO_BYTES);
  }

  /** As `pairOf` without a copy: key and value are the store's own bytes, to be read before the store is called again. */
  lentPairOf(row: Row): Pair {
    const { versions } = this;
    versions.open(row);
    const { bytes, keyFrom, keyLength, valueLength } = versions;
    const valueFrom = keyFrom + keyLength;
    return this.pair(row, bytes.subarray(keyFrom, valueFrom), bytes.subarray(valueFrom, valueFrom + valueLength));
  }

  private pair(row: Row, key: Uint8Array, value: Uint8Array): Pair {
    const { versions } = this;
    return {
      key,
      value,
      createRevision: revision(versions.createRevisionOf(row)),
      modRevision: revision(versions.revisionOf(row)),
      version: versions.versionOf(row),
      lease: versions.leaseOf(row) as LeaseId,
    };
  }

  /** Accounts a compaction to `to` at once; the memory is reclaimed later. */
  compact(to: number): void {
    assert(to > this.compactedRevision && to <= this.visibleRevision, "compaction goes forward, to what is visible");
    const freed = this.log.freedAt(to, this.freed);
    this.retained.copyFrom(this.retained.minus(freed.minus(this.freedCompacted)));
    this.freedCompacted.copyFrom(freed);
    this.compactedRevision = to;
  }

  /** The total of the retained versions that revision `at` replaced or deleted. Nothing may be reclaimed during its pauses. */
  *replacedAt(at: number, budget: Budget): Sliced<HashSum> {
    const { log, versions } = this;
    const sum = new HashSum();
    const end = at > this.oldestRevision ? log.after(at) : 0;
    for (let position = log.after(at - 1); position < end; position++) {
      const row = this.replacedBy(log.at(position));
      if (row !== NO_ROW) {
        sum.add(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
      }
      budget.left -= EVENT_UNITS;
      if (budget.left <= 0) {
        yield;
      }
    }
    return sum;
  }

  /** Accounts at once that `replaced`, which is `replacedAt` the revision after the compacted one, is gone. That revision's events stay. */
  dropReplaced(replaced: HashSum): void {
    if (replaced.count > 0) {
      const at = this.compactedRevision + 1;
      this.retained.copyFrom(this.retained.minus(replaced));
      this.freedCompacted.addAll(replaced);
      this.dropped = { revision: at, from: this.log.after(at - 1), end: this.log.after(at) };
    }
  }

  /** The put of an earlier revision that the event of `row` ended, or NO_ROW. */
  private replacedBy(row: Row): Row {
    const { versions } = this;
    const before = versions.previousOf(row);
    return before === NO_ROW || versions.isTombstone(before) || versions.revisionOf(before) === versions.revisionOf(row) ? NO_ROW : before;
  }

  /** The lowest revision to compact to so that at most `bytes` of history remain; the visible one if none does that. */
  revisionLeaving(bytes: number): number {
    let low = this.compactedRevision;
    let high = this.visibleRevision;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.freed.bytes - this.log.freedAt(middle, this.freed).bytes > bytes) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** Whether compaction has accounted for versions whose memory can be reclaimed now. */
  get hasCompacted(): boolean {
    const next = this.nextToReclaim;
    return next !== undefined && !this.pins.keeps(next);
  }

  /** The pins that must all be released before more can be reclaimed. */
  get oldestPins(): readonly Pin[] {
    const next = this.nextToReclaim;
    return next === undefined ? [] : this.pins.keeping(next);
  }

  /** The revision whose replaced versions are reclaimed next, unless a pin keeps them. */
  private get nextToReclaim(): number | undefined {
    const { log, dropped } = this;
    if (this.hasCompactedEvents) {
      return this.versions.revisionOf(log.at(log.first));
    }
    return Math.max(dropped.from, log.first) < Math.min(dropped.end, log.keptFrom) ? dropped.revision : undefined;
  }

  /** Reclaims one version or two, while `hasCompacted`. Events go first, because the log names the versions that were dropped. */
  reclaim(): void {
    if (this.hasCompactedEvents) {
      this.reclaimEvent();
      return;
    }
    const position = this.dropped.from++;
    const row = this.replacedBy(this.log.at(position));
    if (row !== NO_ROW) {
      this.log.forgetReplaced(position, row);
      this.versions.free(row);
    }
  }

  private get hasCompactedEvents(): boolean {
    const { log, versions } = this;
    return log.first < Math.min(log.end, log.keptFrom) && versions.revisionOf(log.at(log.first)) <= this.compactedRevision;
  }

  /** Reclaims the oldest compacted event: frees the version it replaced, and itself with its key where it is a tombstone. */
  private reclaimEvent(): void {
    const { versions, index, log } = this;
    const row = log.at(log.first);
    const before = versions.previousOf(row);
    log.shift();
    if (before !== NO_ROW) {
      versions.free(before);
    }
    if (versions.isTombstone(row)) {
      assert(this.locateRow(row), "a retained version's key is in the index");
      if (index.row() === row) {
        index.remove();
      }
      versions.free(row);
    }
  }

  /** Finds the key of `row` in the index. */
  locateRow(row: Row): boolean {
    const { versions, index } = this;
    versions.open(row);
    index.setProbe(versions.bytes, versions.keyFrom, versions.keyFrom + versions.keyLength);
    return index.locate();
  }

  /** Adds a new version to log and totals. */
  record(row: Row): void {
    const { versions } = this;
    this.log.append(row, this.freed);
    addFreed(versions, row, this.freed);
    this.retained.add(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
  }
}
