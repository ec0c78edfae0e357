/**
 * The write-ahead log. Each commit becomes one batch, written in one call to preallocated blocks, and is on disk when the write returns.
 * A segment whose slots are all trimmed is reused.
 * Must never write a batch before the previous one is on disk, never report a commit early, and never do anything after a failure.
 */
import { assert, present } from "../../../base/assert.ts";
import type { Hash64 } from "../../../base/hash64.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import { type Slot, slot } from "../../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import { applyRecord, type Durable, evict, type WalRecord } from "../../../paxos/terms/record.ts";
import type { Clock, TimerHandle } from "../../ports/clock.ts";
import type { File, FileSystem } from "../../ports/file.ts";
import type { Random } from "../../ports/random.ts";
import type { Wal } from "../../ports/wal.ts";
import { writeAt } from "../directory/layout.ts";
import { BLOCK_BYTES, COMMIT_BYTES_MAX, SEAL_BUSY_MS, SEAL_IDLE_MS, SEAL_WAIT_MS_MAX } from "../limits.ts";
import { failureOf, StorageFailure } from "../storage-failure.ts";
import { alignUp, viewOf } from "./block.ts";
import { CommitBuffer } from "./commit-buffer.ts";
import type { SyncedEnd } from "./end-note.ts";
import { type LiveSegment, notePlace, type SegmentFile } from "./live-segment.ts";
import { readBack } from "./read-back.ts";
import type { RecoveredLog, SegmentEnd } from "./recovery.ts";
import { encodeSegmentHeader } from "./segment-header.ts";
import type { SegmentPool } from "./segment-pool.ts";

/** Behind every batch there is room for a seal and for the mark that the log goes on elsewhere. */
const RESERVED_BYTES = 2 * BLOCK_BYTES;

export type SegmentedWalOptions = {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly pool: SegmentPool;
  /** The state as of the last record on disk. */
  readonly state: Durable;
  readonly onFailure: (failure: StorageFailure) => void;
  /** The record that names this snapshot is on disk. Called before the commit's own callback. */
  readonly onSnapshotNamed: (meta: SnapshotMeta) => void;
};

/** The position of a recovered log. For an empty log: zeros, null and no segments. */
export type WalPosition = {
  readonly generation: number;
  readonly lastLsn: number;
  readonly newest: SegmentEnd | null;
  readonly resumable: RecoveredLog["resumable"];
  readonly unmarked: SegmentEnd | null;
  readonly oldestLive: number;
  readonly live: readonly LiveSegment[];
};

/** The first batches of a life. `isComplete`: they hold every entry that is still needed. */
export type FirstBatches = { readonly batches: ReadonlyArray<readonly WalRecord[]>; readonly isComplete: boolean };

/** The segment being written: the next batch begins at `position`, the item before it ended at `previousEnd`. */
type CurrentSegment = LiveSegment & { readonly file: File; readonly salt: number; position: number; previousEnd: number };

/** What a read found, as a sentence. Once the log is trimmed up to `last`, no start reads the damaged part. */
export type LogDamage = { readonly text: string; readonly last: Slot };

type Commit = { readonly records: readonly WalRecord[]; readonly done: () => void };

/** 32 random bits. */
export function drawSalt(random: Random): number {
  return viewOf(random.bytes(4)).getUint32(0, true);
}

export class SegmentedWal implements Wal {
  private readonly options: Omit<SegmentedWalOptions, "state">;
  /** The state that segment headers repeat, so it is without entries. */
  private readonly state: Durable;
  private readonly live: LiveSegment[];
  /** Needed no more, but the log on disk does not say so yet. */
  private readonly dying: LiveSegment[] = [];
  private readonly buffer: CommitBuffer;
  private current: CurrentSegment | null = null;
  private generation: number;
  /** The lsn of the next batch or seal. */
  private lsn: number;
  /** The lsn of the last batch on disk that this life has written. */
  private syncedLsn = 0;
  /** The oldest segment needed, according to the newest item on disk. */
  private statedOldest: number;
  private readonly recovered: SegmentEnd | null;
  private readonly unmarked: SegmentEnd | null;
  private readonly isResumable: boolean;
  /** The last failure of a read, and the newest segment that it may be about. */
  private damaged: { readonly failure: StorageFailure; readonly generation: number } | null = null;
  private flying: Commit | null = null;
  /** A batch, a seal or a new segment is being written. */
  private writing = false;
  private sealed = true;
  private sealTimer: TimerHandle | null = null;
  /** When the newest commit began, when the last one ended, and when its seal is due. Microseconds. */
  private committedAt = 0;
  private finishedAt = Number.NEGATIVE_INFINITY;
  private sealAt = 0;
  private failed = false;
  private closed = false;
  private onIdle: (() => void) | null = null;

  constructor({ state, ...options }: SegmentedWalOptions, position: WalPosition) {
    this.options = options;
    this.buffer = new CommitBuffer(options.fileSystem.allocate);
    this.state = { ...state, accepted: new Map(), learned: new Map() };
    this.generation = position.generation;
    this.lsn = position.lastLsn + 1;
    this.recovered = position.newest;
    this.unmarked = position.unmarked;
    this.isResumable = position.resumable !== null;
    this.statedOldest = position.oldestLive;
    this.live = [...position.live];
  }

  /**
   * Writes the first `batches` of this life, behind those of the last one if it can: a start then needs no space.
   * If they are complete, the last of them, once on disk, makes the earlier segments superfluous. Rejects with the disk's error.
   */
  async begin({ batches, isComplete }: FirstBatches): Promise<void> {
    assert(batches.length > 0, "an incarnation begins with its boot record");
    const before = isComplete ? this.live.length : 0;
    await this.markContinued(this.unmarked);
    await (this.isResumable && !isComplete ? this.resume() : this.beginSegment({ ...this.state }, 0));
    for (const [i, records] of batches.entries()) {
      this.buffer.start(records);
      if (!this.fits()) {
        await this.beginSegment({ ...this.state }, this.buffer.paddedBytes);
      }
      if (i === batches.length - 1) {
        this.dying.push(...this.live.splice(0, before));
      }
      await new Promise<void>((resolve, reject) => this.write((error) => (error === null ? resolve() : reject(error))));
      this.apply(records);
    }
    this.reclaim();
  }

  /** The log is open for commits: what `begin` wrote is sealed as any commit is. */
  ready(): void {
    this.sealAfter(SEAL_IDLE_MS);
  }

  commit(records: readonly WalRecord[], done: () => void): void {
    assert(records.length > 0, "a commit holds at least one record");
    if (this.failed) {
      return;
    }
    assert(this.flying === null, "one commit is in flight at a time");
    assert(!this.closed, "a closed log takes no commits");
    this.flying = { records, done };
    this.committedAt = this.options.clock.nowMicros();
    if (!this.writing) {
      this.start();
    }
  }

  async read(from: Slot, digests: readonly Hash64[]): Promise<readonly Batch[] | null> {
    try {
      return await readBack(this.options.fileSystem, [...this.live], { from, digests });
    } catch (error) {
      if (!(error instanceof StorageFailure)) {
        throw error;
      }
      // Below the trim point a segment may have been removed or reused during the read.
      if (from > this.state.trimmed) {
        const { generation } = this.live.find(({ path }) => path === error.path) ?? this.segment();
        this.damaged = { failure: error, generation: Math.max(generation, this.damaged?.generation ?? 0) };
      }
      return null;
    }
  }

  damage(): LogDamage | null {
    if (this.damaged === null) {
      return null;
    }
    const { failure, generation } = this.damaged;
    const held = this.live.filter((segment) => segment.generation <= generation);
    return {
      text: `${failure.path}: ${failure.finding}. This server goes on, and replaces that part of its log by a snapshot. Check the disk.`,
      last: slot(held.reduce((last, { maxSlot }) => Math.max(last, maxSlot), 0)),
    };
  }

  /** How far the log is on disk; null after a failure. */
  syncedEnd(): SyncedEnd | null {
    const { diskId, boot, start } = this.state;
    const { generation, salt } = this.segment();
    return this.failed ? null : { diskId, boot, start, generation, salt, lsn: this.syncedLsn };
  }

  diskBytes(): number {
    const sum = (segments: readonly SegmentFile[]): number => segments.reduce((total, segment) => total + segment.bytes, 0);
    return sum(this.live) + sum(this.dying) + this.options.pool.bytes;
  }

  /** Waits for what is under way, seals the last batch and closes the file. */
  async close(): Promise<void> {
    this.closed = true;
    this.sealTimer?.cancel();
    await this.idle();
    if (!this.failed && !this.sealed) {
      this.seal();
      await this.idle();
    }
    if (!this.writing) {
      await this.current?.file.close();
    }
  }

  /** Another part of the storage failed: nothing more is written or called back. */
  stop(): void {
    this.failed = true;
    this.sealTimer?.cancel();
    this.onIdle?.();
  }

  private idle(): Promise<void> {
    if (this.failed || (!this.writing && this.flying === null)) {
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      this.onIdle = resolve;
    });
  }

  private start(): void {
    const { records } = present(this.flying, "there is a commit to start");
    this.writing = true;
    this.buffer.start(records);
    if (!this.fits()) {
      this.rollAndWrite(records).catch((error: unknown) => this.fail(error, "begin a segment"));
      return;
    }
    this.write((error) => this.onWritten(error, records));
    // The batch is already encoded, so the state can be updated while the disk works.
    this.apply(records);
  }

  /** The commit goes to a new segment. */
  private async rollAndWrite(records: readonly WalRecord[]): Promise<void> {
    const base = { ...this.state };
    this.apply(records);
    await this.beginSegment(base, this.buffer.paddedBytes);
    if (!this.failed) {
      this.write((error) => this.onWritten(error, records));
    }
  }

  /** Goes on in the newest segment, over whatever a torn write left behind its content. */
  private async resume(): Promise<void> {
    const { path, salt, position, previousEnd } = present(this.recovered, "a log that is resumed was recovered");
    const file = await this.options.fileSystem.open(path, { mode: "update", durable: true });
    this.current = { ...present(this.live.pop(), "the newest segment is live"), file, salt, position, previousEnd };
    this.live.push(this.current);
  }

  /** Begins a segment whose header tells `base`, with room for a batch of `batchBytes`, a seal and a mark. */
  private async beginSegment(base: Durable, batchBytes: number): Promise<void> {
    const fields = {
      generation: this.generation + 1,
      salt: drawSalt(this.options.random),
      firstLsn: this.lsn,
      previousEnd: (this.current ?? this.recovered)?.position ?? 0,
      // Use the value that the log on disk has stated, because the copies may not be complete yet.
      oldestLive: this.statedOldest === 0 ? this.generation + 1 : this.statedOldest,
      base,
    };
    const headerBytes = encodeSegmentHeader({ ...fields, segmentBytes: 0 }).length;
    const { file, ...taken } = await this.options.pool.take(headerBytes + batchBytes + RESERVED_BYTES);
    await writeAt(file, 0, encodeSegmentHeader({ ...fields, segmentBytes: taken.bytes }));
    await this.markContinued(this.current ?? this.recovered);
    this.generation = fields.generation;
    this.statedOldest = fields.oldestLive;
    const place = { generation: fields.generation, salt: fields.salt, position: headerBytes, previousEnd: headerBytes };
    this.current = { ...taken, ...place, file, places: [], maxSlot: 0 };
    this.live.push(this.current);
    this.options.pool.prepare();
  }

  /**
   * Marks the end of the previous segment as continued, before anything in the new one is acknowledged.
   * If the newest file is then lost, recovery does not mistake the previous one for the newest.
   */
  private async markContinued(before: SegmentEnd | null): Promise<void> {
    if (before === null || before.position + BLOCK_BYTES > before.bytes) {
      return;
    }
    const { salt, generation, previousEnd } = before;
    const { promised } = this.state;
    const mark = new CommitBuffer(this.options.fileSystem.allocate, BLOCK_BYTES);
    mark.start([]);
    const place = { salt, generation, lsn: this.lsn, previousEnd, promised, oldestLive: this.statedOldest, continued: true };
    const file = this.current?.file ?? (await this.options.fileSystem.open(before.path, { mode: "update", durable: true }));
    await writeAt(file, before.position, mark.finish(place));
    await file.close();
  }

  /** Whether the batch in the buffer goes into the current segment, with a seal and a mark behind it. A damaged one takes none. */
  private fits(): boolean {
    const { position, bytes, generation } = this.segment();
    return generation !== this.damaged?.generation && position + this.buffer.paddedBytes + RESERVED_BYTES <= bytes;
  }

  private segment(): CurrentSegment {
    return present(this.current, "the log has begun");
  }

  /** Writes the buffer. Once it is on disk, advances the log's position and calls `written`. */
  private write(written: (error: Error | null) => void): void {
    const segment = this.segment();
    const { buffer, lsn } = this;
    const { promised } = this.state;
    const { salt, generation, previousEnd, position } = segment;
    const oldestLive = present(this.live[0], "the current segment is live").generation;
    assert(buffer.contentBytes <= COMMIT_BYTES_MAX, "a commit stays below COMMIT_BYTES_MAX");
    const end = position + buffer.contentBytes;
    const place = buffer.placeAt(position);
    const bytes = buffer.finish({ salt, generation, lsn, previousEnd, promised, oldestLive, continued: false });
    assert(position + bytes.length <= segment.bytes, "a batch ends inside its segment");
    segment.file.write(position, bytes, (error) => {
      if (error === null) {
        segment.previousEnd = end;
        segment.position = alignUp(end);
        notePlace(segment, place);
        this.statedOldest = oldestLive;
        this.lsn = lsn + 1;
        this.syncedLsn = place.bodyBytes > 0 ? lsn : this.syncedLsn;
      }
      written(error);
    });
  }

  private apply(records: readonly WalRecord[]): void {
    for (const record of records) {
      applyRecord(this.state, record);
      if (record.kind === "accept" || record.kind === "learn") {
        evict(this.state, record.slot);
      }
    }
  }

  private onWritten(error: Error | null, records: readonly WalRecord[]): void {
    if (error !== null) {
      this.fail(error, "write the log");
    } else if (records.some((record) => record.kind === "identity")) {
      // An identity record starts a new segment, so that the newest header always holds our identity.
      this.beginSegment({ ...this.state }, 0).then(
        () => this.finish(records),
        (cause: unknown) => this.fail(cause, "begin a segment"),
      );
    } else {
      this.finish(records);
    }
  }

  private finish(records: readonly WalRecord[]): void {
    if (this.failed) {
      return;
    }
    const { done } = present(this.flying, "the commit that was written");
    for (const record of records) {
      if (record.kind === "snapshot" || record.kind === "snapshotInstalled") {
        this.options.onSnapshotNamed(record.meta);
      }
    }
    this.reclaim();
    this.flying = null;
    this.writing = false;
    this.planSeal();
    done();
    this.settle();
  }

  /** Gives back the segments that hold nothing needed, once the log on disk says so. Every record applied is on disk when this runs. */
  private reclaim(): void {
    for (
      let oldest = this.live[0];
      oldest !== undefined && this.live.length > 1 && oldest.maxSlot <= this.state.trimmed;
      oldest = this.live[0]
    ) {
      this.live.shift();
      this.dying.push(oldest);
    }
    for (let oldest = this.dying[0]; oldest !== undefined && oldest.generation < this.statedOldest; oldest = this.dying[0]) {
      this.dying.shift();
      this.options.pool.release(oldest);
    }
  }

  /**
   * The next batch does the work of a seal, so a busy log waits for it. A commit that comes during a seal waits for the seal. So a slow disk
   * is sealed later too, when the steps of an election or a write are over.
   */
  private planSeal(): void {
    const now = this.options.clock.nowMicros();
    const isBusy = this.committedAt - this.finishedAt < SEAL_BUSY_MS * MICROS_A_MILLI;
    const slowMs = Math.min((2 * (now - this.committedAt)) / MICROS_A_MILLI, SEAL_WAIT_MS_MAX);
    this.finishedAt = now;
    this.sealAfter(Math.max(isBusy ? SEAL_BUSY_MS : SEAL_IDLE_MS, Math.floor(slowMs)));
  }

  private sealAfter(waitMs: number): void {
    this.sealed = false;
    this.sealAt = this.options.clock.nowMicros() + waitMs * MICROS_A_MILLI;
    this.armSeal(waitMs);
  }

  private armSeal(waitMs: number): void {
    if (this.sealTimer === null && !this.closed) {
      this.sealTimer = this.options.clock.after(waitMs, () => this.onSealTimer());
    }
  }

  /** One timer serves many commits: each moves `sealAt` on, and one that is under way plans the seal anew when it ends. */
  private onSealTimer(): void {
    this.sealTimer = null;
    if (this.closed || this.failed || this.sealed || this.writing) {
      return;
    }
    const leftMs = Math.floor((this.sealAt - this.options.clock.nowMicros()) / MICROS_A_MILLI);
    if (leftMs > 0) {
      this.armSeal(leftMs);
    } else {
      this.seal();
    }
  }

  /** A header without a body behind the last batch: damage to that batch can no longer look like a torn write. */
  private seal(): void {
    this.writing = true;
    this.buffer.start([]);
    this.write((error) => {
      if (error !== null) {
        this.fail(error, "seal the log");
      } else if (!this.failed) {
        this.sealed = true;
        this.writing = false;
        this.reclaim();
        this.settle();
      }
    });
  }

  /** After a write: starts the waiting commit, or reports that the log is idle. */
  private settle(): void {
    if (this.writing) {
      return;
    }
    if (this.flying !== null) {
      this.start();
    } else {
      this.onIdle?.();
    }
  }

  private fail(error: unknown, action: string): void {
    if (this.failed) {
      return;
    }
    const failure = failureOf(error, this.current?.path ?? "the log", action);
    this.stop();
    this.options.onFailure(failure);
  }
}
