/** Loads a backup that was just saved. Checksums only show that the file is what the server sent, not that it can be restored. */
import { formatBytes } from "../../base/quantities.ts";
import { SnapshotFailure, SnapshotNewer } from "../kv/snapshot/snapshot-format.ts";
import { storeBytesOf } from "../kv/snapshot/snapshot-restore.ts";
import type { FileSystem } from "../ports/file.ts";
import { pageBytesFor } from "../server/terms/memory.ts";
import { chunksOf } from "../storage/snapshots/snapshot-file.ts";
import { StorageFailure } from "../storage/storage-failure.ts";
import { aboutBackup, openBackup } from "./backup-file.ts";
import type { OpenOptions } from "./etcd-snapshot.ts";

/** How far a file was checked: only by its checksums, also by loading it, or also by its state hash. A warning says why not further. */
export type Checked = {
  readonly depth: "checksums" | "loaded" | "verified";
  readonly warnings: readonly string[];
  /** What the file holds, if it was loaded. */
  readonly held?: { readonly revision: number; readonly keys: number };
};

export type CheckOptions = Pick<OpenOptions, "onProgress"> & { readonly memoryBytesFree: number };

/** A server may run on this machine, and must not be starved by a second copy of its state. */
const SHARE_OF_FREE_MEMORY = 1 / 2;

const NEWER = "The backup has a newer format, and was not loaded. To verify or restore it, use the version of the servers.";

/** Rejects with a StorageFailure. A file that does not load is kept under another name: it may be the only copy. */
export async function checkSaved(fileSystem: FileSystem, path: string, bytes: number, options: CheckOptions): Promise<Checked> {
  try {
    const obstacle = await aboutBackup(path, () => obstacleTo(fileSystem, path, bytes, options));
    if (obstacle !== null) {
      return { depth: "checksums", warnings: [obstacle] };
    }
    const { store, isVerified, warnings } = await openBackup(fileSystem, path, options);
    return { depth: isVerified ? "verified" : "loaded", warnings, held: { revision: store.revision, keys: store.stats().keys } };
  } catch (error) {
    if (!(error instanceof StorageFailure && error.cause instanceof SnapshotFailure)) {
      throw error;
    }
    await fileSystem.rename(path, `${path}.damaged`);
    throw new StorageFailure("corrupt", `the server sent a state that cannot be loaded: ${error.finding}`, {
      path: `${path}.damaged`,
      remedy: "This is no backup. Take one from another server, and report the bug.",
      cause: error,
    });
  }
}

/** Why the file cannot be loaded here; null if it can. */
async function obstacleTo(fileSystem: FileSystem, path: string, bytes: number, { memoryBytesFree }: CheckOptions): Promise<string | null> {
  let storeBytes = bytes;
  try {
    for await (const first of chunksOf(fileSystem, path)) {
      storeBytes = Math.max(storeBytes, storeBytesOf(first));
      break;
    }
  } catch (error) {
    if (error instanceof SnapshotNewer || (error instanceof StorageFailure && error.kind === "newer-format")) {
      return NEWER;
    }
    throw error;
  }
  const needed = pageBytesFor(storeBytes);
  return needed <= memoryBytesFree * SHARE_OF_FREE_MEMORY
    ? null
    : `The backup was not loaded: that takes up to ${formatBytes(needed)}, more than half of the free memory ` +
        `(${formatBytes(memoryBytesFree)}). Run \`synod backup --verify\` on it where there is more.`;
}
