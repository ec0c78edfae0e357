/** Opens a backup, which has the format of a snapshot file (docs/internals/storage.md §3), or a snapshot of etcd. */

import { MalformedBytes } from "../../base/bytes.ts";
import { codeOf, firstErrorOf } from "../../base/errors.ts";
import type { Hash64 } from "../../base/hash64.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import { isBolt } from "../etcd-file/bolt-reader.ts";
import type { Marks } from "../etcd-file/import.ts";
import { EtcdFileRefused } from "../etcd-file/records.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { SnapshotFailure } from "../kv/snapshot/snapshot-format.ts";
import { Store } from "../kv/store.ts";
import { TornSessions } from "../kv/torn-sessions.ts";
import type { File, FileSystem } from "../ports/file.ts";
import type { SnapshotStore } from "../ports/snapshot-store.ts";
import { loadStore } from "../server/lifecycle/load-store.ts";
import { type ChunkPlace, isMarked, readContent, readPlace, type SnapshotContent } from "../storage/snapshots/snapshot-file.ts";
import { failureOf, isForbidden, StorageFailure } from "../storage/storage-failure.ts";
import { type OpenOptions, openEtcdSnapshot } from "./etcd-snapshot.ts";
import { TORN } from "./state.ts";

export type OpenedBackup = Marks & {
  readonly kind: "synod" | "etcd";
  readonly store: KvStore;
  /** The store's state hash. It is the same wherever this file is opened. */
  readonly hash: Hash64;
  /** Null for a file of etcd's. */
  readonly meta: SnapshotMeta | null;
  readonly chunks: readonly ChunkPlace[] | null;
  /** The size of the file. */
  readonly bytes: number;
  /** False if it loads, but has no checksum or state hash that confirms its content. A warning says why. */
  readonly isVerified: boolean;
  readonly warnings: readonly string[];
};

/** A shorter value costs more to fetch again than to keep. */
const SHORT_VALUE_BYTES = 256;

export type BackupOptions = OpenOptions & {
  /** Is told the memory that a backup of Synod has taken so far, and may throw. */
  readonly checkMemory?: (bytes: number) => void;
};

const REMEDY_BACKUP = "Use another backup; a damaged one cannot be restored.";
const REMEDY_PATH = "Check the path.";
const REMEDY_RIGHTS = "Check the path, and whether this user may use it.";

/** Texts for the error codes that mean a wrong path rather than a bad disk. */
const NO_FILE: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  ENOTDIR: "there is no such file",
  EISDIR: "this is a directory, not a backup",
};

/** Verifies a backup of either store by loading its state. Rejects with a StorageFailure. */
export async function openBackup(fileSystem: FileSystem, path: string, options: BackupOptions = {}): Promise<OpenedBackup> {
  return await aboutBackup(path, async () => {
    await using file = await fileSystem.open(path, { mode: "read", durable: false, mayBlock: true });
    const bytes = await file.size();
    if (await isBolt((position, length) => file.read(position, length))) {
      const { store, isBumped, isVerified, warnings } = await openEtcdSnapshot(file, options);
      return { kind: "etcd", store, hash: store.stateHash(), meta: null, chunks: null, bytes, isBumped, isVerified, warnings };
    }
    const content = await readFooter(file, path);
    const { meta, chunks } = content;
    const torn = new TornSessions();
    const keptBytesMax = options.keptBytesMax === "short" ? SHORT_VALUE_BYTES : options.keptBytesMax;
    const restore = Store.rescue({ mend: torn.mend, keptBytesMax });
    const checkRoom = (): void => options.checkMemory?.(restore.memoryBytes + restore.leaseBytes);
    const store = await loadStore({ chunks: countedChunks(file, path, content, options) }, meta, restore, { checkRoom });
    const [hash, isVerified] = [store.stateHash(), torn.count === 0];
    if ((isVerified && hash !== meta.stateHash) || store.appliedSlot !== meta.index) {
      throw new SnapshotFailure("the state is not the one that the footer describes");
    }
    return {
      kind: "synod",
      store,
      hash,
      meta,
      chunks,
      bytes,
      isVerified,
      isBumped: false,
      warnings: isVerified ? [] : [TORN],
    };
  });
}

function countedChunks(file: File, path: string, { meta, chunks }: SnapshotContent, { onProgress }: OpenOptions): SnapshotStore["chunks"] {
  return async function* (_, roomFor) {
    let bytes = 0;
    for (const place of chunks) {
      const chunk = await readPlace(file, path, place, roomFor?.(place.bytes));
      bytes += chunk.length;
      onProgress?.(bytes, meta.bytes);
      yield chunk;
    }
  };
}

async function readFooter(file: File, path: string): Promise<SnapshotContent> {
  try {
    return await readContent(file, path);
  } catch (error) {
    if (!(error instanceof StorageFailure) || (await isMarked(file))) {
      throw error;
    }
    throw notABackup(path, error);
  }
}

export function notABackup(path: string, cause?: unknown): StorageFailure {
  return new StorageFailure("foreign", "this is not a backup of Synod or of etcd", { path, remedy: REMEDY_PATH, cause });
}

/** Gives failures the remedy for a backup. Unlike a data directory, a backup cannot be replaced from other servers. */
export async function aboutBackup<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (thrown) {
    const error = firstErrorOf(thrown);
    if (error instanceof SnapshotFailure) {
      throw new StorageFailure("corrupt", error.message, { path, remedy: REMEDY_BACKUP, cause: error });
    }
    if (error instanceof MalformedBytes) {
      throw new StorageFailure("corrupt", `the file is damaged: ${error.message}`, { path, remedy: REMEDY_BACKUP, cause: error });
    }
    if (error instanceof EtcdFileRefused) {
      throw new StorageFailure("foreign", error.message, { path, remedy: error.remedy, cause: error });
    }
    if (isForbidden(error) && Error.isError(error)) {
      throw new StorageFailure("foreign", `this user may not read it: ${error.message}`, { path, remedy: REMEDY_RIGHTS, cause: error });
    }
    const finding = NO_FILE[codeOf(error)];
    if (finding !== undefined) {
      throw new StorageFailure("foreign", finding, { path, remedy: REMEDY_PATH, cause: error });
    }
    if (error instanceof StorageFailure && error.kind === "corrupt") {
      throw new StorageFailure("corrupt", error.finding, { path, remedy: REMEDY_BACKUP, cause: error });
    }
    throw failureOf(error, path, "read the backup");
  }
}
