/** Loads a backup that was just saved. Checksums only show that the file is what the server sent, not that it can be restored. */
import { formatBytes } from "../../base/quantities.ts";
import { SnapshotFailure, SnapshotNewer } from "../kv/snapshot/snapshot-format.ts";
import type { FileSystem } from "../ports/file.ts";
import { pageBytesFor } from "../server/terms/memory.ts";
import { StorageFailure } from "../storage/storage-failure.ts";
import { openBackup } from "./backup-file.ts";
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

class NoRoom extends Error {}

/** Rejects with a StorageFailure. A file that does not load is kept under another name: it may be the only copy. */
export async function checkSaved(fileSystem: FileSystem, path: string, { memoryBytesFree, ...options }: CheckOptions): Promise<Checked> {
  const checkMemory = (bytes: number): void => {
    if (pageBytesFor(bytes) > memoryBytesFree * SHARE_OF_FREE_MEMORY) {
      throw new NoRoom(
        `The backup was not loaded: that takes more than half of the free memory (${formatBytes(memoryBytesFree)}). ` +
          "Run `synod backup --verify` on it where there is more.",
      );
    }
  };
  try {
    const { store, isVerified, warnings } = await openBackup(fileSystem, path, {
      ...options,
      keptBytesMax: "short",
      checkMemory,
    });
    return { depth: isVerified ? "verified" : "loaded", warnings, held: { revision: store.revision, keys: store.stats().keys } };
  } catch (error) {
    if (!(error instanceof StorageFailure)) {
      throw error;
    }
    if (error.cause instanceof NoRoom) {
      return { depth: "checksums", warnings: [error.cause.message] };
    }
    if (error.kind === "newer-format" || error.cause instanceof SnapshotNewer) {
      return { depth: "checksums", warnings: [NEWER] };
    }
    throw error.cause instanceof SnapshotFailure ? await setAside(fileSystem, path, error) : error;
  }
}

async function setAside(fileSystem: FileSystem, path: string, cause: StorageFailure): Promise<StorageFailure> {
  await fileSystem.rename(path, `${path}.damaged`);
  return new StorageFailure("corrupt", `the server sent a state that cannot be loaded: ${cause.finding}`, {
    path: `${path}.damaged`,
    remedy: "This is no backup. Take one from another server, and report the bug.",
    cause,
  });
}
