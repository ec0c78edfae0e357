/** The pairs of a reply, as bytes and back. Many pairs never become as many objects: they stay a list, in the store or in those bytes. */
import { ByteReader, type ByteWriter, concatBytes } from "../../../base/bytes.ts";
import { type Found, type Listed, leaseId, newFound, type Pair, type Pin, type ReplyList, revision } from "../model.ts";

/** The most pairs that are copied for one reply, beside the first of each operation. */
export const COPIES_MAX = 1024;

/** Filled anew for each pair. */
const found = newFound();

/** All pairs of a result. Those of a list are lent: each is valid until the next. */
export function* eachPair(copies: readonly Pair[], { list }: Listed): Generator<Pair, void> {
  if (list === undefined) {
    yield* copies;
    return;
  }
  for (let index = 0; index < list.length; index++) {
    list.find(index, found);
    const { bytes, keyFrom, valueFrom, valueEnd, createRevision, modRevision, version, lease } = found;
    yield {
      key: bytes.subarray(keyFrom, valueFrom),
      value: bytes.subarray(valueFrom, valueEnd),
      createRevision: revision(createRevision),
      modRevision: revision(modRevision),
      version,
      lease: leaseId(lease),
    };
  }
}

/** The bytes of keys and values, and `extraBytes` for each pair. */
export function bytesOfPairs(copies: readonly Pair[], { list }: Listed, extraBytes: number): number {
  return list === undefined
    ? copies.reduce((sum, { key, value }) => sum + key.length + value.length + extraBytes, 0)
    : list.pairBytes + list.length * extraBytes;
}

export function writePairs(writer: ByteWriter, copies: readonly Pair[], listed: Listed): void {
  writer.varint(listed.list?.length ?? copies.length);
  for (const pair of listed.list === undefined ? copies : eachPair(copies, listed)) {
    writer.bytes(pair.key).bytes(pair.value);
    writer.varint(pair.createRevision).varint(pair.modRevision).varint(pair.version).big64(pair.lease);
  }
}

/** A list keeps the bytes of `reader`, so they must not change. */
export function readPairs(reader: ByteReader): { readonly copies: readonly Pair[] } & Listed {
  const copies: Pair[] = [];
  const length = reader.varint();
  if (length > COPIES_MAX) {
    return { copies, list: new EncodedPairs(reader, length) };
  }
  while (copies.length < length) {
    const pair = lendPair(reader);
    copies.push({ ...pair, key: pair.key.slice(), value: pair.value.slice() });
  }
  return { copies };
}

function lendPair(reader: ByteReader): Pair {
  const key = reader.bytes();
  const value = reader.bytes();
  const createRevision = revision(reader.varint());
  const modRevision = revision(reader.varint());
  return { key, value, createRevision, modRevision, version: reader.varint(), lease: leaseId(reader.big64()) };
}

class EncodedPairs implements ReplyList {
  readonly length: number;
  readonly memoryBytes: number;
  readonly pairBytes: number = 0;
  private readonly source: Uint8Array;
  private readonly offsets: Uint32Array;

  constructor(reader: ByteReader, length: number) {
    this.length = length;
    this.source = reader.input;
    this.offsets = new Uint32Array(Math.min(length, reader.remaining));
    for (let index = 0; index < length; index++) {
      this.offsets[index] = reader.position;
      const { key, value } = lendPair(reader);
      this.pairBytes += key.length + value.length;
    }
    this.memoryBytes = this.offsets.byteLength + reader.position - (this.offsets[0] ?? 0);
  }

  find(index: number, out: Found): boolean {
    const { key, value, ...numbers } = lendPair(new ByteReader(this.source.subarray(this.offsets[index])));
    const bytes = concatBytes([key, value]);
    Object.assign(out, numbers, { bytes, keyFrom: 0, valueFrom: key.length, valueEnd: bytes.length });
    return true;
  }

  pin(): Pin {
    return { reader: undefined, release: () => {} };
  }
}
