/** Reads requests in the JSON of etcd's gateway, where 64 bits are strings or numbers, and bytes are base64. No number may lose a digit. */
import type { DescMessage } from "@bufbuild/protobuf";
import { bytesOfValue } from "./json-fields.js";

/** Twice what the largest transaction needs by default. Two bytes can ask for an object, and a server does nothing else while it reads. */
const TOKENS_MAX = 20_000;
/** For each operation that `max_txn_ops` allows: a compare, and an operation in either branch. */
const TOKENS_AN_OPERATION = 40;
/** Far more than the deepest transaction that a server takes, and far less than its stack. */
const DEPTH_MAX = 500;
/** A whole number that a double may not hold. As a string it is read exactly. */
const LONG_NUMBER = /^-?[1-9]\d{15,}$/;
const NUMBER = /-?\d[\d.eE+-]*/y;
/** A number begins with a character between these. */
const [MINUS, NINE] = [0x2d, 0x39];

/** The bytes of the message that `text` describes. Throws an Error that says what is wrong; fields that we do not know are ignored. */
export function bytesOfJson(schema: DescMessage, text: string, maxTxnOps = 0): Uint8Array {
  return messageOf(schema, valuesIn(text, Math.max(TOKENS_MAX, TOKENS_AN_OPERATION * maxTxnOps)).join(" "));
}

/** As `bytesOfJson`, for the requests of a stream, which follow each other in one body. There is at least one. */
export function bytesOfEachJson(schema: DescMessage, text: string): readonly Uint8Array[] {
  return valuesIn(text, TOKENS_MAX).map((value) => messageOf(schema, value));
}

function messageOf(schema: DescMessage, text: string): Uint8Array {
  return bytesOfValue(schema, text.trim() === "" ? {} : JSON.parse(text));
}

/** Cuts `text` after each outermost bracket, and quotes its long numbers. Throws as soon as it has seen too many tokens or levels. */
function valuesIn(text: string, tokensMax: number): readonly string[] {
  const values: string[] = [];
  let [count, depth, read, readEnd] = [0, 0, "", 0];
  for (let at = 0, end = 0; at < text.length; at = Math.max(end, at + 1)) {
    end = tokenEnd(text, at);
    if (end === at) {
      continue;
    }
    const first = text[at];
    const isClosing = depth > 0 && (first === "}" || first === "]");
    depth += isClosing ? -1 : Number(first === "{" || first === "[");
    if (!isClosing && ++count > tokensMax) {
      throw new Error("The request has too many names and values for JSON. Send it in parts, or use gRPC.");
    }
    if (depth > DEPTH_MAX) {
      throw new Error(`The request is nested deeper than ${DEPTH_MAX} levels.`);
    }
    if (isClosing && depth === 0) {
      values.push(read + text.slice(readEnd, end));
      [read, readEnd] = ["", end];
    } else if (first !== '"' && end > at + 1 && LONG_NUMBER.test(text.slice(at, end))) {
      read += `${text.slice(readEnd, at)}"${text.slice(at, end)}"`;
      readEnd = end;
    }
  }
  const rest = read + text.slice(readEnd);
  return values.length > 0 && rest.trim() === "" ? values : [...values, rest];
}

/** The end of the string, number, bracket or comma that begins at `at`; else `at`. */
function tokenEnd(text: string, at: number): number {
  const first = text.charAt(at);
  if (first === '"') {
    return stringEnd(text, at);
  }
  if (first === "{" || first === "}" || first === "[" || first === "]" || first === ",") {
    return at + 1;
  }
  const code = text.charCodeAt(at);
  NUMBER.lastIndex = at;
  return code >= MINUS && code <= NINE && NUMBER.test(text) ? NUMBER.lastIndex : at;
}

/** A string ends at the first quote with an even number of backslashes before it, or else with the text. */
function stringEnd(text: string, from: number): number {
  for (let quote = text.indexOf('"', from + 1); quote >= 0; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text[quote - backslashes - 1] === "\\") {
      backslashes++;
    }
    if (backslashes % 2 === 0) {
      return quote + 1;
    }
  }
  return text.length;
}
