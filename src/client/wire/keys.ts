/** Keys and ranges of keys as etcd's API spells them. */
import { unpooled } from "../../grpc/http2/unpooled.ts";

/** One key, or all keys from `key` up to but excluding `rangeEnd`. */
export type Span = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

/** The lowest key. As `rangeEnd` it means that the range has no end. */
export const FIRST_KEY: Uint8Array = Uint8Array.of(0);

/** All keys that begin with `prefix`. */
export function prefixSpan(prefix: Uint8Array): Required<Span> {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  const rangeEnd = last < 0 ? FIRST_KEY : Uint8Array.from(prefix.subarray(0, last + 1), (byte, at) => (at === last ? byte + 1 : byte));
  return { key: prefix.length === 0 ? FIRST_KEY : prefix, rangeEnd };
}

/** A copy for a watch or a lock, which may keep it for long. */
export function lastingSpan<S extends Span>(span: S): S {
  return { ...span, key: unpooled([span.key]), ...(span.rangeEnd && { rangeEnd: unpooled([span.rangeEnd]) }) };
}

/** The keys from `from` up to `to`. An empty range never keeps its `to`: etcd would read "" as one key and "\0" as all keys. */
export function spanBetween(from: Uint8Array, to: Uint8Array): Required<Span> {
  const key = from.length === 0 ? FIRST_KEY : from;
  return Buffer.compare(key, to) < 0 ? { key, rangeEnd: to } : noKeysAt(key);
}

/** The keys of `span` that a listing shows later than `key`. */
export function spanAfter(span: Required<Span>, key: Uint8Array, isReverse: boolean): Required<Span> {
  const edge = isReverse ? key : Buffer.concat([key, FIRST_KEY]);
  if (contains(span, edge)) {
    return isReverse ? spanBetween(span.key, edge) : { ...span, key: edge };
  }
  const isBelow = Buffer.compare(edge, span.key) < 0;
  return isBelow === isReverse ? noKeysAt(span.key) : span;
}

/** Even an empty range needs the right to read its `key`, so it stays where the user has asked. */
function noKeysAt(key: Uint8Array): Required<Span> {
  const edge = Buffer.compare(key, FIRST_KEY) === 0 ? Uint8Array.of(1) : key;
  return { key: edge, rangeEnd: edge };
}

/** The keys of `span` that a listing shows up to `key`, which lies in it and is included. */
export function spanThrough(span: Required<Span>, key: Uint8Array, isReverse: boolean): Required<Span> {
  return isReverse ? { ...span, key } : { ...span, rangeEnd: Buffer.concat([key, FIRST_KEY]) };
}

/** Whether `key` lies in `span`. */
export function contains({ key: from, rangeEnd }: Required<Span>, key: Uint8Array): boolean {
  return Buffer.compare(from, key) <= 0 && (Buffer.compare(rangeEnd, FIRST_KEY) === 0 || Buffer.compare(key, rangeEnd) < 0);
}

/** A string for use in a Map. It differs for different keys, even if they are not text, and sorts as they do. */
export function idOf(key: Uint8Array): string {
  return asBuffer(key).toString("latin1");
}

/** The same memory with Buffer's methods. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
