/**
 * Byte sequences: comparison, and the little-endian writer and reader under every format of our own
 * (log records, snapshots, peer messages). The reader never reads past its end and never trusts a length.
 */
import { assert } from "./assert.ts";
import { uncleared } from "./native.ts";
import { utf8Decode, utf8Encode } from "./utf8.ts";

export { byteString } from "./byte-string.ts";
export { compareBytes, equalBytes } from "./compare-bytes.ts";

export const EMPTY_BYTES = new Uint8Array(0);

/** Thrown by `ByteReader` on bytes that are not what the format says; the caller knows the file or peer they came from. */
export class MalformedBytes extends Error {
  override readonly name = "MalformedBytes";
}

/** A new array with the bytes of all parts in order. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) {
    length += part.length;
  }
  const joined = uncleared(length);
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}

const TWO_32 = 0x1_0000_0000;
const INITIAL_CAPACITY = 256;

/** Small writers share slabs of this size, because allocating a typed array costs more than writing most messages. */
const SLAB_BYTES = 8192;
/** Above this a writer has an array of its own, so that a view that is kept keeps little else alive. */
const SLAB_PIECE_MAX = SLAB_BYTES / 8;

let slab = new Uint8Array(SLAB_BYTES);
let slabUsed = 0;

/** Scratch space for converting numbers of eight bytes. */
const scratch = new DataView(new ArrayBuffer(8));

/**
 * Appends little-endian fields to a growing buffer. `finish` hands out a view of the buffer itself: the writer must
 * not be used after it, except by `rewind`. Lengths and small numbers are LEB128 varints (7 bits a byte, at most 2^53 - 1).
 */
export class ByteWriter {
  private buffer: Uint8Array;
  /** This writer owns [from, end) of the buffer, and has written up to `at`. */
  private from = 0;
  private at = 0;
  private end: number;
  private readonly allocate: (length: number) => Uint8Array;

  /** `allocate` makes the arrays of a writer that is too large for a slab. */
  constructor(capacity: number = INITIAL_CAPACITY, allocate: (length: number) => Uint8Array = uncleared) {
    this.allocate = allocate;
    if (capacity > SLAB_PIECE_MAX) {
      this.buffer = allocate(capacity);
      this.end = capacity;
      return;
    }
    if (slabUsed + capacity > SLAB_BYTES) {
      slab = new Uint8Array(SLAB_BYTES);
      slabUsed = 0;
    }
    this.buffer = slab;
    this.from = slabUsed;
    this.at = slabUsed;
    slabUsed += capacity;
    this.end = slabUsed;
  }

  get length(): number {
    return this.at - this.from;
  }

  u8(value: number): this {
    this.reserve(1);
    this.buffer[this.at++] = value;
    return this;
  }

  u32(value: number): this {
    this.reserve(4);
    const { buffer, at } = this;
    const word = value | 0;
    buffer[at] = word;
    buffer[at + 1] = word >>> 8;
    buffer[at + 2] = word >>> 16;
    buffer[at + 3] = word >>> 24;
    this.at = at + 4;
    return this;
  }

  /** A safe integer of at most 53 bits in eight bytes. */
  u64(value: number): this {
    assert(Number.isSafeInteger(value) && value >= 0, "u64 takes a non-negative safe integer");
    return this.u32(value % TWO_32).u32(Math.floor(value / TWO_32));
  }

  f64(value: number): this {
    scratch.setFloat64(0, value, true);
    return this.eight();
  }

  /** Any 64 bits, as clients send them: lease and member ids exceed 2^53. */
  big64(value: bigint): this {
    scratch.setBigUint64(0, value, true);
    return this.eight();
  }

  varint(value: number): this {
    assert(Number.isSafeInteger(value) && value >= 0, "varint takes a non-negative safe integer");
    this.reserve(8);
    let rest = value;
    while (rest >= 0x80) {
      this.buffer[this.at++] = (rest % 0x80) | 0x80;
      rest = rest < TWO_32 ? rest >>> 7 : Math.floor(rest / 0x80);
    }
    this.buffer[this.at++] = rest;
    return this;
  }

  boolean(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }

  /** Bytes without a length: the reader must know it. */
  raw(bytes: Uint8Array): this {
    this.reserve(bytes.length);
    this.buffer.set(bytes, this.at);
    this.at += bytes.length;
    return this;
  }

  /** Skips `count` uninitialised bytes, which the caller writes later. */
  skip(count: number): this {
    this.reserve(count);
    this.at += count;
    return this;
  }

  /** Writes `count` zeros. */
  zeros(count: number): this {
    this.reserve(count);
    this.buffer.fill(0, this.at, this.at + count);
    this.at += count;
    return this;
  }

  /** Bytes behind their varint length. */
  bytes(bytes: Uint8Array): this {
    return this.varint(bytes.length).raw(bytes);
  }

  /** Text as UTF-8 behind its varint length in bytes. */
  text(text: string): this {
    return this.shortText(text) ? this : this.bytes(utf8Encode(text));
  }

  /** The bytes written, without a copy. */
  finish(): Uint8Array {
    if (this.buffer === slab && this.end === slabUsed) {
      slabUsed = this.at; // return the unused room to the slab
      this.end = this.at;
    }
    return this.buffer.subarray(this.from, this.at);
  }

  /** Starts again in the same buffer, which overwrites the bytes that `finish` returned. */
  rewind(): this {
    this.at = this.from;
    return this;
  }

  /** The fast path for short ASCII texts. Returns false, and writes nothing, for any other text. */
  private shortText(text: string): boolean {
    const { length } = text;
    if (length >= 0x80) {
      return false;
    }
    this.reserve(1 + length);
    const { buffer, at } = this;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) {
        return false;
      }
      buffer[at + 1 + i] = code;
    }
    buffer[at] = length;
    this.at = at + 1 + length;
    return true;
  }

  private eight(): this {
    return this.u32(scratch.getUint32(0, true)).u32(scratch.getUint32(4, true));
  }

  private reserve(count: number): void {
    const needed = this.at + count;
    if (needed > this.end) {
      this.grow(this.length + count);
    }
  }

  private grow(needed: number): void {
    const { length } = this;
    const larger = this.allocate(Math.max(needed + (needed >>> 6), (this.end - this.from) * 2)); // short fields often follow a long one
    larger.set(this.buffer.subarray(this.from, this.at));
    this.buffer = larger;
    this.from = 0;
    this.at = length;
    this.end = larger.length;
  }
}

/** Four bytes as a signed number. */
function wordAt(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24);
}

/** Eight bytes, in the scratch space. */
function eightAt(bytes: Uint8Array, at: number): DataView {
  scratch.setInt32(0, wordAt(bytes, at), true);
  scratch.setInt32(4, wordAt(bytes, at + 4), true);
  return scratch;
}

/** Reads what `ByteWriter` wrote. `bytes` and `raw` return views into the input, not copies. Throws `MalformedBytes`. */
export class ByteReader {
  readonly input: Uint8Array;
  private at = 0;

  constructor(input: Uint8Array) {
    // A view of one of Node's Buffers is a Buffer again, at twice the price.
    this.input = input.constructor === Uint8Array ? input : new Uint8Array(input.buffer, input.byteOffset, input.length);
  }

  get remaining(): number {
    return this.input.length - this.at;
  }

  get position(): number {
    return this.at;
  }

  u8(): number {
    return this.input[this.take(1)] as number;
  }

  u32(): number {
    return wordAt(this.input, this.take(4)) >>> 0;
  }

  u64(): number {
    const from = this.at;
    const low = this.u32();
    const high = this.u32();
    if (high === 0) {
      return low; // lets the runtime store it as a small integer
    }
    const value = high * TWO_32 + low;
    if (!Number.isSafeInteger(value)) {
      throw new MalformedBytes(`number above 2^53 at byte ${from}`);
    }
    return value;
  }

  f64(): number {
    const { input } = this;
    const at = this.take(8);
    // Most are unset fields of a request. The runtime keeps this 0 as a small integer, and a float as an object.
    return (wordAt(input, at) | wordAt(input, at + 4)) === 0 ? 0 : eightAt(input, at).getFloat64(0, true);
  }

  big64(): bigint {
    return eightAt(this.input, this.take(8)).getBigUint64(0, true);
  }

  varint(): number {
    const first = this.u8();
    return first < 0x80 ? first : this.longVarint(first & 0x7f);
  }

  private longVarint(lowest: number): number {
    let value = lowest;
    let scale = 0x80;
    for (let i = 1; i < 8; i++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (!Number.isSafeInteger(value)) {
          break;
        }
        return value;
      }
      scale *= 0x80;
    }
    throw new MalformedBytes(`varint above 2^53 before byte ${this.at}`);
  }

  /** A varint below `end`; `what` names it in the error. */
  below(end: number, what: string): number {
    const value = this.varint();
    if (value >= end) {
      throw new MalformedBytes(`${what} is ${value}, and must be below ${end}`);
    }
    return value;
  }

  boolean(): boolean {
    const value = this.u8();
    if (value > 1) {
      throw new MalformedBytes(`boolean ${value} before byte ${this.at}`);
    }
    return value === 1;
  }

  /** Skips `count` bytes, and returns where they begin in the input. */
  take(count: number): number {
    const from = this.at;
    if (count > this.input.length - from) {
      this.failToTake(count);
    }
    this.at = from + count;
    return from;
  }

  /** Apart from `take`, which must be small enough to be inlined everywhere. */
  private failToTake(count: number): never {
    throw new MalformedBytes(`needs ${count} bytes at ${this.at}, has ${this.remaining}`);
  }

  raw(length: number): Uint8Array {
    const from = this.take(length);
    return this.input.subarray(from, from + length);
  }

  bytes(): Uint8Array {
    return this.raw(this.varint());
  }

  text(): string {
    const text = utf8Decode(this.bytes());
    if (text === undefined) {
      throw new MalformedBytes(`text that is not UTF-8 before byte ${this.at}`);
    }
    return text;
  }

  /** Fails unless everything was read: trailing bytes mean a format that we do not know. */
  end(): void {
    if (this.remaining !== 0) {
      throw new MalformedBytes(`${this.remaining} bytes too many`);
    }
  }
}
