/**
 * Writes one message by its layout, with the bytes that protobuf-es would write. Values go to a scratch array as they come. The head of an
 * inner message needs its length, so all heads are put in when the result is copied out: no byte moves once for each level of nesting.
 */
import { assert } from "../../../base/assert.ts";
import { bytesTag } from "../../../base/field-reader.ts";
import { FIELD_BYTES_MAX, FieldWriter, varintLength } from "../../../base/field-writer.ts";
import { uncleared } from "../../../base/native.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import type { Choice, Field, Layout, Message } from "./layout.ts";

/** A tag of any size, and a number or a length. */
const HEAD_BYTES_MAX = 4 + FIELD_BYTES_MAX;

/** All writers share it, so each must finish before the next begins. A longer message gets an array of its own. */
const scratch = uncleared(128 * 1024);

/** An inner message or a packed list. `at`: where it begins among the values. `from`: the same, with the heads that were complete by then. */
type Head = { readonly tag: number; readonly at: number; readonly from: number; length: number };

export class MessageWriter {
  private readonly values = new FieldWriter().begin(scratch);
  private readonly heads: Head[] = [];
  /** The size of the heads whose length is known. */
  private headBytes = 0;
  private readonly expectedBytes: number;

  /** A message that outgrows the scratch array gets room for `expectedBytes` at once, and so need not grow again. */
  constructor(expectedBytes = 0) {
    this.expectedBytes = expectedBytes;
  }

  /** The bytes of all that was written, in an array of their own. */
  finish(): Uint8Array {
    const { bytes, at: end } = this.values;
    if (bytes !== scratch && this.heads.length === 0) {
      return this.values.written();
    }
    const result = new FieldWriter().begin(uncleared(end + this.headBytes));
    let copied = 0;
    for (const { tag, at, length } of this.heads) {
      result.copy(bytes, copied, at).varint(tag).varint(length);
      copied = at;
    }
    return result.copy(bytes, copied, end).bytes;
  }

  /** Writes the fields that `message` has. Absent ones may be undefined. */
  write({ fields }: Layout, message: Message): this {
    for (const field of fields) {
      const value = message[field.property];
      if (value != null) {
        this.writeField(field, value);
      }
    }
    return this;
  }

  /** `value` is that of the field's property. */
  writeField(field: Field, value: unknown): void {
    switch (field.shape) {
      case "plain":
      case "optional":
        this.writeValue(field, value);
        return;
      case "oneof":
        if ((value as Choice).case === field.descriptor.localName) {
          this.writeValue(field, (value as Choice).value);
        }
        return;
      case "list":
        for (const item of value as readonly unknown[]) {
          this.writeValue(field, item);
        }
        return;
      case "packed":
        this.writePacked(field, value as readonly unknown[]);
        return;
      case "map":
        for (const [key, item] of Object.entries(value as Message)) {
          this.writeValue(field, { key, value: item });
        }
    }
  }

  /** Writes one value with its tag, unless it is the zero of a plain field. */
  writeValue(field: Field, value: unknown): void {
    const { type, tag, shape } = field;
    if (shape === "plain" && (type === "bytes" ? (value as Uint8Array).length === 0 : Object.is(value, field.zero))) {
      return;
    }
    if (type === "message") {
      const head = this.open(tag);
      this.write(field.inner as Layout, value as Message).close(head);
    } else if (type === "bytes" || type === "string") {
      const bytes = type === "bytes" ? (value as Uint8Array) : utf8Encode(value as string);
      this.reserve(bytes.length).varint(tag).varint(bytes.length).copy(bytes);
    } else {
      writeNumber(this.reserve(0).varint(tag), field, value);
    }
  }

  /** Begins an inner message. What follows is its content, until `close` gets what this returns. */
  open(tag: number): Head {
    const { at } = this.values;
    const head: Head = { tag, at, from: at + this.headBytes, length: 0 };
    this.heads.push(head);
    return head;
  }

  close(head: Head): void {
    head.length = this.values.at + this.headBytes - head.from;
    this.headBytes += varintLength(head.tag) + varintLength(head.length);
  }

  /** The writer of the values, with room for one field of `length` bytes. */
  reserve(length: number): FieldWriter {
    const { values } = this;
    const needed = values.at + HEAD_BYTES_MAX + length;
    if (needed > values.bytes.length) {
      const written = values.written();
      values.begin(uncleared(needed <= this.expectedBytes ? this.expectedBytes : needed + written.length)).copy(written);
    }
    return values;
  }

  private writePacked(field: Field, items: readonly unknown[]): void {
    if (items.length > 0) {
      const head = this.open(bytesTag(field.descriptor.number));
      for (const item of items) {
        writeNumber(this.reserve(0), field, item);
      }
      this.close(head);
    }
  }
}

function writeNumber(writer: FieldWriter, { type }: Field, value: unknown): void {
  switch (type) {
    case "bool":
      writer.varint(value ? 1 : 0);
      return;
    case "int64":
      assert(BigInt.asIntN(64, value as bigint) === value, "a value fits its int64");
      writer.varint64(value);
      return;
    case "uint64":
      assert(BigInt.asUintN(64, value as bigint) === value, "a value fits its uint64");
      writer.varint64(value);
      return;
    case "int32":
      assert(((value as number) | 0) === value, "a value fits its int32");
      value < 0 ? writer.varint64(BigInt(value)) : writer.varint(value);
      return;
    case "uint32":
      assert((value as number) >>> 0 === value, "a value fits its uint32");
      writer.varint(value);
      return;
    default:
      writer.double(value as number);
  }
}
