/**
 * Makes a store from etcd's database: keys with their history, leases, users, roles and quotas. The result depends on the file alone, so members
 * that read the same file get the same state hash. Throws MalformedBytes or EtcdFileRefused.
 */
import { byteString, MalformedBytes } from "../../base/bytes.ts";
import { crc32 } from "../../base/native.ts";
import { formatBytes } from "../../base/quantities.ts";
import { listingProblem } from "../kv/auth/listing.ts";
import type { Access, KvStore } from "../kv/kv-store.ts";
import { KEY_BYTES_MAX, LEASES_MAX, PREFIX_QUOTAS_MAX, VALUE_BYTES_MAX } from "../kv/limits.ts";
import { EMPTY_REVISION, type Pair } from "../kv/model.ts";
import type { HistoryLoad } from "../kv/snapshot/history-load.ts";
import { Store } from "../kv/store.ts";
import type { ValuePlace } from "../kv/versions/left-values.ts";
import type { Entry } from "./bolt-format.ts";
import type { BoltReader, LeafEntry } from "./bolt-reader.ts";
import { Census } from "./census.ts";
import {
  AUTH_ENABLED,
  AUTH_REVISION,
  BUCKETS,
  type BucketName,
  COMPACTION_MARKS,
  EtcdFileRefused,
  QUOTAS_BUCKET,
  readAlarm,
  readLease,
  readNumber,
  readQuota,
  readRole,
  readStamp,
  readUser,
  readVersion,
} from "./records.ts";

/** A higher revision would leave too few safe integers. */
const REVISION_MAX = 2 ** 52;
/** etcd notes its release in the file from 3.6 on. Up to 3.7 that is all that it has added to what is read here. */
const STORAGE_VERSION = "storageVersion";
const KNOWN_STORAGE_VERSION = /^(3\.[0-7]\.\d+)?$/;

export type ImportOptions = {
  /** The most memory that the store may take. */
  readonly memoryBytesMax: number;
  /** Longer values are left in the file (`left-values.ts`). */
  readonly keptBytesMax?: number | undefined;
  /** Called after some leaves of the history, with their entries. */
  readonly onLeaf: (entries: readonly LeafEntry[]) => void;
};

/** What a file tells about the revisions that may follow its own. */
export type Marks = {
  /** etcd's `snapshot restore` has bumped its revision, and no server has run on it since. */
  readonly isBumped: boolean;
};

/** `missingRevision`: the first revision after the last compaction that has lost writes. etcd leaves no such gap. */
export type Findings = {
  readonly liveBytes: number;
  readonly warnings: readonly string[];
  readonly missingRevision: number | undefined;
};

export type Imported = Findings & Marks & { readonly store: KvStore };

/** What the store of a file would have. */
export type Surveyed = Findings & { readonly revision: number; readonly keys: number };

/** Takes the leases of a database, and then its versions. */
export type Load = Pick<HistoryLoad, "addLease" | "addVersion" | "memoryBytes">;

export async function importStore(bolt: BoltReader, options: ImportOptions): Promise<Imported> {
  const load = Store.load();
  const { users, warnings, missingRevision, marks, ...revisions } = await readDatabase(bolt, load, options);
  const { store, orphans } = load.finish(revisions);
  store.loadUsers(users);
  return { store, liveBytes: store.liveBytes, warnings: [...orphanWarnings(orphans), ...warnings], missingRevision, ...marks };
}

/** Checks all that `importStore` does, and builds no store. */
export async function surveyStore(bolt: BoltReader, options: ImportOptions): Promise<Surveyed> {
  const census = new Census();
  const { revision, warnings, missingRevision } = await readDatabase(bolt, census, options);
  const { keys, liveBytes, orphans } = census;
  return { revision, keys, liveBytes, warnings: [...orphanWarnings(orphans), ...warnings], missingRevision };
}

function orphanWarnings(orphans: number): readonly string[] {
  return orphans > 0 ? [`The leases of ${orphans} keys are not in the file. As in etcd, these keys stay until they are deleted.`] : [];
}

/** The release that the file names. Empty if etcd before 3.6, or Synod, has written it. */
export async function storageVersionOf(bolt: BoltReader): Promise<string> {
  return byteString(new Map(await listOf(bolt, "meta", named)).get(STORAGE_VERSION) ?? new Uint8Array());
}

/** Fills `load`, and returns the rest of the database. */
export async function readDatabase(bolt: BoltReader, load: Load, options: ImportOptions) {
  if (!bolt.bucketNames.includes("key") || !bolt.bucketNames.includes("meta")) {
    throw new EtcdFileRefused("this is a bbolt database, but not one of etcd", "Check the path.");
  }
  const meta = new Map(await listOf(bolt, "meta", named));
  const [finished = 0, begun = 0] = COMPACTION_MARKS.map((name) => meta.get(name)).map((mark) => mark && readStamp(mark).revision);
  const mark = checkRevision(Math.max(finished, begun));
  const alarms = await listOf(bolt, "alarm", readAlarm);
  await loadLeases(bolt, load, alarms.includes("fence"));
  const { lastRevision, lastWrite, missingRevision } = await loadHistory(bolt, load, { ...options, mark });
  const users = await usersOf(bolt);
  const version = byteString(meta.get(STORAGE_VERSION) ?? new Uint8Array());
  const foreign = bolt.bucketNames.filter((name) => name !== QUOTAS_BUCKET && !BUCKETS.some((known) => known === name));
  const warnings = [
    alarms.includes("corrupt") &&
      "etcd had raised its alarm CORRUPT, so its members disagreed. Make sure that this file is from one that was right.",
    !KNOWN_STORAGE_VERSION.test(version) && "The file is from an etcd after 3.7. Whatever that release has added to it is left out.",
    foreign.length > 0 && `Buckets that etcd 3.7 does not have are left out: ${foreign.map(encodeURIComponent).join(", ")}.`,
  ];
  const revision = Math.max(EMPTY_REVISION, lastRevision, mark);
  const marks: Marks = {
    // A bump is an entry without a key, and a compaction up to it that the first server finishes.
    isBumped: lastWrite < lastRevision && begun === lastRevision && finished < begun,
  };
  return {
    revision,
    marks,
    // etcd keeps the events at its mark, and Synod drops those at its compacted revision.
    compactedRevision: Math.max(0, mark - 1),
    users,
    warnings: warnings.filter((warning) => warning !== false),
    missingRevision,
  };
}

function named({ key, value }: Entry): readonly [string, Uint8Array] {
  return [byteString(key), value];
}

async function listOf<T>(bolt: BoltReader, bucket: BucketName, read: (entry: Entry) => T): Promise<T[]> {
  const list: T[] = [];
  for await (const entries of bolt.leavesOf(bucket)) {
    for (const entry of entries) {
      list.push(read(entry));
    }
  }
  return list;
}

/** The leases of a fenced store get their full time, because they may have been renewed there since. */
async function loadLeases(bolt: BoltReader, load: Load, isFenced: boolean): Promise<void> {
  let count = 0;
  for await (const entries of bolt.leavesOf("lease")) {
    count += entries.length;
    if (count > LEASES_MAX) {
      throw new EtcdFileRefused(`it has more than ${LEASES_MAX} leases`, "Revoke those that etcd does not need, and save a new snapshot.");
    }
    for (const { id, ttlSeconds, secondsPassed } of entries.map(readLease)) {
      load.addLease(id, ttlSeconds, isFenced ? 0 : secondsPassed);
    }
  }
}

async function loadHistory(
  bolt: BoltReader,
  load: Load,
  { mark, memoryBytesMax, keptBytesMax = Number.POSITIVE_INFINITY, onLeaf }: ImportOptions & { readonly mark: number },
): Promise<{ readonly lastRevision: number; readonly lastWrite: number; readonly missingRevision: number | undefined }> {
  let last = { revision: 0, position: 0 };
  let lastWrite = 0;
  let missingRevision: number | undefined;
  const add = (entry: LeafEntry): void => {
    const stamp = readStamp(entry.bytes, entry.from, entry.end);
    checkRevision(stamp.revision);
    const pair = checkSize(readVersion(stamp, entry));
    const next = Math.max(last.revision, mark, EMPTY_REVISION) + 1;
    const follows =
      stamp.position === 0 ? stamp.revision === next : stamp.revision === last.revision && stamp.position === last.position + 1;
    if (stamp.revision === 0) {
      throw new MalformedBytes("a write has revision 0");
    }
    if (pair.key.length > 0) {
      missingRevision ??= follows || stamp.revision <= mark ? undefined : Math.min(stamp.revision, next);
      load.addVersion(pair, pair.value.length > keptBytesMax ? placeOf(pair.value, entry) : undefined);
      lastWrite = stamp.revision;
    }
    last = stamp;
  };
  for await (const entries of bolt.leavesOf("key")) {
    entries.forEach(add);
    if (load.memoryBytes > memoryBytesMax) {
      const remedy = "Use a machine with more memory. If much of the file is history, compact etcd and save a new snapshot.";
      throw new EtcdFileRefused(`its data need more than the ${formatBytes(memoryBytesMax)} of memory that a store can have here`, remedy);
    }
    onLeaf(entries);
  }
  return { lastRevision: last.revision, lastWrite, missingRevision };
}

/** `value` is a view of the entry's bytes. */
function placeOf(value: Uint8Array, { bytes, position }: LeafEntry): ValuePlace | undefined {
  return position === undefined ? undefined : { position: position + value.byteOffset - bytes.byteOffset, crc: crc32(value) };
}

function checkRevision(revision: number): number {
  if (revision > REVISION_MAX) {
    throw new EtcdFileRefused("it has a revision above 2^52", "Copy the keys with make-mirror instead, which gives them new revisions.");
  }
  return revision;
}

function checkSize(pair: Pair): Pair {
  const { key, value, modRevision } = pair;
  if (key.length > KEY_BYTES_MAX || value.length > VALUE_BYTES_MAX) {
    const [what, bytes, most] = key.length > KEY_BYTES_MAX ? ["key", key.length, KEY_BYTES_MAX] : ["value", value.length, VALUE_BYTES_MAX];
    const finding = `revision ${modRevision} wrote a ${what} of ${bytes} bytes, and Synod holds at most ${most}`;
    throw new EtcdFileRefused(finding, "Delete that key in etcd, compact past the deletion, and save a new snapshot.");
  }
  return pair;
}

async function usersOf(bolt: BoltReader): Promise<Access> {
  const auth = new Map(await listOf(bolt, "auth", named));
  const revision = auth.get(AUTH_REVISION);
  const listing = {
    isEnabled: auth.get(AUTH_ENABLED)?.[0] === 1,
    revision: revision === undefined ? 0 : readNumber(revision),
    users: await listOf(bolt, "authUsers", readUser),
    roles: await listOf(bolt, "authRoles", readRole),
    quotas: await listOf(bolt, QUOTAS_BUCKET, readQuota),
  };
  const problem = listing.quotas.length > PREFIX_QUOTAS_MAX ? `it has more than ${PREFIX_QUOTAS_MAX} quotas` : listingProblem(listing);
  if (problem !== undefined) {
    throw new MalformedBytes(problem);
  }
  return listing;
}
