/**
 * A read view of the whole state: the snapshot of the moment at which it was opened, streamed while writes go on. Versions are
 * never changed, so a pin keeps them; sessions are copied before they change. Never changes the state.
 */

import { assert } from "../../../base/assert.ts";
import { ByteWriter } from "../../../base/bytes.ts";
import type { Hash64 } from "../../../base/hash64.ts";
import type { AuthTable } from "../auth/auth-table.ts";
import { type AuthItem, writeItem } from "../auth/codec.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import type { ReadView } from "../kv-store.ts";
import type { LeaseImage } from "../leases/lease-table.ts";
import { SNAPSHOT_CHUNK_BYTES, VERSION_OVERHEAD_BYTES } from "../limits.ts";
import { FIRST_KEY, OPEN_END, type Pin, type Revision, revision, type SessionId } from "../model.ts";
import type { Budget } from "../operations/budget.ts";
import type { Quota } from "../operations/quota.ts";
import type { SessionImage, SessionTable } from "../sessions/session-table.ts";
import { type Gap, readNote, type ValuePlace } from "../versions/left-values.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import { NumberTable } from "../versions/number-table.ts";
import type { QuotaEntry } from "../versions/prefix-quotas.ts";
import { NO_ROW, type Row, TOMBSTONE } from "../versions/versions.ts";
import {
  CHUNK_KIND,
  EVENTS_PER_RECORD,
  FENCE_VERSION,
  PREFIX_QUOTAS_VERSION,
  RECORD_TAG,
  SNAPSHOT_MAGIC,
  VERSION_FIELDS_BYTES,
  VERSION_FLAG,
} from "./snapshot-format.ts";

/** The state that the view shows. */
export type ViewSource = {
  readonly mvcc: Mvcc;
  readonly sessions: SessionTable;
  readonly slot: number;
  readonly quota: Quota;
  readonly auth: AuthTable;
  readonly stateHash: Hash64;
};

/** A chunk that is ready, or undefined where the budget was used up. */
type Chunks = Generator<Uint8Array | undefined, undefined, undefined>;

/** The one buffer of all chunks grows from this, because a small state is one small chunk. */
const FIRST_CHUNK_CAPACITY = 4096;

/** The number that each version got in the snapshot. */
class Ordinals {
  private readonly ofPuts = new NumberTable();
  private readonly ofTombstones = new NumberTable();
  private next = 0;

  give(row: Row): void {
    (row < TOMBSTONE ? this.ofPuts : this.ofTombstones).set(row % TOMBSTONE, this.next++);
  }

  of(row: Row): number {
    return (row < TOMBSTONE ? this.ofPuts : this.ofTombstones).get(row % TOMBSTONE);
  }
}

export class SnapshotView implements ReadView {
  readonly slot: number;
  readonly revision: Revision;
  readonly stateHash: Hash64;
  readonly pin: Pin;
  private readonly source: ViewSource;
  private readonly compactedRevision: number;
  private readonly oldestRevision: number;
  private readonly eventFrom: number;
  private readonly eventEnd: number;
  private readonly image: SessionImage;
  private readonly leases: LeaseImage;
  private readonly hasUsers: boolean;
  private readonly hasBeats: boolean;
  private readonly authItems: Iterable<AuthItem>;
  private readonly quotas: readonly QuotaEntry[];
  private readonly budget: Budget = { left: 0 };
  private readonly chunks: Chunks;
  private readonly ordinals = new Ordinals();
  private writer = new ByteWriter(FIRST_CHUNK_CAPACITY);
  /** The left values in the writer. */
  private gaps: { readonly from: number; readonly end: number; readonly place: ValuePlace }[] = [];
  private finished = false;
  private closed = false;

  constructor(source: ViewSource) {
    const { mvcc, sessions } = source;
    this.source = source;
    this.slot = source.slot;
    this.stateHash = source.stateHash;
    this.revision = revision(mvcc.visibleRevision);
    this.compactedRevision = mvcc.compactedRevision;
    this.oldestRevision = mvcc.oldestRevision;
    this.eventFrom = mvcc.log.after(mvcc.compactedRevision);
    this.eventEnd = mvcc.log.end;
    this.image = sessions.openImage();
    this.leases = mvcc.leases.openImage();
    this.hasUsers = !source.auth.isUnused;
    this.hasBeats = this.leases.beats > 0;
    this.authItems = source.auth.items();
    this.quotas = [...mvcc.quotas.all];
    this.pin = mvcc.pin(mvcc.compactedRevision);
    this.writer.u8(CHUNK_KIND.records);
    this.writeHeader();
    this.chunks = this.run();
  }

  get done(): boolean {
    return this.finished;
  }

  next(units: number): Uint8Array | undefined {
    assert(!this.closed || this.finished, "a closed view is not read");
    assert(this.gaps.length === 0, "gaps are filled before the view goes on");
    if (this.finished) {
      return undefined;
    }
    this.budget.left = units;
    const turn = this.chunks.next();
    if (turn.done === true) {
      this.finished = true;
      this.close();
      return this.writer.finish();
    }
    return turn.value;
  }

  takeGaps(): readonly Gap[] {
    const { gaps } = this;
    const written = this.writer.finish();
    this.gaps = [];
    return gaps.map(({ from, end, place }) => ({ position: place.position, crc: place.crc, into: written.subarray(from, end) }));
  }

  close(): void {
    if (!this.closed) {
      this.closed = true;
      this.pin.release();
      this.source.sessions.closeImage(this.image);
      this.leases.close();
    }
  }

  private writeHeader(): void {
    const { mvcc, sessions, slot, quota, auth, stateHash } = this.source;
    this.writer
      .u8(RECORD_TAG.header)
      .text(SNAPSHOT_MAGIC)
      .varint(this.quotas.length > 0 ? PREFIX_QUOTAS_VERSION : FENCE_VERSION);
    this.writer.varint(slot).varint(mvcc.visibleRevision).varint(mvcc.compactedRevision);
    this.writer.varint(quota.bytes).varint(sessions.nextId);
    this.writer.varint(this.image.ids.length).varint(mvcc.retained.count).varint(mvcc.retained.bytes);
    this.writer.varint(this.eventEnd - this.eventFrom).text(stateHash);
    this.writer.varint(this.leases.size).varint(mvcc.leases.takeOvers).big64(mvcc.leases.office);
    this.writer.u8(quota.countsHistory ? 1 : 0).varint(quota.wantedBytes);
    this.writer.boolean(auth.isEnabled).varint(auth.revision).varint(auth.nextUser);
    this.writer.u8(quota.alarms.length);
    for (const member of quota.alarms) {
      this.writer.big64(member);
    }
    this.writer.varint(this.leases.beats).boolean(quota.isFenced);
  }

  private *run(): Chunks {
    yield* this.writeAuth();
    for (const id of this.image.ids) {
      yield* this.writeSession(id);
    }
    yield* this.writeLeases();
    yield* this.writeKeys();
    yield* this.writeEvents();
    yield* this.writeQuotas();
    yield* this.makeRoom(1);
    this.writer.u8(RECORD_TAG.end);
  }

  /** The cursor is parked only for a real pause, because resuming it is a search. */
  private *writeKeys(): Chunks {
    const { versions, index } = this.source.mvcc;
    const cursor = new IndexCursor(index, FIRST_KEY, OPEN_END);
    function* pauseAfter(row: Row, chunk?: Uint8Array): Chunks {
      cursor.park(versions.keyOf(row));
      yield chunk;
      cursor.resume();
    }
    cursor.resume();
    for (let newest = cursor.next(); newest !== NO_ROW; newest = cursor.next()) {
      this.budget.left -= 0.5;
      if (cursor.slot === 0) {
        index.leaves.prefetch(cursor.leaf);
      }
      const row = versions.atRevision(newest, this.revision);
      if (row === NO_ROW || !this.isRetained(row)) {
        if (this.budget.left <= 0) {
          yield* pauseAfter(newest); // a million keys in a row may have nothing to write
        }
      } else if (this.mayPause(row)) {
        for (const chunk of this.writeVersions(row)) {
          yield* pauseAfter(row, chunk);
        }
      } else {
        this.writeVersion(RECORD_TAG.newest, row);
      }
    }
  }

  /** Whether writing all versions of a key, `row` being the newest, may yield. */
  private mayPause(row: Row): boolean {
    const { versions } = this.source.mvcc;
    const single = versions.revisionOf(row) <= this.compactedRevision || versions.previousOf(row) === NO_ROW;
    return !single || this.budget.left <= 0 || this.writer.length + this.sizeBound(row) > SNAPSHOT_CHUNK_BYTES;
  }

  /** The versions of a key, newest first, down to the one at the oldest revision, and all events. */
  private *writeVersions(newest: Row): Chunks {
    let tag: number = RECORD_TAG.newest;
    for (let row = newest; row !== NO_ROW && this.isRetained(row); row = this.olderThan(row)) {
      const size = this.sizeBound(row);
      if (size >= SNAPSHOT_CHUNK_BYTES) {
        yield* this.writeLarge(size, () => this.writeVersion(tag, row));
      } else {
        yield* this.makeRoom(size);
        this.writeVersion(tag, row);
      }
      tag = RECORD_TAG.older;
      if (this.budget.left <= 0) {
        yield undefined;
      }
    }
  }

  /** The version before `row`, unless compaction has dropped it. A transaction may write a key twice, and each write is an event. */
  private olderThan(row: Row): Row {
    const { versions } = this.source.mvcc;
    const before = versions.previousOf(row);
    const isEvent = before !== NO_ROW && versions.revisionOf(before) > this.compactedRevision;
    return isEvent || versions.revisionOf(row) > this.oldestRevision ? before : NO_ROW;
  }

  /** False for a tombstone that compaction has passed. */
  private isRetained(row: Row): boolean {
    const { versions } = this.source.mvcc;
    return versions.revisionOf(row) > this.compactedRevision || !versions.isTombstone(row);
  }

  private sizeBound(row: Row): number {
    return this.source.mvcc.versions.weightOf(row) - VERSION_OVERHEAD_BYTES + VERSION_FIELDS_BYTES;
  }

  private writeVersion(tag: number, row: Row): void {
    const { versions } = this.source.mvcc;
    const { writer } = this;
    const tombstone = versions.isTombstone(row);
    const lease = versions.leaseOf(row);
    versions.open(row);
    const { bytes, keyFrom, keyLength, valueLength } = versions;
    writer.u8(tag);
    if (tag === RECORD_TAG.newest) {
      writer.bytes(bytes.subarray(keyFrom, keyFrom + keyLength));
    }
    writer.u8((tombstone ? VERSION_FLAG.tombstone : 0) | (lease === 0n ? 0 : VERSION_FLAG.lease)).varint(versions.revisionOf(row));
    if (!tombstone) {
      writer.varint(versions.createRevisionOf(row)).varint(versions.versionOf(row));
      if (lease !== 0n) {
        writer.big64(lease);
      }
      const valueFrom = keyFrom + keyLength;
      const wholeLength = versions.weightOf(row) - VERSION_OVERHEAD_BYTES - keyLength;
      if (wholeLength === valueLength) {
        writer.bytes(bytes.subarray(valueFrom, valueFrom + valueLength));
      } else {
        writer.varint(wholeLength).skip(wholeLength);
        this.gaps.push({ from: writer.length - wholeLength, end: writer.length, place: readNote(bytes, valueFrom) });
      }
    }
    this.ordinals.give(row);
    this.budget.left -= 1 + valueLength / 4096;
  }

  private *writeEvents(): Chunks {
    const { log } = this.source.mvcc;
    for (let from = this.eventFrom; from < this.eventEnd; from += EVENTS_PER_RECORD) {
      const end = Math.min(from + EVENTS_PER_RECORD, this.eventEnd);
      yield* this.makeRoom(8 + 4 * (end - from));
      this.writer.u8(RECORD_TAG.events).varint(end - from);
      for (let position = from; position < end; position++) {
        this.writer.u32(this.ordinals.of(log.at(position)));
      }
      this.budget.left -= (end - from) / 4;
      if (this.budget.left <= 0) {
        yield undefined;
      }
    }
  }

  private *writeQuotas(): Chunks {
    for (const { prefix, limitBytes, excessBytes } of this.quotas) {
      yield* this.makeRoom(VERSION_FIELDS_BYTES + prefix.length);
      this.writer.u8(RECORD_TAG.prefixQuota).bytes(prefix).varint(limitBytes).varint(excessBytes);
      this.budget.left -= 0.2;
      if (this.budget.left <= 0) {
        yield undefined;
      }
    }
  }

  private *writeAuth(): Chunks {
    const scratch = new ByteWriter();
    for (const item of this.authItems) {
      writeItem(scratch.rewind().u8(RECORD_TAG.auth), item);
      const record = scratch.finish();
      if (record.length >= SNAPSHOT_CHUNK_BYTES) {
        yield* this.writeLarge(record.length, () => this.writer.raw(record));
      } else {
        yield* this.makeRoom(record.length);
        this.writer.raw(record);
      }
      this.budget.left -= 1 + record.length / 64;
      if (this.budget.left <= 0) {
        yield undefined;
      }
    }
  }

  private *writeLeases(): Chunks {
    while (!this.leases.done) {
      const lease = this.leases.next();
      if (lease !== undefined) {
        yield* this.makeRoom(VERSION_FIELDS_BYTES);
        this.writer.u8(RECORD_TAG.lease).big64(lease.id).varint(lease.ttlSeconds).varint(lease.grantSlot);
        if (this.hasBeats) {
          this.writer.varint(this.leases.ageOf(lease));
        }
      }
      this.budget.left -= 0.2;
      if (this.budget.left <= 0) {
        yield undefined;
      }
    }
  }

  private *writeSession(id: SessionId): Chunks {
    const session = this.source.sessions.imageOf(this.image, id);
    const size = VERSION_FIELDS_BYTES + session.kept * 32 + session.replyBytes;
    this.budget.left -= 1 + session.kept / 5;
    if (size >= SNAPSHOT_CHUNK_BYTES) {
      yield* this.writeLarge(size, () => this.writeSessionRecord(id));
    } else {
      yield* this.makeRoom(size);
      this.writeSessionRecord(id);
    }
    if (this.budget.left <= 0) {
      yield undefined;
    }
  }

  /** Looks the session up again: if it was used during a pause, the image now holds a copy, and the live one has changed. */
  private writeSessionRecord(id: SessionId): void {
    const { writer } = this;
    const session = this.source.sessions.imageOf(this.image, id);
    writer.u8(RECORD_TAG.session).varint(session.id).bytes(session.secret);
    if (this.hasUsers) {
      writer.u32(session.owner);
    }
    writer.varint(session.lastSlot).varint(session.prunedTo).varint(session.kept);
    for (const seq of session.keptRequests()) {
      const reply = session.replyOf(seq);
      writer
        .varint(seq - session.prunedTo)
        .u8(reply.state)
        .varint(reply.revision)
        .varint(reply.detail);
      if (reply.bytes !== undefined) {
        writer.bytes(reply.bytes);
      }
    }
  }

  /** Hands out the chunk under way where `size` more bytes do not fit. */
  private *makeRoom(size: number): Chunks {
    if (this.writer.length + size > SNAPSHOT_CHUNK_BYTES) {
      yield* this.flush();
    }
  }

  private *flush(): Chunks {
    yield this.writer.finish();
    this.writer.rewind().u8(CHUNK_KIND.records);
  }

  /** Writes a record that no chunk holds, in pieces. */
  private *writeLarge(size: number, write: () => void): Chunks {
    if (this.writer.length > 1) {
      yield* this.flush();
    }
    this.writer = new ByteWriter(size);
    write();
    if (this.gaps.length > 0) {
      yield undefined; // the record must be whole before it is cut
    }
    const record = this.writer.finish();
    const room = SNAPSHOT_CHUNK_BYTES - 1;
    for (let from = 0; from < record.length; from += room) {
      const end = Math.min(from + room, record.length);
      const piece = new Uint8Array(end - from + 1);
      piece[0] = end === record.length ? CHUNK_KIND.lastPiece : CHUNK_KIND.piece;
      piece.set(record.subarray(from, end), 1);
      yield piece;
    }
    this.writer = new ByteWriter(SNAPSHOT_CHUNK_BYTES);
    this.writer.u8(CHUNK_KIND.records);
  }
}
