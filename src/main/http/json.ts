/** Reads requests in the JSON of etcd's gateway, where 64 bits are strings or numbers, and bytes are base64. No number may lose a digit. */
import { type DescMessage, fromJson, type JsonObject, type JsonValue, ScalarType } from "@bufbuild/protobuf";
import { checkName } from "../../api/rpc/request-bounds.js";
import { nestedBytes } from "./nested-bytes.js";

/**
 * Matches whole strings (so that their content is not misread), numbers, brackets and commas.
 * An unterminated string extends to the end of the text.
 */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.eE+-]*|[[\]{},]/gs;
/** Twice what the largest transaction needs by default. A message of two bytes takes 20 µs to read, and a server does nothing else in that time. */
const TOKENS_MAX = 20_000;
/** For each operation that `max_txn_ops` allows: a compare, and an operation in either branch. */
const TOKENS_AN_OPERATION = 40;
/** Far more than the deepest transaction that a server takes, and far less than its stack. */
const DEPTH_MAX = 500;
/** A whole number that a double may not hold. As a string it is read exactly. */
const LONG_NUMBER = /^-?[1-9]\d{15,}$/;

/** The bytes of the message that `text` describes. Throws an Error that says what is wrong; fields that we do not know are ignored. */
export function bytesOfJson(schema: DescMessage, text: string, maxTxnOps = 0): Uint8Array {
  return messageOf(schema, valuesIn(text, Math.max(TOKENS_MAX, TOKENS_AN_OPERATION * maxTxnOps)).join(" "));
}

/** As `bytesOfJson`, for the requests of a stream, which follow each other in one body. There is at least one. */
export function bytesOfEachJson(schema: DescMessage, text: string): readonly Uint8Array[] {
  return valuesIn(text, TOKENS_MAX).map((value) => messageOf(schema, value));
}

function messageOf(schema: DescMessage, text: string): Uint8Array {
  const json: JsonValue = text.trim() === "" ? {} : JSON.parse(text);
  return nestedBytes(schema, fromJson(schema, knownPart(schema, json), { recursionLimit: DEPTH_MAX }));
}

/** Cuts `text` after each outermost bracket, and quotes its long numbers. Throws as soon as it has seen too many tokens or levels. */
function valuesIn(text: string, tokensMax: number): readonly string[] {
  const values: string[] = [];
  let [count, depth, read, readEnd] = [0, 0, "", 0];
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    const isClosing = depth > 0 && (token === "}" || token === "]");
    depth += isClosing ? -1 : Number(token === "{" || token === "[");
    if (!isClosing && ++count > tokensMax) {
      throw new Error("The request has too many names and values for JSON. Send it in parts, or use gRPC.");
    }
    if (depth > DEPTH_MAX) {
      throw new Error(`The request is nested deeper than ${DEPTH_MAX} levels.`);
    }
    if (isClosing && depth === 0) {
      values.push(read + text.slice(readEnd, index + 1));
      [read, readEnd] = ["", index + 1];
    } else if (LONG_NUMBER.test(token)) {
      read += `${text.slice(readEnd, index)}"${token}"`;
      readEnd = index + token.length;
    }
  }
  const rest = read + text.slice(readEnd);
  return values.length > 0 && rest.trim() === "" ? values : [...values, rest];
}

/**
 * protobuf-es can ignore unknown fields as well, but then also unknown names of enums: a misspelt NOT_EQUAL would become EQUAL.
 * It would also count a null as the choice of its oneof.
 */
function knownPart(schema: DescMessage, json: JsonValue): JsonValue {
  if (json === null || typeof json !== "object" || Array.isArray(json)) {
    return json;
  }
  const known: JsonObject = {};
  for (const [name, value] of Object.entries(json)) {
    const field = schema.fields.find((one) => one.name === name || one.jsonName === name);
    if (field !== undefined && value !== null) {
      const { message, scalar } = field;
      const part = (one: JsonValue): JsonValue => {
        const isBase64 = scalar === ScalarType.BYTES && typeof one === "string";
        if (typeof one === "string" && !isBase64) {
          checkName(name, one.length); // also digits: reading a million takes half a second
        }
        return isBase64 ? base64Digits(one, name) : message === undefined ? one : knownPart(message, one);
      };
      known[name] = Array.isArray(value) ? value.map(part) : part(value);
    }
  }
  return known;
}

/**
 * Base64 without its padding. protobuf-es skips spaces, reads on after padding, and takes the length from the last two
 * characters, so that a line end or one `=` too many would cost a byte.
 */
function base64Digits(text: string, name: string): string {
  if (/[ \t]/.test(text)) {
    throw new Error(`${name} has a space, so it is not base64`);
  }
  const end = text.includes("=") ? text.indexOf("=") : text.length;
  if (/[^=\r\n]/.test(text.slice(end))) {
    throw new Error(`${name} goes on after its padding, so it is not base64`);
  }
  return text.slice(0, end);
}
