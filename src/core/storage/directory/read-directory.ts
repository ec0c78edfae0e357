/**
 * Reads a data directory for the recovery tools. It is locked and checked as at start-up, but no boot is counted and nothing is copied or
 * deleted. Must never write to it, except for the lock's files. Where a failing disk does not take those, it is read without a lock.
 */
import { codeOf, isUnreadable, messageOf } from "../../../base/errors.ts";
import type { Slot } from "../../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import { type Durable, durableDecided } from "../../../paxos/terms/record.ts";
import type { FileSystem } from "../../ports/file.ts";
import { chooseSnapshot } from "../snapshots/snapshot-choice.ts";
import { chunksOf } from "../snapshots/snapshot-file.ts";
import { verifySnapshot } from "../snapshots/snapshot-writing.ts";
import { corrupt, failureOf, isDamage, isNoSpace, StorageFailure } from "../storage-failure.ts";
import { checkEnd } from "../wal/end-note.ts";
import { recoverLog } from "../wal/recovery.ts";
import { FORMAT_FILE, missingFormat, pathIn, snapshotName, takeInventory } from "./layout.ts";
import { salvageDirectory } from "./salvage-directory.ts";

export type ReadDirectory = {
  readonly directory: string;
  /** The state on the disk. Its `snapshot` is one whose file exists. */
  readonly durable: Durable;
  /**
   * Only for a directory that was salvaged, or a copy that lacks the end of its log: the highest slot that it knows to be decided. Its log
   * may lack values below that.
   */
  readonly decidedLast?: Slot;
  /** Whether its disk did not take the lock. No server can start on it then. */
  readonly isUnlocked?: true;
  /** Warnings for the operator. */
  readonly warnings: readonly string[];
  /** Reads the whole snapshot and checks it. */
  verify(snapshot: SnapshotMeta): Promise<void>;
  /** Its chunks in order, each checked. */
  chunks(snapshot: SnapshotMeta, roomFor?: (bytes: number) => Uint8Array): AsyncIterable<Uint8Array>;
  /** Frees the lock. */
  release(): Promise<void>;
};

/** Reads the directory and keeps its lock. Rejects with a StorageFailure; then nothing is held. */
export async function readDirectory(fileSystem: FileSystem, directory: string, { salvages = false } = {}): Promise<ReadDirectory> {
  const lock = await lockExisting(fileSystem, directory);
  try {
    const state = await (salvages ? readOrSalvage : readState)(fileSystem, directory);
    const pathOf = (snapshot: SnapshotMeta): string => pathIn(directory, snapshotName(snapshot.index));
    return {
      directory,
      ...lock,
      ...state,
      warnings: [...lock.warnings, ...state.warnings],
      verify: (snapshot) =>
        verifySnapshot(fileSystem, pathOf(snapshot), snapshot).catch((error: unknown) => {
          throw damagedHere(failureOf(error, pathOf(snapshot), "read a snapshot"));
        }),
      chunks: (snapshot, roomFor) => chunksOf(fileSystem, pathOf(snapshot), roomFor),
    };
  } catch (error) {
    await lock.release();
    const failure = failureOf(error, directory, "read the data directory");
    throw salvages ? failure : damagedHere(failure);
  }
}

type State = Pick<ReadDirectory, "durable" | "decidedLast" | "warnings">;

async function readOrSalvage(fileSystem: FileSystem, directory: string): Promise<State> {
  try {
    const state = await readState(fileSystem, directory);
    const { snapshot } = state.durable;
    if (snapshot !== null) {
      await verifySnapshot(fileSystem, pathIn(directory, snapshotName(snapshot.index)), snapshot);
    }
    return state;
  } catch (error) {
    const failure = failureOf(error, directory, "read the data directory");
    if (!isDamage(failure)) {
      throw failure;
    }
    const warnings = [`DAMAGED: ${failure.path}: ${failure.finding}. Only what is sound is used.`];
    return { ...(await salvageDirectory(fileSystem, directory)), warnings };
  }
}

/** Replaces the remedy for a damaged directory, because no server is going to run on it. */
function damagedHere(failure: StorageFailure): StorageFailure {
  const remedy = "`synod recover --salvage` takes what is sound in a damaged directory. Or leave it out, and lose what only it held.";
  return isDamage(failure) ? new StorageFailure("corrupt", failure.finding, { path: failure.path, remedy, cause: failure }) : failure;
}

/** Does the same for a directory that is not a data directory, or is unfinished. */
function leftOut(failure: StorageFailure): StorageFailure {
  const { kind, finding, path } = failure;
  return kind === "foreign" ? new StorageFailure(kind, finding, { path, remedy: "Leave it out.", cause: failure }) : failure;
}

type Hold = Pick<ReadDirectory, "isUnlocked" | "warnings" | "release">;

async function lockIfPossible(fileSystem: FileSystem, directory: string): Promise<Hold> {
  try {
    const lock = await fileSystem.lock(directory);
    return { warnings: [], release: () => lock.release() };
  } catch (error) {
    if (codeOf(error) !== "EROFS" && !isUnreadable(error) && !isNoSpace(error)) {
      throw error;
    }
    const { finding } = failureOf(error, directory, "lock it");
    return {
      isUnlocked: true,
      warnings: [`${directory} is read without a lock (${finding}). Make sure that no server runs on it.`],
      release: async () => {},
    };
  }
}

async function lockExisting(fileSystem: FileSystem, directory: string): Promise<Hold> {
  try {
    await fileSystem.list(directory);
    return await lockIfPossible(fileSystem, directory);
  } catch (error) {
    if (isUnreadable(error)) {
      const { finding } = failureOf(error, directory, "list its files");
      const remedy = "Leave it out. Or copy its disk to an image, repair that with fsck or xfs_repair, and salvage the directory there.";
      throw new StorageFailure("corrupt", finding, { path: directory, remedy, cause: error });
    }
    switch (codeOf(error)) {
      case "ENOENT":
      case "ENOTDIR":
        throw new StorageFailure("foreign", "there is no such directory", { path: directory, remedy: "Check its path.", cause: error });
      case "ELOCKED":
        throw new StorageFailure("locked", messageOf(error), {
          path: directory,
          remedy: "Stop the server that uses it first.",
          cause: error,
        });
      case "EACCES":
      case "EPERM":
        throw new StorageFailure("foreign", `cannot be locked: ${messageOf(error)}`, {
          path: directory,
          remedy: "Run this as the user of the servers, or on a copy that can be written to: the lock is a file in the directory.",
          cause: error,
        });
      default:
        throw failureOf(error, directory, "lock the data directory");
    }
  }
}

/** `synod up` keeps a server's log file next to its data directory. A user who names their parent folder means the inner one. */
async function checkNotAbove(fileSystem: FileSystem, directory: string): Promise<void> {
  const names = await fileSystem.list(directory);
  const inner = pathIn(directory, "data");
  const isOfStore = (name: string): boolean => name === FORMAT_FILE || name === "member"; // the store may be in that folder
  if (!names.includes(FORMAT_FILE) && names.includes("data") && (await fileSystem.list(inner)).some(isOfStore)) {
    throw new StorageFailure("foreign", "not a data directory of Synod, but it holds one", { path: directory, remedy: `Name ${inner}.` });
  }
}

async function readState(fileSystem: FileSystem, directory: string): Promise<State> {
  await checkNotAbove(fileSystem, directory);
  const inventory = await takeInventory(fileSystem, directory).catch((error: unknown) => {
    throw leftOut(failureOf(error, directory, "read the data directory"));
  });
  if (inventory.kind === "empty" && inventory.segments.length > 0) {
    throw missingFormat(directory);
  }
  if (inventory.kind === "empty") {
    const finding = inventory.foreign.length > 0 ? "not empty and not" : "empty: it is not";
    throw new StorageFailure("foreign", `${finding} a data directory of Synod`, { path: directory, remedy: "Leave it out." });
  }
  const log = await recoverLog(fileSystem, directory, inventory.segments);
  if (log === null) {
    throw corrupt(directory, "the log is gone: no segment of it is left");
  }
  const ofEnd = await checkEnd(fileSystem, directory, log);
  const { chosen, warnings } = await chooseSnapshot(fileSystem, directory, log.durable, inventory.snapshots);
  // If an older snapshot replaces a damaged one, the slots that the damaged one covered are still known to be decided.
  const hint = durableDecided(log.durable);
  return {
    durable: { ...log.durable, snapshot: chosen?.meta ?? null, hint },
    ...(ofEnd.length > 0 && { decidedLast: hint }),
    warnings: [...ofEnd, ...warnings],
  };
}
