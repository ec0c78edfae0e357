/** Saves the backup that a server sends. A file gets its name only once it is verified, and never takes the place of another. */
import { lstatSync } from "node:fs";
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import { codeOf } from "../../base/errors.ts";
import { type Checked, type CheckOptions, checkSaved } from "../../core/offline/backup-check.ts";
import { type BackupPart, type Saved, streamBackup } from "../../core/offline/backup-stream.ts";
import type { File } from "../../core/ports/file.ts";
import { writeAt } from "../../core/storage/directory/layout.ts";
import { SNAPSHOT_SYNC_BYTES } from "../../core/storage/limits.ts";
import { readContent } from "../../core/storage/snapshots/snapshot-file.ts";
import { failureOf, isForbidden, StorageFailure } from "../../core/storage/storage-failure.ts";
import { freeMemoryBytes } from "../../grpc/machine-memory.ts";
import type { RosterEntry } from "../../paxos/terms/configuration.ts";
import { writeWhole } from "../../terminal/output/whole-file.ts";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { CommandFiles, type CommandFilesOptions } from "./command-files.ts";

const READ_BYTES = 1024 * 1024;
/** Texts for the error codes that mean a wrong path rather than a bad disk. */
const NO_DIRECTORY: Readonly<Record<string, string>> = { ENOENT: "there is no such directory", ENOTDIR: "this is a file, not a directory" };

/** Writes to a new file, and loads that; or to a pipe. Rejects with a StorageFailure, BackupBroken, or what `parts` threw. */
export async function saveBackup(
  to: string | ((bytes: Uint8Array) => Promise<void>),
  parts: AsyncIterable<BackupPart>,
  watching: CommandFilesOptions & Partial<CheckOptions> = {},
): Promise<Saved & Checked> {
  if (typeof to !== "string") {
    return { ...(await streamBackup(to, parts)), depth: "checksums", warnings: [] };
  }
  const files = new CommandFiles(watching);
  let result: (Saved & Checked) | undefined;
  const write = async (draft: string): Promise<void> => {
    const file = await files.open(draft, { mode: "create", durable: false });
    const saved = await fill(file, to, parts).finally(() => file.close());
    result = { ...saved, ...(await checkSaved(files, draft, saved, { memoryBytesFree: freeMemoryBytes(), ...watching })) };
  };
  try {
    const isFree = lstatSync(to, { throwIfNoEntry: false }) === undefined;
    if (isFree && (await files.run(() => writeWhole(to, write, { existing: "keep" }))) && result !== undefined) {
      return result;
    }
  } catch (error) {
    throw Error.isError(error) && /^E[A-Z]+$/.test(codeOf(error)) ? unwritable(error, to) : error;
  }
  const remedy = "Name another file. To add a backup to a directory, use --keep.";
  throw new StorageFailure("foreign", "exists already: a backup overwrites nothing", { path: to, remedy });
}

/** The members that a saved backup names. Reads only its footer. */
export async function readRoster(path: string): Promise<readonly RosterEntry[]> {
  const file = await new NodeFileSystem().open(path, { mode: "read", durable: false });
  return (await readContent(file, path).finally(() => file.close())).meta.configuration.roster;
}

/** Syncs in steps, because a server's log may share the disk. Then reads all back. */
async function fill(file: File, path: string, parts: AsyncIterable<BackupPart>): Promise<Saved> {
  let [size, synced, written, read] = [0, 0, 0, 0];
  const append = async (bytes: Uint8Array): Promise<void> => {
    await writeAt(file, size, bytes);
    written = bytes.length === 0 ? written : crc32(bytes, written);
    size += bytes.length;
    if (size - synced >= SNAPSHOT_SYNC_BYTES) {
      await file.sync();
      synced = size;
    }
  };
  const saved = await streamBackup(append, parts);
  await file.sync();
  for (let at = 0; at < size; at += READ_BYTES) {
    read = crc32(await file.read(at, Math.min(READ_BYTES, size - at)), read);
  }
  if (read !== written) {
    throw new StorageFailure("corrupt", "the disk returns other bytes than it was given", { path, remedy: "Use another disk." });
  }
  return saved;
}

function unwritable(cause: Error, path: string): StorageFailure {
  const isClosed = isForbidden(cause) || codeOf(cause) === "EROFS";
  const finding = isClosed ? `no file can be made here: ${cause.message}` : NO_DIRECTORY[codeOf(cause)];
  if (finding === undefined) {
    return failureOf(cause, path, "write the backup");
  }
  const remedy = isClosed ? "Check the path, and whether this user may use it." : "Check the path.";
  return new StorageFailure("foreign", finding, { path: dirname(path), remedy, cause });
}
