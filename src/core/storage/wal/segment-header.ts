/**
 * The header of a segment. It holds our identity, our promise and the start of the log, so that the newest segment alone tells them
 * (PROTOCOL §6). It also says where the previous segment ended, so that a tail cut off by one recovery does not look like damage to the
 * next. The layout is in docs/internals/storage.md; magic, version, length and checksum keep their positions in every later format.
 */
import { assert } from "../../../base/assert.ts";
import { ByteReader, ByteWriter, MalformedBytes } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import {
  readClusterId,
  readDiskId,
  readHash,
  readSnapshotMeta,
  writeDiskId,
  writeHash,
  writeSnapshotMeta,
} from "../../../paxos/codec/message-fields.ts";
import { readCause, writeCause } from "../../../paxos/codec/record-codec.ts";
import { ballot } from "../../../paxos/terms/ballot.ts";
import { readConfiguration, writeConfiguration } from "../../../paxos/terms/configuration.ts";
import { replicaId, SLOT_ZERO, slot } from "../../../paxos/terms/ids.ts";
import { type Durable, emptyDurable } from "../../../paxos/terms/record.ts";
import { FORMAT_VERSION, LAYOUT_VERSION, SEGMENT_HEADER_MAX } from "../limits.ts";
import { alignUp, viewOf } from "./block.ts";

const MAGIC = Uint8Array.from([0x53, 0x59, 0x4e, 0x4f, 0x44, 0x57, 0x41, 0x4c]); // "SYNODWAL"
const LENGTH_AT = 12;
const CRC_AT = 16;
const CRC_END = 20;
/** Headers of earlier formats end before the mark of a quarantine. */
const QUARANTINE_VERSION = 2;
/** Headers of earlier formats end before the number of the start and the cause of a quarantine. */
const START_VERSION = 4;

export type SegmentHeader = {
  /** The format of the segment. */
  readonly version: number;
  /** Rises by one with every segment begun, whatever file it is in. */
  readonly generation: number;
  readonly salt: number;
  /** The file is never shorter than this. */
  readonly segmentBytes: number;
  readonly firstLsn: number;
  /** Where the content of the segment of the generation before ends, a block boundary; 0 in the first segment. */
  readonly previousEnd: number;
  /** Segments of lower generations were not needed when this one began. */
  readonly oldestLive: number;
  /** The durable state when it began, without entries. */
  readonly base: Durable;
  /** Bytes of the header, padding included: where the first batch begins. */
  readonly bytes: number;
};

/** The header as it stands in the file, padded to whole blocks. The entries of `base` are left out. */
export function encodeSegmentHeader(header: Omit<SegmentHeader, "bytes" | "version">): Uint8Array {
  const { base } = header;
  const writer = new ByteWriter().raw(MAGIC).u32(LAYOUT_VERSION).u32(0).u32(0).u32(header.salt);
  writer.u64(header.generation).u64(header.segmentBytes).u64(header.firstLsn).u64(header.previousEnd).u64(header.oldestLive);
  writer.big64(base.clusterId).u64(base.lineage.number).big64(base.lineage.random).u64(base.replica);
  writeDiskId(writer, base.diskId);
  writer.u64(base.boot).u64(base.promised.round).u64(base.promised.replica).u64(base.hint).u64(0).u64(base.trimmed);
  writeHash(writer, base.trimmedChain);
  writer.boolean(base.trimmedConfiguration !== null);
  if (base.trimmedConfiguration !== null) {
    writeConfiguration(writer, base.trimmedConfiguration);
  }
  writer.boolean(base.snapshot !== null);
  if (base.snapshot !== null) {
    writeSnapshotMeta(writer, base.snapshot);
  }
  writer.u64(base.quarantinedAt).u32(base.start);
  writeCause(writer, base.quarantineCause);
  const content = writer.finish();
  assert(content.length <= SEGMENT_HEADER_MAX, "a segment header stays below SEGMENT_HEADER_MAX");
  const padded = new Uint8Array(alignUp(content.length));
  padded.set(content);
  const view = viewOf(padded);
  view.setUint32(LENGTH_AT, content.length, true);
  view.setUint32(CRC_AT, checksum(padded, content.length), true);
  return padded;
}

/** Decodes the start of a file. Returns the header, just the version if the format is newer, or null if it is not a header. */
export function decodeSegmentHeader(bytes: Uint8Array): SegmentHeader | { readonly newerVersion: number } | null {
  if (bytes.length < CRC_END || MAGIC.some((byte, i) => bytes[i] !== byte)) {
    return null;
  }
  const view = viewOf(bytes);
  const length = view.getUint32(LENGTH_AT, true);
  if (length > SEGMENT_HEADER_MAX || length > bytes.length || view.getUint32(CRC_AT, true) !== checksum(bytes, length)) {
    return null;
  }
  const version = view.getUint32(8, true);
  if (version > FORMAT_VERSION) {
    return { newerVersion: version };
  }
  return readFields(new ByteReader(bytes.subarray(CRC_END, length)), { length, version });
}

function readFields(reader: ByteReader, { length, version }: { readonly length: number; readonly version: number }): SegmentHeader | null {
  try {
    const salt = reader.u32();
    const generation = reader.u64();
    const segmentBytes = reader.u64();
    const firstLsn = reader.u64();
    const previousEnd = reader.u64();
    const oldestLive = reader.u64();
    const base = readBase(reader, version);
    reader.end();
    return { version, generation, salt, segmentBytes, firstLsn, previousEnd, oldestLive, base, bytes: alignUp(length) };
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return null;
    }
    throw error;
  }
}

function readBase(reader: ByteReader, version: number): Durable {
  const clusterId = readClusterId(reader);
  const lineage = { number: reader.u64(), random: reader.big64() };
  const replica = replicaId(reader.u64());
  const head = {
    ...emptyDurable(readDiskId(reader)),
    clusterId,
    lineage,
    replica,
    boot: reader.u64(),
    promised: ballot(reader.u64(), reader.u64()),
    hint: slot(reader.u64()),
  };
  reader.u64(); // reserved, always 0
  return {
    ...head,
    trimmed: slot(reader.u64()),
    trimmedChain: readHash(reader),
    trimmedConfiguration: reader.boolean() ? readConfiguration(reader) : null,
    snapshot: reader.boolean() ? readSnapshotMeta(reader) : null,
    quarantinedAt: version < QUARANTINE_VERSION ? SLOT_ZERO : slot(reader.u64()),
    start: version < START_VERSION ? 0 : reader.u32(),
    quarantineCause: version < START_VERSION ? "state" : readCause(reader),
  };
}

/** Over all of the header but the checksum itself. */
function checksum(bytes: Uint8Array, length: number): number {
  return crc32c(bytes, CRC_END, length, crc32c(bytes, 0, CRC_AT));
}
