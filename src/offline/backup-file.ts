/**
 * A backup file has the format of a snapshot file (docs/STORAGE.md §3). It is written under a temporary name, synced, renamed and read
 * back. It is verified by loading its whole state, and restored as the start of a new cluster.
 */
import { compareBytes } from "../base/bytes.js";
import { chainHash, type Hash64, ZERO_HASH } from "../base/hash64.js";
import type { KvStats } from "../kv/kv-store.js";
import { SnapshotFailure } from "../kv/snapshot/snapshot-format.js";
import { atLevel, genesisConfiguration, levelOf } from "../paxos/terms/configuration.js";
import { type Address, type ClusterId, clusterId, replicaId, SLOT_ZERO } from "../paxos/terms/ids.js";
import type { SnapshotMeta } from "../paxos/terms/message.js";
import type { File, FileSystem } from "../ports/file.js";
import type { SnapshotBase } from "../ports/snapshot-store.js";
import { removeIfThere } from "../storage/directory/layout.js";
import { createDirectory, refuseOccupied } from "../storage/directory/new-directory.js";
import { chunksOf } from "../storage/directory/read-directory.js";
import { hashChunk, isMarked, readContent } from "../storage/snapshots/snapshot-file.js";
import { DiskSnapshotWriter } from "../storage/snapshots/snapshot-writing.js";
import { codeOf, failureOf, isForbidden, StorageFailure } from "../storage/storage-failure.js";
import { copySnapshot, draw64, type Tools } from "./forced-recovery.js";
import { recordsOfNewLife } from "./new-life.js";
import { type RevisionSkip, revisionSkip, skipRevisions } from "./revision-skip.js";
import { stateOf } from "./state.js";

/** The parts of a backup, as a server sends them. */
export type BackupParts =
  | { readonly kind: "head"; readonly base: SnapshotBase }
  | { readonly kind: "chunk"; readonly bytes: Uint8Array }
  | { readonly kind: "end"; readonly chunks: number; readonly bytes: number; readonly hash: Hash64 };

/** The content of a backup. */
export type BackupContent = { readonly meta: SnapshotMeta; readonly stats: KvStats };

/** The stream of a backup was incomplete. No file is kept. */
export class BackupBroken extends Error {
  override readonly name = "BackupBroken";
}

const REMEDY_BACKUP = "Use another backup; a damaged one cannot be restored.";
const REMEDY_PATH = "Check the path.";
const REMEDY_RIGHTS = "Check the path, and whether this user may use it.";
const REMEDY_ETCD = "Restore it into a temporary etcd, and copy the keys from there with make-mirror: see docs/MIGRATING.md.";

/** A snapshot of etcd is a bbolt database, which has these bytes after the header of its first page. */
const BBOLT_MAGIC = Uint8Array.of(0xed, 0xda, 0x0c, 0xed);
const BBOLT_MAGIC_AT = 16;

/** Texts for the error codes that mean a wrong path rather than a bad disk: for the backup's file, and for its directory. */
const NO_FILE: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  ENOTDIR: "there is no such file",
  EISDIR: "this is a directory, not a backup",
};
const NO_DIRECTORY: Readonly<Record<string, string>> = {
  ENOENT: "there is no such directory",
  ENOTDIR: "this is a file, not a directory",
};

/** Writes the parts to the new file `path`. Rejects with a StorageFailure, BackupBroken, or what `parts` threw; then there is no file. */
export async function writeBackup(fileSystem: FileSystem, path: string, parts: AsyncIterable<BackupParts>): Promise<SnapshotMeta> {
  const { directory, name } = split(path);
  await refuseExisting(fileSystem, path);
  let writer: DiskSnapshotWriter | null = null;
  const sum = { chunks: 0, bytes: 0, hash: ZERO_HASH };
  try {
    for await (const part of parts) {
      if (part.kind === "head" && writer === null) {
        const site = { fileSystem, directory, nameOf: () => name, onPlaced: () => {}, onEnd: () => {} };
        writer = await DiskSnapshotWriter.begin(site, `${name}.tmp`, part.base).catch((error: unknown) => {
          throw aboutDirectory(error, directory);
        });
      } else if (part.kind === "chunk" && writer !== null) {
        await writer.push(part.bytes);
        sum.chunks++;
        sum.bytes += part.bytes.length;
        sum.hash = chainHash(sum.hash, hashChunk(part.bytes));
      } else if (part.kind === "end" && writer !== null) {
        if (part.chunks !== sum.chunks || part.bytes !== sum.bytes || part.hash !== sum.hash) {
          throw new BackupBroken("The backup was corrupted in transit, and was discarded.");
        }
        return await finish(fileSystem, path, writer);
      } else {
        throw new BackupBroken(`The server sent a part that does not belong here (${part.kind}).`);
      }
    }
    throw new BackupBroken("The stream ended before the backup was complete, so it was discarded.");
  } catch (error) {
    await writer?.abort();
    throw error;
  }
}

/** If the first file cannot even be created, the path is at fault, not the disk. */
function aboutDirectory(error: unknown, directory: string): unknown {
  const cause = error instanceof StorageFailure ? error.cause : error;
  const isPlace = isForbidden(cause) || codeOf(cause) === "EROFS" || codeOf(cause) === "ENOENT";
  return isPlace && cause instanceof Error
    ? new StorageFailure("foreign", `no file can be made here: ${cause.message}`, { path: directory, remedy: REMEDY_RIGHTS, cause })
    : error;
}

/** The file is renamed before it is read back, so it is removed if that check fails. */
async function finish(fileSystem: FileSystem, path: string, writer: DiskSnapshotWriter): Promise<SnapshotMeta> {
  try {
    return await writer.finish();
  } catch (error) {
    await removeIfThere(fileSystem, path);
    throw error;
  }
}

async function refuseExisting(fileSystem: FileSystem, path: string): Promise<void> {
  const { directory, name } = split(path);
  let names: readonly string[];
  try {
    names = await fileSystem.list(directory);
  } catch (error) {
    const finding = NO_DIRECTORY[codeOf(error)];
    throw finding === undefined
      ? failureOf(error, directory, "read the directory of the backup")
      : new StorageFailure("foreign", finding, { path: directory, remedy: REMEDY_PATH, cause: error });
  }
  if (names.includes(name)) {
    throw new StorageFailure("foreign", "exists already: a backup overwrites nothing", { path, remedy: "Name another file." });
  }
}

function split(path: string): { readonly directory: string; readonly name: string } {
  const at = path.lastIndexOf("/");
  return { directory: at === 0 ? "/" : path.slice(0, at), name: path.slice(at + 1) };
}

/** Verifies every byte of a backup by loading its state into memory. Rejects with a StorageFailure that names file and byte. */
export async function readBackup(fileSystem: FileSystem, path: string): Promise<BackupContent> {
  return await aboutBackup(path, async () => {
    const meta = await readMeta(fileSystem, path);
    const store = await stateOf(chunksOf(fileSystem, path));
    if (store.stateHash() !== meta.stateHash || store.appliedSlot !== meta.index) {
      throw new SnapshotFailure("the state is not the one that the footer describes");
    }
    return { meta, stats: store.stats() };
  });
}

async function readMeta(fileSystem: FileSystem, path: string): Promise<SnapshotMeta> {
  const file = await fileSystem.open(path, { mode: "read", durable: false });
  try {
    return (await readContent(file, path)).meta;
  } catch (error) {
    if (!(error instanceof StorageFailure) || (await isMarked(file))) {
      throw error;
    }
    throw (await isOfEtcd(file))
      ? new StorageFailure("foreign", "this is a snapshot of etcd, which Synod cannot read", { path, remedy: REMEDY_ETCD, cause: error })
      : new StorageFailure("foreign", "this is not a backup of Synod", { path, remedy: REMEDY_PATH, cause: error });
  } finally {
    await file.close();
  }
}

async function isOfEtcd(file: File): Promise<boolean> {
  return compareBytes(await file.read(BBOLT_MAGIC_AT, BBOLT_MAGIC.length), BBOLT_MAGIC) === 0;
}

/** Gives failures the remedy for a backup. Unlike a data directory, a backup cannot be replaced from other servers. */
async function aboutBackup<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof SnapshotFailure) {
      throw new StorageFailure("corrupt", error.message, { path, remedy: REMEDY_BACKUP, cause: error });
    }
    if (isForbidden(error) && error instanceof Error) {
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

export type RestoreOptions = Tools & { readonly path: string; readonly to: string; readonly address: Address };

/** Creates the data directory `to` for the only voter of a new cluster with the backup's state. Rejects with a StorageFailure. */
export async function restoreBackup(
  options: RestoreOptions,
): Promise<BackupContent & { readonly clusterId: ClusterId; readonly skip: RevisionSkip }> {
  const { fileSystem, path, to, address, random } = options;
  await refuseOccupied(fileSystem, to);
  const content = await readBackup(fileSystem, path);
  const { meta } = content;
  const skip = await revisionSkip(options.clock.wallMillis(), async () => content.stats.revision);
  const id = clusterId(draw64(random) | 1n);
  await createDirectory({ ...options, directory: to }, async (disk) => {
    const isEmpty = meta.index === SLOT_ZERO; // the backup of a store without writes needs no snapshot, only its origin
    const origin = isEmpty ? meta.configuration.origin : undefined;
    const first = atLevel(genesisConfiguration([{ address, diskId: disk.diskId }]), levelOf(meta.configuration));
    const configuration = { ...first, ...(origin && { origin }) };
    return recordsOfNewLife({
      clusterId: id,
      lineage: { number: 1, random: draw64(random) },
      diskId: disk.diskId,
      replica: replicaId(1),
      snapshot: isEmpty ? null : await copySnapshot(disk, { ...meta, configuration }, chunksOf(fileSystem, path)),
      baseConfiguration: configuration,
      entries: [skipRevisions(skip)],
      round: 1,
    });
  });
  return { ...content, clusterId: id, skip };
}
