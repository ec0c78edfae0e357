/**
 * Writes our state to disk as a snapshot, in slices between requests, and sends its chunks to lagging peers. Nothing is reported to the
 * replica before the storage has verified it. A full disk only ends the snapshot, and what cannot be read back is replaced by a new one.
 * Any other failure ends the server.
 */

import { assert } from "../../../base/assert.ts";
import { crc32 } from "../../../base/native.ts";
import { formatBytes, timeText } from "../../../base/quantities.ts";
import { LONG_SLICE_UNITS } from "../../../base/slices.ts";
import { bytesFrom, configurationAt, isRising, snapshotBase } from "../../../paxos/replica.ts";
import { type Micros, type Slot, slot as slotOf } from "../../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import type { Durable } from "../../../paxos/terms/record.ts";
import type { KvStore, ReadView } from "../../kv/kv-store.ts";
import type { PeerNetwork } from "../../ports/peer-network.ts";
import type { SnapshotBase, SnapshotWriter } from "../../ports/snapshot-store.ts";
import { endUnlessFull, StorageFailure } from "../../storage/storage-failure.ts";
import type { ServerEffect } from "../loop/replica-driver.ts";
import type { ServerConfig } from "../terms/config.ts";
import type { ServerStorage } from "../terms/storage-port.ts";
import { type IntakeEffect, type IntakeOptions, SnapshotIntake } from "./snapshot-intake.ts";
import { roomSlotsOf, type ScheduleConfig, SnapshotSchedule } from "./snapshot-schedule.ts";

const PAUSE_MS = 1;

export type SnapshotsOptions = IntakeOptions & {
  readonly config: ScheduleConfig & Pick<ServerConfig, "maxMemoryBytes">;
  readonly network: Pick<PeerNetwork, "send">;
  readonly storage: Pick<ServerStorage, "logDamage" | "freeBytes">;
  /** As the start found it. */
  readonly durable: Pick<Durable, "snapshot">;
};

type SnapshotEffect = IntakeEffect | Extract<ServerEffect, { kind: "sendChunk" }>;

export class Snapshots {
  private readonly options: SnapshotsOptions;
  /** The view being written, or null. A writer that finds another value here gives up. */
  private taking: ReadView | null = null;
  /** Whether a snapshot writer is open or being opened. The store allows only one at a time. */
  private writing = false;
  private stopped = false;
  private begunAt: Micros = 0;
  /** The damage to the log that was reported last, and the snapshot of which a chunk could not be read. */
  private toldDamage = "";
  private unreadable: Slot | null = null;
  /** The slot of the newest snapshot that was begun or loaded. */
  private lastSlot: number;
  /** `writesOf` the store at that slot. A start counts from 0, and replays the log since then. */
  private lastWrites = 0;
  private readonly schedule: SnapshotSchedule;
  private readonly intake: SnapshotIntake;

  constructor(options: SnapshotsOptions) {
    this.options = options;
    this.lastSlot = options.durable.snapshot?.index ?? 0;
    this.schedule = new SnapshotSchedule(options.config, options.durable.snapshot?.bytes ?? 0);
    this.intake = new SnapshotIntake(options, { onReceived: () => this.giveUp(), onLoaded: (store) => this.countFrom(store) });
  }

  /** A batch was applied and the state machine is between two batches. */
  onApplied(): void {
    if (this.schedule.isLong(this.slots, this.logBytes)) {
      this.takeIfDue(this.options.clock.nowMicros());
    }
  }

  tick(now: Micros): void {
    this.intake.tick();
    this.mend();
    this.takeIfDue(now);
  }

  /**
   * Takes a snapshot, unless one is in progress or nothing was applied since the last. Returns whether it has begun one.
   * Before the rise only the coordinator does: its quorum may need a member that lacks the snapshot.
   */
  takeNow(): boolean {
    const { replica } = this.options.driver;
    const canBegin = this.canBegin && (!isRising(replica) || replica.coordinator !== null);
    if (canBegin) {
      this.begin();
    }
    return canBegin;
  }

  /** The state in memory is whole, so damaged files can be replaced from it before the next start needs them. */
  private mend(): void {
    const { storage, driver, log } = this.options;
    const { snapshot, trimmed } = driver.replica.durable;
    const damage = storage.logDamage();
    if (damage !== null && damage.text !== this.toldDamage) {
      this.toldDamage = damage.text;
      log.log("error", "log-damaged", damage.text);
    }
    const isLogDamaged = damage !== null && trimmed < damage.last;
    if (isLogDamaged && snapshot !== null && trimmed < snapshot.index) {
      driver.deliver({ kind: "logDamaged" });
    } else if (isLogDamaged || snapshot?.index === this.unreadable) {
      this.takeNow();
    }
  }

  private takeIfDue(now: Micros): void {
    const { applier, driver, storage } = this.options;
    const { store } = applier;
    // Until its cluster has risen, the directory stays one that the former release can open.
    if (!this.canBegin || isRising(driver.replica)) {
      return;
    }
    const { roster } = configurationAt(driver.replica, applier.applied);
    const rank = roster.filter(({ replica }) => replica < driver.replica.durable.replica).length;
    const isDue = this.schedule.isDue({
      now,
      rank,
      members: roster.length,
      slots: this.slots,
      logBytes: this.logBytes,
      writes: writesOf(store) - this.lastWrites,
      stateBytes: store.stats().dataBytes,
      freeBytes: storage.freeBytes(),
    });
    if (isDue) {
      this.begin();
    }
  }

  /** The log since the newest snapshot. */
  private get slots(): number {
    return this.options.applier.applied - this.lastSlot;
  }

  private get logBytes(): number {
    return bytesFrom(this.options.driver.replica, slotOf(this.lastSlot + 1));
  }

  private countFrom(store: KvStore): void {
    this.lastSlot = store.appliedSlot;
    this.lastWrites = writesOf(store);
    this.schedule.reset(store.stats().dataBytes);
  }

  private get canBegin(): boolean {
    const { applier } = this.options;
    return applier.applied > this.lastSlot && !applier.store.busy && !this.writing && !this.intake.isInstalling && !this.stopped;
  }

  onEffect(effect: SnapshotEffect): void {
    if (effect.kind === "sendChunk") {
      this.background(this.sendChunk(effect));
    } else {
      this.intake.onEffect(effect);
    }
  }

  onQuarantined(): void {
    this.intake.onQuarantined();
  }

  stop(): void {
    this.stopped = true;
    this.intake.stop();
    this.giveUp();
  }

  /** Opens a view of the state as it is now, and begins to write it down. */
  private begin(): void {
    const { applier, driver } = this.options;
    const view = applier.store.openReadView();
    const index = slotOf(view.slot);
    assert(index === applier.applied, "a view shows what was applied");
    this.countFrom(applier.store);
    this.taking = view;
    this.writing = true;
    this.begunAt = this.options.clock.nowMicros();
    this.background(this.take(view, { index, stateHash: view.stateHash, ...snapshotBase(driver.replica, index) }));
  }

  private async take(view: ReadView, base: SnapshotBase): Promise<void> {
    let writer: SnapshotWriter | null = null;
    let meta: SnapshotMeta | null = null;
    try {
      writer = await this.options.storage.snapshots.create(base);
      meta = await this.writeDown(view, writer);
    } catch (error) {
      endUnlessFull(error);
      this.options.log.log("error", "snapshot-failed", "The disk is too full for a snapshot; the log grows until one succeeds.");
    }
    if (meta === null) {
      this.giveUp();
      await writer?.abort();
    }
    this.taking = null;
    this.writing = false;
    if (meta !== null) {
      this.onTaken(meta);
    }
  }

  private onTaken(meta: SnapshotMeta): void {
    const { index, bytes, chunks } = meta;
    const took = timeText(this.options.clock.nowMicros() - this.begunAt);
    const text = `This server wrote a snapshot of slot ${index}: ${formatBytes(bytes)} in ${took}.`;
    this.options.log.log("info", "snapshot-taken", text, { slot: index, bytes, chunks });
    const roomSlots = roomSlotsOf(
      { freeBytes: this.options.storage.freeBytes(), stateBytes: bytes },
      this.options.memoryLimit?.bytes ?? this.options.config.maxMemoryBytes,
    );
    this.options.life.guard(() => this.options.driver.deliver({ kind: "snapshotTaken", meta, roomSlots }));
  }

  /** Null where it was given up meanwhile. */
  private async writeDown(view: ReadView, writer: SnapshotWriter): Promise<SnapshotMeta | null> {
    while (this.taking === view && !view.done) {
      const chunk = view.next(LONG_SLICE_UNITS);
      await this.pause(); // hashing a chunk is a slice of its own
      if (chunk !== undefined && this.taking === view) {
        await writer.push(chunk);
      }
    }
    if (this.taking !== view) {
      return null;
    }
    view.close();
    const meta = await writer.finish();
    return this.taking === view ? meta : null;
  }

  /** A newer state takes over, the disk is full, or the server stops. */
  private giveUp(): void {
    const view = this.taking;
    this.taking = null;
    if (view !== null && !view.done) {
      view.close();
    }
  }

  private async sendChunk({ to, header, index, chunk }: Extract<SnapshotEffect, { kind: "sendChunk" }>): Promise<void> {
    const bytes = await this.options.storage.snapshots.readChunk(index, chunk).catch((error: unknown) => this.onUnreadable(index, error));
    if (bytes !== null && !this.stopped) {
      this.options.network.send([to], header, { kind: "snapshotChunk", index, chunk, bytes, crc: crc32(bytes) });
    }
  }

  /** The peer gets no answer, and asks elsewhere. */
  private onUnreadable(index: Slot, error: unknown): null {
    if (!(error instanceof StorageFailure)) {
      throw error;
    }
    if (index > (this.unreadable ?? 0)) {
      this.unreadable = index;
      const text = `${error.path}: ${error.finding}. This server goes on, and writes a new snapshot after the next write. Check the disk.`;
      this.options.log.log("error", "snapshot-damaged", text);
    }
    return null;
  }

  private background(work: Promise<void>): void {
    work.catch((error: unknown) => this.stopped || this.options.life.fatal(error));
  }

  /** Yields to the rest of the server. */
  private pause(): Promise<void> {
    return new Promise((resolve) => {
      this.options.clock.after(PAUSE_MS, resolve);
    });
  }
}

function writesOf({ done }: KvStore): number {
  return done.puts + done.deletes;
}
