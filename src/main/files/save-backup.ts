/** Saves the backup that a server sends. A file gets its name only once it is verified, and never takes the place of another. */
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import { type Checked, checkSaved } from "../../core/offline/backup-check.ts";
import { type BackupPart, backupPieces } from "../../core/offline/backup-stream.ts";
import type { FileSystem } from "../../core/ports/file.ts";
import { readContent } from "../../core/storage/snapshots/snapshot-file.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { freeMemoryBytes } from "../../grpc/machine-memory.ts";
import type { RosterEntry } from "../../paxos/terms/configuration.ts";
import type { Pipe } from "../../terminal/output/pipe.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { save } from "../../terminal/output/save.ts";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { CommandFiles } from "./command-files.ts";

const READ_BYTES = 1024 * 1024;
const INSTEAD = "the name of a new file, or --keep to add a backup to a directory";

/** A pipe is not `checked`. */
type Saved = { readonly bytes: number; readonly checked: Checked | undefined };

/** Writes to a new file, and loads that; or to a pipe. Rejects as `save` does, or with a StorageFailure or BackupBroken. */
export async function saveBackup(to: string | Pipe, parts: AsyncIterable<BackupPart>, signal?: AbortSignal): Promise<Saved> {
  let [bytes, checksum] = [0, 0];
  let checked: Checked | undefined;
  async function* pieces(): AsyncGenerator<Uint8Array> {
    const onProgress = progressLine("Saving");
    for await (const piece of backupPieces(parts)) {
      checksum = piece.length === 0 ? checksum : crc32(piece, checksum);
      bytes += piece.length;
      onProgress(bytes);
      yield piece;
    }
  }
  const check = async (draft: string): Promise<void> => {
    const onProgress = progressLine("Verifying");
    const onRead = (bytesRead: number): void => {
      signal?.throwIfAborted();
      onProgress(bytesRead);
    };
    const files = new CommandFiles({ onRead });
    if ((await checksumOf(files, draft)) !== checksum) {
      const about = { path: dirname(draft), remedy: "Use another disk." };
      throw new StorageFailure("corrupt", "the disk returns other bytes than it was given", about);
    }
    checked = await checkSaved(files, draft, { memoryBytesFree: freeMemoryBytes() });
  };
  await save(to, pieces(), { existing: "keep", instead: INSTEAD, check, signal });
  return { bytes, checked };
}

/** The members that a saved backup names. Reads only its footer. */
export async function readRoster(path: string): Promise<readonly RosterEntry[]> {
  const file = await new NodeFileSystem().open(path, { mode: "read", durable: false });
  return (await readContent(file, path).finally(() => file.close())).meta.configuration.roster;
}

async function checksumOf(files: FileSystem, path: string): Promise<number> {
  await using file = await files.open(path, { mode: "read", durable: false });
  const [size, room] = [await file.size(), new Uint8Array(READ_BYTES)];
  let checksum = 0;
  for (let at = 0; at < size; at += READ_BYTES) {
    checksum = crc32(await file.read(at, READ_BYTES, room), checksum);
  }
  return checksum;
}
