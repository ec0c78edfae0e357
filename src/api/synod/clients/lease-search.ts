/** One page of a search through the leases, in the order of their grants, made in slices. */

import { Pattern } from "../../../base/pattern.ts";
import { SHORT_SLICE_UNITS } from "../../../base/slices.ts";
import { utf8Decode } from "../../../base/utf8.ts";
import type { KvStore } from "../../../core/kv/kv-store.ts";
import type { Lease, LeaseImage } from "../../../core/kv/leases/lease-table.ts";
import { newFound } from "../../../core/kv/model.ts";
import { beginningHas, keysOf, lockPrefixOf, SEARCHED_KEYS_MAX } from "./lease-keys.ts";

const FOUND_MAX = 100;
/** The work of one call: about 25 ms, which a page may ask for every second. A lease with one short key takes two units. */
const UNITS_MAX = 10_000;
const BYTES_A_UNIT = 128;
/** A shorter part is in too many ids by chance. */
const ID_PART_DIGITS_MIN = 6;
const ID_DIGITS = 16;

export type SearchedStore = Pick<KvStore, "leases" | "openLeaseKeys" | "find">;

export class LeaseSearch {
  readonly found: bigint[] = [];
  /** The lease at which the next page begins; 0 after the last. */
  next = 0n;
  hasUnreadKeys = false;
  private readonly store: SearchedStore;
  private readonly image: LeaseImage;
  private readonly pattern: Pattern;
  private readonly isId: (id: bigint) => boolean;
  private readonly pair = newFound();
  private units = 0;

  /** Without `from`, it begins at the oldest lease. Close it. */
  constructor(store: SearchedStore, text: Uint8Array, from: Lease | undefined) {
    this.store = store;
    this.image = store.leases.openImage(from);
    this.pattern = new Pattern(text);
    this.isId = idTestOf(utf8Decode(text) ?? "");
  }

  /** True once the page is complete. */
  step(): boolean {
    const sliceEnd = this.units + SHORT_SLICE_UNITS;
    while (!this.image.done && this.units++ < sliceEnd) {
      const lease = this.image.next();
      if (lease === undefined || this.store.leases.get(lease.id) !== lease) {
        continue;
      }
      if (this.units > UNITS_MAX || this.found.length === FOUND_MAX) {
        this.next = lease.id;
        return true;
      }
      if (this.isId(lease.id) || (lease.keyCount > 0 && this.hasKey(lease))) {
        this.found.push(lease.id);
      }
    }
    return this.image.done;
  }

  close(): void {
    this.image.close();
  }

  private hasKey(lease: Lease): boolean {
    const keys = keysOf(this.store, lease, SEARCHED_KEYS_MAX);
    this.units += keys.reduce((sum, key) => sum + 1 + Math.floor(key.length / BYTES_A_UNIT), 0);
    const isFound = keys.some((key) => beginningHas(key, this.pattern) || this.isCandidate(key, lease));
    this.hasUnreadKeys ||= !isFound && keys.length < lease.keyCount;
    return isFound;
  }

  /** The value of a claim in an election is the candidate's name. */
  private isCandidate(key: Uint8Array, { id }: Lease): boolean {
    const { pair } = this;
    if (lockPrefixOf(key, id) === undefined || !this.store.find(key, pair)) {
      return false;
    }
    this.units++;
    return beginningHas(pair.bytes.subarray(pair.valueFrom, pair.valueEnd), this.pattern);
  }
}

/** Tools print an id in hex, some with leading zeros, and JSON has it in decimal. */
function idTestOf(text: string): (id: bigint) => boolean {
  const hex = /^(?:0x)?([\da-f]{1,16})$/.exec(text.toLowerCase())?.[1];
  const decimal = /^-?\d{1,19}$/.test(text) ? BigInt(text) : undefined;
  if (hex === undefined) {
    return (id) => id === decimal;
  }
  const wanted = hex.length < ID_PART_DIGITS_MIN ? hex.padStart(ID_DIGITS, "0") : hex;
  return (id) => id === decimal || BigInt.asUintN(64, id).toString(16).padStart(ID_DIGITS, "0").includes(wanted);
}
