/** The three forms in which a value is shown. Its bytes are never changed by it. */
import { utf8Decode } from "../../../src/base/utf8.ts";
import { linesOfJson } from "./json-text.ts";

export type Form = "text" | "json" | "hex";

/** The forms in which a value can be shown. `best` is the default. */
export type Forms = {
  readonly best: Form;
  /** Undefined where the bytes are not text. */
  readonly text: string | undefined;
  /** In lines; undefined where it is not JSON, or only a number or a string. */
  readonly json: string | undefined;
};

// biome-ignore lint/suspicious/noControlCharactersInRegex: a value with such characters is shown as bytes
const UNSHOWN = /[\u0000-\u0008\u000e-\u001f]/;

export function formsOf(value: Uint8Array): Forms {
  const text = utf8Decode(value);
  const json = text === undefined ? undefined : linesOfJson(text);
  const best = text === undefined || UNSHOWN.test(text) ? "hex" : json === undefined ? "text" : "json";
  return { best, text, json };
}

/** A browser's text area freezes for seconds on a megabyte. */
const EDITED_BYTES_MAX = 200_000;

export function isEditable(value: Uint8Array): boolean {
  return value.length <= EDITED_BYTES_MAX && formsOf(value).best !== "hex";
}

const LINE_BYTES = 16;
const OFFSET_DIGITS = 8;

/** `00000010  64 65 ...  de...`: offset, bytes and characters, 16 to a line. */
export function hexLines(value: Uint8Array): string {
  const lines: string[] = [];
  for (let from = 0; from < value.length; from += LINE_BYTES) {
    const bytes = [...value.subarray(from, from + LINE_BYTES)];
    const hex = bytes.map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const characters = bytes.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : ".")).join("");
    lines.push(`${from.toString(16).padStart(OFFSET_DIGITS, "0")}  ${hex.padEnd(3 * LINE_BYTES)} ${characters}`);
  }
  return lines.join("\n");
}

/** Two values as texts that can be compared line by line: JSON laid out, bytes in hexadecimal. Different values give different texts. */
export function comparable(before: Uint8Array, after: Uint8Array): readonly [string, string] {
  const [a, b] = [formsOf(before), formsOf(after)];
  const jsonA = before.length === 0 ? "" : a.json;
  const jsonB = after.length === 0 ? "" : b.json;
  if (jsonA !== undefined && jsonB !== undefined && jsonA !== jsonB) {
    return [jsonA, jsonB];
  }
  return a.best === "hex" || b.best === "hex" ? [hexLines(before), hexLines(after)] : [a.text ?? "", b.text ?? ""];
}
