/**
 * Protobuf by tables of fields, for the few types that etcd's API uses. A library would be most of the package's size and import time.
 * Decoding must never read beyond its message, whatever a server sends.
 */

/** `number` is an int64 that fits a double (revisions, counts, enums); ids use all 64 bits. */
type Scalars = { number: number; int64: bigint; uint64: bigint; bool: boolean; string: string; bytes: Uint8Array };
type FieldType = keyof Scalars | Message;
/**
 * An `optional` field is written even if it is zero and stays undefined if absent, as the members of a oneof must. A `lazy` one is
 * repeated, and read as a `LazyList`.
 */
type Field = readonly [number: number, type: FieldType, rule?: "repeated" | "lazy" | "optional"];
type Fields = Readonly<Record<string, Field>>;
type Values = Readonly<Record<string, unknown>>;
type ViewClass = new (buffer: ArrayBufferLike, offset: number, length: number) => Uint8Array;
type Row = { readonly name: string; readonly tag: number; readonly type: FieldType; readonly rule: Field[2] };

/** The description of one message. */
export type Message<F extends Fields = Fields> = {
  readonly fields: F;
  readonly rows: readonly Row[];
  readonly rowByNumber: ReadonlyArray<Row | undefined>;
  /** The value of each field while it is absent. Lists and messages are undefined here, because they cannot be shared. */
  readonly zeros: Values;
  /** The lists, and the messages that are not optional. */
  readonly unshared: readonly Row[];
  /** Reads the message faster than its rows do, to the same result. */
  readonly read: ((reader: Reader, end: number) => Values) | undefined;
};

type DecodedType<T> = T extends keyof Scalars ? Scalars[T] : T extends Message ? Decoded<T> : never;
type InitType<T> = T extends keyof Scalars ? Scalars[T] : T extends Message ? Init<T> : never;
type DecodedField<F extends Field> = F[2] extends "repeated"
  ? ReadonlyArray<DecodedType<F[1]>>
  : F[2] extends "lazy"
    ? LazyList<DecodedType<F[1]>>
    : DecodedType<F[1]> | (F[2] extends "optional" ? undefined : never);
type InitField<F extends Field> = F[2] extends "repeated"
  ? ReadonlyArray<InitType<F[1]>>
  : F[2] extends "lazy"
    ? LazyList<InitType<F[1]>>
    : InitType<F[1]>;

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
export const ZERO: Scalars = { number: 0, int64: 0n, uint64: 0n, bool: false, string: "", bytes: new Uint8Array(0) };

/** Describes a message: `message({ key: [1, "bytes"] })`. Repeated numbers are not supported. */
export function message<const F extends Fields>(fields: F, read?: Message["read"]): Message<F> {
  const rowByNumber: Row[] = [];
  const rows = Object.entries(fields).map(([name, [number, type, rule]]) => {
    const isDelimited = typeof type === "object" || type === "string" || type === "bytes";
    rowByNumber[number] = { name, type, rule, tag: number * 8 + (isDelimited ? WIRE.delimited : WIRE.varint) };
    return rowByNumber[number];
  });
  const zeros = Object.fromEntries(rows.map((row) => [row.name, zeroOf(row)]));
  const unshared = rows.filter(({ name, rule }) => zeros[name] === undefined && rule !== "optional");
  return { fields, rows, rowByNumber, zeros, unshared, read };
}

function zeroOf({ type, rule }: Row): unknown {
  return rule === undefined && typeof type === "string" ? ZERO[type] : undefined;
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
  return new Writer().whole(type, value);
}

/** Reads a message and skips the fields that `type` does not name. Throws a RangeError if the bytes are malformed. */
export function decode<M extends Message>(type: M, bytes: Uint8Array): Decoded<M> {
  return new Reader(bytes).message(type, bytes.length) as Decoded<M>;
}

/** A list that decodes its items while it is iterated, so that a long one takes no memory beside its bytes. These have been checked. */
export class LazyList<T> implements Iterable<T> {
  /** Each has one or more items with their tags. */
  readonly runs: Uint8Array[];
  private readonly type: FieldType;

  constructor(type: FieldType, runs: Uint8Array[] = []) {
    this.type = type;
    this.runs = runs;
  }

  *[Symbol.iterator](): Generator<T, void> {
    for (const run of this.runs) {
      for (const reader = new Reader(run); reader.isBefore(run.length);) {
        reader.number();
        yield reader.value(this.type) as T;
      }
    }
  }
}

/** Goes through a message twice: first it only counts bytes, and then it writes them. So each value is copied once. */
class Writer {
  /** Undefined during the first pass. */
  private bytes: Buffer | undefined;
  private at = 0;
  /** The lengths of the nested messages, in the order in which they begin. */
  private readonly lengths: number[] = [];
  private nextLength = 0;

  whole(type: Message, values: Values): Uint8Array {
    this.message(type, values);
    this.bytes = Buffer.allocUnsafe(this.at);
    this.at = 0;
    this.message(type, values);
    return this.bytes;
  }

  private message({ rows }: Message, values: Values): void {
    for (const row of rows) {
      const value = values[row.name];
      if (value === undefined) {
        continue;
      }
      if (row.rule === "lazy") {
        for (const run of (value as LazyList<unknown>).runs) {
          this.copy(run);
        }
      } else if (row.rule === "repeated") {
        for (const item of value as readonly unknown[]) {
          this.field(row, item);
        }
      } else if (row.rule === "optional" || !isZero(value)) {
        this.field(row, value);
      }
    }
  }

  private field({ tag, type }: Row, value: unknown): void {
    this.varint(tag);
    if (typeof type === "object") {
      this.nested(type, value as Values);
    } else if (type === "bytes" || type === "string") {
      this.delimited(typeof value === "string" ? Buffer.from(value) : (value as Uint8Array));
    } else if (typeof value === "bigint" || Number(value) < 0) {
      this.varint64(BigInt(value as number | bigint));
    } else {
      this.varint(Number(value));
    }
  }

  private nested(type: Message, values: Values): void {
    if (this.bytes !== undefined) {
      this.varint(this.lengths[this.nextLength++] as number);
      this.message(type, values);
      return;
    }
    const index = this.lengths.push(0) - 1;
    const from = this.at;
    this.message(type, values);
    this.lengths[index] = this.at - from;
    this.varint(this.at - from);
  }

  private delimited(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.copy(bytes);
  }

  private copy(bytes: Uint8Array): void {
    this.bytes?.set(bytes, this.at);
    this.at += bytes.length;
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
    if (this.bytes !== undefined) {
      this.bytes[this.at] = value;
    }
    this.at++;
  }
}

function isZero(value: unknown): boolean {
  return !value || (value instanceof Uint8Array && value.length === 0);
}

/** Nests as deep as the tables do, and no table contains itself. */
export class Reader {
  private readonly bytes: Uint8Array;
  /** What `subarray` would look up for each view, which takes longer than making it. */
  private readonly View: ViewClass;
  private readonly buffer: ArrayBufferLike;
  private readonly offset: number;
  private at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.View = Reflect.get(bytes.constructor, Symbol.species);
    this.buffer = bytes.buffer;
    this.offset = bytes.byteOffset;
  }

  /** Whether the message that ends at `end` has another field. */
  isBefore(end: number): boolean {
    if (this.at > end) {
      throw new RangeError("a field ends beyond its message");
    }
    return this.at < end;
  }

  message(type: Message, end: number): Values {
    return type.read === undefined ? this.byRows(type, end) : type.read(this, end);
  }

  private byRows({ rowByNumber, zeros, unshared }: Message, end: number): Values {
    const values: Record<string, unknown> = { ...zeros };
    while (this.isBefore(end)) {
      const from = this.at;
      const tag = this.number();
      const row = rowByNumber[tag >>> 3];
      if (row?.tag !== tag) {
        this.skip(tag);
      } else if (row.rule === "repeated") {
        values[row.name] ??= [];
        (values[row.name] as unknown[]).push(this.value(row.type));
      } else if (row.rule === "lazy") {
        values[row.name] ??= new LazyList(row.type);
        (values[row.name] as LazyList<unknown>).runs.push(this.run(row, from, end));
      } else {
        values[row.name] = this.value(row.type);
      }
    }
    for (const { name, type, rule } of unshared) {
      values[name] ??= rule === "repeated" ? [] : rule === "lazy" ? new LazyList(type) : this.message(type as Message, end);
    }
    return values;
  }

  /** Checks the item whose tag was read at `from`, and those that follow it directly. Gives their bytes. */
  private run({ tag, type }: Row, from: number, end: number): Uint8Array {
    let runEnd: number;
    do {
      this.value(type);
      runEnd = this.at;
    } while (this.isBefore(end) && this.number() === tag);
    this.at = runEnd;
    return this.bytes.subarray(from, runEnd);
  }

  value(type: FieldType): unknown {
    if (typeof type === "object") {
      return this.message(type, this.endOfDelimited());
    }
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
    }
  }

  skip(tag: number): void {
    const wireType = tag & 7;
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

  delimited(): Uint8Array {
    const end = this.endOfDelimited();
    const view = new this.View(this.buffer, this.offset + this.at, end - this.at);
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

  number(): number {
    const first = this.bytes[this.at] as number;
    if (first < 0x80) {
      this.at++;
      return first;
    }
    return this.longNumber();
  }

  private longNumber(): number {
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
