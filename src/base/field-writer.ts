/**
 * Writes protobuf fields one by one: for the codec, and for messages whose values lie in the store and not in objects. Fields at their
 * default are left out, as proto3 has it. The caller sees to it that the array has room; field numbers are below 16.
 */
import { EMPTY_BYTES } from "./bytes.ts";

const WIRE_VARINT = 0;
const WIRE_BYTES = 2;
const FIELD_SHIFT = 3;
/** Up to here a loop is cheaper than the view that a native copy needs. */
const COPY_BY_HAND_BYTES = 48;
const TWO_31 = 0x8000_0000;
const TWO_56 = 1n << 56n;
/** The most overhead that a field can have: a tag, and ten bytes of a number or five of a length. */
export const FIELD_BYTES_MAX = 11;

/** Splits 64 bits: arithmetic on a bigint allocates at each step. */
const halves = new DataView(new ArrayBuffer(8));

/** The size of the varint for a length, which has at most 32 bits. */
export function varintLength(value: number): number {
  let length = 1;
  for (let rest = value; rest >= 0x80; rest >>>= 7) {
    length++;
  }
  return length;
}

/** The size of a field with `length` bytes in it. */
export function fieldBytes(length: number): number {
  return 1 + varintLength(length) + length;
}

/** The size of what `FieldWriter.number` writes. */
export function numberBytes(value: number): number {
  let bytes = value === 0 ? 0 : 2;
  for (let bound = 0x80; value >= bound; bound *= 0x80) {
    bytes++;
  }
  return bytes;
}

/** The size of what `FieldWriter.int64` writes. */
export function int64Bytes(value: bigint): number {
  if (value <= 0n) {
    return value === 0n ? 0 : FIELD_BYTES_MAX;
  }
  return value >= TWO_56 ? FIELD_BYTES_MAX - 1 : 1 + Math.ceil(value.toString(2).length / 7);
}

export class FieldWriter {
  bytes: Uint8Array = EMPTY_BYTES;
  at = 0;

  /** Begins anew in `bytes`. */
  begin(bytes: Uint8Array): this {
    this.bytes = bytes;
    this.at = 0;
    return this;
  }

  /** The bytes written since `begin`, in place. */
  written(): Uint8Array {
    return this.bytes.subarray(0, this.at);
  }

  /** A number from 0 to 2^53 - 1. */
  number(field: number, value: number): this {
    if (value !== 0) {
      this.bytes[this.at++] = (field << FIELD_SHIFT) | WIRE_VARINT;
      this.varint(value);
    }
    return this;
  }

  /** Any 64 bits. */
  int64(field: number, value: bigint): this {
    if (value === 0n) {
      return this;
    }
    this.bytes[this.at++] = (field << FIELD_SHIFT) | WIRE_VARINT;
    return this.varint64(value);
  }

  /** Any 64 bits, without a tag. */
  varint64(value: bigint): this {
    halves.setBigInt64(0, value);
    let high = halves.getUint32(0);
    let low = halves.getUint32(4);
    for (; high !== 0 || low >= 0x80; high >>>= 7) {
      this.bytes[this.at++] = low | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
    }
    this.bytes[this.at++] = low;
    return this;
  }

  /** A double, without a tag. */
  double(value: number): this {
    halves.setFloat64(0, value, true);
    return this.copy(new Uint8Array(halves.buffer));
  }

  /** The bytes of `source` in [from, end). */
  slice(field: number, source: Uint8Array, from = 0, end = source.length): this {
    const length = end - from;
    if (length > 0) {
      this.head(field, length).copy(source, from, end);
    }
    return this;
  }

  /** Begins a field of exactly `length` bytes, which follow. */
  head(field: number, length: number): this {
    this.bytes[this.at++] = (field << FIELD_SHIFT) | WIRE_BYTES;
    this.varint(length);
    return this;
  }

  /** Fields that were written before, as they are. */
  copy(source: Uint8Array, from = 0, end = source.length): this {
    const { bytes, at } = this;
    const length = end - from;
    if (length <= COPY_BY_HAND_BYTES) {
      for (let i = 0; i < length; i++) {
        bytes[at + i] = source[from + i] as number;
      }
    } else {
      bytes.set(from === 0 && end === source.length ? source : source.subarray(from, end), at);
    }
    this.at = at + length;
    return this;
  }

  /** Begins a message in `field`, of about `bytes` bytes; what follows is its content, until `close` gets what this returns. */
  open(field: number, bytes: number): number {
    this.bytes[this.at++] = (field << FIELD_SHIFT) | WIRE_BYTES;
    const mark = this.at;
    const width = varintLength(bytes);
    this.bytes[mark] = width;
    this.at += width;
    return mark;
  }

  /** Puts the length before a message. Where it takes more or less room than was kept for it, the content moves. */
  close(mark: number): this {
    const width = this.bytes[mark] as number;
    const length = this.at - mark - width;
    const needed = varintLength(length);
    if (needed !== width) {
      this.bytes.copyWithin(mark + needed, mark + width, this.at);
    }
    this.at = mark;
    this.varint(length);
    this.at += length;
    return this;
  }

  /** A number from 0 to 2^53 - 1, without a tag. */
  varint(value: number): this {
    const { bytes } = this;
    let { at } = this;
    let rest = value;
    for (; rest >= TWO_31; rest = Math.floor(rest / 0x80)) {
      bytes[at++] = (rest % 0x80) | 0x80;
    }
    for (let small = rest | 0; ; small >>>= 7) {
      if (small < 0x80) {
        bytes[at++] = small;
        break;
      }
      bytes[at++] = small | 0x80;
    }
    this.at = at;
    return this;
  }
}
