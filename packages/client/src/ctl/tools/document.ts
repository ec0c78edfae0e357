/**
 * Keys and values as a file: one flat JSON object, or YAML with one `"key": "value"` on each line. Keys are relative to a prefix.
 * It must never guess: any other YAML is refused.
 */
import { messageOf } from "../../checks.js";
import type { Values } from "../changes.js";
import { badInput } from "../frame/errors.js";

const HINT = '"KEY": "VALUE"\nfor each key, both in double quotes, as synod export prints them';

/** The line of one key, without the comma of JSON. Also escapes the characters that YAML forbids or takes for a line break. */
export function documentLine(key: string, value: string): string {
  const escapeOf = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `${JSON.stringify(key)}: ${JSON.stringify(value)}`.replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, escapeOf);
}

/** Reads either form, and puts `prefix` before each key. Throws a `CliError` that names the wrong line. */
export function parseDocument(text: string, prefix: string): Values {
  const entries = text.trimStart().startsWith("{")
    ? entriesOf(text.trimStart(), "the JSON")
    : text.split("\n").flatMap((line, at) => (/^\s*(#|$|---\s*$)/.test(line) ? [] : entriesOf(`{${line}}`, `line ${at + 1}`)));
  return new Map(entries.map(([key, value]) => [prefix + key, value]));
}

function entriesOf(json: string, where: string): Array<readonly [key: string, value: string]> {
  let parsed: object;
  try {
    parsed = JSON.parse(json);
  } catch (error) {
    throw badInput(`${where} is not understood: ${messageOf(error)}`, HINT);
  }
  const entries = Object.entries(parsed);
  const wrong = entries.find(([, value]) => typeof value !== "string");
  if (wrong !== undefined) {
    throw badInput(`the value of '${wrong[0]}' in ${where} is not a string`, HINT);
  }
  return entries;
}
