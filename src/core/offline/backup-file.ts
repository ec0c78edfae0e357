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
import { TornSessions } from "../kv/torn-sessions.ts";
import type { File, FileSystem } from "../ports/file.ts";
import { chunksOf, isMarked, readContent } from "../storage/snapshots/snapshot-file.ts";
import { failureOf, isForbidden, StorageFailure } from "../storage/storage-failure.ts";
import { type OpenOptions, openEtcdSnapshot } from "./etcd-snapshot.ts";
import { stateOf, TORN } from "./state.ts";

export type OpenedBackup = Marks & {
  readonly kind: "synod" | "etcd";
  readonly store: KvStore;
  /** The store's state hash. It is the same wherever this file is opened. */
  readonly hash: Hash64;
  /** Null for a file of etcd's. */
  readonly meta: SnapshotMeta | null;
  /** The size of the file. */
  readonly bytes: number;
  /** False if it loads, but has no checksum or state hash that confirms its content. A warning says why. */
  readonly isVerified: boolean;
  readonly warnings: readonly string[];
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

/** Verifies a backup of either store by loading its state into memory. Rejects with a StorageFailure. */
export async function openBackup(fileSystem: FileSystem, path: string, options: OpenOptions = {}): Promise<OpenedBackup> {
  return await aboutBackup(path, async () => {
    await using file = await fileSystem.open(path, { mode: "read", durable: false, mayBlock: true });
    const bytes = await file.size();
    if (await isBolt((position, length) => file.read(position, length))) {
      const { store, isBumped, isVerified, warnings } = await openEtcdSnapshot(file, options);
      return { kind: "etcd", store, hash: store.stateHash(), meta: null, bytes, isBumped, isVerified, warnings };
    }
    const meta = await readMeta(file, path);
    const torn = new TornSessions();
    const onRead = (read: number): void => options.onProgress?.(read, meta.bytes);
    const store = await stateOf({ chunks: (_, roomFor) => counted(chunksOf(fileSystem, path, roomFor), onRead) }, meta, torn);
    const [hash, isVerified] = [store.stateHash(), torn.count === 0];
    if ((isVerified && hash !== meta.stateHash) || store.appliedSlot !== meta.index) {
      throw new SnapshotFailure("the state is not the one that the footer describes");
    }
    return {
      kind: "synod",
      store,
      hash,
      meta,
      bytes,
      isVerified,
      isBumped: false,
      warnings: isVerified ? [] : [TORN],
    };
  });
}

async function* counted(chunks: AsyncIterable<Uint8Array>, onRead: (bytes: number) => void): AsyncIterable<Uint8Array> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    onRead(bytes);
    yield chunk;
  }
}

async function readMeta(file: File, path: string): Promise<SnapshotMeta> {
  try {
    return (await readContent(file, path)).meta;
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
