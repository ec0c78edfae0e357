/**
 * Reads protobuf fields one by one, in place: for the codec, and for hot requests that become operations at once. Protobuf's rules
 * hold: fields in any order, unknown ones are skipped, and so is one of another wire type. Throws MalformedBytes on invalid input.
 */
import { EMPTY_BYTES, MalformedBytes } from "./bytes.ts";

const WIRE_VARINT = 0;
const WIRE_64 = 1;
const WIRE_BYTES = 2;
const WIRE_32 = 5;
const FIELD_SHIFT = 3;
const WIRE_MASK = 7;
const VARINT_BYTES_MAX = 10;
const TWO_32 = 2 ** 32;
/** In place of a byte that is missing. */
const CUT = 0x100;

/** Joins 64 bits: arithmetic on a bigint allocates at each step. */
const halves = new DataView(new ArrayBuffer(8));

/** The tag of a field whose values are numbers. */
export const numberTag = (field: number): number => (field << FIELD_SHIFT) | WIRE_VARINT;
/** The tag of a field whose values are bytes, text or messages. */
export const bytesTag = (field: number): number => (field << FIELD_SHIFT) | WIRE_BYTES;
/** The tag of a field whose values are doubles. */
export const doubleTag = (field: number): number => (field << FIELD_SHIFT) | WIRE_64;

/** One message, or one nested in it, at a time: `next`, then the method that fits `tag`, or `skip`. */
export class FieldReader {
  /** The tag of the current field. */
  tag = 0;
  private input: Uint8Array = EMPTY_BYTES;
  /** Where the input lies. Asking an array for its buffer is a call into the runtime. */
  private buffer: ArrayBufferLike = EMPTY_BYTES.buffer;
  private offset = 0;
  private at = 0;
  private end = 0;
  /** The nesting depth of the current message. */
  depth = 0;

  /** The message is `input[from, end)`. */
  begin(input: Uint8Array, from = 0, end = input.length): this {
    if (input !== this.input) {
      this.input = input;
      this.buffer = input.buffer;
      this.offset = input.byteOffset;
    }
    this.at = from;
    this.end = end;
    this.depth = 0;
    return this;
  }

  /** Moves to the next field; false at the end of the message. */
  next(): boolean {
    if (this.at === this.end) {
      return false;
    }
    this.tag = this.short();
    if (this.field === 0) {
      throw new MalformedBytes("a field without a number");
    }
    return true;
  }

  /** Whether all of the current message was read. */
  get isAtEnd(): boolean {
    return this.at === this.end;
  }

  /** How many bytes of the input were read. */
  get position(): number {
    return this.at;
  }

  /** The number of the current field. */
  get field(): number {
    return this.tag >>> FIELD_SHIFT;
  }

  /** A view of the bytes of the field. */
  bytes(): Uint8Array {
    const length = this.short();
    const { at } = this;
    this.pass(length);
    // Not subarray: a Buffer's makes another Buffer, at twice the price.
    return new Uint8Array(this.buffer, this.offset + at, length);
  }

  /** The message in the field, as `read` reads it to its end. */
  message<T>(read: (reader: FieldReader) => T): T {
    const length = this.short();
    const outer = this.end;
    this.end = this.at + length;
    if (this.end > outer) {
      throw new MalformedBytes("a nested message that overruns its parent");
    }
    this.depth++;
    const message = read(this);
    this.depth--;
    this.end = outer;
    return message;
  }

  boolean(): boolean {
    return this.number() !== 0;
  }

  /** A number of up to 64 bits without a sign; Infinity above the safe integers. */
  number(): number {
    const { input } = this;
    let value = 0;
    for (let count = 0, scale = 1; count < VARINT_BYTES_MAX; count++, scale *= 0x80) {
      const byte = this.at < this.end ? (input[this.at++] as number) : CUT;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        return value <= Number.MAX_SAFE_INTEGER ? value : Number.POSITIVE_INFINITY;
      }
      if (byte === CUT) {
        break;
      }
    }
    throw new MalformedBytes("a number that does not end");
  }

  /** Any 64 bits with a sign. */
  int64(): bigint {
    return BigInt(this.exact());
  }

  /** The same as a number, unless that is negative or would be inexact. */
  exact(): number | bigint {
    const from = this.at;
    const value = this.number();
    return value === Number.POSITIVE_INFINITY ? this.bits(from) : value;
  }

  /** Any 64 bits with a sign, as the nearest safe integer. */
  integer(): number {
    const from = this.at;
    const value = this.number();
    if (value !== Number.POSITIVE_INFINITY) {
      return value;
    }
    const exact = Number(this.bits(from));
    return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(exact, Number.MAX_SAFE_INTEGER));
  }

  double(): number {
    this.pass(8);
    return new DataView(this.buffer, this.offset + this.at - 8).getFloat64(0, true);
  }

  skip(): void {
    switch (this.tag & WIRE_MASK) {
      case WIRE_VARINT:
        this.number();
        return;
      case WIRE_64:
        this.pass(8);
        return;
      case WIRE_32:
        this.pass(4);
        return;
      case WIRE_BYTES:
        this.pass(this.short());
        return;
      default:
        throw new MalformedBytes("a field of a wire type that proto3 does not have");
    }
  }

  /** The 64 bits of the number that was read from `from` on. */
  private bits(from: number): bigint {
    let low = 0;
    let high = 0;
    for (let at = this.at - 1; at >= from; at--) {
      high = (high << 7) | (low >>> 25);
      low = (low << 7) | ((this.input[at] as number) & 0x7f);
    }
    halves.setInt32(0, high);
    halves.setInt32(4, low);
    return halves.getBigInt64(0);
  }

  private pass(length: number): void {
    this.at += length;
    if (this.at > this.end) {
      throw new MalformedBytes("a field beyond its message");
    }
  }

  /** A tag or length. */
  private short(): number {
    const byte = this.at < this.end ? (this.input[this.at] as number) : CUT;
    if (byte < 0x80) {
      this.at++;
      return byte;
    }
    const value = this.number();
    if (value >= TWO_32) {
      throw new MalformedBytes("a tag or length above 32 bits");
    }
    return value;
  }
}
