/**
 * The format of a snapshot file: a short head, the chunks as they came, a footer with the facts and the place and hash of each chunk, and a
 * tail of fixed size that finds the footer. A file without a good tail is not a snapshot. Layout in docs/internals/storage.md.
 */
import { present } from "../../../base/assert.ts";
import { ByteReader, ByteWriter, MalformedBytes } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { chainHash, type Hash64, hashBytes, ZERO_HASH } from "../../../base/hash64.ts";
import { formatOf, isKnownLevel, levelOfFormat } from "../../../base/levels.ts";
import { crc32 } from "../../../base/native.ts";
import { readHash, readSnapshotMeta, writeHash, writeSnapshotMeta } from "../../../paxos/codec/message-fields.ts";
import { levelOf } from "../../../paxos/terms/configuration.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import type { File, FileSystem } from "../../ports/file.ts";
import { newerFormat } from "../directory/layout.ts";
import { LAYOUT_VERSION, SNAPSHOT_CHUNK_MAX, SNAPSHOT_CHUNKS_MAX } from "../limits.ts";
import { corrupt, failureOf } from "../storage-failure.ts";
import { setU64, viewOf } from "../wal/block.ts";

/** Where a chunk lies in the file. `hash` identifies it; `crc` is much faster to check, and null in earlier formats. */
export type ChunkPlace = { readonly offset: number; readonly bytes: number; readonly hash: Hash64; readonly crc: number | null };

export type SnapshotContent = { readonly meta: SnapshotMeta; readonly chunks: readonly ChunkPlace[] };

const MAGIC = 0x4e53_5953; // "SYSN" in the file
/** The magic, which a file begins and ends with. */
const MARK_BYTES = 4;
const TAIL_BYTES = 32;
/** The SHA-256 that follows the tail in a backup that a client of etcd saved. */
const CHECKSUM_BYTES = 32;
const CHUNK_SEED = 2;
/** The first format whose chunks have a CRC-32. */
const CRC_VERSION = 7;

/** Bytes before the first chunk (format): magic, version, zeros. */
export const SNAPSHOT_HEAD_BYTES = 16;

/** The hash of one chunk. */
export function hashChunk(chunk: Uint8Array): Hash64 {
  return hashBytes(chunk, CHUNK_SEED);
}

/** The place of `chunk` if it is written at byte `offset`. */
export function placeOf(chunk: Uint8Array, offset: number): ChunkPlace {
  return { offset, bytes: chunk.length, hash: hashChunk(chunk), crc: crc32(chunk) };
}

/** `SnapshotMeta.hash`: the chain of the hashes of all chunks in order, from ZERO_HASH on. */
export function hashChunks(hashes: Iterable<Hash64>): Hash64 {
  let hash = ZERO_HASH;
  for (const next of hashes) {
    hash = chainHash(hash, next);
  }
  return hash;
}

/** The first bytes of a file, for people who look at it: recovery relies on the tail. */
export function encodeHead(): Uint8Array {
  return new ByteWriter().u32(MAGIC).u32(LAYOUT_VERSION).u64(0).finish();
}

/** Whether the file bears the mark of a snapshot at either end: else it was never one. */
export async function isMarked(file: File): Promise<boolean> {
  const size = await file.size();
  for (const at of [0, size - MARK_BYTES]) {
    const mark = at < 0 ? new Uint8Array(0) : await file.read(at, MARK_BYTES);
    if (mark.length === MARK_BYTES && new ByteReader(mark).u32() === MAGIC) {
      return true;
    }
  }
  return false;
}

/** Footer and tail of a file whose chunks end at `offset`. */
export function encodeEnd(content: SnapshotContent, offset: number): Uint8Array {
  const writer = new ByteWriter();
  writeSnapshotMeta(writer, content.meta);
  writer.varint(content.chunks.length);
  for (const { offset: at, bytes, hash, crc } of content.chunks) {
    writer.varint(at).varint(bytes);
    writeHash(writer, hash);
    writer.u32(present(crc, "a chunk that was just written has a checksum"));
  }
  const footer = writer.finish().slice();
  const end = new Uint8Array(footer.length + TAIL_BYTES);
  end.set(footer);
  const tail = viewOf(end.subarray(footer.length));
  setU64(tail, 0, offset);
  tail.setUint32(8, footer.length, true);
  tail.setUint32(12, crc32c(footer), true);
  tail.setUint32(16, 0, true);
  tail.setUint32(20, formatOf(levelOf(content.meta.configuration)), true);
  tail.setUint32(24, crc32c(end, footer.length, footer.length + 24), true);
  tail.setUint32(28, MAGIC, true);
  return end;
}

/** Reads footer and tail of the file at `path`. Throws a StorageFailure (corrupt, newer-format), or the disk's error. */
export async function readContent(file: File, path: string): Promise<SnapshotContent> {
  const { tailBytes, size } = await findTail(file);
  if (tailBytes.length < TAIL_BYTES) {
    throw corrupt(path, "too short for a snapshot");
  }
  const tail = new ByteReader(tailBytes);
  const footerAt = viewOf(tailBytes).getUint32(4, true) * 2 ** 32 + tail.u32();
  tail.u32();
  const footerBytes = tail.u32();
  const footerCrc = tail.u32();
  tail.u32();
  const version = tail.u32();
  if (!isTail(tailBytes)) {
    throw corrupt(path, `the tail is damaged (at byte ${size - TAIL_BYTES})`);
  }
  if (!isKnownLevel(levelOfFormat(version))) {
    throw newerFormat(path, version);
  }
  if (footerAt + footerBytes + TAIL_BYTES !== size) {
    throw corrupt(path, "cut off or grown");
  }
  const footer = await file.read(footerAt, footerBytes);
  if (footer.length !== footerBytes || crc32c(footer) !== footerCrc) {
    throw corrupt(path, `the footer is damaged (at byte ${footerAt})`);
  }
  return decodeFooter(footer, path, version);
}

/** The tail, and the size of the file up to the tail's end. A checksum after it is skipped: the chunks and the footer have their own. */
async function findTail(file: File): Promise<{ readonly tailBytes: Uint8Array; readonly size: number }> {
  const size = await file.size();
  const length = Math.min(size, TAIL_BYTES + CHECKSUM_BYTES);
  const end = await file.read(size - length, length);
  const first = end.subarray(0, TAIL_BYTES);
  return end.length === TAIL_BYTES + CHECKSUM_BYTES && isTail(first)
    ? { tailBytes: first, size: size - CHECKSUM_BYTES }
    : { tailBytes: end.subarray(-TAIL_BYTES), size };
}

function isTail(bytes: Uint8Array): boolean {
  const view = viewOf(bytes);
  return view.getUint32(24, true) === crc32c(bytes, 0, 24) && view.getUint32(28, true) === MAGIC;
}

/** One chunk, checked. It may be a view of `room`. */
export async function readPlace(file: File, path: string, place: ChunkPlace, room?: Uint8Array): Promise<Uint8Array> {
  const chunk = await file.read(place.offset, place.bytes, room);
  const isIntact = place.crc === null ? hashChunk(chunk) === place.hash : crc32(chunk) === place.crc;
  if (chunk.length !== place.bytes || !isIntact) {
    throw corrupt(path, `the chunk at byte ${place.offset} is damaged`);
  }
  return chunk;
}

/** The chunks of the snapshot file at `path`, in order, each checked. `roomFor` supplies the memory to read into. */
export async function* chunksOf(fileSystem: FileSystem, path: string, roomFor?: (bytes: number) => Uint8Array): AsyncIterable<Uint8Array> {
  const file = await fileSystem.open(path, { mode: "read", durable: false });
  try {
    for (const place of (await readContent(file, path)).chunks) {
      yield await readPlace(file, path, place, roomFor?.(place.bytes));
    }
  } catch (error) {
    throw failureOf(error, path, "read a snapshot");
  } finally {
    await file.close();
  }
}

/** Whether places and facts agree: count, bytes and the hash of the whole. */
export function isWhole({ meta, chunks }: SnapshotContent): boolean {
  const bytes = chunks.reduce((sum, place) => sum + place.bytes, 0);
  return chunks.length === meta.chunks && bytes === meta.bytes && hashChunks(chunks.map((place) => place.hash)) === meta.hash;
}

function decodeFooter(footer: Uint8Array, path: string, version: number): SnapshotContent {
  try {
    const reader = new ByteReader(footer);
    const meta = readSnapshotMeta(reader);
    const count = reader.varint();
    if (count > SNAPSHOT_CHUNKS_MAX) {
      throw new MalformedBytes(`${count} chunks`);
    }
    const chunks: ChunkPlace[] = [];
    for (let i = 0; i < count; i++) {
      chunks.push({
        offset: reader.varint(),
        bytes: reader.varint(),
        hash: readHash(reader),
        crc: version < CRC_VERSION ? null : reader.u32(),
      });
    }
    reader.end();
    const content = { meta, chunks };
    if (chunks.some((place) => place.bytes > SNAPSHOT_CHUNK_MAX) || !isWhole(content)) {
      throw new MalformedBytes("chunks that do not make up the snapshot");
    }
    return content;
  } catch (error) {
    if (error instanceof MalformedBytes) {
      throw corrupt(path, `the footer cannot be read: ${error.message}`);
    }
    throw error;
  }
}
