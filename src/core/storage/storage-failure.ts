/**
 * The one error of this layer: the disk broke, is full, or holds bad data. It says which file, why, and what a person can do.
 * After one of kind "io" or "corrupt" the process must end, unless it only read for a peer: nothing here is ever tried again.
 */

import { AssertionFailure } from "../../base/assert.ts";
import { codeOf, fileSystemDamageOf, firstErrorOf, isUnreadable, messageOf } from "../../base/errors.ts";

/**
 * The kinds of failure.
 * - io: an operation or a sync failed, so the disk's content is unknown.
 * - corrupt: the disk holds different data than was written.
 * - full: no space is left.
 * - newer-format: a later version wrote it.
 * - foreign: the directory is not ours, or is unusable.
 * - locked: another process holds the directory, or may have taken it over.
 */
export type StorageFailureKind = "io" | "corrupt" | "full" | "newer-format" | "foreign" | "locked";

export type StorageFailureOptions = {
  /** The file or directory it is about. */
  readonly path: string;
  /** The remedy, as a sentence for the operator. */
  readonly remedy: string;
  readonly cause?: unknown;
};

export class StorageFailure extends Error {
  override readonly name = "StorageFailure";
  readonly kind: StorageFailureKind;
  readonly path: string;
  readonly remedy: string;
  /** The problem alone, without the path and the remedy. */
  readonly finding: string;

  constructor(kind: StorageFailureKind, message: string, options: StorageFailureOptions) {
    super(`${options.path}: ${message} [${kind}]. ${options.remedy}`, options.cause === undefined ? undefined : { cause: options.cause });
    this.kind = kind;
    this.finding = message;
    this.path = options.path;
    this.remedy = options.remedy;
  }
}

const REMEDY_IO = "Check the disk and the system's log, then start the server again; it reads back what is really there.";
/** The remedy for a full disk. */
export const REMEDY_FULL = "Free space on this disk, then start the server again; nothing that was acknowledged is lost.";

/** The way out of a damaged directory. An empty server can join only a cluster that decides without it. */
const WAY_OUT =
  "Set the data directory aside. If the other servers serve without this one " +
  "(see `synod status`), start it with an empty one: it joins them again by itself. If they cannot, or there are no others, stop all and " +
  "run `synod recover --salvage` on their directories, this one included; or restore a backup.";
/** The remedy for a corrupt disk. */
export const REMEDY_CORRUPT = `Do not edit the file, and do not start from an older copy. ${WAY_OUT}`;
/** The remedy for EIO: a block that the disk cannot read fails every further start. */
const REMEDY_EIO = `${REMEDY_IO} If a file of the data directory stays unreadable, it is damaged. ${WAY_OUT}`;

/** The remedy for damage that the file system itself reports. No further start gets past it. */
const REMEDY_FILE_SYSTEM = `The system's log names the damage. ${WAY_OUT}`;

/** Remedies for the error codes that point to a bad path rather than a bad disk. */
const REMEDIES_OF_PLACE: Readonly<Record<string, string>> = {
  EEXIST: "Choose a directory as data_dir, or a new name: a file is in its place.",
  ENOTDIR: "Choose a directory as data_dir, or a new name: a file is in its place.",
  ENOENT: "Choose a data_dir on an ordinary file system: none can be made here.",
  EACCES: "Choose a data_dir that this user may write to, or give the user that right, as with chown -R after a restore by root.",
  EPERM: "Choose a data_dir that this user may write to, or give the user that right, as with chown -R after a restore by root.",
  EROFS:
    "Choose a data_dir that can be written. If this one used to be writable, see the system's log: a file system with errors is made read-only. " +
    "If no other server has its data, `synod recover --salvage` reads them from there.",
  ENOLCK: "Mount the volume with locks, or choose a data_dir on another file system.",
  ENAMETOOLONG: "Choose a data_dir with a shorter path.",
  ELOOP: "Choose a data_dir whose path has no symbolic link loop.",
};

/** The failure for a data directory that cannot be created or used at this path. Falls back to `failureOf` if the path is not the cause. */
export function failureOfPlace(error: unknown, directory: string, action: string): StorageFailure {
  const remedy = REMEDIES_OF_PLACE[codeOf(error)];
  return remedy === undefined
    ? failureOf(error, directory, action)
    : new StorageFailure("foreign", `cannot be the data_dir: ${messageOf(error)}`, { path: directory, remedy, cause: error });
}

/** Whether an error of the File port means that the disk, or our quota on it, is full. */
export function isNoSpace(error: unknown): boolean {
  return codeOf(error) === "ENOSPC" || codeOf(error) === "EDQUOT";
}

/** Whether an error of the File port means that permission was denied. */
export function isForbidden(error: unknown): boolean {
  return codeOf(error) === "EACCES" || codeOf(error) === "EPERM";
}

/** Converts an error of the File port to a StorageFailure, unless it is one already. A bug is rethrown. */
export function failureOf(thrown: unknown, path: string, action: string): StorageFailure {
  const error = firstErrorOf(thrown);
  if ([AssertionFailure, RangeError, TypeError, ReferenceError].some((bug) => error instanceof bug)) {
    throw error;
  }
  if (error instanceof StorageFailure) {
    return error;
  }
  if (codeOf(error) === "ELOCKED") {
    const remedy = "Stop the other server, or give this one a data_dir of its own.";
    return new StorageFailure("locked", messageOf(error), { path, remedy, cause: error });
  }
  const damage = fileSystemDamageOf(error);
  if (damage !== undefined) {
    // Node's message is "CODE: TEXT, CALL 'PATH'".
    const reason = messageOf(error).replace(/^[^,]*/, damage);
    return new StorageFailure("io", `cannot ${action}: ${reason}`, { path, remedy: REMEDY_FILE_SYSTEM, cause: error });
  }
  const full = isNoSpace(error);
  const reason = messageOf(error);
  return new StorageFailure(full ? "full" : "io", `cannot ${action}: ${reason}`, {
    path,
    remedy: full ? REMEDY_FULL : codeOf(error) === "EIO" ? REMEDY_EIO : REMEDY_IO,
    cause: error,
  });
}

/** The failure of a file that differs from what was written. */
export function corrupt(path: string, message: string): StorageFailure {
  return new StorageFailure("corrupt", message, { path, remedy: REMEDY_CORRUPT });
}

/** Whether a file differs from what was written, or the disk cannot read it. */
export function isDamage({ kind, cause }: StorageFailure): boolean {
  return kind === "corrupt" || isUnreadable(cause);
}

/** Runs `read`. Resolves to undefined if it meets damage. */
export async function unlessDamaged<T>(path: string, action: string, read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    const failure = failureOf(error, path, action);
    return isDamage(failure) ? undefined : Promise.reject(failure);
  }
}

/** Runs `work`; an error of the disk becomes a StorageFailure about `path`. */
export async function guard<T>(path: string, action: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw failureOf(error, path, action);
  }
}

/** Rethrows `error` unless the disk is full. That only ends a snapshot, because the log has its own reserve. */
export function endUnlessFull(error: unknown): void {
  if (!(error instanceof StorageFailure && error.kind === "full")) {
    throw error;
  }
}
