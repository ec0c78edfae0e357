/**
 * One page of a long walk over the keys, made in slices. The keys looked at are bounded as well as the entries found, so each page says
 * where the next one begins. The subclass defines the entries.
 */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { Ranges } from "../../../core/kv/auth/ranges.ts";
import type { KeyWalk, KvStore } from "../../../core/kv/kv-store.ts";
import type { KeyEntry } from "../../gen/keyspace_pb.ts";
import { walkWithin } from "./walk-within.ts";

/** An entry of an answer. */
export type Entry = Omit<KeyEntry, "$typeName" | "$unknown">;

/** Bytes of keys looked at in one slice: a fraction of a millisecond. */
const SLICE_BYTES = 50_000;
/** The cost of reaching a key, in bytes, besides its length. */
const KEY_BYTES = 100;
/** Keys looked at for one page: about a tenth of a second of work in all. */
const PAGE_KEYS_MAX = 300_000;
/** This many entries are encoded, and made JSON, in a few milliseconds. */
export const ENTRIES_MAX = 500;
/** Names on one page. A key may have 64 KiB. */
const NAME_BYTES_MAX = 256 * 1024;

export type PageOptions = {
  readonly store: KvStore;
  /** No other key is looked at: counts and `next` would reveal it. */
  readonly readable: Ranges;
  readonly from: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** 0: ENTRIES_MAX. */
  readonly limit: number;
  readonly withDeleted: boolean;
};

export abstract class KeyPage {
  readonly entries: Entry[] = [];
  /** Where the next page begins; empty while this is the last. */
  next: Uint8Array = EMPTY_BYTES;
  /** Keys looked at. */
  searched = 0;
  protected readonly options: PageOptions;
  private readonly limit: number;
  private walk: KeyWalk;
  private nameBytes = 0;

  constructor(options: PageOptions) {
    const { store, readable, from, rangeEnd, limit } = options;
    this.options = options;
    this.limit = limit === 0 ? ENTRIES_MAX : Math.min(limit, ENTRIES_MAX);
    this.walk = walkWithin(store, readable, { key: from, rangeEnd });
  }

  /** One slice; true when the page is complete. */
  step(): boolean {
    for (let left = SLICE_BYTES; left > 0; left -= KEY_BYTES + this.walk.keyLength) {
      const isAtEnd = !this.walk.next();
      if (isAtEnd || !this.take(this.walk)) {
        this.next = isAtEnd ? EMPTY_BYTES : keyOf(this.walk);
        this.finish();
        return true;
      }
      this.searched++;
    }
    this.walk.park();
    return false;
  }

  /** Looks at a key; false where it belongs to the next page. */
  protected abstract take(walk: KeyWalk): boolean;

  /** After the last key. */
  protected finish(): void {}

  /** No further entry may begin. */
  protected get isFull(): boolean {
    return this.entries.length >= this.limit || this.searched >= PAGE_KEYS_MAX || this.nameBytes >= NAME_BYTES_MAX;
  }

  /** Whether the caller wants to see the key at hand. */
  protected isWanted({ state }: KeyWalk): boolean {
    return state === "exists" || (state === "deleted" && this.options.withDeleted);
  }

  protected add(entry: Entry): void {
    this.entries.push(entry);
    this.nameBytes += entry.name.length;
  }

  /** Goes on at `key`, and leaves out what is before it. */
  protected skipTo(key: Uint8Array): void {
    const { store, readable, rangeEnd } = this.options;
    this.walk = walkWithin(store, readable, { key, rangeEnd });
  }
}

/** A copy of the key at hand, from its byte `skip` on. */
export function keyOf({ bytes, keyFrom, keyLength }: KeyWalk, skip = 0): Uint8Array {
  return bytes.slice(keyFrom + skip, keyFrom + keyLength);
}

/** The entry of a key by itself. */
export function entryOf(walk: KeyWalk, name: Uint8Array): Entry {
  const { valueLength, revision, lease, state } = walk;
  return {
    name,
    keys: 0n,
    atLeast: false,
    valueBytes: BigInt(valueLength),
    revision: BigInt(revision),
    lease,
    deleted: state === "deleted",
  };
}
