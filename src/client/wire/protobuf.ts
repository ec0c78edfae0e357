/**
 * Protobuf by tables of fields, for the few types that etcd's API uses. A library would be most of the package's size and import time.
 * Decoding must never read beyond its message, whatever a server sends.
 */

/** `number` is an int64 that fits a double (revisions, counts, enums); ids use all 64 bits. */
type Scalars = { number: number; int64: bigint; uint64: bigint; bool: boolean; string: string; bytes: Uint8Array };
type FieldType = keyof Scalars | Message;
/** An `optional` field is written even if it is zero and stays undefined if absent, as the members of a oneof must. */
type Field = readonly [number: number, type: FieldType, rule?: "repeated" | "optional"];
type Fields = Readonly<Record<string, Field>>;
type Row = { readonly name: string; readonly tag: number; readonly type: FieldType; readonly rule: Field[2] };

/** The description of one message. */
export type Message<F extends Fields = Fields> = {
  readonly fields: F;
  readonly rows: readonly Row[];
  readonly rowByNumber: ReadonlyArray<Row | undefined>;
};

type DecodedType<T> = T extends keyof Scalars ? Scalars[T] : T extends Message ? Decoded<T> : never;
type InitType<T> = T extends keyof Scalars ? Scalars[T] : T extends Message ? Init<T> : never;
type DecodedField<F extends Field> = F[2] extends "repeated"
  ? ReadonlyArray<DecodedType<F[1]>>
  : DecodedType<F[1]> | (F[2] extends "optional" ? undefined : never);
type InitField<F extends Field> = F[2] extends "repeated" ? ReadonlyArray<InitType<F[1]>> : InitType<F[1]>;

/** A message as it was read. Absent fields are zero or empty; bytes are views of the input. */
export type Decoded<M extends Message> = { readonly [K in keyof M["fields"]]: DecodedField<M["fields"][K]> };
/** A message to write. Every field may be left out. */
export type Init<M extends Message> = { readonly [K in keyof M["fields"]]?: InitField<M["fields"][K]> | undefined };

/** A gRPC method with the codecs that its caller needs. `decode` throws if the bytes are not such a message. */
export type Method<Request, Response> = {
  readonly path: string;
  readonly encode: (request: Request) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => Response;
};

const WIRE = { varint: 0, fixed64: 1, delimited: 2, fixed32: 5 } as const;
const VARINT_BYTES_MAX = 10;
/** A varint of up to seven bytes has 49 bits, which a double holds exactly. */
const EXACT_BYTES_MAX = 7;
const ZERO: Scalars = { number: 0, int64: 0n, uint64: 0n, bool: false, string: "", bytes: new Uint8Array(0) };

/** Describes a message: `message({ key: [1, "bytes"] })`. Repeated numbers are not supported. */
export function message<const F extends Fields>(fields: F): Message<F> {
  const rowByNumber: Row[] = [];
  const rows = Object.entries(fields).map(([name, [number, type, rule]]) => {
    const isDelimited = typeof type === "object" || type === "string" || type === "bytes";
    rowByNumber[number] = { name, type, rule, tag: number * 8 + (isDelimited ? WIRE.delimited : WIRE.varint) };
    return rowByNumber[number];
  });
  return { fields, rows, rowByNumber };
}

/** Describes the method at `path`, such as `/etcdserverpb.KV/Put`. */
export function method<I extends Message, O extends Message>(
  path: string,
  request: I,
  response: O,
): Method<Init<I>, Decoded<O>> & { readonly request: I; readonly response: O } {
  return { path, request, response, encode: (value) => encode(request, value), decode: (bytes) => decode(response, bytes) };
}

/** The bytes of `value`. They share no memory with it. */
export function encode<M extends Message>(type: M, value: Init<M>): Uint8Array {
  const writer = new Writer();
  writer.message(type, value);
  return writer.finish();
}

/** Reads a message and skips the fields that `type` does not name. Throws a RangeError if the bytes are malformed. */
export function decode<M extends Message>(type: M, bytes: Uint8Array): Decoded<M> {
  return new Reader(bytes).message(type, bytes.length) as Decoded<M>;
}

/** Collects single bytes and whole values, so that each value is copied once, when the size is known. */
class Writer {
  private readonly parts: Array<number | Uint8Array> = [];
  private size = 0;

  message({ rows }: Message, values: Readonly<Record<string, unknown>>): void {
    for (const row of rows) {
      const value = values[row.name];
      if (Array.isArray(value)) {
        for (const item of value) {
          this.field(row, item);
        }
      } else if (row.rule === "optional" ? value !== undefined : !isZero(value)) {
        this.field(row, value);
      }
    }
  }

  finish(): Uint8Array {
    const bytes = Buffer.allocUnsafe(this.size);
    let at = 0;
    for (const part of this.parts) {
      if (typeof part === "number") {
        bytes[at++] = part;
      } else {
        bytes.set(part, at);
        at += part.length;
      }
    }
    return bytes;
  }

  private field({ tag, type }: Row, value: unknown): void {
    this.varint(tag);
    if (typeof type === "object") {
      this.delimited(encode(type, value as Init<Message>));
    } else if (type === "bytes" || type === "string") {
      this.delimited(typeof value === "string" ? Buffer.from(value) : (value as Uint8Array));
    } else if (typeof value === "bigint" || Number(value) < 0) {
      this.varint64(BigInt(value as number | bigint));
    } else {
      this.varint(Number(value));
    }
  }

  private delimited(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.parts.push(bytes);
    this.size += bytes.length;
  }

  private varint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) {
      this.byte((rest % 0x80) | 0x80);
    }
    this.byte(rest);
  }

  private varint64(value: bigint): void {
    let rest = BigInt.asUintN(64, value);
    for (; rest > 0x7fn; rest >>= 7n) {
      this.byte(Number(rest & 0x7fn) | 0x80);
    }
    this.byte(Number(rest));
  }

  private byte(value: number): void {
    this.parts.push(value);
    this.size++;
  }
}

function isZero(value: unknown): boolean {
  return !value || (value instanceof Uint8Array && value.length === 0);
}

/** Nests as deep as the tables do, and no table contains itself. */
class Reader {
  private readonly bytes: Uint8Array;
  private at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  message({ rows, rowByNumber }: Message, end: number): Record<string, unknown> {
    const values: Record<string, unknown> = {};
    for (const { name, type, rule } of rows) {
      values[name] = rule === "repeated" ? [] : rule === "optional" || typeof type === "object" ? undefined : ZERO[type];
    }
    while (this.at < end) {
      const tag = this.number();
      const row = rowByNumber[tag >>> 3];
      if (row?.tag !== tag) {
        this.skip(tag & 7);
      } else if (row.rule === "repeated") {
        (values[row.name] as unknown[]).push(this.value(row.type));
      } else {
        values[row.name] = this.value(row.type);
      }
    }
    if (this.at > end) {
      throw new RangeError("a field ends beyond its message");
    }
    for (const { name, type, rule } of rows) {
      if (typeof type === "object" && rule === undefined) {
        values[name] ??= this.message(type, end);
      }
    }
    return values;
  }

  private value(type: FieldType): unknown {
    switch (type) {
      case "number":
        return this.number();
      case "bool":
        return this.number() !== 0;
      case "int64":
        return BigInt.asIntN(64, this.bigint());
      case "uint64":
        return BigInt.asUintN(64, this.bigint());
      case "bytes":
        return this.delimited();
      case "string":
        return Buffer.from(this.delimited()).toString();
      default:
        return this.message(type, this.endOfDelimited());
    }
  }

  private skip(wireType: number): void {
    if (wireType === WIRE.varint) {
      this.at = this.endOfVarint();
    } else if (wireType === WIRE.delimited) {
      this.at = this.endOfDelimited();
    } else if (wireType === WIRE.fixed64 || wireType === WIRE.fixed32) {
      this.at += wireType === WIRE.fixed64 ? 8 : 4;
    } else {
      throw new RangeError(`a field has the wire type ${wireType}`);
    }
  }

  private delimited(): Uint8Array {
    const end = this.endOfDelimited();
    const view = this.bytes.subarray(this.at, end);
    this.at = end;
    return view;
  }

  private endOfDelimited(): number {
    const length = this.number();
    if (length < 0 || this.at + length > this.bytes.length) {
      throw new RangeError("a field ends beyond its message");
    }
    return this.at + length;
  }

  private number(): number {
    const end = this.endOfVarint();
    return end - this.at > EXACT_BYTES_MAX ? Number(BigInt.asIntN(64, this.bigint())) : this.digitsUpTo(end);
  }

  private bigint(): bigint {
    const end = this.endOfVarint();
    const low = BigInt(this.digitsUpTo(Math.min(end, this.at + EXACT_BYTES_MAX)));
    return this.at === end ? low : low | (BigInt(this.digitsUpTo(end)) << BigInt(7 * EXACT_BYTES_MAX));
  }

  private digitsUpTo(end: number): number {
    let value = 0;
    for (let i = end - 1; i >= this.at; i--) {
      value = value * 0x80 + ((this.bytes[i] as number) & 0x7f);
    }
    this.at = end;
    return value;
  }

  private endOfVarint(): number {
    const limit = Math.min(this.bytes.length, this.at + VARINT_BYTES_MAX);
    for (let i = this.at; i < limit; i++) {
      if ((this.bytes[i] as number) < 0x80) {
        return i + 1;
      }
    }
    throw new RangeError("a number does not end");
  }
}
