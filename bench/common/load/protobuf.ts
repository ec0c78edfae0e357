/** Protobuf and gRPC messages as bytes: fields written once, numbers changed in place, fields found without a copy. Knows no service. */

/** A flag for compression and four bytes of length stand before each gRPC message. */
export const GRPC_PREFIX_BYTES = 5;
/** Bytes of a number that changes in place: enough up to 2^42. */
export const WIDE_BYTES = 6;

export const WIRE_VARINT = 0;
export const WIRE_BYTES = 2;

/** One gRPC message as it goes over the wire. */
export function grpcMessage(message: Uint8Array): Buffer {
  const bytes = Buffer.alloc(GRPC_PREFIX_BYTES + message.length);
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, GRPC_PREFIX_BYTES);
  return bytes;
}

/** A protobuf field of bytes, or of text, or of a message. */
export function bytesField(field: number, bytes: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from([(field << 3) | WIRE_BYTES, ...varint(bytes.length)]), bytes]);
}

/** A protobuf number. */
export function varint(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 128)) {
    bytes.push((rest % 128) | 0x80);
  }
  return [...bytes, rest];
}

/** Writes a number over one of WIDE_BYTES: the same value in more bytes than it needs, which protobuf allows. */
export function writeWide(bytes: Uint8Array, at: number, value: number): void {
  let rest = value;
  for (let i = 0; i < WIDE_BYTES - 1; i++) {
    bytes[at + i] = (rest % 128) | 0x80;
    rest = Math.floor(rest / 128);
  }
  bytes[at + WIDE_BYTES - 1] = rest;
}

/** A protobuf field with a number. */
export function numberField(field: number, value: number): Buffer {
  return Buffer.from([(field << 3) | WIRE_VARINT, ...varint(value)]);
}

/** A protobuf field with a number for `writeWide`, which ends the field. */
export function wideField(field: number): Buffer {
  return Buffer.from([(field << 3) | WIRE_VARINT, ...Array<number>(WIDE_BYTES - 1).fill(0x80), 0]);
}

/** Finds a protobuf field in place: no copies, no objects. */
export class Cursor {
  from = 0;
  end = 0;
  private bytes: Uint8Array = new Uint8Array(0);

  set(bytes: Uint8Array, from: number, end: number): this {
    this.bytes = bytes;
    this.from = from;
    this.end = end;
    return this;
  }

  /** Narrows itself to the first field at `path` whose last step has the wire type `type`; false where there is none. */
  find(path: readonly number[], type: number): boolean {
    for (let i = 0; i < path.length; i++) {
      if (!this.enter(((path[i] as number) << 3) | (i === path.length - 1 ? type : WIRE_BYTES))) {
        return false;
      }
    }
    return true;
  }

  private enter(wanted: number): boolean {
    while (this.from < this.end) {
      const tag = this.number();
      const valueFrom = this.from;
      const number = this.number(); // both wire types in use start with a varint: the value, or a length
      const isBytes = (tag & 7) === WIRE_BYTES;
      if (!isBytes && (tag & 7) !== WIRE_VARINT) {
        return false;
      }
      const next = isBytes ? this.from + number : this.from;
      if (tag === wanted) {
        this.from = isBytes ? this.from : valueFrom;
        this.end = next;
        return true;
      }
      this.from = next;
    }
    return false;
  }

  /** The number at the cursor. One above 2^53 loses its last digits, but only ids are that large. */
  number(): number {
    let value = 0;
    let unit = 1;
    for (;;) {
      const byte = this.bytes[this.from++] ?? 0;
      value += (byte & 0x7f) * unit;
      if (byte < 0x80) {
        return value;
      }
      unit *= 128;
    }
  }
}
