/** Finds, shortens and compares values of JSON as text. It must never make a number of their digits, which would round the long ones. */
import { quoteEnd } from "../../base/quote-end.ts";

/** A number, `true`, `false` or `null`, or a word that is none of them. */
const WORD = /[^\s,}]*/y;
const SPACE = /[ \t\n\r]+/g;

/** Whether `text` is one value of JSON. Bytes that are not UTF-8 are no part of one. */
export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return text.isWellFormed();
  } catch {
    return false;
  }
}

/** The offset after the value that begins at `from`. Only brackets and quotes count, so the value is still to be checked. */
export function jsonEnd(text: string, from: number): number {
  if (!/["[{]/.test(text.charAt(from))) {
    WORD.lastIndex = from;
    return WORD.test(text) ? WORD.lastIndex : from;
  }
  let [at, depth] = [from, 0];
  do {
    const sign = text[at];
    depth += sign === "{" || sign === "[" ? 1 : sign === "}" || sign === "]" ? -1 : 0;
    at = sign === '"' ? (quoteEnd(text, at) ?? text.length) : at + 1;
  } while (depth > 0 && at < text.length);
  return at;
}

/** The first field that an object in this valid JSON has twice. Readers disagree on which of the two counts. */
export function repeatedField(json: string): string | undefined {
  const open: Array<Set<string>> = [];
  let quoted = "";
  for (let at = 0; at < json.length; at++) {
    const sign = json[at];
    if (sign === '"') {
      quoted = json.slice(at, quoteEnd(json, at));
      at += quoted.length - 1;
    } else if (sign === "{") {
      open.push(new Set());
    } else if (sign === "}") {
      open.pop();
    } else if (sign === ":") {
      const field: string = JSON.parse(quoted);
      if (open.at(-1)?.has(field)) {
        return field;
      }
      open.at(-1)?.add(field);
    }
  }
  return undefined;
}

/** Valid JSON without the white space between its parts. */
export function compactJson(json: string): string {
  const parts: string[] = [];
  let at = 0;
  for (let quote = json.indexOf('"'); quote >= 0; quote = json.indexOf('"', at)) {
    parts.push(json.slice(at, quote).replace(SPACE, ""));
    at = quoteEnd(json, quote) ?? json.length;
    parts.push(json.slice(quote, at));
  }
  parts.push(json.slice(at).replace(SPACE, ""));
  return parts.join("");
}

/** Whether both are JSON, and differ at most in white space, escapes and the order of fields. 1.0 is not 1: some readers tell them apart. */
export function isSameJson(one: string, other: string): boolean {
  const { isDeepStrictEqual } = process.getBuiltinModule("node:util");
  try {
    return one.isWellFormed() && other.isWellFormed() && isDeepStrictEqual(parseExactly(one), parseExactly(other));
  } catch {
    return false; // no JSON, or nested too deeply to compare
  }
}

/** Each number keeps its digits. */
function parseExactly(json: string): unknown {
  return JSON.parse(json, (_, value, { source }) => (typeof value === "number" ? JSON.rawJSON(source ?? "") : value));
}
