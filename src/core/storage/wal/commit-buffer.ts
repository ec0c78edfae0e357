/**
 * The one buffer in which commits are made: records are encoded into it behind room for their header, and it is what the
 * disk is given. So a payload is copied once and a commit allocates nothing. Never touch it while a write is under way.
 */
import { ByteWriter } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/native.ts";
import { writeRecord } from "../../../paxos/codec/record-codec.ts";
import { compareBallots } from "../../../paxos/terms/ballot.ts";
import type { WalRecord } from "../../../paxos/terms/record.ts";
import type { FileSystem } from "../../ports/file.ts";
import { COMMIT_BUFFER_KEPT } from "../limits.ts";
import { BATCH_HEADER_BYTES, type BatchHeader, encodeBatchHeader } from "./batch-header.ts";
import { alignUp } from "./block.ts";
import type { ValuePlace } from "./live-segment.ts";
import { type BatchSummary, emptySummary, summarize } from "./live-tail.ts";

const INITIAL_BYTES = 64 * 1024;

/** The header fields that the log supplies for a batch. `promised` is the promise before the batch. */
export type BatchPlace = Pick<BatchHeader, "salt" | "generation" | "lsn" | "previousEnd" | "promised" | "oldestLive" | "continued">;

export class CommitBuffer {
  private writer: ByteWriter;
  private readonly allocate: FileSystem["allocate"];
  private records = 0;
  private summary: BatchSummary = emptySummary();

  /** `bytes` is the initial capacity. The buffer grows as needed. */
  constructor(allocate?: FileSystem["allocate"], bytes: number = INITIAL_BYTES) {
    this.allocate = allocate;
    this.writer = new ByteWriter(bytes, allocate);
  }

  /** Starts a batch with `records`. An empty batch is a seal. */
  start(records: readonly WalRecord[]): void {
    if (this.writer.length > COMMIT_BUFFER_KEPT) {
      this.writer = new ByteWriter(INITIAL_BYTES, this.allocate);
    }
    this.writer.rewind().zeros(BATCH_HEADER_BYTES);
    this.records = records.length;
    this.summary = emptySummary();
    for (const record of records) {
      writeRecord(this.writer, record);
      summarize(this.summary, record);
    }
  }

  /** Bytes of header and body, without padding. */
  get contentBytes(): number {
    return this.writer.length;
  }

  /** Bytes that the batch takes in the file. */
  get paddedBytes(): number {
    return alignUp(this.writer.length);
  }

  /** The place of the batch's values if it is written at `position`. Call it before `finish`. */
  placeAt(position: number): ValuePlace {
    const { first, last } = this.summary;
    return { position, bodyBytes: this.writer.length - BATCH_HEADER_BYTES, first, last };
  }

  /** The bytes to write, padded to whole blocks: a view of the buffer, good until the next start. */
  finish(place: BatchPlace): Uint8Array {
    const { summary } = this;
    const { salt, generation, lsn, previousEnd, promised, oldestLive, continued } = place;
    const content = this.writer.length;
    this.writer.zeros(alignUp(content) - content);
    const bytes = this.writer.finish();
    encodeBatchHeader(bytes, {
      salt,
      generation,
      lsn,
      previousEnd,
      oldestLive,
      continued,
      bodyBytes: content - BATCH_HEADER_BYTES,
      bodyCrc: crc32(bytes.subarray(BATCH_HEADER_BYTES, content)),
      records: this.records,
      holdsState: summary.holdsState,
      promised: compareBallots(summary.promised, promised) > 0 ? summary.promised : promised,
      first: summary.first,
      last: summary.last,
    });
    return bytes;
  }
}
