/**
 * Keys and values as a file, in JSON or YAML. Keys are relative to a prefix. Either nested maps are folders, and values are never
 * converted, or each top-level value stands for its JSON.
 */
import { formatBytes } from "../../base/quantities.ts";
import { quoteEnd } from "../../base/quote-end.ts";
import { badInput, type CliError } from "../../terminal/errors.ts";
import { decodeText, lineFinder } from "../../terminal/input/decode.ts";
import { Piece } from "../../terminal/output/piece.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import type { Values } from "./changes.ts";
import { addJsonString, escapeJson } from "./json-string.ts";
import { compactJson, isJson, jsonEnd, repeatedField } from "./json-text.ts";
import { Room } from "./room.ts";

export type DocumentOptions = {
  /** Each top-level value is read as JSON. */
  readonly jsonValues?: boolean;
  /** Refuses YAML that seems to be cut off: its last line has no end. JSON has its closing brace. */
  readonly mustBeWhole?: boolean;
  /** Many editors save no last line end. So such a file seems to be cut off only if it begins as an export does, with a quote. */
  readonly isSavedFile?: boolean;
};

/** `lineOf(place)` is its line, which is looked for only if it is needed. */
type Entry = { readonly key: string; readonly value: string; readonly place: number; readonly lineOf: (place: number) => number };

const HINT = 'KEY: VALUE\non each line, or a JSON object; put quotes around a value that is itself a list or YAML: "[1, 2]"';
const JSON_VALUES_HINT = "the same command, after correcting the file";
const ONCE_HINT = "the same command, after removing one of the two";
/** The library reads about 1 MB in a second. Files in the form of `export` do not need it. Characters. */
const YAML_LENGTH_MAX = 8 * 1024 * 1024;
/** The heap that an import needs for a key, beside its text. */
const KEY_BYTES = 350;

/** What may stand before, between and after the pairs of strings in the two forms of `export`. */
const GAP = String.raw`\s*(?:(?:#[^\n]*|---(?=[ \t]*$))\s*)*`;
const JSON_FORM = [/\s*\{\s*/y, /\s*,\s*/y, /\s*\}\s*/y] as const;
const LINE_FORM = [new RegExp(GAP, "my"), new RegExp(String.raw`[ \t]*(?:,[ \t]*|\n${GAP})`, "my"), new RegExp(GAP, "my")] as const;
const AFTER_KEY = bytesOf(": ");
const IN_BRACES = /^\s*\{/;
const COLON = /\s*:\s*/y;

/** Appends the line of one key, without its end, the comma of JSON and the key's prefix. */
export function addDocumentLine(piece: Piece, key: Uint8Array, value: Uint8Array, prefixBytes = 0): void {
  addJsonString(piece, key, prefixBytes);
  piece.add(AFTER_KEY);
  addJsonString(piece, value);
}

/** As `addDocumentLine`, for a value that `isJson`. It stands in the line as itself, and not as a string. */
export function addJsonLine(piece: Piece, key: Uint8Array, value: Uint8Array, prefixBytes = 0): void {
  addJsonString(piece, key, prefixBytes);
  piece.add(AFTER_KEY);
  piece.add(escapeJson(compactJson(textOf(value))));
}

/** As `addDocumentLine`, for text. */
export function documentLine(key: string, value: string): string {
  const piece = new Piece();
  addDocumentLine(piece, bytesOf(key), bytesOf(value));
  return textOf(piece.take());
}

/** The text of a file, or undefined if it is blank. Throws a `CliError`. */
export function documentText(file: Uint8Array, { mustBeWhole = false, isSavedFile = false }: DocumentOptions): string | undefined {
  const text = decodeText(file, "the input");
  if (text.trim() === "") {
    return undefined;
  }
  const isFromProgram = !isSavedFile || text.startsWith('"');
  if (mustBeWhole && isFromProgram && !IN_BRACES.test(text) && !text.endsWith("\n")) {
    throw badInput("the last line has no line end, so the input may have been cut off", "a line end after it, if nothing is missing");
  }
  return text;
}

/** Puts `prefix` before each key. Undefined if the file is blank. Throws a `CliError` that names the wrong line. */
export async function readDocument(file: Uint8Array, prefix: string, options: DocumentOptions = {}): Promise<Values | undefined> {
  const { jsonValues = false } = options;
  const text = documentText(file, options);
  if (text === undefined) {
    return undefined;
  }
  const exported = exportedEntries(text, jsonValues);
  if (typeof exported === "number" && jsonValues && IN_BRACES.test(text)) {
    // As YAML it might pass, with NaN or a mistyped `true` as text.
    throw wrongLine(exported, "the entry that begins here is not valid JSON, as a file in braces must be", JSON_VALUES_HINT);
  }
  const entries = typeof exported === "number" ? await yamlEntries(text, exported, jsonValues) : exported;
  const values = new Map<string, string>();
  for (const entry of entries) {
    const key = storedText(prefix + entry.key, entry);
    const field = jsonValues ? repeatedField(entry.value) : undefined;
    if (field !== undefined) {
      throw wrongLine(
        entry.lineOf(entry.place),
        `the field '${printable(field)}' comes twice in the value of '${printable(key)}'`,
        ONCE_HINT,
      );
    }
    if (values.has(key)) {
      throw wrongLine(entry.lineOf(entry.place), `the key '${printable(key)}' comes twice`, ONCE_HINT);
    }
    values.set(key, storedText(entry.value, entry));
  }
  return values;
}

/**
 * Reads keys and values in JSON, as `export` writes them, or gives the line at which the text leaves that form. This is many times faster
 * than the library, and takes keys beyond YAML's 1024 characters.
 */
function exportedEntries(text: string, jsonValues: boolean): readonly Entry[] | number {
  const [opening, separator, closing] = IN_BRACES.test(text) ? JSON_FORM : LINE_FORM;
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
  const json = (): string | undefined => {
    const source = text.slice(at, jsonEnd(text, at));
    at += source.length;
    return isJson(source) ? compactJson(source) : undefined;
  };
  const readValue = jsonValues ? json : string;
  const entries: Entry[] = [];
  const refuse = (problem: string, hint: string): CliError => wrongLine(lineAt(at), problem, hint);
  const room = new Room({ itemBytes: KEY_BYTES, remedy: "several smaller files", refuse });
  for (let hasMore = skip(opening) && text[at] === '"'; hasMore; hasMore = skip(separator) && text[at] === '"') {
    const from = at;
    const [key, value] = [string(), skip(COLON) ? readValue() : undefined];
    if (key === undefined || value === undefined) {
      return lineAt(from);
    }
    room.take(key.length + value.length + (entries.length === 0 ? text.length : 0));
    entries.push({ key, value, place: from, lineOf: lineAt });
  }
  return skip(closing) && at === text.length ? entries : lineAt(at);
}

async function yamlEntries(text: string, firstOtherLine: number, jsonValues: boolean): Promise<readonly Entry[]> {
  if (text.length > YAML_LENGTH_MAX) {
    const problem = `input of more than ${formatBytes(YAML_LENGTH_MAX)} must have the form that export writes`;
    const form = jsonValues ? "a file in JSON" : '"KEY": "VALUE"\nfor each key, both in double quotes';
    throw wrongLine(firstOtherLine, problem, `${form}; or several smaller files`);
  }
  const { readYaml, YamlError } = await import("../../terminal/input/yaml.ts");
  const lineOf = (place: number): number => place;
  try {
    if (jsonValues) {
      const { readYamlAsJson } = await import("./yaml-json.ts");
      return readYamlAsJson(text).map(({ key, value, line }) => ({ key, value, place: line, lineOf }));
    }
    return readYaml(text, { uniqueKeys: true })
      .flat()
      .map(({ keys, value, line }) => {
        const key = keys.reduce((folder, name) => (folder.endsWith("/") ? folder + name : `${folder}/${name}`));
        if (Array.isArray(value)) {
          throw wrongLine(line, `the value of '${printable(key)}' is a list; expected text`, `${HINT}\nimport --json-values takes lists`);
        }
        return { key, value: value.text, place: line, lineOf };
      });
  } catch (error) {
    throw error instanceof YamlError ? wrongLine(error.line, error.message, jsonValues ? JSON_VALUES_HINT : HINT) : error;
  }
}

/** `text` as `textOf` would give it after it was stored, so that equal bytes compare as equal. */
export function storedText(text: string, { place, lineOf }: Pick<Entry, "place" | "lineOf">): string {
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
