/** Writes a state as etcd's snapshot file. It must never replace a file, nor leave a part of one under its name. */
import { createHash } from "node:crypto";
import { access, constants, lstat } from "node:fs/promises";
import { dirname } from "node:path";
import { exportStore } from "../../core/etcd-file/export.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";
import { WriteBehind } from "../../core/storage/snapshots/write-behind.ts";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { badArgument, CliError, fileFailure } from "../../terminal/errors.ts";
import { writeWhole } from "../../terminal/output/whole-file.ts";

/** The disk works while later pieces are made, so that little is left for the last sync. */
const SYNC_EVERY_BYTES = 32 * 2 ** 20;

/** The file in pieces that are valid until the next: the database, and then its SHA-256. */
export function* snapshotOf(store: KvStore, onProgress: (done: number, all: number) => void): Generator<Uint8Array, void> {
  const image = store.openHistoryImage();
  const measuring = exportStore(image);
  let step = measuring.next();
  while (step.done !== true) {
    step = measuring.next();
  }
  const checksum = createHash("sha256");
  let bytes = 0;
  for (const piece of step.value.pieces) {
    checksum.update(piece);
    bytes += piece.length;
    onProgress(bytes, step.value.bytes);
    yield piece;
  }
  image.close();
  yield checksum.digest();
}

/** Rejects with a `CliError` unless a file can be made at `path`. */
export async function checkNewFile(path: string): Promise<void> {
  if ((await lstat(path).catch(() => undefined)) !== undefined) {
    throw existing(path);
  }
  await access(dirname(path), constants.W_OK).catch((error) => Promise.reject(unwritable(path, error)));
}

/** Rejects with a `CliError`, or with the reason of `signal`. */
export async function writeNewFile(path: string, pieces: Iterable<Uint8Array>, signal: AbortSignal): Promise<void> {
  try {
    if (!(await writeWhole(path, (draft) => writeDurably(draft, pieces, signal), { existing: "keep" }))) {
      throw existing(path);
    }
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof CliError ? error : unwritable(path, error);
  }
}

/** Only its owner may read the file: a snapshot holds every value, secrets included. */
async function writeDurably(path: string, pieces: Iterable<Uint8Array>, signal: AbortSignal): Promise<void> {
  const file = await new NodeFileSystem().open(path, { mode: "create", durable: false });
  const behind = new WriteBehind(file);
  try {
    let [position, synced] = [0, 0];
    for (const piece of pieces) {
      signal.throwIfAborted();
      await behind.write(position, piece);
      position += piece.length;
      if (position - synced >= SYNC_EVERY_BYTES) {
        await behind.beginSync();
        synced = position;
      }
    }
    await behind.drain();
    await file.sync();
  } finally {
    await behind.drain().catch(() => "the first error says more");
    await file.close();
  }
}

function existing(path: string): CliError {
  return badArgument(`${path} exists, and is never replaced`, "the name of a new file");
}

function unwritable(path: string, cause: unknown): CliError {
  const hint = "a directory that exists, may be written and has room";
  return fileFailure(`${path} cannot be written`, cause, hint);
}
