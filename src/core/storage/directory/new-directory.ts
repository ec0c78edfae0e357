/**
 * Creates a data directory from an existing state, for a forced recovery or a restore.
 * It becomes valid only in the last step, the rename of the format file, so a server refuses to start on the remains of a crash.
 */
import { codeOf } from "../../../base/errors.ts";
import { LEVEL_MIN } from "../../../base/levels.ts";
import { type DiskId, diskId } from "../../../paxos/terms/ids.ts";
import { emptyDurable, levelOfRecords, type WalRecord } from "../../../paxos/terms/record.ts";
import type { Clock } from "../../ports/clock.ts";
import type { FileSystem } from "../../ports/file.ts";
import type { Random } from "../../ports/random.ts";
import type { SnapshotBase, SnapshotWriter } from "../../ports/snapshot-store.ts";
import { SEGMENT_BYTES_DEFAULT, TAIL_BATCH_BYTES } from "../limits.ts";
import { DiskSnapshotWriter } from "../snapshots/snapshot-writing.ts";
import { failureOf, failureOfPlace, StorageFailure } from "../storage-failure.ts";
import { EndNoteKeeper } from "../wal/end-note.ts";
import { inBatches } from "../wal/live-tail.ts";
import { SegmentPool } from "../wal/segment-pool.ts";
import { SegmentedWal } from "../wal/segmented-wal.ts";
import { whileHeld } from "./held-directory.ts";
import { FORMAT_TEMP, listContent, pathIn, placeFormat, SNAPSHOT_WRITE_TEMP, takePlace, UNFINISHED_FILE, writeFormatAs } from "./layout.ts";
import { SpaceKeeper } from "./space.ts";

export type NewDirectoryOptions = {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly directory: string;
  /** Size of a segment of its log; default 16 MiB. */
  readonly segmentBytes?: number;
};

/** The disk that is being made. */
export type NewDisk = {
  readonly diskId: DiskId;
  /** Begins the snapshot that the state begins with; at most one. */
  createSnapshot(base: SnapshotBase): Promise<SnapshotWriter>;
};

/**
 * Fills a missing or empty `directory` with a log of the records that `fill` returns, the boot record first.
 * Rejects with a StorageFailure, and leaves the directory empty. If it cannot, servers and this function refuse the remains.
 */
export async function createDirectory(options: NewDirectoryOptions, fill: (disk: NewDisk) => Promise<readonly WalRecord[]>): Promise<void> {
  const { fileSystem, directory } = options;
  await refuseOccupied(fileSystem, directory);
  const lock = await takePlace(fileSystem, directory, "make the data directory");
  try {
    try {
      await refuseOccupied(fileSystem, directory);
      const held = whileHeld({ fileSystem, directory, lock });
      await make({ ...options, fileSystem: held }, fill).catch(async (error: unknown) => {
        await removeUnfinished(held, directory).catch(() => "the first error says more");
        throw error;
      });
    } finally {
      await lock.release();
    }
  } catch (error) {
    throw failureOf(error, directory, "make the data directory");
  }
}

/** The mark goes last, so that whatever is left is refused. */
async function removeUnfinished(fileSystem: FileSystem, directory: string): Promise<void> {
  const names = await listContent(fileSystem, directory);
  if (names.includes(UNFINISHED_FILE)) {
    for (const name of names.filter((one) => one !== UNFINISHED_FILE)) {
      await fileSystem.remove(pathIn(directory, name));
    }
    await fileSystem.syncDirectory(directory);
    await fileSystem.remove(pathIn(directory, UNFINISHED_FILE));
  }
}

/** Throws unless the directory is missing, or empty but for the name `allowed`. */
export async function refuseOccupied(fileSystem: FileSystem, directory: string, allowed?: string): Promise<void> {
  let names: readonly string[];
  try {
    names = await listContent(fileSystem, directory);
  } catch (error) {
    if (error instanceof StorageFailure && codeOf(error.cause) === "ENOENT") {
      return;
    }
    throw error instanceof StorageFailure ? failureOfPlace(error.cause, directory, "read the data directory") : error;
  }
  if (names.includes(UNFINISHED_FILE)) {
    throw new StorageFailure("foreign", "not empty: a recovery or a restore into it was interrupted, or still runs", {
      path: directory,
      remedy: "If none runs, remove the directory, and run this command again.",
    });
  }
  if (names.some((name) => name !== allowed)) {
    throw new StorageFailure("foreign", "not empty: a new data directory needs an empty or missing folder", {
      path: directory,
      remedy: "Name a directory that does not exist yet, or move this one aside while no server runs on it.",
    });
  }
}

async function make(options: NewDirectoryOptions, fill: (disk: NewDisk) => Promise<readonly WalRecord[]>): Promise<void> {
  const { fileSystem, directory } = options;
  await writeFormatAs(fileSystem, directory, UNFINISHED_FILE, LEVEL_MIN);
  await fileSystem.syncDirectory(directory);
  const disk: NewDisk = {
    diskId: diskId(options.random.bytes(16).toHex()),
    createSnapshot: (base) =>
      DiskSnapshotWriter.begin({ fileSystem, directory, onPlaced: () => {}, onEnd: () => {}, isOffline: true }, SNAPSHOT_WRITE_TEMP, base),
  };
  const records = await fill(disk);
  await writeLog(options, disk.diskId, records);
  await writeFormatAs(fileSystem, directory, FORMAT_TEMP, levelOfRecords(records));
  await fileSystem.rename(pathIn(directory, FORMAT_TEMP), pathIn(directory, UNFINISHED_FILE));
  await fileSystem.syncDirectory(directory);
  await placeFormat(fileSystem, directory, UNFINISHED_FILE);
}

async function writeLog(options: NewDirectoryOptions, id: DiskId, records: readonly WalRecord[]): Promise<void> {
  const failures: StorageFailure[] = [];
  const settings = {
    ...options,
    segmentBytes: options.segmentBytes ?? SEGMENT_BYTES_DEFAULT,
    onFailure: (failure: StorageFailure) => failures.push(failure),
  };
  const free = await options.fileSystem.freeBytes(options.directory);
  const space = new SpaceKeeper({ ...settings, ballastBytes: 0, reserveBytes: 0, onCheck: () => {} }, free, false);
  const pool = new SegmentPool({ ...settings, space }, 0);
  const wal = new SegmentedWal(
    { ...settings, pool, state: emptyDurable(id), onSnapshotNamed: () => {} },
    { generation: 0, lastLsn: 0, newest: null, resumable: null, unmarked: null, oldestLive: 0, live: [] },
  );
  try {
    const batches = inBatches(records, Math.min(TAIL_BATCH_BYTES, settings.segmentBytes / 4));
    await wal.begin({ batches, isComplete: true });
    wal.ready();
  } finally {
    // Closing seals the log, which marks its end as complete.
    await wal.close();
    await pool.close();
    await space.close();
  }
  await new EndNoteKeeper({ ...settings, syncedEnd: () => wal.syncedEnd(), isSpaceLow: () => false }).close();
  const [failure] = failures;
  if (failure !== undefined) {
    throw failure;
  }
}
