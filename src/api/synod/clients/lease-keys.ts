/** The keys of one lease, as far as a list or a search reads them in one slice. */
import { equalBytes } from "../../../base/bytes.ts";
import type { Pattern } from "../../../base/pattern.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import type { KvStore } from "../../../core/kv/kv-store.ts";
import type { Lease } from "../../../core/kv/leases/lease-table.ts";

/** A search reads no more of one lease's keys. */
export const SEARCHED_KEYS_MAX = 100;
/** A key may take a megabyte. No further one is read after this many bytes. */
const KEY_BYTES_MAX = 64 * 1024;
/** A search reads this much of a key, a value or an address. */
const SEARCHED_BYTES_MAX = 1024;
const SLASH = 0x2f;

/** Copies of at most `most` keys. */
export function keysOf(store: Pick<KvStore, "openLeaseKeys">, lease: Lease, most: number): readonly Uint8Array[] {
  const scan = store.openLeaseKeys(lease, most);
  const keys: Uint8Array[] = [];
  let bytes = 0;
  for (let key = scan.next(); key !== undefined && bytes < KEY_BYTES_MAX; key = scan.next()) {
    keys.push(key);
    bytes += key.length;
  }
  scan.close();
  return keys;
}

export function beginningHas(bytes: Uint8Array, pattern: Pattern): boolean {
  return pattern.isIn(bytes, 0, Math.min(bytes.length, SEARCHED_BYTES_MAX));
}

/** `NAME/` of the key `NAME/LEASE`; undefined for another key. */
export function lockPrefixOf(key: Uint8Array, lease: bigint): Uint8Array | undefined {
  const hex = BigInt.asUintN(64, lease).toString(16);
  const at = key.length - hex.length;
  return at > 1 && key[at - 1] === SLASH && equalBytes(utf8Encode(hex), key.subarray(at)) ? key.slice(0, at) : undefined;
}
