/**
 * Keys as the page holds and shows them. A key is bytes, often text, and must never be changed by being shown: so the page holds a string
 * with one character for each byte, which sorts as the store does, and shows bytes that are not text as `\x00`.
 */
import type { Brand } from "../../src/base/brand.ts";
import { utf8Decode, utf8Encode } from "../../src/base/utf8.ts";

/** The bytes of a key, or of its beginning: each character is one, 0 to 255. */
export type KeyName = Brand<string, "KeyName">;

/** The beginning of every key. */
export const ROOT = "" as KeyName;

export function nameOf(bytes: Uint8Array): KeyName {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join("") as KeyName;
}

export function bytesOf(name: KeyName): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(name, (character) => character.charCodeAt(0));
}

/** The folders that a key is in, from the outermost on: `a/` and `a/b/` for `a/b/c`. */
export function foldersOf(name: KeyName): readonly KeyName[] {
  return [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index + 1) as KeyName);
}

/**
 * The key as people read it: text, with `\x00` for each byte that is not text, and `\\` for a backslash. What cannot be seen or would
 * reorder the text is escaped as in `synod ls`, such as `\u202e`, and `\x20` for a space at either end.
 */
export function textOf(name: KeyName): string {
  const text = utf8Decode(bytesOf(name));
  const shown = text?.replace(UNSHOWN, (one) => escaped(one, one > "\x7f")) ?? name.replace(NO_ASCII, (one) => escaped(one, false));
  return shown.replace(UNSHOWN_SPACE, "\\x20");
}

/** The name of a user or role, shown as a key is. */
export function shownText(text: string): string {
  return textOf(nameOf(utf8Encode(text)));
}

/** The key that a person means by `text`: the inverse of `textOf`. */
export function nameOfText(text: string): KeyName {
  const names = text.split(ESCAPE).map((part, index) => {
    if (index % 2 === 0 || part === "\\\\") {
      return index % 2 === 0 ? nameOf(utf8Encode(part)) : "\\";
    }
    const code = Number.parseInt(part.slice(2), 16);
    return /^\\x/i.test(part) ? String.fromCharCode(code) : nameOf(utf8Encode(String.fromCodePoint(code)));
  });
  return names.join("") as KeyName;
}

/** Backslashes, and characters that cannot be seen. */
const UNSHOWN = /(?! )[\\\p{C}\p{Z}]/gu;
/** A page also hides a space that follows another. */
const UNSHOWN_SPACE = /^ | $|(?<= ) /g;
const NO_ASCII = /[^\u0020-\u005b\u005d-\u007e]/g;
const ESCAPE = /(\\\\|\\[xX][\da-fA-F]{2}|\\u(?![dD][89a-fA-F])[\da-fA-F]{4}|\\U00(?:0[1-9a-fA-F]|10)[\da-fA-F]{4})/;

function escaped(character: string, isUnicode: boolean): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16);
  if (!isUnicode) {
    return character === "\\" ? "\\\\" : `\\x${hex.padStart(2, "0")}`;
  }
  return hex.length > 4 ? `\\U${hex.padStart(8, "0")}` : `\\u${hex.padStart(4, "0")}`;
}
