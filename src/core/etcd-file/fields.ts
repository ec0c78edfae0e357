/** The values in etcd's file as protobuf messages. Unlike generated code, the reader refuses a field of the wrong wire type. */
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.js";
import { bytesTag, FieldReader, numberTag } from "../../base/field-reader.js";
import { FIELD_BYTES_MAX, FieldWriter } from "../../base/field-writer.js";
import { uncleared } from "../../base/native.js";

const reader = new FieldReader();
const writer = new FieldWriter();

/** The fields of one message. Those that nobody asks for are ignored, since a later etcd may add some. Throws MalformedBytes. */
export class Fields {
  private readonly ids: number[] = [];
  private readonly values: (number | bigint | Uint8Array)[] = [];

  constructor(message: Uint8Array) {
    for (reader.begin(message); reader.next(); ) {
      const { tag, field } = reader;
      this.ids.push(field);
      if (tag === numberTag(field) || tag === bytesTag(field)) {
        this.values.push(tag === numberTag(field) ? reader.exact() : reader.bytes());
      } else {
        reader.skip();
        this.values.push(EMPTY_BYTES); // kept, so that it is refused where a number is asked for
      }
    }
  }

  /** A view of the message. */
  bytes(id: number): Uint8Array {
    return asBytes(this.last(id) ?? EMPTY_BYTES);
  }

  repeated(id: number): Uint8Array[] {
    return this.values.filter((_, at) => this.ids[at] === id).map(asBytes);
  }

  int64(id: number): bigint {
    return BigInt(this.exact(id));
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
    const value = this.last(id) ?? 0n;
    if (value instanceof Uint8Array) {
      throw new MalformedBytes(`field ${id} of a record is no number`);
    }
    return value;
  }

  private last(id: number): number | bigint | Uint8Array | undefined {
    for (let at = this.ids.length - 1; at >= 0; at--) {
      if (this.ids[at] === id) {
        return this.values[at];
      }
    }
    return undefined;
  }
}

function asBytes(value: number | bigint | Uint8Array): Uint8Array {
  if (!(value instanceof Uint8Array)) {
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
