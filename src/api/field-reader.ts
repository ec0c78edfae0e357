/**
 * Protobuf messages read by hand, in place: for requests that are hot, where the generated code takes microseconds each. Protobuf's rules
 * hold: fields in any order, unknown ones are skipped, and so is one of another wire type. Throws MalformedBytes on invalid input.
 */
import { EMPTY_BYTES, MalformedBytes } from "../base/bytes.js";

const WIRE_VARINT = 0;
const WIRE_64 = 1;
const WIRE_BYTES = 2;
const WIRE_32 = 5;
const FIELD_SHIFT = 3;
const WIRE_MASK = 7;
/** A protobuf varint has at most ten bytes. */
const VARINT_BITS_MAX = 70;
const TWO_32 = 2 ** 32;
/** In place of a byte that is missing. */
const CUT = 0x100;

/** The tag of a field whose values are numbers. */
export const numberTag = (field: number): number => (field << FIELD_SHIFT) | WIRE_VARINT;
/** The tag of a field whose values are bytes, text or messages. */
export const bytesTag = (field: number): number => (field << FIELD_SHIFT) | WIRE_BYTES;

/** One message, or one nested in it, at a time: `next`, then the method that fits `tag`, or `skip`. */
export class FieldReader {
  /** The tag of the current field. */
  tag = 0;
  private input: Uint8Array = EMPTY_BYTES;
  private at = 0;
  private end = 0;
  /** The nesting depth of the current message. */
  depth = 0;

  begin(input: Uint8Array): this {
    this.input = input;
    this.at = 0;
    this.end = input.length;
    this.depth = 0;
    return this;
  }

  /** Moves to the next field; false at the end of the message. */
  next(): boolean {
    if (this.at === this.end) {
      return false;
    }
    this.tag = this.short();
    if (this.tag >>> FIELD_SHIFT === 0) {
      throw new MalformedBytes("a field without a number");
    }
    return true;
  }

  /** A view of the bytes of the field. */
  bytes(): Uint8Array {
    const length = this.short();
    const { input, at } = this;
    this.pass(length);
    // Not subarray: a Buffer's makes another Buffer, at twice the price.
    return new Uint8Array(input.buffer, input.byteOffset + at, length);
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
    for (let shift = 0; shift < VARINT_BITS_MAX; shift += 7) {
      const byte = this.at < this.end ? (input[this.at++] as number) : CUT;
      value += (byte & 0x7f) * 2 ** shift;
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
    const from = this.at;
    const value = this.number();
    if (value !== Number.POSITIVE_INFINITY) {
      return BigInt(value);
    }
    return this.bits(from);
  }

  /** The same as the nearest safe integer. */
  integer(): number {
    const from = this.at;
    const value = this.number();
    if (value !== Number.POSITIVE_INFINITY) {
      return value;
    }
    const exact = Number(this.bits(from));
    return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(exact, Number.MAX_SAFE_INTEGER));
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
    let bits = 0n;
    for (let at = from; at < this.at; at++) {
      bits |= BigInt((this.input[at] as number) & 0x7f) << BigInt(7 * (at - from));
    }
    return BigInt.asIntN(64, bits);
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
