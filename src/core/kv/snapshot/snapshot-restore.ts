/**
 * Rebuilds a state from the chunks of a read view, in slices. The result is used only if all counts and the recomputed state hash match the
 * header. Anything else throws SnapshotFailure, and the caller drops the attempt. Only torn sessions excuse the hash, if the caller mends them.
 */
import { assert, present } from "../../../base/assert.ts";
import { ByteReader, concatBytes, EMPTY_BYTES, MalformedBytes } from "../../../base/bytes.ts";
import { AuthTable } from "../auth/auth-table.ts";
import { readItem } from "../auth/codec.ts";
import { type Caller, NOBODY } from "../auth/model.ts";
import { LEAF_KEYS_MAX } from "../index/index-leaves.ts";
import type { KvStore, Restore } from "../kv-store.ts";
import { leaseId, sessionId } from "../model.ts";
import { readPrefix, readSecret } from "../operations/command.ts";
import { Quota } from "../operations/quota.ts";
import { REPLY_STATE, Session } from "../sessions/session.ts";
import { type SessionLimits, SessionTable } from "../sessions/session-table.ts";
import type { Mend } from "../torn-sessions.ts";
import { addFreed } from "../versions/event-log.ts";
import { Mvcc } from "../versions/mvcc.ts";
import { NumberTable } from "../versions/number-table.ts";
import { NO_BYTES, NO_ROW, type Row, TOMBSTONE } from "../versions/versions.ts";
import {
  ALARMS_VERSION,
  BEATS_VERSION,
  CHUNK_KIND,
  FENCE_VERSION,
  LEASES_VERSION,
  LIVE_QUOTA_VERSION,
  RECORD_TAG,
  SECRETS_VERSION,
  SNAPSHOT_MAGIC,
  SNAPSHOT_VERSION,
  SnapshotFailure,
  SnapshotNewer,
  SnapshotTorn,
  USERS_VERSION,
  VERSION_FLAG,
  VERSION_FLAGS_KNOWN,
} from "./snapshot-format.ts";

type Header = {
  readonly version: number;
  readonly slot: number;
  readonly revision: number;
  readonly compactedRevision: number;
  readonly quotaBytes: number;
  readonly nextSession: number;
  readonly sessions: number;
  readonly versions: number;
  readonly versionBytes: number;
  readonly events: number;
  readonly stateHash: string;
  readonly leases: number;
  readonly takeOvers: number;
  readonly office: bigint;
  readonly quotaCountsHistory: boolean;
  readonly wantedBytes: number;
  readonly auth: Pick<AuthTable, "isEnabled" | "revision" | "nextUser"> | undefined;
  readonly alarms: readonly bigint[];
  readonly beats: number;
  readonly isFenced: boolean;
};

/** The state that a finished restore passes to the new store. */
export type RestoredState = {
  readonly mvcc: Mvcc;
  readonly sessions: SessionTable;
  readonly slot: number;
  readonly quota: Quota;
  readonly auth: AuthTable;
};

export type LoadOptions = {
  /** Lets torn sessions pass. The state hash is then not checked. */
  readonly mend?: Mend | undefined;
  /** Longer values are left in the file (`left-values.ts`). Their positions count the bytes of all chunks, without their kinds. */
  readonly keptBytesMax?: number | undefined;
};

function readHeader(reader: ByteReader): Header {
  const magic = reader.text();
  if (magic !== SNAPSHOT_MAGIC) {
    throw new SnapshotFailure(`this is not a snapshot of a store: it begins with ${JSON.stringify(magic)}`);
  }
  const version = reader.varint();
  if (version < 1 || version > SNAPSHOT_VERSION) {
    throw new (version < 1 ? SnapshotFailure : SnapshotNewer)(
      `the snapshot has format ${version}, this program reads up to format ${SNAPSHOT_VERSION}; a newer program is needed`,
    );
  }
  return {
    version,
    slot: reader.varint(),
    revision: reader.varint(),
    compactedRevision: reader.varint(),
    quotaBytes: reader.varint(),
    nextSession: reader.varint(),
    sessions: reader.varint(),
    versions: reader.varint(),
    versionBytes: reader.varint(),
    events: reader.varint(),
    stateHash: reader.text(),
    leases: version < LEASES_VERSION ? 0 : reader.varint(),
    takeOvers: version < LEASES_VERSION ? 0 : reader.varint(),
    office: version < LEASES_VERSION ? 0n : reader.big64(),
    quotaCountsHistory: version < LIVE_QUOTA_VERSION || reader.u8() !== 0,
    wantedBytes: version < LIVE_QUOTA_VERSION ? 0 : reader.varint(),
    auth: version < USERS_VERSION ? undefined : { isEnabled: reader.boolean(), revision: reader.varint(), nextUser: reader.varint() },
    alarms: version < ALARMS_VERSION ? [] : Array.from({ length: reader.u8() }, () => reader.big64()),
    beats: version < BEATS_VERSION ? 0 : reader.varint(),
    isFenced: version >= FENCE_VERSION && reader.boolean(),
  };
}

function expectEqual(what: string, found: number | string, expected: number | string): void {
  if (found !== expected) {
    throw new SnapshotFailure(`the snapshot is damaged: ${what} ${found}, its header says ${expected}`);
  }
}

const FREES = 2 * TOMBSTONE;

export class SnapshotRestore implements Restore {
  private readonly mvcc = new Mvcc();
  private readonly sessions: SessionTable;
  private readonly auth = new AuthTable();
  private readonly makeStore: (state: RestoredState) => KvStore;
  private readonly mend: Mend | undefined;
  private readonly keptBytesMax: number;
  private header: Header | undefined;
  private tornSessions = 0;
  private hasSecrets = false;
  /** The records being read. */
  private chunk: Uint8Array = NO_BYTES;
  /** The bytes of all earlier records. */
  private bytesBefore = 0;
  private reader = new ByteReader(NO_BYTES);
  private pieces: Uint8Array[] = [];
  private versions = 0;
  private ended = false;
  /** The versions of the key under way are in the rows from `newestRow` to `lastRow`; those from `linkedFrom` on are linked. */
  private newestRow: Row = NO_ROW;
  private lastRow: Row = NO_ROW;
  private linkedFrom: Row = NO_ROW;
  /** The revision of the version before, which the next one of its key must not exceed. */
  private above = 0;
  /** The revision of a tombstone that waits for the next record, which may be the put whose row it shares; 0 if none does. */
  private endedAt = 0;
  private isNewest = false;
  /** The newest versions of the keys that are not in the index yet. */
  private leafRows: Row[] = [];
  /** Each version by its number, plus FREES if its event frees one. That spares most events a visit to their row, far away in memory. */
  private readonly rows = new NumberTable();

  constructor(limits: SessionLimits, makeStore: (state: RestoredState) => KvStore, { mend, keptBytesMax }: LoadOptions = {}) {
    this.sessions = new SessionTable(limits);
    this.mend = mend;
    this.keptBytesMax = keptBytesMax ?? Number.POSITIVE_INFINITY;
    this.makeStore = makeStore;
  }

  write(chunk: Uint8Array): void {
    assert(this.reader.remaining === 0, "a chunk is consumed before the next is written");
    const body = chunk.subarray(1);
    switch (chunk[0]) {
      case CHUNK_KIND.records:
        if (this.pieces.length > 0) {
          throw new SnapshotFailure("the snapshot is damaged: a record lacks its last piece");
        }
        this.read(body);
        return;
      case CHUNK_KIND.piece:
        this.pieces.push(body.slice());
        return;
      case CHUNK_KIND.lastPiece:
        this.read(concatBytes([...this.pieces, body]));
        this.pieces = [];
        return;
      default:
        throw new SnapshotFailure(`chunk of kind ${chunk[0]}`);
    }
  }

  get memoryBytes(): number {
    return this.mvcc.memoryBytes;
  }

  get leaseBytes(): number {
    return this.mvcc.leases.sum.bytes;
  }

  fitTo(memoryBytes: number): void {
    this.mvcc.fitTo(memoryBytes);
    this.mvcc.versions.slab.expectGrowth(true);
  }

  private read(records: Uint8Array): void {
    this.bytesBefore += this.chunk.length;
    this.chunk = records;
    this.reader = new ByteReader(records);
  }

  step(units: number): boolean {
    try {
      let left = units;
      while (this.reader.remaining > 0) {
        if (left <= 0) {
          return false;
        }
        this.addLoneTombstone();
        left -= this.needsLinks() ? this.linkNext() : this.readRecord();
      }
      this.keepKey();
      return true;
    } catch (error) {
      if (error instanceof MalformedBytes) {
        throw new SnapshotFailure(`the snapshot is damaged: ${error.message}`, { cause: error });
      }
      throw error;
    }
  }

  finish(): KvStore {
    const { header, mvcc, sessions } = this;
    if (header === undefined || !this.ended) {
      throw new SnapshotFailure("the snapshot is cut short");
    }
    expectEqual("sessions", sessions.size, header.sessions);
    expectEqual("leases", mvcc.leases.size, header.leases);
    expectEqual("versions", this.versions, header.versions);
    expectEqual("bytes of versions", mvcc.retained.bytes, header.versionBytes);
    expectEqual("events", mvcc.log.end, header.events);
    mvcc.versions.slab.expectGrowth(false);
    // The store must not keep the memory that the chunks were read into.
    mvcc.draftPair(NO_BYTES, 0, 0, 0);
    mvcc.index.setProbe(NO_BYTES, 0, 0);
    const quota = new Quota(mvcc);
    quota.set(header.quotaBytes, header.quotaCountsHistory);
    quota.wantedBytes = header.wantedBytes;
    quota.alarms = header.alarms;
    quota.isFenced = header.isFenced;
    const store = this.makeStore({ mvcc, sessions, slot: header.slot, quota, auth: this.auth });
    if (this.tornSessions === 0) {
      expectEqual("state hash", store.stateHash(), header.stateHash);
    } else if (this.mend === undefined) {
      throw new SnapshotTorn("a release up to 0.2.0 wrote a client's session into the snapshot too late, so its state hash is wrong");
    }
    return store;
  }

  /** Reads one record; returns the work done. */
  private readRecord(): number {
    const { reader } = this;
    const tag = reader.u8();
    if (this.ended || (tag === RECORD_TAG.header) !== (this.header === undefined)) {
      throw new MalformedBytes(`record of kind ${tag} out of order`);
    }
    switch (tag) {
      case RECORD_TAG.header:
        this.start(readHeader(reader));
        return 1;
      case RECORD_TAG.auth: {
        const from = reader.position;
        this.auth.restore(readItem(reader));
        return 3 + (reader.position - from) / 32;
      }
      case RECORD_TAG.session:
        return this.readSession(reader);
      case RECORD_TAG.lease:
        return this.readLease(reader);
      case RECORD_TAG.newest:
        this.readKey(reader);
        return this.readVersion(reader);
      case RECORD_TAG.older:
        this.repeatKey();
        return this.readVersion(reader);
      case RECORD_TAG.events:
        return this.readEvents(reader);
      case RECORD_TAG.prefixQuota:
        this.endLeaf(); // all keys were read, and are counted now
        return this.mvcc.quotas.set(readPrefix(reader), reader.varint(), reader.varint());
      case RECORD_TAG.end:
        this.endLeaf();
        this.ended = true;
        return 1;
      default:
        throw new MalformedBytes(`record of kind ${tag}`);
    }
  }

  private start(header: Header): void {
    this.header = header;
    this.hasSecrets = header.version >= SECRETS_VERSION;
    this.mvcc.visibleRevision = header.revision;
    this.mvcc.compactedRevision = header.compactedRevision;
    this.mvcc.leases.takeOvers = header.takeOvers;
    this.mvcc.leases.office = header.office;
    this.mvcc.leases.beats = header.beats;
    this.sessions.nextId = header.nextSession;
    Object.assign(this.auth, header.auth);
  }

  private readSession(reader: ByteReader): number {
    const beginsChunk = reader.position === 1;
    const id = sessionId(reader.varint());
    const secret = this.hasSecrets ? readSecret(reader) : EMPTY_BYTES;
    const session = new Session(id, secret, this.auth.isUnused ? NOBODY : (reader.u32() as Caller)); // users come before sessions
    session.lastSlot = reader.varint();
    session.prunedTo = reader.varint();
    session.executedEnd = session.prunedTo;
    const kept = reader.varint();
    for (let i = 0; i < kept; i++) {
      const seq = session.prunedTo + reader.varint();
      const state = reader.u8();
      if (state === REPLY_STATE.none || state > REPLY_STATE.dropped || session.hasReply(seq)) {
        throw new MalformedBytes(`reply ${seq} of session ${session.id} kept as ${state}`);
      }
      const replyRevision = reader.varint();
      const detail = reader.varint();
      const bytes = state === REPLY_STATE.bytes ? reader.bytes().slice() : undefined;
      session.keep(seq, { state, revision: replyRevision, detail, bytes });
    }
    if (this.sessions.has(session.id)) {
      throw new MalformedBytes(`session ${session.id} twice`);
    }
    const { slot, version } = present(this.header, "the header comes first");
    const isTorn = session.lastSlot > slot && beginsChunk && version < BEATS_VERSION;
    this.tornSessions += isTorn ? 1 : 0;
    this.sessions.restore((isTorn && this.mend?.(session, slot)) || session);
    return 1 + kept / 5;
  }

  private readLease(reader: ByteReader): number {
    const id = leaseId(reader.big64());
    if (this.mvcc.leases.get(id) !== undefined || this.versions > 0) {
      throw new MalformedBytes(`lease ${id} twice, or behind versions`);
    }
    const { leases } = this.mvcc;
    leases.grant(id, reader.varint(), reader.varint(), leases.beats > 0 ? leases.beats - reader.varint() : 0);
    return 0.5;
  }

  private readKey(reader: ByteReader): void {
    const { mvcc, chunk, newestRow } = this;
    const { index } = mvcc;
    const length = reader.varint();
    const from = reader.take(length);
    index.setProbe(chunk, from, from + length);
    if (length === 0 || (newestRow !== NO_ROW && index.leaves.compareKey(newestRow, index.probe, 0) >= 0)) {
      throw new MalformedBytes("keys out of order");
    }
    mvcc.draftKey(chunk, from, length);
    this.above = mvcc.visibleRevision;
    this.isNewest = true;
  }

  /** The chunk that holds the key of a waiting tombstone may be overwritten before the next one comes. */
  private keepKey(): void {
    const { keySource, keyFrom, keyLength } = this.mvcc.versions.draft;
    if (this.endedAt > 0) {
      this.mvcc.draftKey(new Uint8Array(keySource.subarray(keyFrom, keyFrom + keyLength)), 0, keyLength);
    }
  }

  /** An older version takes its key from the newest one, because the chunk that held the key may be overwritten by now. */
  private repeatKey(): void {
    if (this.endedAt > 0) {
      return; // the draft has the key
    }
    if (this.newestRow === NO_ROW) {
      throw new MalformedBytes("an older version without a key");
    }
    const { versions } = this.mvcc;
    versions.open(this.newestRow);
    this.mvcc.draftKey(versions.bytes, versions.keyFrom, versions.keyLength);
  }

  private readVersion(reader: ByteReader): number {
    const { mvcc } = this;
    const { draft } = mvcc.versions;
    const flags = reader.u8();
    if (flags > VERSION_FLAGS_KNOWN) {
      throw new MalformedBytes(`version with flags ${flags}`);
    }
    const tombstone = (flags & VERSION_FLAG.tombstone) !== 0;
    draft.revision = reader.varint();
    draft.createRevision = tombstone ? 0 : reader.varint();
    draft.version = tombstone ? 0 : reader.varint();
    const hasLease = (flags & VERSION_FLAG.lease) !== 0;
    mvcc.draftLease(hasLease ? reader.u32() : 0, hasLease ? reader.u32() : 0);
    const valueLength = tombstone ? 0 : reader.varint();
    mvcc.draftValue(this.chunk, reader.take(valueLength), valueLength);
    if (draft.revision > this.above || draft.revision === 0 || (draft.version === 0) !== tombstone) {
      throw new MalformedBytes(`version ${draft.version} at revision ${draft.revision}, which may be ${this.above} at most`);
    }
    this.above = draft.revision;
    if (tombstone) {
      this.endedAt = draft.revision;
    } else {
      const row = this.addRow();
      if (valueLength > this.keptBytesMax) {
        mvcc.versions.leaveValue(row, { position: this.bytesBefore + reader.position - valueLength, crc: 0 });
      }
      if (this.endedAt > 0) {
        this.count(mvcc.versions.end(row, this.endedAt));
      }
      this.count(row);
    }
    return 1.5 + valueLength / 2048;
  }

  /** Gives a waiting tombstone a row of its own, unless the next record is the put that it ends. */
  private addLoneTombstone(): void {
    const { chunk, reader } = this;
    const isPutNext = chunk[reader.position] === RECORD_TAG.older && ((chunk[reader.position + 1] ?? 0) & VERSION_FLAG.tombstone) === 0;
    if (this.endedAt > 0 && !isPutNext) {
      this.count(this.addRow());
    }
  }

  private addRow(): Row {
    const { versions } = this.mvcc;
    versions.draft.previous = NO_ROW;
    const row = versions.add();
    assert(row % TOMBSTONE === this.lastRow + 1, "a new store gives out its rows in order");
    this.lastRow++;
    this.linkedFrom = this.lastRow;
    return row;
  }

  /** Takes note of the versions in the order of their records. */
  private count(row: Row): void {
    const { mvcc, rows } = this;
    const { versions, retained } = mvcc;
    const isTombstone = versions.isTombstone(row);
    retained.add(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
    if (this.isNewest) {
      this.newestRow = this.lastRow;
      mvcc.keys += isTombstone ? 0 : 1;
      mvcc.leases.attach(row);
      if (this.leafRows.push(row) === LEAF_KEYS_MAX) {
        this.endLeaf();
      }
    } else {
      rows.set(this.versions - 1, (rows.get(this.versions - 1) % FREES) + FREES);
    }
    rows.set(this.versions++, isTombstone ? row + FREES : row);
    this.isNewest = false;
    this.endedAt = 0;
  }

  private endLeaf(): void {
    if (this.leafRows.length > 0) {
      this.mvcc.index.appendLeaf(this.leafRows);
      this.leafRows = [];
    }
  }

  /** Whether the versions read last must be linked before the next record is read: when that one is not an older version. */
  private needsLinks(): boolean {
    return this.linkedFrom > this.newestRow && this.chunk[this.reader.position] !== RECORD_TAG.older;
  }

  /** Links the oldest version that is not linked yet; returns the work done. */
  private linkNext(): number {
    const { versions } = this.mvcc;
    this.linkedFrom--;
    versions.link(this.linkedFrom, versions.lastIn(this.linkedFrom + 1));
    return 0.1;
  }

  private readEvents(reader: ByteReader): number {
    const { mvcc } = this;
    const count = reader.varint();
    for (let i = 0; i < count; i++) {
      const number = reader.u32();
      if (number >= this.versions) {
        throw new MalformedBytes(`event of version ${number + 1}, there are ${this.versions}`);
      }
      const noted = this.rows.get(number);
      const row = noted >= FREES ? noted - FREES : noted;
      mvcc.log.append(row, mvcc.freed);
      if (noted >= FREES) {
        addFreed(mvcc.versions, row, mvcc.freed);
      }
    }
    return count / 5;
  }
}
