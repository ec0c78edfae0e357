/**
 * The layout of a bbolt database, for the writer and the reader alike (docs/internals/storage.md §3). It is an array of pages: two meta
 * pages, a B+ tree of bucket names, and a B+ tree for each bucket. Only the meta pages have a checksum. Numbers are little-endian.
 */

/** Page number u64, kind u16, count of elements u16, further pages u32. */
export const PAGE_HEAD_BYTES = 16;
export const PAGE_KIND = { branch: 1, leaf: 2, meta: 4 } as const;
/**
 * In a branch: offset u32, key length u32, child page u64. In a leaf: flags, offset, key length, value length, u32 each.
 * The offset counts from the element to its key, and the value follows the key.
 */
export const ELEMENT_BYTES = 16;
/** In a leaf's element: the value is a bucket. */
export const BUCKET_FLAG = 1;
/** Root page u64, sequence u64. With root page 0, the bucket's only leaf follows. */
export const BUCKET_HEAD_BYTES = 16;

export const MAGIC = 0xed0cdaed;
export const VERSION = 2;
export const META_PAGES = 2;
/** Magic, version, page size, flags (u32 each); the root bucket; page of the free list, pages in all, transaction (u64 each). */
export const META_FIELDS_BYTES = 56;
/** In place of the free list's page: there is none, and bbolt finds the free pages itself. */
export const NO_FREE_LIST = -1n;

/** A key and its value in a bucket. */
export type Entry = { readonly key: Uint8Array; readonly value: Uint8Array };

/** FNV-1a of 64 bits. It follows the fields of a meta page. */
export function metaChecksum(fields: Uint8Array): bigint {
  return fields.reduce((hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n), 0xcbf2_9ce4_8422_2325n);
}
