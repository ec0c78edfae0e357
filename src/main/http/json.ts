/** Reads requests in the JSON of etcd's gateway, where 64 bits are strings or numbers, and bytes are base64. No number may lose a digit. */
import type { DescMessage } from "@bufbuild/protobuf";
import { quoteEnd } from "../../base/quote-end.ts";
import { bytesOfValue } from "./json-fields.ts";
import { mayBeRounded } from "./json-number.ts";

/** Twice what the largest transaction needs by default. Two bytes can ask for an object, and a server does nothing else while it reads. */
const TOKENS_MAX = 20_000;
/** For each operation that `max_txn_ops` allows: a compare, and an operation in either branch. */
const TOKENS_AN_OPERATION = 40;
/** Far more than the deepest transaction that a server takes, and far less than its stack. */
const DEPTH_MAX = 500;
/** A number, a bracket, a comma, or the first quote of a string. */
const TOKEN = /["[\]{},]|-?\d[\d.eE+-]*/g;

/** The bytes of the message that `text` describes. Throws an Error that says what is wrong; fields that we do not know are ignored. */
export function bytesOfJson(schema: DescMessage, text: string, maxTxnOps = 0): Uint8Array {
  return messageOf(schema, valuesIn(text, Math.max(TOKENS_MAX, TOKENS_AN_OPERATION * maxTxnOps)).join(" "));
}

/** As `bytesOfJson`, for the requests of a stream, which follow each other in one body. There is at least one. */
export function bytesOfEachJson(schema: DescMessage, text: string): readonly Uint8Array[] {
  return valuesIn(text, TOKENS_MAX).map((value) => messageOf(schema, value));
}

function messageOf(schema: DescMessage, text: string): Uint8Array {
  return bytesOfValue(schema, text.trim() === "" ? {} : JSON.parse(text), text.length);
}

/** Cuts `text` after each outermost bracket, and quotes the numbers that would be rounded. Throws at too many tokens or levels. */
function valuesIn(text: string, tokensMax: number): readonly string[] {
  const values: string[] = [];
  let [count, depth, read, readEnd] = [0, 0, "", 0];
  for (let match = tokenFrom(text, 0), end = 0; match !== null; match = tokenFrom(text, end)) {
    const { 0: token, index: at } = match;
    end = token === '"' ? (quoteEnd(text, at) ?? text.length) : at + token.length;
    const isClosing = depth > 0 && (token === "}" || token === "]");
    depth += isClosing ? -1 : Number(token === "{" || token === "[");
    if (!isClosing && ++count > tokensMax) {
      throw new Error("The request has too many names and values for JSON. Send it in parts, or use gRPC.");
    }
    if (depth > DEPTH_MAX) {
      throw new Error(`The request is nested deeper than ${DEPTH_MAX} levels.`);
    }
    if (isClosing && depth === 0) {
      values.push(read + text.slice(readEnd, end));
      [read, readEnd] = ["", end];
    } else if (token.length > 1 && mayBeRounded(token)) {
      read += `${text.slice(readEnd, at)}"${token}"`;
      readEnd = end;
    }
  }
  const rest = read + text.slice(readEnd);
  return values.length > 0 && rest.trim() === "" ? values : [...values, rest];
}

/** What lies between tokens counts towards no bound, and may be megabytes. A search passes it several times faster than a loop. */
function tokenFrom(text: string, from: number): RegExpExecArray | null {
  TOKEN.lastIndex = from;
  return TOKEN.exec(text);
}
