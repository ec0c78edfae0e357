/**
 * Keys as the page holds and shows them. A key is bytes, often text, and must never be changed by being shown: so the page holds a string
 * with one character for each byte, which sorts as the store does, and shows bytes that are not text as `\x00`.
 */
import type { Brand } from "../../src/base/brand.js";
import { utf8Decode, utf8Encode } from "../../src/base/utf8.js";

/** The bytes of a key, or of its beginning: each character is one, 0 to 255. */
export type KeyName = Brand<string, "KeyName">;

/** The beginning of every key. */
export const ROOT = "" as KeyName;

/** Every browser allows this many arguments in a call. */
const CHUNK_BYTES = 8192;

export function nameOf(bytes: Uint8Array): KeyName {
  let name = "";
  for (let from = 0; from < bytes.length; from += CHUNK_BYTES) {
    name += String.fromCharCode(...bytes.subarray(from, from + CHUNK_BYTES));
  }
  return name as KeyName;
}

export function bytesOf(name: KeyName): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(name, (character) => character.charCodeAt(0));
}

export function joined(prefix: KeyName, rest: KeyName): KeyName {
  return `${prefix}${rest}` as KeyName;
}

/** The folders that a key is in, from the outermost on: `a/` and `a/b/` for `a/b/c`. */
export function foldersOf(name: KeyName): readonly KeyName[] {
  return [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index + 1) as KeyName);
}

/** The key as people read it: text, with `\x00` for each byte that is not text, and `\\` for a backslash. */
export function textOf(name: KeyName): string {
  const text = utf8Decode(bytesOf(name));
  if (text !== undefined) {
    return text.replace(UNSHOWN, (character) => (character === "\\" ? "\\\\" : escaped(character)));
  }
  return name.replace(NO_ASCII, (character) => (character === "\\" ? "\\\\" : escaped(character)));
}

/** The key that a person means by `text`: the inverse of `textOf`. */
export function nameOfText(text: string): KeyName {
  const parts = text.split(/(\\\\|\\x[0-9a-f]{2})/i);
  const names = parts.map((part, index) => {
    if (index % 2 === 0) {
      return nameOf(utf8Encode(part));
    }
    return part === "\\\\" ? "\\" : String.fromCharCode(Number.parseInt(part.slice(2), 16));
  });
  return names.join("") as KeyName;
}

/** Backslashes, and characters of one byte that cannot be seen. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const UNSHOWN = /[\\\u0000-\u001f\u007f]/g;
const NO_ASCII = /[^\u0020-\u005b\u005d-\u007e]/g;

function escaped(character: string): string {
  return `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
}
