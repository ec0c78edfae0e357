/**
 * The quotas of prefixes, each with the live bytes of its keys. They form a sorted list in which each also knows the nearest one around it,
 * so one binary search finds all that apply to a key. `mvcc.ts` keeps the bytes up to date; `operations/prefix-quota.ts` has the rules.
 */
import { partitionPoint } from "../../../base/arrays.ts";
import { byteString } from "../../../base/byte-string.ts";
import { compareBytes, equalBytes, hasPrefix } from "../../../base/compare-bytes.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import type { KeyIndex } from "../index/key-index.ts";
import { prefixEnd } from "../model.ts";
import type { Budget } from "../operations/budget.ts";
import { HASH_SEED, HashSum, ItemHasher } from "./state-hash.ts";

export type PrefixQuota = { readonly prefix: Uint8Array; readonly limitBytes: number; readonly usedBytes: number };

export type QuotaEntry = {
  readonly prefix: Uint8Array;
  /** That of the prefix, without a visit to it. */
  readonly length: number;
  readonly limitBytes: number;
  usedBytes: number;
  /** By how much the use exceeded the limit when that was set. */
  readonly excessBytes: number;
  /** The entry with the longest prefix that this one's begins with. */
  parent: QuotaEntry | undefined;
};

const hasher = new ItemHasher();

export class PrefixQuotas {
  /** Of prefixes, limits and excesses. The used bytes follow from the keys, so neither the state hash nor a snapshot holds them. */
  readonly sum = new HashSum();
  private readonly entries: QuotaEntry[] = [];
  /** The entries' prefixes as byte strings. A step of the search costs one cache miss in these, and three in an entry. */
  private readonly names: string[] = [];
  private readonly index: KeyIndex;

  constructor(index: KeyIndex) {
    this.index = index;
  }

  /** In the order of their prefixes. The list and its items change with the store. */
  get all(): readonly Readonly<QuotaEntry>[] {
    return this.entries;
  }

  get(prefix: Uint8Array): PrefixQuota | undefined {
    return this.entryAt(this.placeOf(prefix), prefix);
  }

  /** The innermost quota of the key in `bytes[from, end)`. Its parents apply too. */
  find(bytes: Uint8Array, from: number, end: number): QuotaEntry | undefined {
    const { entries, names } = this;
    let low = 0;
    let high = entries.length;
    // The bytes that the key shares with the entries around [low, high). All entries between them share the lesser number.
    let sharedBelow = 0;
    let sharedAbove = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const prefix = names[middle] as string;
      const sharedMax = Math.min(prefix.length, end - from);
      let shared = Math.min(sharedBelow, sharedAbove);
      while (shared < sharedMax && prefix.charCodeAt(shared) === bytes[from + shared]) {
        shared++;
      }
      if (shared < sharedMax ? prefix.charCodeAt(shared) < (bytes[from + shared] as number) : shared === prefix.length) {
        low = middle + 1;
        sharedBelow = shared;
      } else {
        high = middle;
        sharedAbove = shared;
      }
    }
    // Every prefix of the key is also one of the last entry that is not above the key.
    let entry = low === 0 ? undefined : entries[low - 1];
    while (entry !== undefined && entry.length > sharedBelow) {
      entry = entry.parent;
    }
    return entry;
  }

  /** What a quota of `prefix` would count. That takes about a millisecond for a million keys. */
  liveBytesOf(prefix: Uint8Array, budget: Budget = { left: 0 }): number {
    return new IndexCursor(this.index, prefix, prefixEnd(prefix)).liveBytes(budget);
  }

  /** Adds a quota, or changes its limit. Only a snapshot gives `excessBytes`. Returns the work done. */
  set(prefix: Uint8Array, limitBytes: number, excessBytes?: number): number {
    this.remove(prefix);
    const budget = { left: 0 };
    const usedBytes = this.liveBytesOf(prefix, budget);
    const entry = {
      prefix: new Uint8Array(prefix),
      length: prefix.length,
      limitBytes,
      usedBytes,
      excessBytes: excessBytes ?? Math.max(0, usedBytes - limitBytes),
      parent: this.find(prefix, 0, prefix.length),
    };
    const place = this.placeOf(prefix);
    this.moveChildren(place, prefix, { from: entry.parent, to: entry });
    this.entries.splice(place, 0, entry);
    this.names.splice(place, 0, byteString(prefix));
    this.sum.add(hashOf(entry).high, hasher.low, 0);
    return 2 - budget.left;
  }

  remove(prefix: Uint8Array): void {
    const place = this.placeOf(prefix);
    const entry = this.entryAt(place, prefix);
    if (entry !== undefined) {
      this.sum.subtract(hashOf(entry).high, hasher.low, 0);
      this.entries.splice(place, 1);
      this.names.splice(place, 1);
      this.moveChildren(place, prefix, { from: entry, to: entry.parent });
    }
  }

  /** Gives another parent to the entries directly below `prefix`. All entries below it stand together, from `place` on. */
  private moveChildren(place: number, prefix: Uint8Array, parent: Record<"from" | "to", QuotaEntry | undefined>): void {
    for (let entry = this.entries[place]; entry !== undefined && hasPrefix(entry.prefix, prefix); entry = this.entries[++place]) {
      if (entry.parent === parent.from) {
        entry.parent = parent.to;
      }
    }
  }

  private placeOf(prefix: Uint8Array): number {
    return partitionPoint(this.entries, (entry) => compareBytes(entry.prefix, prefix) < 0);
  }

  private entryAt(place: number, prefix: Uint8Array): QuotaEntry | undefined {
    const entry = this.entries[place];
    return entry !== undefined && equalBytes(entry.prefix, prefix) ? entry : undefined;
  }
}

/** Adds `bytes`, which may be negative, to a quota and to those around it. */
export function charge(innermost: QuotaEntry | undefined, bytes: number): void {
  for (let entry = innermost; entry !== undefined; entry = entry.parent) {
    entry.usedBytes += bytes;
  }
}

/** Whether a quota and those around it all have room for `bytes` more. */
export function haveRoomFor(innermost: QuotaEntry | undefined, bytes: number): boolean {
  let entry = innermost;
  while (entry !== undefined && entry.usedBytes + bytes <= entry.limitBytes) {
    entry = entry.parent;
  }
  return entry === undefined;
}

function hashOf({ prefix, limitBytes, excessBytes }: QuotaEntry): ItemHasher {
  return hasher.begin(HASH_SEED.prefixQuota).bytes(prefix).number(limitBytes).number(excessBytes).end();
}
