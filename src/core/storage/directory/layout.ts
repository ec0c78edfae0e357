/**
 * The layout of a data directory: the file names, and the format file that marks it as ours.
 * Must never touch a file that is not ours.
 */

import { codeOf } from "../../../base/errors.ts";
import { formatOf, isKnownLevel, LEVEL_MIN, levelOfFormat } from "../../../base/levels.ts";
import { utf8Decode, utf8Encode } from "../../../base/utf8.ts";
import type { DirectoryLock, File, FileSystem } from "../../ports/file.ts";
import { FORMAT_VERSION } from "../limits.ts";
import { corrupt, failureOfPlace, guard, StorageFailure } from "../storage-failure.ts";

export const FORMAT_FILE = "synod-format";
export const FORMAT_TEMP = "synod-format.tmp";
/** In place of the format file while a directory is being made from a state; renamed to it at the very end. */
export const UNFINISHED_FILE = "synod-unfinished";
export const BALLAST_FILE = "ballast";
export const END_NOTE_FILE = "log-end";
export const SNAPSHOT_WRITE_TEMP = "snapshot-write.tmp";
export const SNAPSHOT_RECEIVE_TEMP = "snapshot-receive.tmp";
/** A segment that is being rewound, at a start. It borrows a name that every version deletes. */
export const SEGMENT_TEMP = SNAPSHOT_WRITE_TEMP;

const TEMPORARIES = [FORMAT_TEMP, SNAPSHOT_WRITE_TEMP, SNAPSHOT_RECEIVE_TEMP];
const FORMAT_LINES = /^synod data directory\nformat (\d{1,9})\n$/;
const SEGMENT_NAME = /^wal-(\d{8,12})\.log$/;
const SNAPSHOT_NAME = /^snapshot-(\d{16})\.snap$/;
/**
 * Made by the lock, as the secret where this is also the home directory, by the system at the root of a disk, by k3s and RKE2 before they
 * start etcd, by the Finder of macOS, or as a log file for people.
 */
const IGNORED_NAME = /^(lock\..*|\.synod_secret.*|lost\+found|\.DS_Store|config|name|(?!wal-).*\.log)$/;
const FORMAT_BYTES_MAX = 4096;

export const segmentName = (number: number): string => `wal-${String(number).padStart(8, "0")}.log`;
export const snapshotName = (index: number): string => `snapshot-${String(index).padStart(16, "0")}.snap`;
export const pathIn = (directory: string, name: string): string => `${directory}/${name}`;

/** empty: the directory holds no data, at most the `leftovers` of an interrupted creation. ours: it must contain a log. */
export type Inventory =
  | {
      readonly kind: "empty";
      readonly leftovers: readonly string[];
      readonly segments: readonly number[];
      readonly foreign: readonly string[];
    }
  | {
      readonly kind: "ours";
      /** The level that the format file pins. */
      readonly level: number;
      /** Numbers of the segment files. */
      readonly segments: readonly number[];
      /** Indexes of the snapshots, descending. */
      readonly snapshots: readonly number[];
      readonly temporaries: readonly string[];
      readonly ballast: boolean;
    };

/** Makes the directory if it is missing, and locks it. `action` completes "cannot" in a failure. */
export async function takePlace(fileSystem: FileSystem, directory: string, action: string): Promise<DirectoryLock> {
  try {
    await fileSystem.makeDirectory(directory);
    return await fileSystem.lock(directory);
  } catch (error) {
    throw failureOfPlace(error, directory, action);
  }
}

/** Looks at a directory that exists and is locked. Throws a StorageFailure of kind foreign, newer-format, corrupt or io. */
export async function takeInventory(fileSystem: FileSystem, directory: string): Promise<Inventory> {
  const names = (await listContent(fileSystem, directory)).slice().sort();
  if (names.includes(UNFINISHED_FILE)) {
    throw new StorageFailure("foreign", "a recovery or a restore into this directory was interrupted: it is not a data directory", {
      path: directory,
      remedy: "Remove the directory, and run that command again.",
    });
  }
  const { segments, snapshots } = dataFilesOf(names);
  if (names.includes(FORMAT_FILE)) {
    const level = await checkFormat(fileSystem, pathIn(directory, FORMAT_FILE));
    const temporaries = TEMPORARIES.filter((name) => names.includes(name));
    return { kind: "ours", level, segments, snapshots, temporaries, ballast: names.includes(BALLAST_FILE) };
  }
  // The format file is the last thing a creation writes: without it there is at most the first segment of a creation that was interrupted.
  if (snapshots.length > 0 || segments.some((number) => number > 1)) {
    throw missingFormat(directory);
  }
  return { kind: "empty", leftovers: names.filter(isOurs), segments, foreign: names.filter((name) => !isOurs(name)) };
}

/** The numbers of the segment files, and the indexes of the snapshots, descending. */
export function dataFilesOf(names: readonly string[]): { readonly segments: readonly number[]; readonly snapshots: readonly number[] } {
  return { segments: numbersOf(names, SEGMENT_NAME), snapshots: numbersOf(names, SNAPSHOT_NAME).sort((a, b) => b - a) };
}

export function missingFormat(directory: string): StorageFailure {
  return corrupt(directory, `the file ${FORMAT_FILE} is missing although there is a log`);
}

/** Makes the directory ours and pins it at `level`, durably and at once. */
export async function writeFormat(fileSystem: FileSystem, directory: string, level: number = LEVEL_MIN): Promise<void> {
  await writeFormatAs(fileSystem, directory, FORMAT_TEMP, level);
  await placeFormat(fileSystem, directory, FORMAT_TEMP);
}

/** Writes and syncs the format file under a temporary name. The directory is not synced. */
export async function writeFormatAs(fileSystem: FileSystem, directory: string, name: string, level: number): Promise<void> {
  const path = pathIn(directory, name);
  await guard(path, "write the format of the data directory", async () => {
    const file = await fileSystem.open(path, { mode: "create", durable: false });
    await writeAt(file, 0, utf8Encode(`synod data directory\nformat ${formatOf(level)}\n`));
    await file.sync();
    await file.close();
  });
}

/** Gives the format file its name: from then on the directory is ours. */
export async function placeFormat(fileSystem: FileSystem, directory: string, name: string): Promise<void> {
  await guard(directory, "write the format of the data directory", async () => {
    await fileSystem.rename(pathIn(directory, name), pathIn(directory, FORMAT_FILE));
    await fileSystem.syncDirectory(directory);
  });
}

/** The write of the File port as a promise, for everything that is not the log's hot path. */
export function writeAt(file: File, position: number, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(position, bytes, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** The names in a directory, except those that are no sign of other data. */
export async function listContent(fileSystem: FileSystem, directory: string): Promise<readonly string[]> {
  const names = await guard(directory, "read the data directory", () => fileSystem.list(directory));
  return names.filter((name) => !IGNORED_NAME.test(name));
}

/** Opens a file for reading that its directory lists. XFS does not find one whose inode is lost. */
export async function openListed(fileSystem: FileSystem, path: string): Promise<File> {
  try {
    return await fileSystem.open(path, { mode: "read", durable: false });
  } catch (error) {
    throw codeOf(error) === "ENOENT" ? corrupt(path, "is listed in its directory, but cannot be found") : error;
  }
}

/** Returns the level that the file pins. */
async function checkFormat(fileSystem: FileSystem, path: string): Promise<number> {
  const bytes = await readSmall(fileSystem, path);
  const version = FORMAT_LINES.exec(utf8Decode(bytes) ?? "")?.[1];
  if (version === undefined || Number(version) === 0) {
    throw corrupt(path, "does not say which format the directory has");
  }
  const level = levelOfFormat(Number(version));
  if (!isKnownLevel(level)) {
    throw newerFormat(path, Number(version));
  }
  return level;
}

/** Removes the file, or finds that it is gone. */
export async function removeIfThere(fileSystem: FileSystem, path: string): Promise<void> {
  try {
    await fileSystem.remove(path);
  } catch (error) {
    if (codeOf(error) !== "ENOENT") {
      throw error;
    }
  }
}

/** The failure for a file of a newer format, which this version can neither read nor safely write. */
export function newerFormat(path: string, version: number): StorageFailure {
  return new StorageFailure("newer-format", `written in format ${version}, this version of Synod reads up to format ${FORMAT_VERSION}`, {
    path,
    remedy: "Start the version of Synod that wrote it, or a later one.",
  });
}

async function readSmall(fileSystem: FileSystem, path: string): Promise<Uint8Array> {
  return await guard(path, "read the format of the data directory", async () => {
    const file = await openListed(fileSystem, path);
    return await file.read(0, FORMAT_BYTES_MAX).finally(() => file.close());
  });
}

/** Whether a store makes a file of this name beside its format file. */
export function isOurs(name: string): boolean {
  return [...TEMPORARIES, BALLAST_FILE, END_NOTE_FILE].includes(name) || SEGMENT_NAME.test(name) || SNAPSHOT_NAME.test(name);
}

function numbersOf(names: readonly string[], pattern: RegExp): number[] {
  return names.flatMap((name) => {
    const digits = pattern.exec(name)?.[1];
    return digits === undefined ? [] : [Number(digits)];
  });
}
