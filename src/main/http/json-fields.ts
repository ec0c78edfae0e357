/**
 * Writes a parsed JSON request as protobuf, in one walk. The usual forms of values are written at once. All others go through protobuf-es,
 * one field at a time, which so decides what is valid and words the error. Unknown fields and nulls are ignored, but not unknown names of
 * an enum's values: a misspelt NOT_EQUAL would become EQUAL.
 */
import { type DescMessage, fromJson, type JsonObject, type JsonValue } from "@bufbuild/protobuf";
import { type Field, layoutOf, type Message } from "../../api/rpc/codec/layout.ts";
import { MessageWriter } from "../../api/rpc/codec/message-writer.ts";
import { checkName } from "../../api/rpc/request-bounds.ts";
import { wholeNumberOf } from "./json-number.ts";

const DIGITS = /^(0|[1-9]\d{0,18})$/;
const INTEGER_TYPE = /int(32|64)$/;
const INT64_MAX = 2n ** 63n - 1n;
/** Node would decode the low byte of such a character as base64. */
const WIDE_CHARACTER = /[\u0100-\uffff]/;

/** The depth of `json` must be bounded. `textLength` is that of its text. Throws an Error that says what is wrong. */
export function bytesOfValue(schema: DescMessage, json: JsonValue, textLength: number): Uint8Array {
  const writer = new MessageWriter(Math.ceil((textLength * 3) / 4)); // a long request is mostly base64
  writeMessage(writer, schema, json);
  return writer.finish();
}

function writeMessage(writer: MessageWriter, schema: DescMessage, json: JsonValue): void {
  if (json === null || typeof json !== "object" || Array.isArray(json)) {
    fromJson(schema, json); // throws
    return;
  }
  let chosen: string | undefined;
  for (const field of layoutOf(schema).fields) {
    const key = keyOf(field, json);
    if (key === undefined) {
      continue;
    }
    if (field.shape === "oneof") {
      const { oneof, name } = field.descriptor;
      if (chosen !== undefined) {
        throw new Error(`cannot decode ${oneof} from JSON: oneof set multiple times by ${chosen} and ${name}`);
      }
      chosen = name;
    }
    const value = json[key] as JsonValue;
    if (!writeUsual(writer, field, value)) {
      writeRare(writer, field, key, value);
    }
  }
}

/** Which of its two names the field has in `json`, if it is there. */
function keyOf({ descriptor }: Field, json: JsonObject): string | undefined {
  const { name, jsonName } = descriptor;
  const hasName = json[name] != null;
  const hasJsonName = jsonName !== name && json[jsonName] != null;
  if (hasName && hasJsonName) {
    throw new Error(`cannot decode ${descriptor} from JSON: set multiple times`);
  }
  return hasName ? name : hasJsonName ? jsonName : undefined;
}

/** False if `json` has no usual form. Then nothing was written. */
function writeUsual(writer: MessageWriter, field: Field, json: JsonValue): boolean {
  const { message, fieldKind } = field.descriptor;
  if (message !== undefined) {
    const items = fieldKind === "list" ? json : [json];
    if (!Array.isArray(items)) {
      return false;
    }
    for (const item of items) {
      if (item === null) {
        throw new Error(`cannot decode ${field.descriptor} from JSON: list item must not be null`);
      }
      const head = writer.open(field.tag);
      writeMessage(writer, message, item);
      writer.close(head);
    }
    return true;
  }
  if (fieldKind === "list") {
    return false;
  }
  if (field.type === "bytes") {
    return typeof json === "string" && writeBase64(writer, field, json);
  }
  const value = usualValue(field, json);
  if (value !== undefined) {
    writer.writeValue(field, value);
  }
  return value !== undefined;
}

/** A boolean, the value of an enum, or 63 bits; else undefined. */
function usualValue({ type, descriptor }: Field, json: JsonValue): boolean | number | bigint | undefined {
  if (type === "bool") {
    return typeof json === "boolean" ? json : undefined;
  }
  if (type === "int64" || type === "uint64") {
    const isWhole = typeof json === "string" ? DIGITS.test(json) : Number.isSafeInteger(json);
    const value = isWhole ? BigInt(json as string | number) : -1n;
    return value >= 0n && value <= INT64_MAX ? value : undefined;
  }
  return descriptor.enum?.values.find(({ name, number }) => json === name || json === number)?.number;
}

/** Decodes in place. Node skips what is no digit of base64, so a result of the full length shows that `text` has only digits and padding. */
function writeBase64(writer: MessageWriter, { tag }: Field, text: string): boolean {
  const digits = text.length - (text.endsWith("==") ? 2 : Number(text.endsWith("=")));
  if (digits === 0 || digits % 4 === 1 || WIDE_CHARACTER.test(text)) {
    return false;
  }
  const length = Math.floor((digits * 3) / 4);
  const values = writer.reserve(length);
  const from = values.at;
  values.varint(tag).varint(length);
  const { buffer, byteOffset } = values.bytes;
  const isWhole = Buffer.from(buffer, byteOffset + values.at, length).write(text, "base64") === length;
  values.at = isWhole ? values.at + length : from;
  return isWhole;
}

function writeRare(writer: MessageWriter, field: Field, key: string, json: JsonValue): void {
  const check = (one: JsonValue): JsonValue => {
    if (typeof one !== "string") {
      return one;
    }
    if (field.type === "bytes") {
      return base64Digits(one, key);
    }
    checkName(key, one.length);
    return INTEGER_TYPE.test(field.type) && field.descriptor.enum === undefined ? integerDigits(one, field) : one;
  };
  const message: Message = fromJson(field.descriptor.parent, { [key]: Array.isArray(json) ? json.map(check) : check(json) });
  writer.writeField(field, message[field.property]);
}

/** protobuf-es would read "0x10" and " " as numbers, but not "1e3". */
function integerDigits(text: string, { descriptor }: Field): string {
  const digits = wholeNumberOf(text);
  if (digits === undefined) {
    throw new Error(`${descriptor} is not a whole decimal number that fits its field`);
  }
  return digits;
}

/**
 * Base64 without its padding. protobuf-es skips spaces, reads on after padding, and takes the length from the last two
 * characters, so that a line end or one `=` too many would cost a byte.
 */
function base64Digits(text: string, name: string): string {
  if (/[ \t\f]/.test(text)) {
    throw new Error(`${name} has a space, so it is not base64`);
  }
  const end = text.includes("=") ? text.indexOf("=") : text.length;
  if (/[^=\r\n]/.test(text.slice(end))) {
    throw new Error(`${name} goes on after its padding, so it is not base64`);
  }
  return text.slice(0, end);
}
