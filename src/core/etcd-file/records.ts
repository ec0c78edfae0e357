/**
 * What etcd keeps in its buckets, in both directions (docs/internals/storage.md §3). Numbers in keys are big-endian. Readers throw
 * MalformedBytes.
 */
import { MalformedBytes } from "../../base/bytes.ts";
import { FENCE_ID } from "../../base/fence.ts";
import type { FieldWriter } from "../../base/field-writer.ts";
import { utf8Decode, utf8Encode } from "../../base/utf8.ts";
import type { Account, Permission, Role } from "../kv/auth/model.ts";
import type { PortableLease, QuotaLimit } from "../kv/kv-store.ts";
import { LEASE_TTL_SECONDS_MAX, PREFIX_BYTES_MAX } from "../kv/limits.ts";
import { EMPTY_REVISION, leaseId, newFound, type Pair, type PairList, revision } from "../kv/model.ts";
import { pairBytes, writePairFields } from "../kv/pair-fields.ts";
import type { Entry } from "./bolt-format.ts";
import type { LeafEntry } from "./bolt-reader.ts";
import type { Item } from "./bolt-writer.ts";
import { encodeFields, Fields } from "./fields.ts";

/** In ascending order. */
export const BUCKETS = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "key",
  "lease",
  "members",
  "members_removed",
  "meta",
] as const;
/** Synod's own bucket, which sorts after those. A file has it only if there are quotas of prefixes. etcd carries it along unread. */
export const QUOTAS_BUCKET = "synodQuotas";
export type BucketName = (typeof BUCKETS)[number] | typeof QUOTAS_BUCKET;

/** Keys of the bucket `meta`, in ascending order: the last compaction that was finished, and the last that was begun. */
export const COMPACTION_MARKS = ["finishedCompactRev", "scheduledCompactRev"] as const;
/** Keys of the bucket `auth`. */
export const AUTH_ENABLED = "authEnabled";
export const AUTH_REVISION = "authRevision";

/** A key of the bucket `key`: the revision, `_`, the position among its writes, and `t` after a deletion. */
export type Stamp = { readonly revision: number; readonly position: number; readonly isDeletion: boolean };

const STAMP_BYTES = 17;
const SEPARATOR = 0x5f;
const DELETION = 0x74;
/** By their numbers in etcd. */
const PERMISSION_TYPES = ["read", "write", "readwrite"] as const;
const ALARM_CORRUPT = 2n;

export function writeStamp(stamp: Stamp): Uint8Array {
  return putStamp(new Uint8Array(STAMP_BYTES + Number(stamp.isDeletion)), 0, stamp);
}

function putStamp(bytes: Uint8Array, from: number, { revision, position, isDeletion }: Stamp): Uint8Array {
  putNumber(bytes, from, revision);
  bytes[from + 8] = SEPARATOR;
  putNumber(bytes, from + 9, position);
  if (isDeletion) {
    bytes[from + STAMP_BYTES] = DELETION;
  }
  return bytes;
}

export function readStamp(bytes: Uint8Array, from = 0, end = bytes.length): Stamp {
  const isDeletion = end - from > STAMP_BYTES && bytes[from + STAMP_BYTES] === DELETION;
  if (end - from !== STAMP_BYTES + Number(isDeletion) || bytes[from + 8] !== SEPARATOR) {
    throw new MalformedBytes("a revision has a wrong form");
  }
  return { revision: readNumber(bytes, from), position: readNumber(bytes, from + 9), isDeletion };
}

export function writeNumber(value: number): Uint8Array {
  return putNumber(new Uint8Array(8), 0, value);
}

function putNumber(bytes: Uint8Array, from: number, value: number): Uint8Array {
  const high = Math.floor(value / 2 ** 32);
  for (let at = 0; at < 4; at++) {
    const shift = 24 - 8 * at;
    bytes[from + at] = high >>> shift;
    bytes[from + 4 + at] = value >>> shift;
  }
  return bytes;
}

/** Inexact above 2^53. */
export function readNumber(bytes: Uint8Array, from = 0): number {
  if (bytes.length < from + 8) {
    throw new MalformedBytes("a number is cut short");
  }
  let value = 0;
  for (let at = from; at < from + 8; at++) {
    value = value * 256 + (bytes[at] as number);
  }
  return value;
}

/** A deletion has version 0, and holds only its key. */
export function writeVersion(pair: Pair): Uint8Array {
  const { key, createRevision, modRevision, version, value, lease } = pair;
  return encodeFields(version === 0 ? [key] : [key, createRevision, modRevision, version, value, lease]);
}

/** The entry of one version after another, in their order. It is written from the store's own bytes, as `writeVersion` would. */
export class VersionItem implements Item, Stamp {
  revision: number = EMPTY_REVISION;
  position = -1;
  isDeletion = false;
  keyBytes = 0;
  valueBytes = 0;
  private readonly found = newFound();

  moveTo(list: PairList, index: number): this {
    const { found } = this;
    list.find(index, found);
    this.position = found.modRevision === this.revision ? this.position + 1 : 0;
    this.revision = found.modRevision;
    this.isDeletion = found.version === 0;
    if (this.isDeletion) {
      found.modRevision = 0;
    }
    this.keyBytes = STAMP_BYTES + Number(this.isDeletion);
    this.valueBytes = pairBytes(found);
    return this;
  }

  write(writer: FieldWriter): void {
    putStamp(writer.bytes, writer.at, this);
    writer.at += this.keyBytes;
    writePairFields(writer, this.found);
  }
}

/** Key and value are views of the entry. The key is empty in an entry that only holds the revision. */
export function readVersion(stamp: Stamp, { bytes, end, valueEnd }: LeafEntry): Pair {
  const fields = new Fields(bytes, end, valueEnd);
  const pair = {
    key: fields.bytes(1),
    createRevision: revision(fields.upTo(2, stamp.revision, "the creation of a key")),
    modRevision: revision(stamp.revision),
    version: fields.upTo(4, Number.MAX_SAFE_INTEGER, "the version of a key"),
    value: fields.bytes(5),
    lease: leaseId(fields.int64(6)),
  };
  const isSound =
    stamp.isDeletion || pair.key.length === 0
      ? pair.version === 0 && pair.createRevision === 0 && pair.value.length === 0 && pair.lease === 0n
      : pair.version > 0 && pair.createRevision > 0 && fields.upTo(3, stamp.revision, "the revision of a key") === stamp.revision;
  if (!isSound) {
    throw new MalformedBytes(`a write of revision ${stamp.revision} contradicts itself`);
  }
  return pair;
}

/** The third field is RemainingTTL. To etcd, 0 there means the full time. */
export function writeLease({ id, ttlSeconds, secondsPassed }: PortableLease): Entry {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  return { key, value: encodeFields([id, ttlSeconds, secondsPassed > 0 ? Math.max(1, ttlSeconds - secondsPassed) : 0]) };
}

export function readLease({ key, value }: Entry): PortableLease {
  const fields = new Fields(value);
  const id = leaseId(fields.int64(1));
  if (id === 0n || key.length !== 8 || new DataView(key.buffer, key.byteOffset).getBigInt64(0) !== id) {
    throw new MalformedBytes(`lease ${id} is filed under another id`);
  }
  const ttlSeconds = fields.upTo(2, LEASE_TTL_SECONDS_MAX, "the time to live of a lease");
  const secondsLeft = Number(fields.int64(3));
  return { id, ttlSeconds, secondsPassed: secondsLeft > 0 ? Math.max(0, ttlSeconds - secondsLeft) : 0 };
}

export function writeUser({ name, passwordHash, roles, noPassword }: Account): Entry {
  const key = utf8Encode(name);
  return { key, value: encodeFields([key, passwordHash, roles.map(utf8Encode), [encodeFields([Number(noPassword)])]]) };
}

export function readUser({ key, value }: Entry): Account {
  const fields = new Fields(value);
  const noPassword = new Fields(fields.bytes(4)).int64(1) !== 0n;
  return { name: nameOf(key), passwordHash: Uint8Array.from(fields.bytes(2)), noPassword, roles: fields.repeated(3).map(nameOf) };
}

export function writeRole({ name, permissions }: Role): Entry {
  const key = utf8Encode(name);
  const granted = permissions.map((one) => encodeFields([PERMISSION_TYPES.indexOf(one.type), one.key, one.rangeEnd]));
  return { key, value: encodeFields([key, granted]) };
}

export function readRole({ key, value }: Entry): Role {
  return { name: nameOf(key), permissions: new Fields(value).repeated(2).map(readPermission) };
}

function readPermission(bytes: Uint8Array): Permission {
  const fields = new Fields(bytes);
  const type = PERMISSION_TYPES[fields.upTo(1, PERMISSION_TYPES.length - 1, "the type of a permission")] as Permission["type"];
  return { type, key: Uint8Array.from(fields.bytes(2)), rangeEnd: Uint8Array.from(fields.bytes(3)) };
}

export function writeQuota({ prefix, limitBytes }: QuotaLimit): Entry {
  return { key: prefix, value: encodeFields([limitBytes]) };
}

export function readQuota({ key, value }: Entry): QuotaLimit {
  if (key.length === 0 || key.length > PREFIX_BYTES_MAX) {
    throw new MalformedBytes(`a quota's prefix has ${key.length} bytes`);
  }
  return { prefix: Uint8Array.from(key), limitBytes: new Fields(value).upTo(1, Number.MAX_SAFE_INTEGER, "a quota") };
}

export function readAlarm({ key }: Entry): "fence" | "corrupt" | "other" {
  const fields = new Fields(key);
  if (fields.int64(2) !== ALARM_CORRUPT) {
    return "other";
  }
  return fields.int64(1) === FENCE_ID ? "fence" : "corrupt";
}

/** The file is whole, but holds what Synod cannot. */
export class EtcdFileRefused extends Error {
  override readonly name = "EtcdFileRefused";
  readonly remedy: string;

  constructor(finding: string, remedy: string) {
    super(finding);
    this.remedy = remedy;
  }
}

function nameOf(bytes: Uint8Array): string {
  const name = utf8Decode(bytes);
  if (name === undefined) {
    throw new EtcdFileRefused(
      "the name of a user or a role is not UTF-8",
      "Add it to etcd under another name, delete it, and save a new snapshot.",
    );
  }
  return name;
}
