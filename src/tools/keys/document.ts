/** Keys and values as a file, in JSON or YAML. Keys are relative to a prefix, and nested maps are folders. Values are never converted. */
import { formatBytes } from "../../base/quantities.js";
import { quoteEnd } from "../../base/quote-end.js";
import { badInput, type CliError } from "../../terminal/errors.js";
import { decodeText, lineFinder } from "../../terminal/input/decode.js";
import { Piece } from "../../terminal/output/piece.js";
import { bytesOf, printable, textOf } from "../../terminal/output/text.js";
import type { Values } from "./changes.js";
import { addJsonString } from "./json-string.js";

/** `lineOf(place)` is its line, which is looked for only if it is needed. */
type Entry = { readonly key: string; readonly value: string; readonly place: number; readonly lineOf: (place: number) => number };

const HINT = 'KEY: VALUE\non each line, or a JSON object; put quotes around a value that is itself a list or YAML: "[1, 2]"';
/** The library reads about 1 MB in a second. Files in the form of `export` do not need it. Characters. */
const YAML_LENGTH_MAX = 8 * 1024 * 1024;
/** The heap that an import needs for a key, beside its text. */
const KEY_BYTES = 350;

/** What may stand before, between and after the pairs of strings in the two forms of `export`. */
const GAP = String.raw`\s*(?:(?:#[^\n]*|---(?=[ \t]*$))\s*)*`;
const JSON_FORM = [/\s*\{\s*/y, /\s*,\s*/y, /\s*\}\s*/y] as const;
const LINE_FORM = [new RegExp(GAP, "my"), new RegExp(String.raw`[ \t]*(?:,[ \t]*|\n${GAP})`, "my"), new RegExp(GAP, "my")] as const;
const AFTER_KEY = bytesOf(": ");
const COLON = /\s*:\s*/y;

/** Appends the line of one key, without its end, the comma of JSON and the key's prefix. */
export function addDocumentLine(piece: Piece, key: Uint8Array, value: Uint8Array, prefixBytes = 0): void {
  addJsonString(piece, key, prefixBytes);
  piece.add(AFTER_KEY);
  addJsonString(piece, value);
}

/** As `addDocumentLine`, for text. */
export function documentLine(key: string, value: string): string {
  const piece = new Piece();
  addDocumentLine(piece, bytesOf(key), bytesOf(value));
  return textOf(piece.take());
}

/** Puts `prefix` before each key. Undefined if the file is blank. Throws a `CliError` that names the wrong line. */
export async function readDocument(file: Uint8Array, prefix: string, warn: (sentence: string) => void): Promise<Values | undefined> {
  const text = decodeText(file, "the input");
  if (text.trim() === "") {
    return undefined;
  }
  const exported = exportedEntries(text);
  const entries = typeof exported === "number" ? await yamlEntries(text, exported) : exported;
  const values = new Map<string, string>();
  for (const entry of entries) {
    const key = storedText(prefix + entry.key, entry);
    const { size } = values;
    values.set(key, storedText(entry.value, entry));
    if (values.size === size) {
      warn(`line ${entry.lineOf(entry.place)} repeats the key '${printable(key)}'; the last value counts`);
    }
  }
  return values;
}

/**
 * Reads pairs of JSON strings, as `export` writes them, or gives the line at which the text leaves that form. This is many times faster
 * than the library, and takes keys beyond YAML's 1024 characters.
 */
function exportedEntries(text: string): readonly Entry[] | number {
  const [opening, separator, closing] = /^\s*\{/.test(text) ? JSON_FORM : LINE_FORM;
  const lineAt = lineFinder(text);
  let at = 0;
  const skip = (pattern: RegExp): boolean => {
    pattern.lastIndex = at;
    const isThere = pattern.test(text);
    at = isThere ? pattern.lastIndex : at;
    return isThere;
  };
  const string = (): string | undefined => {
    const from = at;
    at = (text[at] === '"' && quoteEnd(text, at)) || at;
    try {
      return JSON.parse(text.slice(from, at)); // a copy: a slice would keep the whole text in memory
    } catch {
      return undefined; // no string, or one with the escapes of YAML
    }
  };
  const entries: Entry[] = [];
  const heapBytes = process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
  let neededBytes = text.length;
  for (let hasMore = skip(opening) && text[at] === '"'; hasMore; hasMore = skip(separator) && text[at] === '"') {
    const from = at;
    const [key, value] = [string(), skip(COLON) ? string() : undefined];
    if (key === undefined || value === undefined) {
      return lineAt(from);
    }
    neededBytes += key.length + value.length + KEY_BYTES;
    if (neededBytes > heapBytes) {
      const problem = `the keys up to here fill the ${formatBytes(heapBytes)} of memory that Node gives this command`;
      throw wrongLine(lineAt(from), problem, "several smaller files, or more memory with NODE_OPTIONS=--max-old-space-size=MEGABYTES");
    }
    entries.push({ key, value, place: from, lineOf: lineAt });
  }
  return skip(closing) && at === text.length ? entries : lineAt(at);
}

async function yamlEntries(text: string, firstOtherLine: number): Promise<readonly Entry[]> {
  if (text.length > YAML_LENGTH_MAX) {
    const problem = `input of more than ${formatBytes(YAML_LENGTH_MAX)} must have the form that export writes`;
    throw wrongLine(firstOtherLine, problem, '"KEY": "VALUE"\nfor each key, both in double quotes; or several smaller files');
  }
  const { readYaml, YamlError } = await import("../../terminal/input/yaml.js");
  try {
    return readYaml(text)
      .flat()
      .map(({ keys, value, line }) => {
        const key = keys.reduce((folder, name) => (folder.endsWith("/") ? folder + name : `${folder}/${name}`));
        if (Array.isArray(value)) {
          throw wrongLine(line, `the value of '${printable(key)}' is a list; expected text`);
        }
        return { key, value: value.text, place: line, lineOf: (place: number) => place };
      });
  } catch (error) {
    throw error instanceof YamlError ? wrongLine(error.line, error.message) : error;
  }
}

/** `text` as `textOf` would give it after it was stored, so that equal bytes compare as equal. */
function storedText(text: string, { place, lineOf }: Entry): string {
  if (text.isWellFormed()) {
    return text;
  }
  if (/[\ud800-\udc7f\udd00-\udfff]/u.test(text)) {
    throw wrongLine(lineOf(place), "an escape stands for half of a character", "both halves, as in \\ud83d\\ude00");
  }
  return textOf(bytesOf(text));
}

function wrongLine(line: number, problem: string, hint = HINT): CliError {
  return badInput(`line ${line}: ${problem}`, hint);
}
