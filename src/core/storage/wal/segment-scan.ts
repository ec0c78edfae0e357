/**
 * Reads one segment batch by batch, until it ends, is torn, or is damaged (PROTOCOL §6).
 * A batch is written only after the previous one is on disk, so valid data after a bad batch proves damage rather than a torn write.
 * Must never change the file, and only `soundBatches` may return a batch that follows a bad one.
 */

import { concatBytes } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { isUnreadable } from "../../../base/errors.ts";
import { crc32 } from "../../../base/native.ts";
import type { File } from "../../ports/file.ts";
import { BLOCK_BYTES, COMMIT_BYTES_MAX, READ_WINDOW_BYTES } from "../limits.ts";
import { BATCH_HEADER_BYTES, type BatchHeader, decodeBatchHeader } from "./batch-header.ts";
import { alignUp } from "./block.ts";
import type { SegmentHeader } from "./segment-header.ts";

/** Bodies of earlier formats have a CRC-32C. */
const CRC32_VERSION = 3;

/** A batch whose checksums hold. */
export type ScannedBatch = { readonly position: number; readonly header: BatchHeader; readonly body: Uint8Array };

/** A damaged position. `header` is the batch's header if only its body is bad, and null if the content is unknown. */
export type Damage = { readonly position: number; readonly header: BatchHeader | null };

export type SegmentScan = {
  /** Without the seals. */
  readonly batches: readonly ScannedBatch[];
  /** Where the content ends, a block boundary. */
  readonly end: number;
  /** lsn of the last batch or seal; firstLsn - 1 where there is none. */
  readonly lastLsn: number;
  /** As the last batch or seal states it, else as the segment header does. */
  readonly oldestLive: number;
  /** Where the last item ends, without padding. */
  readonly previousEnd: number;
  /** The newest segment only: it ends with the mark of a later segment. */
  readonly continued: boolean;
  /** The last batch or seal, without padding. It is null if the segment holds only its header. */
  readonly lastItem: { readonly position: number; readonly bytes: Uint8Array } | null;
  /** The damaged positions that valid data follows; normally empty. */
  readonly damage: readonly Damage[];
};

/** The end of a segment, as the next segment's header states it. The newest segment has none. */
export type KnownEnd = { readonly end: number; readonly lastLsn: number };

/** Reads a file front to back in windows, so that a small batch costs no read of its own. */
export class WindowReader {
  private readonly file: Pick<File, "read">;
  private readonly windowBytes: number;
  private window: Uint8Array = new Uint8Array(0);
  private from = 0;
  private room: Uint8Array | undefined;

  /** `room` takes the first window. */
  constructor(file: Pick<File, "read">, windowBytes = READ_WINDOW_BYTES, room?: Uint8Array) {
    this.room = room;
    this.windowBytes = windowBytes;
    this.file = file;
  }

  /** A view of `length` bytes from `position`; shorter where the file ends. */
  async view(position: number, length: number): Promise<Uint8Array> {
    const offset = position - this.from;
    if (offset < 0 || offset + length > this.window.length) {
      this.window = await this.file.read(position, Math.max(length, this.windowBytes), this.room);
      this.room = undefined;
      this.from = position;
      return this.window.subarray(0, length);
    }
    return this.window.subarray(offset, offset + length);
  }
}

type Cursor = { position: number; previousEnd: number; lsn: number; oldestLive: number };

/** Scans the segment of `file`, whose header was read before. The bodies may be views of `room`, which holds `known.end` bytes. */
export async function scanSegment(file: File, segment: SegmentHeader, known: KnownEnd | null, room?: Uint8Array): Promise<SegmentScan> {
  const reader = new WindowReader(file, known?.end, room);
  const batches: ScannedBatch[] = [];
  const damage: Damage[] = [];
  const cursor: Cursor = {
    position: segment.bytes,
    previousEnd: segment.bytes,
    lsn: segment.firstLsn,
    oldestLive: segment.oldestLive,
  };
  let continued = false;
  let last: { readonly position: number; readonly parts: readonly Uint8Array[] } | null = null;
  while (known === null || cursor.position < known.end) {
    const head = await reader.view(cursor.position, BATCH_HEADER_BYTES);
    const header = decodeBatchHeader(head);
    if (header === null || !follows(header, segment, cursor)) {
      if (known !== null || (await hasLaterData(reader, segment, cursor.position, cursor.lsn))) {
        damage.push({ position: cursor.position, header: null });
      }
      break;
    }
    if (header.continued && known === null) {
      continued = true;
      break;
    }
    const body = await readBody(reader, cursor.position, header, segment);
    if (body === null) {
      if (known === null && !(await hasLaterData(reader, segment, cursor.position + BLOCK_BYTES, cursor.lsn + 1))) {
        break;
      }
      damage.push({ position: cursor.position, header });
    } else if (damage.length === 0 && header.bodyBytes > 0) {
      batches.push({ position: cursor.position, header, body });
    }
    last = body && { position: cursor.position, parts: [head, body] };
    step(cursor, header);
  }
  if (known !== null && damage.length === 0 && (cursor.position !== known.end || cursor.lsn !== known.lastLsn + 1)) {
    damage.push({ position: cursor.position, header: null });
  }
  const { position, previousEnd, lsn, oldestLive } = cursor;
  const lastItem = last && { position: last.position, bytes: concatBytes(last.parts) };
  return { batches: packed(batches, position), end: position, previousEnd, lastLsn: lsn - 1, oldestLive, lastItem, continued, damage };
}

/** What tells the batches of one segment from all other bytes. */
export type SegmentMark = Pick<SegmentHeader, "generation" | "salt" | "version">;

/** Every batch and seal of the segment that is whole and in its place, also behind damage. */
export async function* soundBatches(file: File, segment: SegmentMark): AsyncIterable<ScannedBatch> {
  const reader = new WindowReader({ read: (position, length) => readAround(file, position, length) });
  for (let position = BLOCK_BYTES, size = await file.size(); position < size;) {
    const header = decodeBatchHeader(await reader.view(position, BATCH_HEADER_BYTES));
    const isInPlace = header !== null && isOf(header, segment) && !header.continued && alignUp(header.previousEnd) === position;
    const body = isInPlace ? await readBody(reader, position, header, segment) : null;
    if (header !== null && body !== null) {
      yield { position, header, body: body.slice() };
    }
    position = alignUp(position + BATCH_HEADER_BYTES + (body?.length ?? 0));
  }
}

/** Reads zeros in place of the blocks that the disk cannot read. */
export async function readAround(file: File, position: number, length: number): Promise<Uint8Array> {
  const orNull = (error: unknown): Promise<null> => (isUnreadable(error) ? Promise.resolve(null) : Promise.reject(error));
  const whole = await file.read(position, length).catch(orNull);
  if (whole !== null) {
    return whole;
  }
  const blocks: Uint8Array[] = [];
  for (let at = position, end = position + length; at < end; at = alignUp(at + 1)) {
    const bytes = Math.min(alignUp(at + 1), end) - at;
    blocks.push((await file.read(at, bytes).catch(orNull)) ?? new Uint8Array(bytes));
  }
  return concatBytes(blocks);
}

/** The bodies are views of what was read. They are copied if they would keep more than twice their size in memory. */
function packed(batches: readonly ScannedBatch[], readBytes: number): readonly ScannedBatch[] {
  const bodyBytes = batches.reduce((sum, { body }) => sum + body.length, 0);
  return 2 * bodyBytes >= readBytes ? batches : batches.map((batch) => ({ ...batch, body: batch.body.slice() }));
}

/** The greatest generation that any intact batch header in `file` names; 0 where there is none. For a file whose own header says nothing. */
export async function greatestGeneration(file: File, size: number): Promise<number> {
  const reader = new WindowReader(file);
  let greatest = 0;
  for (let position = 0; position < size; position += BLOCK_BYTES) {
    const header = decodeBatchHeader(await reader.view(position, BATCH_HEADER_BYTES));
    greatest = header !== null && header.generation > greatest ? header.generation : greatest;
  }
  return greatest;
}

function step(cursor: Cursor, header: BatchHeader): void {
  const end = cursor.position + BATCH_HEADER_BYTES + header.bodyBytes;
  cursor.previousEnd = end;
  cursor.position = alignUp(end);
  cursor.lsn = header.lsn + 1;
  cursor.oldestLive = header.oldestLive;
}

function follows(header: BatchHeader, segment: SegmentHeader, cursor: Cursor): boolean {
  return isOf(header, segment) && header.lsn === cursor.lsn && header.previousEnd === cursor.previousEnd;
}

function isOf(header: BatchHeader, segment: SegmentMark): boolean {
  return header.generation === segment.generation && header.salt === segment.salt && header.bodyBytes <= COMMIT_BYTES_MAX;
}

/** The body, or null where it is cut off or its checksum does not hold. */
async function readBody(reader: WindowReader, position: number, header: BatchHeader, { version }: SegmentMark): Promise<Uint8Array | null> {
  const checksum = version < CRC32_VERSION ? crc32c : crc32;
  const body = await reader.view(position + BATCH_HEADER_BYTES, header.bodyBytes);
  return body.length === header.bodyBytes && checksum(body) === header.bodyCrc ? body : null;
}

/**
 * Whether a header of this very segment with at least `lsn` stands at `position` or behind it. A batch written to a wrong
 * place counts: a disk that did that has lost acknowledged data.
 */
async function hasLaterData(reader: WindowReader, segment: SegmentHeader, position: number, lsn: number): Promise<boolean> {
  for (let at = position; ; at += BLOCK_BYTES) {
    const bytes = await reader.view(at, BATCH_HEADER_BYTES);
    if (bytes.length === 0) {
      return false;
    }
    const header = decodeBatchHeader(bytes);
    if (header !== null && isOf(header, segment) && header.lsn >= lsn) {
      return true;
    }
  }
}
