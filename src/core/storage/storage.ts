/**
 * Opens a data directory: locks it, checks its format, recovers the log and the newest snapshot, and raises the boot count.
 * It returns only after that is synced, so every pledge rests on synced bytes (PROTOCOL §1.8). Must never repair or guess.
 */

import { assert } from "../../base/assert.ts";
import { LEVEL_MIN } from "../../base/levels.ts";
import { diskId } from "../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import { applyRecord, type Durable, emptyDurable, type WalRecord } from "../../paxos/terms/record.ts";
import type { Clock } from "../ports/clock.ts";
import type { DirectoryLock, FileSystem } from "../ports/file.ts";
import type { LogFollower } from "../ports/log-follower.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotStore } from "../ports/snapshot-store.ts";
import type { Wal } from "../ports/wal.ts";
import { isDeleted, lockWarnings, whileHeld } from "./directory/held-directory.ts";
import { type Inventory, missingFormat, pathIn, snapshotName, takeInventory, takePlace, writeAt, writeFormat } from "./directory/layout.ts";
import { PinningWal } from "./directory/pinning-wal.ts";
import { SpaceKeeper } from "./directory/space.ts";
import {
  BLOCK_BYTES,
  SEGMENT_BYTES_DEFAULT,
  SEGMENT_BYTES_MAX,
  SEGMENT_BYTES_MIN,
  SPACE_RESERVE_DEFAULT,
  TAIL_BATCH_BYTES,
} from "./limits.ts";
import { DiskSnapshotStore } from "./snapshots/disk-snapshot-store.ts";
import { chooseSnapshot } from "./snapshots/snapshot-choice.ts";
import { corrupt, failureOf, failureOfPlace, isForbidden, StorageFailure } from "./storage-failure.ts";
import { detach } from "./wal/detach.ts";
import { checkEnd, EndNoteKeeper } from "./wal/end-note.ts";
import { inBatches, liveTail } from "./wal/live-tail.ts";
import { type RecoveredLog, recoverLog } from "./wal/recovery.ts";
import { rewind } from "./wal/rewind.ts";
import { SegmentPool } from "./wal/segment-pool.ts";
import { drawSalt, type FirstBatches, type LogDamage, SegmentedWal } from "./wal/segmented-wal.ts";

export type StorageOptions = {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  /** Made where it is missing. An absolute path keeps messages clear. */
  readonly directory: string;
  /** Size of a segment of the log: 32 KiB to 1 GiB, default 16 MiB; rounded down to a multiple of 4,096. */
  readonly segmentBytes?: number;
  /** Bytes kept aside for a full disk; default one segment, 0 for none. */
  readonly ballastBytes?: number;
  /** Space is low below this many free bytes, default 64 MiB. */
  readonly reserveBytes?: number;
  /** See `SpaceOptions`. Only simulations of many days set it. */
  readonly pollMs?: number | undefined;
  /** Whether old decided commands are left on disk, as `stored` batches, for the caller to read piece by piece. Default false. */
  readonly isLean?: boolean;
  /** Is shown the commands that are left on disk. */
  readonly follower?: LogFollower | null;
  /** Is shown the log and the level that the directory is pinned at, before any data is changed. If it rejects, so does the opening. */
  readonly check?: (durable: Durable, level: number) => Promise<void>;
  /** Called once, when the disk failed after the opening: the process must send nothing more and end. */
  readonly onFailure: (failure: StorageFailure) => void;
};

export type Storage = {
  /**
   * The recovered state, with the boot count raised. The caller owns it, and updates it by applyRecord with the records that it commits.
   */
  readonly durable: Durable;
  /** The directory was empty: a new disk life began. */
  readonly isNew: boolean;
  /** Warnings about the recovery, for the operator. */
  readonly warnings: readonly string[];
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  /** Null unless a read of the log has found damage since the start. */
  logDamage(): LogDamage | null;
  /** Free bytes on the disk, as checked within the last seconds. */
  freeBytes(): number;
  /** Whether new values must be refused. Promises still find their space. */
  spaceLow(): boolean;
  /** Whether the directory or its files were deleted, so that the log would be lost with this process. Checked every few seconds. */
  isGone(): boolean;
  /** Everything in the directory, in bytes. */
  diskBytes(): number;
  /** Waits for what is under way, seals the log, frees the lock. The owner commits nothing more. */
  close(): Promise<void>;
};

type Settings = Required<Omit<StorageOptions, "pollMs" | "check">> & Pick<StorageOptions, "pollMs" | "check">;

/** Opens the directory. Rejects with a StorageFailure of any kind; then nothing is held. */
export async function openStorage(options: StorageOptions): Promise<Storage> {
  const wanted = options.segmentBytes ?? SEGMENT_BYTES_DEFAULT;
  const segmentBytes = wanted - (wanted % BLOCK_BYTES);
  assert(segmentBytes >= SEGMENT_BYTES_MIN && segmentBytes <= SEGMENT_BYTES_MAX, "segmentBytes is within its bounds");
  const settings: Settings = {
    ...options,
    segmentBytes,
    ballastBytes: options.ballastBytes ?? segmentBytes,
    isLean: options.isLean ?? false,
    follower: options.follower ?? null,
    reserveBytes: options.reserveBytes ?? SPACE_RESERVE_DEFAULT,
  };
  const lock = await takePlace(settings.fileSystem, settings.directory, "lock the data directory");
  let isOpen = false;
  // A server whose files were deleted has no successor to harm, and goes on so that its store can be saved.
  const fileSystem = whileHeld({ ...settings, lock, isExcused: async () => isOpen && (await isDeleted(options)) });
  try {
    const storage = await openLocked({ ...settings, fileSystem }, lock);
    isOpen = true;
    return storage;
  } catch (error) {
    await lock.release();
    // An unreadable file of another user does not mean that the disk is broken.
    const cause = error instanceof StorageFailure && isForbidden(error.cause) ? error.cause : error;
    throw isForbidden(cause)
      ? failureOfPlace(cause, settings.directory, "open the data directory")
      : failureOf(error, settings.directory, "open the data directory");
  }
}

/** The state to start with, and the position of the log. */
type Beginning = {
  readonly state: Durable;
  readonly log: RecoveredLog | null;
  readonly snapshot: { readonly meta: SnapshotMeta; readonly bytes: number } | null;
  readonly warnings: readonly string[];
};

async function openLocked(settings: Settings, lock: DirectoryLock): Promise<Storage> {
  const { fileSystem, directory } = settings;
  // A killed process may have created a file without syncing its name. Sync it now, before we rely on that file.
  await fileSystem.syncDirectory(directory);
  const inventory = await takeInventory(fileSystem, directory);
  const found = inventory.kind === "ours" ? await recover(settings, inventory, lock) : await clearLeftovers(settings, inventory);
  const start = drawSalt(settings.random);
  const first: WalRecord = { kind: "boot", diskId: found.state.diskId, boot: found.state.boot + 1, start };
  applyRecord(found.state, first);
  const parts = await makeParts(settings, found, inventory, () => endNote.update());
  const { space, pool, snapshots } = parts;
  const log = found.log === null ? null : await rewound(settings, found.log, space);
  const wal = new SegmentedWal(
    {
      ...settings,
      pool,
      state: found.state,
      onFailure: parts.fail,
      onSnapshotNamed: (meta) => snapshots.onNamed(meta),
    },
    log ?? { generation: 0, lastLsn: 0, newest: null, resumable: null, unmarked: null, oldestLive: 0, live: [] },
  );
  const endNote: EndNoteKeeper = new EndNoteKeeper({
    ...settings,
    syncedEnd: () => wal.syncedEnd(),
    isSpaceLow: () => space.low,
    onFailure: parts.fail,
  });
  parts.stopWith(() => wal.stop());
  await wal.begin(firstBatches(settings, found, first));
  if (inventory.kind === "empty") {
    await writeFormat(fileSystem, directory);
  }
  wal.ready();
  const level = inventory.kind === "ours" ? inventory.level : LEVEL_MIN;
  const pinningWal = new PinningWal({ wal, fileSystem, directory, level, onFailure: parts.fail });
  pool.start();
  space.start();
  return {
    durable: found.state,
    isNew: inventory.kind === "empty",
    warnings: [...lockWarnings(lock, directory), ...found.warnings],
    wal: pinningWal,
    snapshots,
    logDamage: () => wal.damage(),
    freeBytes: () => space.freeBytes,
    spaceLow: () => space.low,
    isGone: () => space.isGone,
    diskBytes: () => wal.diskBytes() + snapshots.diskBytes() + space.ballastBytes,
    close: async () => {
      await pinningWal.drain();
      await wal.close();
      await Promise.all([space.close(), pool.close(), snapshots.close()]);
      await endNote.close();
      await lock.release();
    },
  };
}

/** The log as it is after its newest segment was rewound, if that is due. */
async function rewound(settings: Settings, log: RecoveredLog, space: SpaceKeeper): Promise<RecoveredLog | null> {
  const { fileSystem, directory, random } = settings;
  const numbers = log.live.map(({ number }) => number);
  return (await rewind(log, { fileSystem, directory, space, salt: drawSalt(random) }))
    ? recoverLog(fileSystem, directory, numbers, { isLean: settings.isLean, follower: null })
    : log;
}

/** The boot record, and the live entries if the old segments are to go. They must go if they name a snapshot that proved damaged. */
function firstBatches({ segmentBytes }: Settings, { log, state }: Beginning, boot: WalRecord): FirstBatches {
  const isComplete = log === null || state.snapshot?.index !== log.durable.snapshot?.index;
  const records = isComplete ? [boot, ...liveTail(state)] : [boot];
  return { batches: inBatches(records, Math.min(TAIL_BATCH_BYTES, segmentBytes / 4)), isComplete };
}

/** Clears a directory whose creation was interrupted before the format file, if it is not empty. No message ever relied on its content. */
async function clearLeftovers(settings: Settings, inventory: Extract<Inventory, { kind: "empty" }>): Promise<Beginning> {
  const { fileSystem, directory, random } = settings;
  const log = await recoverLog(fileSystem, directory, inventory.segments);
  if (log !== null && log.lastLsn > 1) {
    throw missingFormat(directory);
  }
  for (const name of inventory.leftovers) {
    await fileSystem.remove(pathIn(directory, name));
  }
  const warnings = inventory.foreign
    .slice(0, 1)
    .map((name) => `${directory} holds no store, but other files, such as ${name}. They are left alone.`);
  return { state: emptyDurable(diskId(random.bytes(16).toHex())), log: null, snapshot: null, warnings };
}

async function recover(settings: Settings, inventory: Extract<Inventory, { kind: "ours" }>, lock: DirectoryLock): Promise<Beginning> {
  const { fileSystem, directory } = settings;
  const log = await recoverLog(fileSystem, directory, inventory.segments, settings);
  if (log === null) {
    throw corrupt(directory, "the log is gone: no segment of it is left");
  }
  await settings.check?.(log.durable, inventory.level);
  for (const name of inventory.temporaries) {
    await fileSystem.remove(pathIn(directory, name));
  }
  const ofEnd = await checkEnd(fileSystem, directory, log);
  const { chosen, warnings } = await chooseSnapshot(fileSystem, directory, log.durable, inventory.snapshots);
  if (settings.isLean && chosen?.meta.index !== log.durable.snapshot?.index) {
    return recover({ ...settings, isLean: false }, { ...inventory, temporaries: [] }, lock); // all values are copied: see `firstBatches`
  }
  await confirmLastItem(fileSystem, log);
  for (const index of inventory.snapshots) {
    if (index !== chosen?.meta.index) {
      await fileSystem.remove(pathIn(directory, snapshotName(index)));
    }
  }
  const own = lock.mayHaveEvicted === true ? await detach(fileSystem, directory, log) : log;
  return { state: { ...log.durable, snapshot: chosen?.meta ?? null }, log: own, snapshot: chosen, warnings: [...ofEnd, ...warnings] };
}

/**
 * Rewrites the log's last item unchanged, so that it is on disk before a new segment says so.
 * All earlier items were synced, but this one may have been read from the system's cache, which may have dropped it since.
 */
async function confirmLastItem(fileSystem: FileSystem, { lastItem }: RecoveredLog): Promise<void> {
  await using file = await fileSystem.open(lastItem.path, { mode: "update", durable: true });
  await writeAt(file, lastItem.position, lastItem.bytes);
}

type Parts = {
  readonly space: SpaceKeeper;
  readonly pool: SegmentPool;
  readonly snapshots: DiskSnapshotStore;
  readonly fail: (failure: StorageFailure) => void;
  /** Registers a function to call when any part fails. */
  readonly stopWith: (stop: () => void) => void;
};

/** `onPoll` is called after each check of the free space, so it needs no timer of its own. */
async function makeParts(settings: Settings, { log, snapshot }: Beginning, inventory: Inventory, onPoll: () => void): Promise<Parts> {
  const { fileSystem, directory } = settings;
  let failed = false;
  let stop: (() => void) | null = null;
  const fail = (failure: StorageFailure): void => {
    if (!failed) {
      failed = true;
      stop?.();
      settings.onFailure(failure);
    }
  };
  const hasBallast = inventory.kind === "ours" && inventory.ballast;
  const onCheck = (): void => {
    pool.prepare();
    onPoll();
  };
  const space = new SpaceKeeper({ ...settings, onFailure: fail, onCheck }, await fileSystem.freeBytes(directory), hasBallast);
  // A creation that was interrupted has been cleared away: its numbers are free.
  const lastNumber = inventory.kind === "ours" ? Math.max(0, ...inventory.segments) : 0;
  const pool: SegmentPool = new SegmentPool({ ...settings, space, onFailure: fail }, lastNumber);
  for (const file of log?.dead ?? []) {
    pool.release(file);
  }
  return {
    space,
    pool,
    snapshots: new DiskSnapshotStore({ ...settings, onFailure: fail }, snapshot),
    fail,
    stopWith: (newStop) => {
      stop = newStop;
    },
  };
}
