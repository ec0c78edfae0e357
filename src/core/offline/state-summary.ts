/** A few hashes by which the state of either store can be compared with its copy. They cover the current keys, and no earlier versions. */
import { hashBytes, hashOfWords, hashWords } from "../../base/hash64.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { BoltReader } from "../etcd-file/bolt-reader.ts";
import { encodeFields } from "../etcd-file/fields.ts";
import { type Load, readDatabase } from "../etcd-file/import.ts";
import { KeyTable, type Words } from "../etcd-file/key-table.ts";
import { writeRole, writeUser } from "../etcd-file/records.ts";
import type { Access, KvStore } from "../kv/kv-store.ts";
import { isLogoutId } from "../kv/leases/logout-leases.ts";
import type { LeaseId, Pair } from "../kv/model.ts";
import type { FileSystem } from "../ports/file.ts";
import { aboutBackup } from "./backup-file.ts";

/** Plain data, so that it can be kept as JSON. */
export type Summary = {
  readonly revision: number;
  readonly authRevision: number;
  readonly keyCount: number;
  readonly userCount: number;
  readonly quotaCount: number;
  readonly keys: string;
  readonly leases: string;
  readonly users: string;
};

/** How `now` differs from `before`, as a clause; undefined if it does not. */
export function differenceOf(before: Summary, now: Summary): string | undefined {
  if (before.revision !== now.revision) {
    return `it is at revision ${now.revision}, not ${before.revision}`;
  }
  const part = (["keys", "leases", "users"] as const).find((name) => before[name] !== now[name]);
  return part && `its ${part} differ`;
}

export function summaryOfStore(store: KvStore): Summary {
  const tally = new Tally();
  const image = store.openHistoryImage();
  for (const lease of image.leases()) {
    if (lease !== undefined) {
      tally.addLease(lease.id, lease.ttlSeconds);
    }
  }
  for (const pair of image.versions()) {
    if (pair !== undefined) {
      tally.addVersion(pair);
    }
  }
  const summary = tally.finish(image);
  image.close();
  return summary;
}

/** Reads a snapshot or a database of etcd, and holds no value in memory. Rejects with a StorageFailure. */
export function summaryOfFile(fileSystem: FileSystem, path: string, onProgress: (done: number, all: number) => void): Promise<Summary> {
  return aboutBackup(path, async () => {
    await using file = await fileSystem.open(path, { mode: "read", durable: false, mayBlock: true });
    const bolt = await BoltReader.open((position, length) => file.read(position, length), await file.size());
    const tally = new Tally();
    return tally.finish(await readDatabase(bolt, tally, { memoryBytesMax: 0, onLeaf: () => onProgress(bolt.bytesRead, bolt.bytes) }));
  });
}

/** The hash of a key that is absent. */
const ABSENT: Words = [0, 0];

/** Takes the leases, and then the versions in the order of their revisions. */
class Tally implements Load {
  readonly memoryBytes = 0;
  private readonly leases = new Set<LeaseId>();
  private readonly leaseSum = new HashSum();
  /** The hash of each key's last version. */
  private readonly keys = new KeyTable();
  private readonly keySum = new HashSum();
  private readonly scratch = new Uint8Array(64 * 1024);

  addLease(id: LeaseId, ttlSeconds: number): void {
    // A file may hold a logout, but a store's image does not.
    if (!isLogoutId(id)) {
      this.leases.add(id);
      this.leaseSum.add(hashWords(encodeFields([id, ttlSeconds], this.scratch), 0));
    }
  }

  addVersion({ key, value, createRevision, modRevision, version, lease }: Pair): void {
    // etcd can have keys whose lease is gone. Synod's copy of them has none.
    const fields = [key, value, createRevision, modRevision, version, this.leases.has(lease) ? lease : 0];
    const hash = version === 0 ? ABSENT : hashWords(encodeFields(fields, this.scratch), 0);
    this.keySum.add(hash);
    this.keySum.add(this.keys.replace(key, hash), -1);
  }

  finish({ revision, users }: { readonly revision: number; readonly users: Access }): Summary {
    const accounts = [...users.users.map(writeUser), ...users.roles.map(writeRole)].map(({ value }) => hashBytes(value));
    return {
      revision,
      authRevision: users.revision,
      keyCount: this.keySum.count,
      userCount: users.users.length,
      quotaCount: users.quotas.length,
      keys: this.keySum.text(),
      leases: this.leaseSum.text(),
      users: hashBytes(utf8Encode([users.isEnabled, ...accounts.sort()].join())),
    };
  }
}

/** A hash of a set, whatever its order. */
class HashSum {
  count = 0;
  private high = 0;
  private low = 0;

  /** The sign -1 takes a member out again. */
  add([high, low]: Words, sign: 1 | -1 = 1): void {
    this.count += high === 0 && low === 0 ? 0 : sign;
    this.high = (this.high + sign * high) | 0;
    this.low = (this.low + sign * low) | 0;
  }

  text(): string {
    return hashOfWords(this.high, this.low);
  }
}
