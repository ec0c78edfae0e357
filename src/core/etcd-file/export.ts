/** Writes a store as etcd's database, in slices. Sessions, tokens and the quota of the whole store have no place in it. */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { utf8Encode } from "../../base/utf8.ts";
import type { HistoryImage } from "../kv/kv-store.ts";
import type { Entry } from "./bolt-format.ts";
import { type Buckets, type Items, itemOf, measureBolt, PAGE_BYTES, writeBolt } from "./bolt-writer.ts";
import {
  AUTH_ENABLED,
  AUTH_REVISION,
  BUCKETS,
  type BucketName,
  COMPACTION_MARKS,
  QUOTAS_BUCKET,
  VersionItem,
  writeLease,
  writeNumber,
  writeQuota,
  writeRole,
  writeStamp,
  writeUser,
} from "./records.ts";

type Entries = Iterable<Items>;

/** Each step is about a millisecond of work. A piece may be empty, and is valid until the next. */
export type ExportedFile = { readonly bytes: number; readonly pieces: Iterable<Uint8Array> };

/** Measures the file, with a pause about every millisecond. `image` must stay open until the last piece was taken. */
export function* exportStore(image: HistoryImage): Generator<undefined, ExportedFile> {
  const pages = yield* measureBolt(bucketsOf(image));
  return { bytes: pages * PAGE_BYTES, pieces: writeBolt(bucketsOf(image), pages) };
}

/** etcd's restore fills the buckets about its members. The fence's alarm is left out, because an etcd would be restored with it. */
function bucketsOf(image: HistoryImage): Buckets {
  const { users, revision, compactedRevision } = image;
  // etcd keeps the events at its mark, and Synod drops those at its compacted revision. A mark above the revision would raise that.
  const mark = writeStamp({ revision: Math.min(compactedRevision + 1, revision), position: 0, isDeletion: false });
  const auth = [
    { key: utf8Encode(AUTH_ENABLED), value: Uint8Array.of(Number(users.isEnabled)) },
    { key: utf8Encode(AUTH_REVISION), value: writeNumber(users.revision) },
  ];
  const meta = compactedRevision === 0 ? [] : COMPACTION_MARKS.map((name) => ({ key: utf8Encode(name), value: mark }));
  const filled: Partial<Record<BucketName, Entries>> = {
    auth: [auth.map(itemOf)],
    authRoles: entriesOf(users.roles, writeRole),
    authUsers: entriesOf(users.users, writeUser),
    key: historyOf(image),
    lease: entriesOf(image.leases(), writeLease),
    meta: [meta.map(itemOf)],
    [QUOTAS_BUCKET]: entriesOf(users.quotas, writeQuota),
  };
  const names: readonly BucketName[] = users.quotas.length > 0 ? [...BUCKETS, QUOTAS_BUCKET] : BUCKETS;
  return names.map((name) => [name, filled[name] ?? []]);
}

function* entriesOf<T>(items: Iterable<T | undefined>, write: (item: T) => Entry): Entries {
  for (const item of items) {
    yield item === undefined ? [] : [itemOf(write(item))];
  }
}

function* historyOf(image: HistoryImage): Entries {
  const item = new VersionItem();
  for (const list of image.slices()) {
    yield { length: list.length, at: (index) => item.moveTo(list, index) };
  }
  // etcd's tools take the revision from the last entry. After a jump of revisions they write such an empty one themselves.
  if (item.revision < image.revision) {
    yield [itemOf({ key: writeStamp({ revision: image.revision, position: 0, isDeletion: false }), value: EMPTY_BYTES })];
  }
}
