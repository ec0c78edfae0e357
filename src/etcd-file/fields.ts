/** As much of protobuf as the values in etcd's file need. The generated code belongs to the layers that see Node. */
import { ByteReader, ByteWriter, EMPTY_BYTES, MalformedBytes } from "../base/bytes.js";

const WIRE = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;
const VARINT_BYTES_MAX = 10;
/** A varint of so many bytes is a safe integer. */
const SMALL_BYTES_MAX = 7;

type Value = number | bigint | Uint8Array;

/** The fields of one message. Those that nobody asks for are ignored, since a later etcd may add some. Throws MalformedBytes. */
export class Fields {
  private readonly ids: number[] = [];
  private readonly values: Value[] = [];

  constructor(message: Uint8Array) {
    const reader = new ByteReader(message);
    while (reader.remaining > 0) {
      const tag = reader.varint();
      this.ids.push(Math.floor(tag / 8));
      this.values.push(readValue(reader, tag % 8));
    }
  }

  /** A view of the message. */
  bytes(id: number): Uint8Array {
    return asBytes(this.values[this.ids.lastIndexOf(id)] ?? EMPTY_BYTES);
  }

  repeated(id: number): Uint8Array[] {
    return this.values.filter((_, at) => this.ids[at] === id).map(asBytes);
  }

  int64(id: number): bigint {
    return BigInt(this.integer(id));
  }

  /** A whole number from 0 to `most`; `what` names it in the error. */
  upTo(id: number, most: number, what: string): number {
    const value = this.integer(id);
    if (value < 0 || value > most) {
      throw new MalformedBytes(`${what} is ${value}`);
    }
    return Number(value);
  }

  private integer(id: number): number | bigint {
    const value = this.values[this.ids.lastIndexOf(id)] ?? 0;
    if (value instanceof Uint8Array) {
      throw new MalformedBytes(`field ${id} of a record is no number`);
    }
    return value;
  }
}

function asBytes(value: Value): Uint8Array {
  if (!(value instanceof Uint8Array)) {
    throw new MalformedBytes("a record has a number in place of bytes");
  }
  return value;
}

function readValue(reader: ByteReader, wire: number): Value {
  switch (wire) {
    case WIRE.varint:
      return readInteger(reader);
    case WIRE.bytes:
      return reader.bytes();
    case WIRE.fixed64:
      return reader.raw(8);
    case WIRE.fixed32:
      return reader.raw(4);
    default:
      throw new MalformedBytes(`a record has a field of type ${wire}`);
  }
}

/** Only lease ids need a bigint, which is many times slower. */
function readInteger(reader: ByteReader): number | bigint {
  let low = 0;
  let high = 0;
  for (let i = 0, scale = 1; i < VARINT_BYTES_MAX; i++, scale = i === SMALL_BYTES_MAX ? 1 : scale * 0x80) {
    const byte = reader.u8();
    if (i < SMALL_BYTES_MAX) {
      low += (byte & 0x7f) * scale;
    } else {
      high += (byte & 0x7f) * scale;
    }
    if (byte < 0x80) {
      return high === 0 ? low : BigInt.asIntN(64, (BigInt(high) << BigInt(7 * SMALL_BYTES_MAX)) + BigInt(low));
    }
  }
  throw new MalformedBytes("a record has a number of more than 64 bits");
}

/** A message whose fields are numbered from 1 in this order. A list is a repeated field. Zeros and empty bytes are left out, as etcd does. */
export function encodeFields(values: readonly (Value | readonly Uint8Array[])[], out = new ByteWriter()): Uint8Array {
  let tag = 0;
  for (const value of values) {
    tag += 8;
    if (value === 0 || value === 0n || (value instanceof Uint8Array && value.length === 0)) {
      continue;
    }
    if (typeof value === "number") {
      out.u8(tag).varint(value);
    } else if (typeof value === "bigint") {
      writeInt64(out.u8(tag), value);
    } else if (value instanceof Uint8Array) {
      out.u8(tag | WIRE.bytes).bytes(value);
    } else {
      for (const one of value) {
        out.u8(tag | WIRE.bytes).bytes(one);
      }
    }
  }
  return out.finish();
}

function writeInt64(out: ByteWriter, value: bigint): void {
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 0x80n; rest >>= 7n) {
    out.u8(Number(rest & 0x7fn) | 0x80);
  }
  out.u8(Number(rest));
}
