/**
 * What a command adds to the live bytes, and how far above a quota that may go (PROTOCOL §5.2). The work that makes room needs some room
 * first: a worker takes a lease, announces itself, and renames a job before it deletes it. So such steps may use a reserve.
 * These rules are part of what the log means. They change nothing, and know no particular quota.
 */
import { byteString } from "../../../base/bytes.ts";
import { LEASE_OVERHEAD_BYTES, VERSION_OVERHEAD_BYTES } from "../limits.ts";
import { type DeleteRangeRequest, NO_LEASE, type PutRequest } from "../model.ts";

export type Write = (PutRequest & { readonly kind: "put" }) | (DeleteRangeRequest & { readonly kind: "deleteRange" });

export type Growth = {
  /** The most live bytes that the command adds; negative if it frees some. */
  readonly bytes: number;
  /** The share of the reserve that may be in use after it. */
  readonly reserveShare: number;
};

/** The more a step does to make room, the more it may use. So a flood of one kind cannot stop the kinds below it in this list. */
const RESERVE_SHARES = {
  newData: 0,
  /** A producer may grant one for each put that is then refused, and they stay. */
  longLease: 1 / 4,
  /** A job may leave a large result. But it may also replace itself by a larger one, again and again. */
  moveWithData: 1 / 2,
  shortLease: 3 / 4,
  holderKey: 7 / 8,
  move: 1,
} as const;

/** The reserve's usual share of a quota. */
export const RESERVE_SHARE_OF_QUOTA = 1 / 8;
/** Room for some dozens of workers and their claims. */
const RESERVE_BYTES_MIN = 64 * 1024;
/** The default of etcd's sessions. */
const SHORT_LEASE_SECONDS_MAX = 60;
const HOLDER_VALUE_BYTES_MAX = 256;
/** What a move may add for each key that it deletes, without counting as data. */
const MOVE_BYTES_MAX = 64;
/** The part of that which may go to values: enough for counters. */
const MOVE_VALUE_BYTES_MAX = 8;
const SLASH = 0x2f;

/** The reserve above a quota. It never exceeds the quota itself. */
export function reserveOf(quotaBytes: number): number {
  return Math.max(quotaBytes * RESERVE_SHARE_OF_QUOTA, Math.min(quotaBytes, RESERVE_BYTES_MIN));
}

/** Whether a growth would take the bytes in use beyond a quota, and beyond its share of the reserve. */
export function isBeyond(quotaBytes: number, usedBytes: number, { bytes, reserveShare }: Growth): boolean {
  return bytes > 0 && usedBytes + bytes > quotaBytes + reserveShare * reserveOf(quotaBytes);
}

/** Whether a growth is only that of a move without data, or of a holder's key. */
export function isSmallStep({ reserveShare }: Growth): boolean {
  return reserveShare >= RESERVE_SHARES.holderKey;
}

export function growthOfGrant(ttlSeconds: number): Growth {
  const kind = ttlSeconds <= SHORT_LEASE_SECONDS_MAX ? "shortLease" : "longLease";
  return { bytes: LEASE_OVERHEAD_BYTES, reserveShare: RESERVE_SHARES[kind] };
}

/** The growth by the writes of one command, in their order. `valueLengthOf` tells of the state before it; undefined for an absent key. */
export function growthOfWrites(writes: readonly Write[], valueLengthOf: (key: Uint8Array) => number | undefined): Growth {
  const sum = { bytes: 0, holderBytes: 0, valueBytes: 0, created: 0, deleted: 0 };
  for (const write of lastOfEachKey(writes)) {
    const before = valueLengthOf(write.key);
    const after = write.kind === "deleteRange" ? undefined : write.ignoreValue === true ? before : write.value.length;
    const bytes = weightOf(write.key, after) - weightOf(write.key, before);
    if (write.kind === "put" && isHolderKey(write)) {
      sum.holderBytes += bytes;
    } else {
      sum.bytes += bytes;
      sum.valueBytes += (after ?? 0) - (before ?? 0);
      sum.created += before === undefined && after !== undefined ? 1 : 0;
      sum.deleted += before !== undefined && after === undefined ? 1 : 0;
    }
  }
  const isMove = sum.created <= sum.deleted && (sum.deleted > 0 || sum.bytes <= 0);
  const hasData = sum.bytes > sum.deleted * MOVE_BYTES_MAX || sum.valueBytes > sum.deleted * MOVE_VALUE_BYTES_MAX;
  const share = RESERVE_SHARES[isMove ? (hasData ? "moveWithData" : "move") : "newData"];
  return { bytes: sum.bytes + sum.holderBytes, reserveShare: sum.holderBytes > 0 ? Math.min(share, RESERVE_SHARES.holderKey) : share };
}

/** A key counts once, however often it is deleted. Ranges are left out, because it may take long to find their keys. */
function lastOfEachKey(writes: readonly Write[]): Iterable<Write> {
  const single = writes.filter((write) => write.kind === "put" || write.rangeEnd === undefined);
  return new Map(single.map((write) => [byteString(write.key), write])).values();
}

function weightOf(key: Uint8Array, valueLength: number | undefined): number {
  return valueLength === undefined ? 0 : key.length + valueLength + VERSION_OVERHEAD_BYTES;
}

/** Whether a put is that of a lock, an election or a worker: a small value under a key whose last part is its lease's id in hex. */
function isHolderKey({ key, value, lease = NO_LEASE }: PutRequest): boolean {
  if (lease === NO_LEASE || value.length > HOLDER_VALUE_BYTES_MAX) {
    return false;
  }
  const name = byteString(key.subarray(key.lastIndexOf(SLASH) + 1)).replace(/^0+/, "");
  return name === lease.toString(16) || name === BigInt.asUintN(64, lease).toString(16);
}
