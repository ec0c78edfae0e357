/**
 * Prints answers as JSON straight from their protobuf bytes, which may come in pieces. The form is that of etcd's gateway: names as in the
 * proto files, fields at their default left out, 64 bits as strings, bytes in base64.
 * Fields keep the order of the bytes. The bytes are our own, in which the items of a list or map follow each other.
 */
import { type DescField, type DescMessage, type JsonObject, ScalarType, toJson } from "@bufbuild/protobuf";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";
import { fromBytes } from "../../api/rpc/messages.ts";
import { present } from "../../base/assert.ts";
import { FIELD_BYTES_MAX } from "../../base/field-writer.ts";
import { MESSAGE_PREFIX_BYTES } from "../../base/message-prefix.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { unpooled } from "../../grpc/http2/unpooled.ts";
import { jsonText } from "./json-text.ts";

const WIRE_VARINT = 0;
const WIRE_64 = 1;
const WIRE_BYTES = 2;
/** A tag, and a number or a length. */
const HEAD_BYTES_MAX = 2 * FIELD_BYTES_MAX;
/** Long bytes become base64 in steps of this many, a multiple of three. */
const BASE64_STEP_BYTES = 12 * 1024;
const [QUOTE, COMMA, OPEN, CLOSE] = [0x22, 0x2c, 0x7b, 0x7d];

/** How the values of a field are printed. The "rare" ones, such as maps and doubles, are left to protobuf-es. */
type Form = "message" | "bytes" | "string" | "int64" | "uint64" | "word" | "rare";

type Field = {
  readonly descriptor: DescField;
  readonly form: Form;
  /** The text before its first value, and after its last. */
  readonly opening: Uint8Array;
  readonly closing: Uint8Array;
  /** Whether a zero or an empty value is printed. */
  readonly showsDefault: boolean;
  /** The fields of its messages. They are looked up on first use, since messages can contain themselves. */
  inner: Fields | undefined;
};
/** By field number. */
type Fields = readonly (Field | undefined)[];

/** A message that is being printed. `end` is a position in the input, and `last` the field that was printed last. */
type Frame = { readonly fields: Fields; readonly end: number; readonly outer: Frame | undefined; last: Field | undefined };

/** Why `print` has stopped: the text is long enough, the input is used up, or a message has ended. */
export type Stop = "full" | "starved" | "ended";

const halves = new DataView(new ArrayBuffer(8));

export class JsonPrinter {
  /** The length in protobuf of the message that began last. */
  messageBytes = 0;
  private readonly fields: Fields;
  private input: Buffer = Buffer.alloc(0);
  private at = 0;
  /** The position of `input` among all bytes that were added. */
  private offset = 0;
  /** Undefined between messages. */
  private frame: Frame | undefined;
  /** The bytes of the current value that are not yet in base64. */
  private base64Left = 0;
  /** The halves of the varint that was read last. */
  private low = 0;
  private high = 0;

  constructor(schema: DescMessage) {
    this.fields = fieldsOf(schema);
  }

  /** The bytes that were added and are not printed yet. */
  get unreadBytes(): number {
    return this.input.length - this.at;
  }

  /** `piece` must not change until it is printed. */
  add(piece: Uint8Array): void {
    const { input, at } = this;
    this.input = at === input.length ? Buffer.from(piece.buffer, piece.byteOffset, piece.length) : unpooled([input.subarray(at), piece]);
    this.offset += at;
    this.at = 0;
  }

  /** Begins a message of the next `bytes`. Otherwise each message is expected behind its gRPC prefix. */
  begin(bytes: number): void {
    this.messageBytes = bytes;
    this.enter(this.fields, bytes);
  }

  /** Appends to `jsonText`, until that has about `lengthMax` bytes. */
  print(lengthMax: number): Stop {
    while (jsonText.length < lengthMax) {
      const { frame } = this;
      if (frame === undefined) {
        if (!this.readPrefix()) {
          return "starved";
        }
      } else if (this.base64Left === 0 && this.offset + this.at >= frame.end) {
        this.leave(frame);
        if (frame.outer === undefined) {
          return "ended";
        }
      } else if (!(this.base64Left > 0 ? this.printBase64() : this.printField(frame))) {
        return "starved";
      }
    }
    return "full";
  }

  private readPrefix(): boolean {
    if (this.unreadBytes < MESSAGE_PREFIX_BYTES) {
      return false;
    }
    const bytes = this.input.readUInt32BE(this.at + 1);
    this.at += MESSAGE_PREFIX_BYTES;
    this.begin(bytes);
    return true;
  }

  private enter(fields: Fields, bytes: number): void {
    jsonText.byte(OPEN);
    this.frame = { fields, end: this.offset + this.at + bytes, outer: this.frame, last: undefined };
  }

  private leave({ last, outer }: Frame): void {
    if (last !== undefined) {
      jsonText.bytes(last.closing);
    }
    jsonText.byte(CLOSE);
    this.frame = outer;
  }

  /** Prints the next field, or begins it if it has a message or bytes. False if that needs more input. */
  private printField(frame: Frame): boolean {
    const from = this.at;
    if (this.unreadBytes < Math.min(HEAD_BYTES_MAX, frame.end - this.offset - from)) {
      return false;
    }
    const tag = this.readVarint();
    const field = frame.fields[tag >>> 3];
    const type = tag & 7;
    const value = type === WIRE_VARINT || type === WIRE_BYTES ? this.readVarint() : type === WIRE_64 ? 8 : 4;
    const length = type === WIRE_VARINT ? 0 : value;
    const isDefault = value === 0 && this.high === 0;
    if (field === undefined || (isDefault && !field.showsDefault)) {
      return this.skip(from, length);
    }
    if (field.form === "string" || field.form === "rare") {
      return this.skip(from, length) && this.printWhole(frame, field, from, length);
    }
    this.printName(frame, field);
    if (field.form === "message") {
      field.inner ??= fieldsOf(present(field.descriptor.message, "the field has messages"));
      this.enter(field.inner, length);
    } else if (field.form === "bytes") {
      jsonText.byte(QUOTE);
      this.base64Left = length;
      this.printBase64();
    } else {
      this.printNumber(field);
    }
    return true;
  }

  /** Moves past a value of `length` bytes. If they are not all here, it moves back to its field at `from`, and returns false. */
  private skip(from: number, length: number): boolean {
    const isHere = length <= this.unreadBytes;
    this.at = isHere ? this.at + length : from;
    return isHere;
  }

  /** Prints the field that begins at `from`, and whose value of `length` bytes was just skipped. */
  private printWhole(frame: Frame, field: Field, from: number, length: number): true {
    const { input, at } = this;
    const text =
      field.form === "string" ? JSON.stringify(input.toString("utf8", at - length, at)) : rareText(field, input.subarray(from, at));
    if (text !== "") {
      this.printName(frame, field);
      jsonText.string(text);
    }
    return true;
  }

  private printName(frame: Frame, field: Field): void {
    const { last } = frame;
    frame.last = field;
    if (last === field && field.closing.length > 0) {
      jsonText.byte(COMMA);
      return;
    }
    if (last !== undefined) {
      jsonText.bytes(last.closing);
      jsonText.byte(COMMA);
    }
    jsonText.bytes(field.opening);
  }

  private printNumber({ form, descriptor }: Field): void {
    const { low, high } = this;
    if (form === "word") {
      jsonText.string(wordOf(descriptor, low));
      return;
    }
    jsonText.byte(QUOTE);
    if (high === 0 && low >= 0) {
      jsonText.digits(low);
    } else {
      halves.setInt32(0, high);
      halves.setInt32(4, low);
      jsonText.string(String(form === "int64" ? halves.getBigInt64(0) : halves.getBigUint64(0)));
    }
    jsonText.byte(QUOTE);
  }

  /** Prints a step of the current bytes. False if that needs more input. */
  private printBase64(): boolean {
    const here = Math.min(this.unreadBytes, BASE64_STEP_BYTES);
    const isLast = this.base64Left <= here;
    const bytes = isLast ? this.base64Left : here - (here % 3);
    jsonText.base64(this.input, this.at, this.at + bytes);
    this.at += bytes;
    this.base64Left -= bytes;
    if (isLast) {
      jsonText.byte(QUOTE);
    }
    return isLast || bytes > 0;
  }

  /** Returns the low half. */
  private readVarint(): number {
    const { input } = this;
    let low = 0;
    let high = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = input[this.at++] as number;
      const bits = byte & 0x7f;
      low |= shift < 32 ? bits << shift : 0;
      high |= shift < 28 ? 0 : shift < 32 ? bits >>> 4 : bits << (shift - 32);
    }
    this.low = low;
    this.high = high;
    return low;
  }
}

/** Appends the text of a whole message to `jsonText`. */
export function printJson(schema: DescMessage, message: Uint8Array): void {
  const printer = new JsonPrinter(schema);
  printer.add(message);
  printer.begin(message.length);
  printer.print(Number.POSITIVE_INFINITY);
}

/** The text of a whole message. */
export function jsonOfBytes(schema: DescMessage, message: Uint8Array): Buffer {
  printJson(schema, message);
  return jsonText.take();
}

/** The text of a bool, an enum or 32 bits. */
function wordOf({ scalar, enum: names }: DescField, value: number): string {
  const name = names?.value[value]?.name;
  return name === undefined
    ? String(scalar === ScalarType.BOOL ? value !== 0 : scalar === ScalarType.UINT32 ? value >>> 0 : value)
    : `"${name}"`;
}

/** The text of the values in `bytes`, which are one whole field. It is empty if there are none. */
function rareText({ descriptor: { parent, name }, closing }: Field, bytes: Uint8Array): string {
  const value = (toJson(parent, fromBytes(parent, bytes), { useProtoFieldName: true }) as JsonObject)[name];
  const text = value === undefined ? "" : JSON.stringify(value);
  return closing.length > 0 ? text.slice(1, -1) : text;
}

const SCALAR_FORMS: ReadonlyMap<ScalarType | undefined, Form> = new Map<ScalarType, Form>([
  [ScalarType.BYTES, "bytes"],
  [ScalarType.STRING, "string"],
  [ScalarType.INT64, "int64"],
  [ScalarType.UINT64, "uint64"],
  [ScalarType.INT32, "word"],
  [ScalarType.UINT32, "word"],
  [ScalarType.BOOL, "word"],
]);

const fieldsBySchema = new Map<DescMessage, Fields>();

function fieldsOf(schema: DescMessage): Fields {
  let fields = fieldsBySchema.get(schema);
  if (fields === undefined) {
    const byNumber: Field[] = [];
    for (const descriptor of schema.fields) {
      byNumber[descriptor.number] = fieldOf(descriptor);
    }
    fields = byNumber;
    fieldsBySchema.set(schema, fields);
  }
  return fields;
}

function fieldOf(descriptor: DescField): Field {
  const brackets = descriptor.fieldKind === "list" ? "[]" : descriptor.fieldKind === "map" ? "{}" : "";
  return {
    descriptor,
    form: formOf(descriptor),
    opening: utf8Encode(`"${descriptor.name}":${brackets.slice(0, 1)}`),
    closing: utf8Encode(brackets.slice(1)),
    showsDefault: brackets !== "" || descriptor.presence !== FeatureSet_FieldPresence.IMPLICIT,
    inner: undefined,
  };
}

function formOf(field: DescField): Form {
  if (field.fieldKind === "map" || (field.fieldKind === "list" && field.packed)) {
    return "rare";
  }
  return field.message !== undefined ? "message" : field.enum !== undefined ? "word" : (SCALAR_FORMS.get(field.scalar) ?? "rare");
}
