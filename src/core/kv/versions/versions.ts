/**
 * All retained versions of all keys. A put has one row of 64 bytes (a cache line), in chunks, and one record in the slab. A tombstone
 * (version 0) shares row and record with the put that it ends, and keeps them when that put is freed. The versions of a key form a chain
 * from the newest back, with jumps, so that any revision is found in a logarithmic number of steps. Rows are reused: a link into a row that
 * was freed since is recognised by its revision, which is then higher than the holder's, or by `RowPlaces.isLent`.
 * No JavaScript object per version, ever.
 */
import { assert } from "../../../base/assert.ts";
import { compareSpans, type Span } from "../../../base/native.ts";
import { VERSION_OVERHEAD_BYTES } from "../limits.ts";
import type { Found } from "../model.ts";
import { Cells } from "./cells.ts";
import { NOTE_BYTES, noteOf, type ValuePlace } from "./left-values.ts";
import { RowPlaces } from "./row-places.ts";
import { copyBytes, RECORD_HEADER_BYTES, recordBytes, Slab } from "./slab.ts";
import { HASH_SEED, ItemHasher } from "./state-hash.ts";
import { Tombstones } from "./tombstones.ts";

/** Names a version: the number of its row, plus TOMBSTONE for a tombstone. 0 means none. */
export type Row = number;
export const NO_ROW: Row = 0;
export const TOMBSTONE = 1 << 30;
const ROW_MASK = TOMBSTONE - 1;

const CHUNK_BITS = 12;
const CHUNK_ROWS = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_ROWS - 1;
const ROW_WORDS = 16;
const ROW_FLOATS = ROW_WORDS / 2;

/** Positions in a row, of floats. A free row has revision 0. One that has only a tombstone has its revision, and version 0. */
const REVISION = 0;
const CREATE = 1;
const VERSION = 2;
/** Positions in a row, of words. A free row lends PREVIOUS, JUMP and DEPTH to the list of free cells. */
const PAGE = 6;
const OFFSET = 7;
const PREVIOUS = 8;
const JUMP = 9;
const DEPTH = 10;
const WEIGHT = 11;
const HASH_HIGH = 12;
const HASH_LOW = 13;
const LEASE_LOW = 14;
const LEASE_HIGH = 15;

/** The input of `add`. The caller fills it in and reuses it. */
export type Draft = {
  keySource: Uint8Array;
  keyFrom: number;
  keyLength: number;
  valueSource: Uint8Array;
  valueFrom: number;
  valueLength: number;
  revision: number;
  /** The revision at which the key was created; 0 for a tombstone. */
  createRevision: number;
  /** 0 for a tombstone. */
  version: number;
  leaseLow: number;
  leaseHigh: number;
  /** The key's version before, or NO_ROW. */
  previous: Row;
};

export const NO_BYTES = new Uint8Array(0);

/** The unit in which the processor fetches memory. */
const LINE_BYTES = 64;
/** This much of a record is prefetched: its header, a usual key and a short value. */
const PREFETCHED_BYTES = 3 * LINE_BYTES;

export class Versions {
  readonly slab = new Slab();
  readonly draft: Draft = {
    keySource: NO_BYTES,
    keyFrom: 0,
    keyLength: 0,
    valueSource: NO_BYTES,
    valueFrom: 0,
    valueLength: 0,
    revision: 0,
    createRevision: 0,
    version: 0,
    leaseLow: 0,
    leaseHigh: 0,
    previous: NO_ROW,
  };
  /** The result of `open`: the page's bytes, and the position of key and value in them. */
  bytes: Uint8Array = NO_BYTES;
  keyFrom = 0;
  keyLength = 0;
  valueLength = 0;
  /** What a prefetch has read. It is stored so that the compiler keeps the reads. */
  prefetched = 0;

  private readonly cells = new Cells({
    cellWords: ROW_WORDS,
    chunkBits: CHUNK_BITS,
    markAt: PREVIOUS,
    viewOf: ({ buffer, byteOffset, length }) => new Float64Array(buffer, byteOffset, length / 2),
  });
  readonly places = new RowPlaces(this.cells);
  private readonly words = this.cells.words;
  private readonly floats = this.cells.views;
  private readonly tombstones = new Tombstones(this.places);
  private readonly hasher = new ItemHasher();
  /** Filled anew for each comparison. */
  private readonly left: Span = { bytes: NO_BYTES, from: 0, end: 0 };
  private readonly right: Span = { bytes: NO_BYTES, from: 0, end: 0 };

  /** Stores the version in `draft` and returns its row. */
  add(): Row {
    const { draft } = this;
    if (draft.version === 0 && draft.previous !== NO_ROW && !this.isTombstone(draft.previous)) {
      return this.end(draft.previous, draft.revision);
    }
    const row = this.places.take(); // it lies in the cell of its number
    assert(row < ROW_MASK, "fewer than 2^30 puts");
    this.writeRecord(row, draft);
    const floats = this.floatsOf(row);
    const at = (row & CHUNK_MASK) * ROW_FLOATS;
    floats[at + REVISION] = draft.revision;
    floats[at + CREATE] = draft.createRevision;
    floats[at + VERSION] = draft.version;
    const words = this.wordsOf(row);
    const base = (row & CHUNK_MASK) * ROW_WORDS;
    words[base + LEASE_LOW] = draft.leaseLow;
    words[base + LEASE_HIGH] = draft.leaseHigh;
    this.link(row, draft.previous);
    if (draft.version === 0) {
      return this.end(row, draft.revision);
    }
    this.hash(row);
    return row;
  }

  /** Right after `add` has returned the put `row`: keeps a note in place of its value (`left-values.ts`). */
  leaveValue(row: Row, place: ValuePlace): void {
    const { draft } = this;
    assert(draft.valueLength > NOTE_BYTES, "a left value is longer than its note");
    const weight = this.weightOf(row);
    this.slab.takeBack(this.sizeOf(row));
    draft.valueSource = noteOf(place);
    draft.valueFrom = 0;
    draft.valueLength = NOTE_BYTES;
    this.writeRecord(row, draft);
    const cell = this.cellOf(row);
    this.wordsOf(cell)[(cell & CHUNK_MASK) * ROW_WORDS + WEIGHT] = weight;
  }

  /** Adds the tombstone that follows the put `row`, and returns it. */
  end(row: Row, revision: number): Row {
    this.open(row);
    this.tombstones.add(row, revision, this);
    return row + TOMBSTONE;
  }

  /** The newest version in the row of `row`. */
  lastIn(row: Row): Row {
    return this.tombstones.revisionOf(row & ROW_MASK) === 0 ? row : row | TOMBSTONE;
  }

  /** Frees a version, and its row and record unless the other version in that row still needs them. */
  free(version: Row): void {
    const row = version & ROW_MASK;
    const cell = this.cellOf(row);
    const words = this.wordsOf(cell);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    const floats = this.floatsOf(cell);
    const at = (cell & CHUNK_MASK) * ROW_FLOATS;
    const endedAt = this.tombstones.revisionOf(row);
    const hasPut = floats[at + VERSION] !== 0;
    assert(this.revisionOf(version) !== 0 && (version !== row || hasPut), "a version is freed once");
    if (version !== row) {
      this.tombstones.remove(row);
    }
    if (endedAt === 0 || !hasPut) {
      this.slab.free(words[base + PAGE] as number, this.sizeOf(row));
      floats[at + REVISION] = 0;
      this.places.free(row);
    } else if (version === row) {
      this.slab.cutValue(words[base + PAGE] as number, words[base + OFFSET] as number);
      floats[at + REVISION] = endedAt;
      floats[at + VERSION] = 0;
      words[base + PREVIOUS] = NO_ROW;
      words[base + JUMP] = NO_ROW;
    }
  }

  /** Makes `previous` (or NO_ROW) the version before `row`: prev link, jump and depth. */
  link(row: Row, previous: Row): void {
    const cell = this.cellOf(row);
    const words = this.wordsOf(cell);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    words[base + PREVIOUS] = previous;
    if (previous === NO_ROW) {
      words[base + JUMP] = NO_ROW;
      words[base + DEPTH] = 0;
      return;
    }
    const depth = this.word(previous, DEPTH);
    words[base + DEPTH] = depth + 1;
    words[base + JUMP] = this.jumpFrom(previous, depth);
  }

  /**
   * The newest version at or before `revision` in the chain that begins at `row`, or NO_ROW. May be a tombstone. The jumps are
   * those of a skew-binary random access list (Myers, An applicative random-access stack, 1983).
   */
  atRevision(row: Row, revision: number): Row {
    let at = row;
    while (at !== NO_ROW && this.revisionOf(at) > revision) {
      const jump = this.liveLink(at, JUMP);
      at = jump !== NO_ROW && this.revisionOf(jump) > revision ? jump : this.previousOf(at);
    }
    return at;
  }

  /** The version before `row` while it is retained, else NO_ROW. */
  previousOf(row: Row): Row {
    return this.isTombstone(row) && this.float(row, VERSION) !== 0 ? row - TOMBSTONE : this.liveLink(row, PREVIOUS);
  }

  /** 0 for a version that was freed. */
  revisionOf(row: Row): number {
    return this.isTombstone(row) ? this.tombstones.revisionOf(row - TOMBSTONE) : this.float(row, REVISION);
  }

  createRevisionOf(row: Row): number {
    return this.isTombstone(row) ? 0 : this.float(row, CREATE);
  }

  /** 0 for a tombstone. */
  versionOf(row: Row): number {
    return this.isTombstone(row) ? 0 : this.float(row, VERSION);
  }

  isTombstone(row: Row): boolean {
    return row >= TOMBSTONE;
  }

  leaseLowOf(row: Row): number {
    return this.isTombstone(row) ? 0 : this.word(row, LEASE_LOW);
  }

  leaseHighOf(row: Row): number {
    return this.isTombstone(row) ? 0 : this.word(row, LEASE_HIGH);
  }

  leaseOf(row: Row): bigint {
    const low = this.leaseLowOf(row);
    const high = this.leaseHighOf(row);
    return low === 0 && high === 0 ? 0n : BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low));
  }

  hashHighOf(row: Row): number {
    return this.isTombstone(row) ? this.tombstones.hashHighOf(row - TOMBSTONE) : this.word(row, HASH_HIGH) | 0;
  }

  hashLowOf(row: Row): number {
    return this.isTombstone(row) ? this.tombstones.hashLowOf(row - TOMBSTONE) : this.word(row, HASH_LOW) | 0;
  }

  /** The version's size in replicated bytes. A tombstone counts its key again. */
  weightOf(row: Row): number {
    return this.isTombstone(row) ? this.headerWord(row, 1) + VERSION_OVERHEAD_BYTES : this.word(row, WEIGHT);
  }

  /** Points `bytes`, `keyFrom`, `keyLength` and `valueLength` at the record; the value follows the key. Valid until the next change. */
  open(row: Row): void {
    const cell = this.cellOf(row);
    const words = this.wordsOf(cell);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    const page = this.slab.pageAt(words[base + PAGE] as number);
    const offset = words[base + OFFSET] as number;
    const at = offset >> 2;
    this.bytes = page.bytes;
    this.keyFrom = offset + RECORD_HEADER_BYTES;
    this.keyLength = page.words[at + 1] as number;
    this.valueLength = this.isTombstone(row) ? 0 : (page.words[at + 2] as number);
  }

  /** Fills `out` with the version's location and fields. */
  find(row: Row, out: Found): void {
    this.open(row);
    out.bytes = this.bytes;
    out.keyFrom = this.keyFrom;
    out.valueFrom = this.keyFrom + this.keyLength;
    out.valueEnd = out.valueFrom + this.valueLength;
    const cell = this.cellOf(row);
    const floats = this.floatsOf(cell);
    const at = (cell & CHUNK_MASK) * ROW_FLOATS;
    const isPut = !this.isTombstone(row);
    out.createRevision = isPut ? (floats[at + CREATE] as number) : 0;
    out.modRevision = isPut ? (floats[at + REVISION] as number) : this.revisionOf(row);
    out.version = isPut ? (floats[at + VERSION] as number) : 0;
    out.lease = this.leaseOf(row);
  }

  /**
   * Brings `rows[from, end)` into the processor's cache. The order of keys is not that of memory, so a walk would wait for each row,
   * longer than it works on it. In a loop this short, the waits overlap.
   */
  prefetchRows(rows: Uint32Array, from: number, end: number): void {
    let read = 0;
    for (let i = from; i < end; i++) {
      read |= this.touch(rows[i] as Row);
    }
    this.prefetched = read;
  }

  /** The same with the version before each one that is newer than `revision`. */
  prefetchPast(rows: Uint32Array, length: number, revision: number): void {
    this.prefetchRows(rows, 0, length);
    let read = 0;
    for (let i = 0; i < length; i++) {
      const row = rows[i] as Row;
      read |= this.float(row, REVISION) > revision ? this.touch(this.word(row, PREVIOUS)) : 0;
    }
    this.prefetched = read;
  }

  /** The same with the start of their records. NO_ROW may be among them. */
  prefetchRecords(rows: Uint32Array, from: number, end: number): void {
    this.prefetchRows(rows, from, end);
    let read = 0;
    for (let i = from; i < end; i++) {
      const row = rows[i] as Row;
      const { bytes } = this.slab.pageAt(this.word(row, PAGE));
      const offset = this.word(row, OFFSET);
      const stop = Math.min(offset + PREFETCHED_BYTES, bytes.length);
      for (let at = offset; at < stop; at += LINE_BYTES) {
        read |= bytes[at] as number;
      }
    }
    this.prefetched = read;
  }

  keyOf(row: Row): Uint8Array {
    this.open(row);
    return this.bytes.slice(this.keyFrom, this.keyFrom + this.keyLength);
  }

  /** As `compareBytes` on two keys, without a copy. */
  compareKeys(a: Row, b: Row): number {
    return compareSpans(this.keyIn(a, this.left), this.keyIn(b, this.right));
  }

  compareValues(a: Row, b: Row): number {
    return compareSpans(this.valueIn(a, this.left), this.valueIn(b, this.right));
  }

  /** Whether the record at `page`, `offset` is the one that `row` owns: else it was freed. */
  owns(row: Row, page: number, offset: number): boolean {
    return row !== NO_ROW && this.revisionOf(row) !== 0 && this.word(row, PAGE) === page && this.word(row, OFFSET) === offset;
  }

  /** Copies the record of `row` to where the slab writes now, and frees the old one. */
  move(row: Row): void {
    const cell = this.cellOf(row);
    const words = this.wordsOf(cell);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    const fromPage = words[base + PAGE] as number;
    const offset = words[base + OFFSET] as number;
    const size = this.sizeOf(row);
    const from = this.slab.pageAt(fromPage).bytes;
    this.slab.allocate(size);
    this.slab.pageAt(this.slab.page).bytes.set(from.subarray(offset, offset + size), this.slab.offset);
    words[base + PAGE] = this.slab.page;
    words[base + OFFSET] = this.slab.offset;
    this.slab.free(fromPage, size);
  }

  /** Only while a store is being loaded: nothing else may have seen the version. */
  clearLease(row: Row): void {
    const cell = this.cellOf(row);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    this.wordsOf(cell).fill(0, base + LEASE_LOW, base + LEASE_HIGH + 1);
    this.hash(row);
  }

  private keyIn(row: Row, span: Span): Span {
    this.open(row);
    span.bytes = this.bytes;
    span.from = this.keyFrom;
    span.end = this.keyFrom + this.keyLength;
    return span;
  }

  private valueIn(row: Row, span: Span): Span {
    span.from = this.keyIn(row, span).end;
    span.end += this.valueLength;
    return span;
  }

  /** Reads both ends of a row, since an array need not begin at a cache line. */
  private touch(row: Row): number {
    const cell = this.cellOf(row);
    const words = this.wordsOf(cell);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    return (words[base] as number) | (words[base + ROW_WORDS - 1] as number);
  }

  private hash(row: Row): void {
    const cell = this.cellOf(row);
    const words = this.wordsOf(cell);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    const page = this.slab.pageAt(words[base + PAGE] as number);
    const from = (words[base + OFFSET] as number) >> 2;
    const end = from + (this.sizeOf(row) >> 2);
    const { high, low } = this.hasher
      .begin(HASH_SEED.version)
      .number(this.revisionOf(row))
      .number(this.createRevisionOf(row))
      .number(this.versionOf(row))
      .word(words[base + LEASE_LOW] as number)
      .word(words[base + LEASE_HIGH] as number)
      .words(page.words, from + 1, end)
      .end();
    words[base + HASH_HIGH] = high;
    words[base + HASH_LOW] = low;
  }

  private sizeOf(row: Row): number {
    this.open(row);
    return recordBytes(this.keyLength, this.valueLength);
  }

  /** A word of the header of the row's record. Unlike `open`, it changes nothing. */
  private headerWord(row: Row, position: number): number {
    return this.slab.pageAt(this.word(row, PAGE)).words[(this.word(row, OFFSET) >> 2) + position] as number;
  }

  private writeRecord(row: Row, draft: Draft): void {
    const { keyLength, valueLength } = draft;
    const size = recordBytes(keyLength, valueLength);
    this.slab.allocate(size);
    const { page: pageIndex, offset } = this.slab;
    const { bytes, words: pageWords } = this.slab.pageAt(pageIndex);
    const head = offset >> 2;
    pageWords[head + (size >> 2) - 1] = 0; // the padding: it is hashed
    pageWords[head] = row;
    pageWords[head + 1] = keyLength;
    pageWords[head + 2] = valueLength;
    const keyAt = offset + RECORD_HEADER_BYTES;
    copyBytes(draft.keySource, draft.keyFrom, keyLength, { into: bytes, at: keyAt });
    copyBytes(draft.valueSource, draft.valueFrom, valueLength, { into: bytes, at: keyAt + keyLength });
    const cell = this.cellOf(row);
    const words = this.wordsOf(cell);
    const base = (cell & CHUNK_MASK) * ROW_WORDS;
    words[base + PAGE] = pageIndex;
    words[base + OFFSET] = offset;
    words[base + WEIGHT] = keyLength + valueLength + VERSION_OVERHEAD_BYTES;
  }

  private jumpFrom(previous: Row, depth: number): Row {
    const jump = this.liveLink(previous, JUMP);
    if (jump === NO_ROW) {
      return previous;
    }
    const second = this.liveLink(jump, JUMP);
    const jumpDepth = this.word(jump, DEPTH);
    return second !== NO_ROW && depth - jumpDepth === jumpDepth - this.word(second, DEPTH) ? second : previous;
  }

  private liveLink(row: Row, position: number): Row {
    const target = this.word(row, position);
    if (target === NO_ROW) {
      return NO_ROW;
    }
    const revision = this.revisionOf(target);
    return revision !== 0 && revision <= this.float(row, REVISION) && !this.places.isLent(target & ROW_MASK) ? target : NO_ROW;
  }

  private word(row: Row, position: number): number {
    const cell = this.cellOf(row);
    return (this.words[cell >>> CHUNK_BITS] as Uint32Array)[(cell & CHUNK_MASK) * ROW_WORDS + position] as number;
  }

  private float(row: Row, position: number): number {
    const cell = this.cellOf(row);
    return (this.floats[cell >>> CHUNK_BITS] as Float64Array)[(cell & CHUNK_MASK) * ROW_FLOATS + position] as number;
  }

  /** The usual case is decided here: with one more call, V8 inlines less of a put. */
  private cellOf(row: Row): number {
    const number = row & ROW_MASK;
    return number < this.cells.end ? number : this.places.cellOf(number);
  }

  private wordsOf(cell: number): Uint32Array {
    return this.words[cell >>> CHUNK_BITS] as Uint32Array;
  }

  private floatsOf(cell: number): Float64Array {
    return this.floats[cell >>> CHUNK_BITS] as Float64Array;
  }
}
