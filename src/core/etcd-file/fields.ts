/** The values in etcd's file as protobuf messages. Unlike generated code, the reader refuses a field of the wrong wire type. */
import { assert } from "../../base/assert.ts";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { bytesTag, FieldReader, numberTag } from "../../base/field-reader.ts";
import { FIELD_BYTES_MAX, FieldWriter } from "../../base/field-writer.ts";
import { uncleared } from "../../base/native.ts";

const reader = new FieldReader();
const writer = new FieldWriter();

/** Nobody asks for a single field with a higher number. The highest is the alarm in a request of the log. */
const FIELDS_END = 11;

type FieldValue = number | bigint | Uint8Array;

/** The fields of one message. Those that nobody asks for are ignored, since a later etcd may add some. Throws MalformedBytes. */
export class Fields {
  /** The last value of each field below FIELDS_END. */
  private readonly values = new Array<FieldValue | undefined>(FIELDS_END);
  private readonly input: Uint8Array;
  private readonly from: number;
  private readonly end: number;

  constructor(input: Uint8Array, from = 0, end = input.length) {
    this.input = input;
    this.from = from;
    this.end = end;
    for (reader.begin(input, from, end); reader.next();) {
      const { field } = reader;
      const value = readValue();
      if (field < FIELDS_END) {
        this.values[field] = value;
      }
    }
  }

  /** A view of the message. */
  bytes(id: number): Uint8Array {
    return asBytes(this.last(id) ?? EMPTY_BYTES);
  }

  repeated(id: number): Uint8Array[] {
    const list: Uint8Array[] = [];
    for (reader.begin(this.input, this.from, this.end); reader.next();) {
      const value = readValue();
      if (reader.field === id) {
        list.push(asBytes(value));
      }
    }
    return list;
  }

  int64(id: number): bigint {
    const value = this.exact(id);
    return value === 0 ? 0n : BigInt(value);
  }

  /** A whole number from 0 to `most`; `what` names it in the error. */
  upTo(id: number, most: number, what: string): number {
    const value = Number(this.exact(id));
    if (value < 0 || value > most) {
      throw new MalformedBytes(`${what} is ${this.int64(id)}`);
    }
    return value;
  }

  private exact(id: number): number | bigint {
    const value = this.last(id) ?? 0;
    if (typeof value === "object") {
      throw new MalformedBytes(`field ${id} of a record is no number`);
    }
    return value;
  }

  private last(id: number): FieldValue | undefined {
    assert(id < FIELDS_END, "the field is kept");
    return this.values[id];
  }
}

function readValue(): FieldValue {
  const { tag, field } = reader;
  if (tag === numberTag(field) || tag === bytesTag(field)) {
    return tag === numberTag(field) ? reader.exact() : reader.bytes();
  }
  reader.skip();
  return EMPTY_BYTES; // so that it is refused where a number is asked for
}

function asBytes(value: FieldValue): Uint8Array {
  if (typeof value !== "object") {
    throw new MalformedBytes("a record has a number in place of bytes");
  }
  return value;
}

/** A list is a repeated field. */
type Value = number | bigint | Uint8Array | readonly Uint8Array[];

/** A message with fields numbered from 1 in this order, in `scratch` if it fits. Zeros and empty bytes are left out, as etcd does. */
export function encodeFields(values: readonly Value[], scratch: Uint8Array = EMPTY_BYTES): Uint8Array {
  const bytesMax = bytesMaxOf(values);
  writer.begin(bytesMax <= scratch.length ? scratch : uncleared(bytesMax));
  for (const [at, value] of values.entries()) {
    if (typeof value === "number") {
      writer.number(at + 1, value);
    } else if (typeof value === "bigint") {
      writer.int64(at + 1, value);
    } else if (value instanceof Uint8Array) {
      writer.slice(at + 1, value);
    } else {
      for (const one of value) {
        writer.head(at + 1, one.length).copy(one);
      }
    }
  }
  return writer.written();
}

function bytesMaxOf(values: readonly Value[]): number {
  const contentOf = (value: Value): number =>
    typeof value !== "object" ? 0 : value instanceof Uint8Array ? value.length : bytesMaxOf(value);
  return values.reduce<number>((sum, value) => sum + FIELD_BYTES_MAX + contentOf(value), 0);
}
