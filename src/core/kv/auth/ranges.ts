/** The keys that a set of permissions opens, merged so that one binary search answers for any range. */
import { partitionPoint } from "../../../base/arrays.ts";
import { compareBytes, concatBytes } from "../../../base/bytes.ts";
import { FIRST_KEY, isOpenEnd, OPEN_END, prefixEnd, type RangeEnd } from "../model.ts";
import type { Access, Permission, Role } from "./model.ts";

/** The keys in [key, rangeEnd); OPEN_END for no end. */
export type KeyRange = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

/** Ascending, and with a gap between any two. */
export type Ranges = readonly KeyRange[];

export const ALL_KEYS: Ranges = [{ key: FIRST_KEY, rangeEnd: OPEN_END }];

/** The key right after `key` is `key` and this. */
const ZERO = Uint8Array.of(0);

/** Whether a permission names any key. */
export function isValidRange({ key, rangeEnd }: Permission): boolean {
  return key.length > 0 && (rangeEnd.length === 0 || isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0);
}

/** Whether a range that ends at `end` reaches at least as far as one that ends at `other`. */
function reaches(end: Uint8Array, other: Uint8Array): boolean {
  return isOpenEnd(end) || (!isOpenEnd(other) && compareBytes(end, other) >= 0);
}

/** The keys that one role opens. */
export type RoleRanges = Readonly<Record<Access, Ranges>>;

/** To save memory, a permission stands for its own range where it can, and both kinds of access share their ranges. */
export function rangesOfRole({ permissions }: Role): RoleRanges {
  const ranges = permissions
    // Old versions of etcd stored the empty key for "from the first key on".
    .map((permission) => (permission.key.length === 0 && permission.rangeEnd.length > 0 ? { ...permission, key: FIRST_KEY } : permission))
    .filter(isValidRange)
    .map((permission) =>
      permission.rangeEnd.length === 0 ? { ...permission, rangeEnd: concatBytes([permission.key, ZERO]) } : permission,
    );
  return {
    read: mergeRanges(ranges.filter(({ type }) => type !== "write")),
    write: mergeRanges(ranges.filter(({ type }) => type !== "read")),
  };
}

/** Joins the ranges that overlap or touch. */
export function mergeRanges(ranges: readonly KeyRange[]): Ranges {
  const merged: KeyRange[] = [];
  for (const range of ranges.toSorted((a, b) => compareBytes(a.key, b.key))) {
    const last = merged.at(-1);
    if (last === undefined || !(isOpenEnd(last.rangeEnd) || compareBytes(range.key, last.rangeEnd) <= 0)) {
      merged.push(range);
    } else if (!reaches(last.rangeEnd, range.rangeEnd)) {
      merged[merged.length - 1] = { key: last.key, rangeEnd: range.rangeEnd };
    }
  }
  return merged.slice(); // without the spare room of an array that has grown
}

/** Whether `ranges` hold every key that a request names. One that names none needs `key`, as in etcd. */
export function covers(ranges: Ranges, key: Uint8Array, rangeEnd?: RangeEnd): boolean {
  const first = key.length === 0 ? FIRST_KEY : key;
  const from = partitionPoint(ranges, (range) => compareBytes(range.key, first) <= 0);
  const limit = from === 0 ? undefined : (ranges[from - 1] as KeyRange).rangeEnd;
  if (limit === undefined || !(isOpenEnd(limit) || compareBytes(first, limit) < 0)) {
    return false;
  }
  return rangeEnd === undefined || reaches(limit, rangeEnd);
}

/** Whether `ranges` hold every key that begins with `prefix`. The first two checks spare nearly all prefixes the copy in `prefixEnd`. */
export function coversPrefix(ranges: Ranges, prefix: Uint8Array): boolean {
  return covers(ranges, prefix) && (covers(ranges, prefix, OPEN_END) || covers(ranges, prefix, prefixEnd(prefix)));
}

/** Whether several sets of ranges hold a range between them. Only the ranges that meet it are merged. */
export function coverTogether(sets: readonly Ranges[], wanted: KeyRange): boolean {
  const { key, rangeEnd } = wanted;
  return (
    sets.some((ranges) => covers(ranges, key)) && covers(mergeRanges(sets.flatMap((ranges) => meeting(ranges, wanted))), key, rangeEnd)
  );
}

/** The ranges that may hold a key of `wanted`. */
export function meeting(ranges: Ranges, { key, rangeEnd }: KeyRange): Ranges {
  const from = partitionPoint(ranges, (range) => !isOpenEnd(range.rangeEnd) && compareBytes(range.rangeEnd, key) <= 0);
  const end = partitionPoint(ranges, (range) => isOpenEnd(rangeEnd) || compareBytes(range.key, rangeEnd) < 0);
  return ranges.slice(from, end);
}

/** Of keys in ascending order, the first `most` that lie in `ranges`, and the number of all that do. It searches, and reads few others. */
export function keysWithin(
  ranges: Ranges,
  { length, keyAt }: { readonly length: number; readonly keyAt: (at: number) => Uint8Array },
  most: number,
): { readonly keys: readonly Uint8Array[]; readonly count: number } {
  const countBelow = (bound: Uint8Array): number => partitionPoint({ length }, (_, at) => compareBytes(keyAt(at), bound) < 0);
  const keys: Uint8Array[] = [];
  let count = 0;
  for (const { key, rangeEnd } of ranges) {
    const from = countBelow(key);
    const end = isOpenEnd(rangeEnd) ? length : countBelow(rangeEnd);
    for (let at = from; at < end && keys.length < most; at++) {
      keys.push(keyAt(at));
    }
    count += end - from;
  }
  return { keys, count };
}
