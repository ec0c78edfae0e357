/**
 * Messages of etcd's API as its JSON gateway writes them: names as in the proto files, fields at their default left out, 64 bits as
 * strings, bytes in base64. No number may lose a digit on its way, in either direction.
 */
import {
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  isFieldSet,
  type JsonObject,
  type JsonValue,
  type Message,
  ScalarType,
  toBinary,
} from "@bufbuild/protobuf";

/**
 * Matches whole strings (so that their content is not misread), numbers, opening brackets and commas.
 * An unterminated string extends to the end of the text.
 */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.eE+-]*|[[{,]/gs;
/** Twice what the largest transaction needs. A message of two bytes takes 20 µs to read, and a server does nothing else in that time. */
const TOKENS_MAX = 20_000;
/** A whole number that a double may not hold. As a string it is read exactly. */
const LONG_NUMBER = /^-?[1-9]\d{15,}$/;

/** The bytes of the message that `text` describes. Throws an Error that says what is wrong; fields that we do not know are ignored. */
export function bytesOfJson(schema: DescMessage, text: string): Uint8Array {
  const json: JsonValue = text.trim() === "" ? {} : JSON.parse(withLongNumbers(text));
  return toBinary(schema, fromJson(schema, knownPart(schema, json)));
}

/** Quotes the long numbers in `text`. Throws as soon as it has seen too many tokens. */
function withLongNumbers(text: string): string {
  let count = 0;
  let read = "";
  let readEnd = 0;
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (++count > TOKENS_MAX) {
      throw new Error("The request has too many names and values for JSON. Send it in parts, or use gRPC.");
    }
    if (LONG_NUMBER.test(token)) {
      read += `${text.slice(readEnd, index)}"${token}"`;
      readEnd = index + token.length;
    }
  }
  return read + text.slice(readEnd);
}

/** protobuf-es can ignore unknown fields as well, but then also unknown names of enums: a misspelt NOT_EQUAL would become EQUAL. */
function knownPart(schema: DescMessage, json: JsonValue): JsonValue {
  if (json === null || typeof json !== "object" || Array.isArray(json)) {
    return json;
  }
  const known: JsonObject = {};
  for (const [name, value] of Object.entries(json)) {
    const field = schema.fields.find((one) => one.name === name || one.jsonName === name);
    if (field !== undefined) {
      if (field.scalar === ScalarType.BYTES && typeof value === "string" && /[ \t]/.test(value)) {
        throw new Error(`${name} has a space, so it is not base64`); // protobuf-es would skip it
      }
      const { message } = field;
      const part = (one: JsonValue): JsonValue => (message === undefined ? one : knownPart(message, one));
      known[name] = Array.isArray(value) ? value.map(part) : part(value);
    }
  }
  return known;
}

/** The text for a message in bytes. Written by hand: `toJson` of protobuf-es takes 0.2 s for each MB, and a server has one thread. */
export function jsonOfBytes(schema: DescMessage, bytes: Uint8Array): string {
  return JSON.stringify(jsonOf(schema, fromBinary(schema, bytes)));
}

function jsonOf(schema: DescMessage, message: Message): JsonObject {
  const json: JsonObject = {};
  for (const field of schema.fields) {
    if (isFieldSet(message, field)) {
      const value = partOf(message, field);
      json[field.name] = Array.isArray(value) ? value.map((one) => jsonOfValue(field, one)) : jsonOfValue(field, value);
    }
  }
  return json;
}

function partOf(message: Message, { oneof, localName }: DescField): unknown {
  const fields = message as unknown as Readonly<Record<string, unknown>>;
  return oneof === undefined ? fields[localName] : (fields[oneof.localName] as { readonly value: unknown }).value;
}

function jsonOfValue(field: DescField, value: unknown): JsonValue {
  if (value instanceof Uint8Array) {
    return Buffer.from(value.buffer, value.byteOffset, value.length).toString("base64");
  }
  if (typeof value === "bigint") {
    return String(value);
  }
  if (field.message !== undefined) {
    return jsonOf(field.message, value as Message);
  }
  return field.enum?.value[value as number]?.name ?? (value as JsonValue);
}
