/** Opens a snapshot of etcd, which is its database and then the SHA-256 of that, or the database of a stopped etcd. */
import { equalBytes, MalformedBytes } from "../../base/bytes.ts";
import { sha256 } from "../../base/native.ts";
import { formatBytes } from "../../base/quantities.ts";
import { BoltReader, isBolt } from "../etcd-file/bolt-reader.ts";
import { type Findings, type Imported, type ImportOptions, importStore, storageVersionOf, surveyStore } from "../etcd-file/import.ts";
import { withStatusHash } from "../etcd-file/status-hash.ts";
import { QUOTA_BYTES_DEFAULT } from "../kv/limits.ts";
import type { File, FileSystem } from "../ports/file.ts";
import { dataBytesWithin, pageBytesFor, storeBytesWithin } from "../server/terms/memory.ts";

/** A database is a multiple of this, so the rest of a file's size tells whether it has a checksum. */
const SECTOR_BYTES = 512;
const CHECKSUM_BYTES = 32;
/** It stays in the processor's cache between the read and the checksum. */
const BLOCK_BYTES = 256 * 1024;
/** Less is hashed sooner than a thread starts. */
const THREAD_BYTES_MIN = 96 * 1024 * 1024;
/** A shorter value costs more to fetch again than to keep, since each takes a read of its own. */
const SHORT_VALUE_BYTES = 2048;

export const NO_CHECKSUM =
  "The file has no checksum, like the member/snap/db of a stopped etcd. Such a file may be behind etcd's log, and lack the last " +
  "writes. If etcd can still run, use `etcdctl snapshot save`.";

export type OpenOptions = {
  readonly onProgress?: (bytesRead: number, bytesInAll: number) => void;
  /** The memory of this machine. A file of etcd's whose store does not fit is refused. */
  readonly memoryBytesMax?: number;
  /** Longer values are checked, but left in the file: the store then answers no reads. "short" suits the format. By default all are kept. */
  readonly keptBytesMax?: number | "short";
  /** Takes a file of etcd's whose checksum is wrong, or whose history has a gap, with a warning. */
  readonly skipHashCheck?: boolean;
};

/** Rejects with MalformedBytes, EtcdFileRefused, or an error of the file. */
export async function openEtcdSnapshot(file: File, options: OpenOptions): Promise<Imported & { readonly isVerified: boolean }> {
  const imported = await readChecked(file, options, importStore);
  const { dataBytes } = imported.store.stats();
  if (dataBytes <= pageBytesFor(storeBytesWithin(options.memoryBytesMax ?? Number.POSITIVE_INFINITY))) {
    return imported;
  }
  const warning =
    `Data and history take ${formatBytes(dataBytes)}. A server needs more memory than this machine has to load them. ` +
    "If much of that is history, compact etcd and save a new snapshot.";
  return { ...imported, warnings: [...imported.warnings, warning] };
}

/** Runs `read` on the database, and checks the file's checksum meanwhile. */
async function readChecked<T extends Findings>(
  file: File,
  options: OpenOptions,
  read: (bolt: BoltReader, options: ImportOptions) => Promise<T>,
): Promise<T & { readonly isVerified: boolean }> {
  const { onProgress = () => {}, memoryBytesMax = Number.POSITIVE_INFINITY } = options;
  const size = await file.size();
  const bolt = await BoltReader.open((position, length) => file.read(position, length), size);
  const warnings: string[] = [];
  const distrust = (finding: string): void => {
    if (options.skipHashCheck !== true) {
      throw new MalformedBytes(finding);
    }
    warnings.push(`The file is damaged: ${finding}. Data may be wrong or missing.`);
  };
  const check = async (): Promise<void> => {
    if (size % SECTOR_BYTES === 0) {
      warnings.push(NO_CHECKSUM);
    } else if (!equalBytes(await sha256Of(file, size - CHECKSUM_BYTES), await file.read(size - CHECKSUM_BYTES, CHECKSUM_BYTES))) {
      distrust("it does not match its checksum");
    }
  };
  const checking = check();
  const importing = read(bolt, {
    memoryBytesMax: pageBytesFor(storeBytesWithin(memoryBytesMax)),
    keptBytesMax: options.keptBytesMax === "short" ? SHORT_VALUE_BYTES : options.keptBytesMax,
    onLeaf: () => onProgress(bolt.bytesRead, size),
  });
  // Both end before the file is closed. A wrong checksum is told first, because it explains any other failure.
  await Promise.allSettled([checking, importing]);
  await checking;
  const imported = await importing;
  // Under a good checksum a gap is etcd's own, such as in data that were migrated from its v2 store.
  if (imported.missingRevision !== undefined && warnings.length > 0) {
    distrust(`writes of revision ${imported.missingRevision} are missing`);
  }
  onProgress(size, size);
  return {
    ...imported,
    isVerified: warnings.length === 0,
    warnings: [...warnings, ...imported.warnings, ...sizeWarnings(imported.liveBytes, memoryBytesMax)],
  };
}

/** What etcd's `snapshot status` shows. */
export type SnapshotStatus = {
  readonly hash: number;
  readonly revision: number;
  readonly keys: number;
  readonly bytes: number;
  readonly version: string;
  readonly warnings: readonly string[];
};

/** Rejects as `openEtcdSnapshot` does, but builds no store. Undefined if the file is not in etcd's format. */
export async function statusOfEtcdSnapshot(
  fileSystem: FileSystem,
  path: string,
  options: OpenOptions,
): Promise<SnapshotStatus | undefined> {
  await using file = await fileSystem.open(path, { mode: "read", durable: false, mayBlock: true });
  if (!(await isBolt((position, length) => file.read(position, length)))) {
    return undefined;
  }
  // A reader gives each page only once.
  const open = async (): Promise<BoltReader> => BoltReader.open((position, length) => file.read(position, length), await file.size());
  const survey = async (bolt: BoltReader, given: ImportOptions) =>
    withStatusHash(await open(), (add) => {
      const onLeaf: ImportOptions["onLeaf"] = (entries) => {
        add(entries);
        given.onLeaf(entries);
      };
      return surveyStore(bolt, { ...given, onLeaf });
    });
  const { hash, revision, keys, warnings } = await readChecked(file, options, survey);
  const bolt = await open();
  return { hash, revision, keys, bytes: bolt.bytes, version: await storageVersionOf(bolt), warnings };
}

async function sha256Of(file: File, end: number): Promise<Uint8Array> {
  // A limit of the process may forbid a thread. An error of the file comes again below.
  const fromThread = end < THREAD_BYTES_MIN ? undefined : await file.sha256?.(end).catch(() => undefined);
  if (fromThread !== undefined) {
    return fromThread;
  }
  const checksum = sha256();
  const room = new Uint8Array(Math.min(BLOCK_BYTES, end));
  for (let at = 0; at < end; at += room.length) {
    checksum.update(await file.read(at, Math.min(room.length, end - at), room));
  }
  return checksum.digest();
}

/** The file has no quota, and the servers' settings are not known here. */
function sizeWarnings(liveBytes: number, memoryBytes: number): readonly string[] {
  const data = `The current data take ${formatBytes(liveBytes)}`;
  if (liveBytes > dataBytesWithin(memoryBytes)) {
    return [`${data}, too much for the memory of this machine. Servers like it will refuse writes that add to them.`];
  }
  return liveBytes > QUOTA_BYTES_DEFAULT
    ? [
        `${data}, more than the default quota of ${formatBytes(QUOTA_BYTES_DEFAULT)}. Start the servers with a larger --quota-backend-bytes, or they refuse to add data.`,
      ]
    : [];
}
