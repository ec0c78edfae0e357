/**
 * Whether a key contains a text. It reads the store's own bytes in place, each of them once: a search looks at millions of keys, and neither a
 * key nor a text may make that slow (Knuth, Morris and Pratt, Fast Pattern Matching in Strings, 1977).
 */
import { utf8Decode, utf8Encode } from "../../../base/utf8.ts";

export class Pattern {
  private readonly given: BytePattern;
  /** The text in lower case, if it has letters beyond a to z, whose case cannot be ignored byte by byte. */
  private readonly lowered: BytePattern | undefined;

  constructor(text: Uint8Array) {
    this.given = new BytePattern(text);
    this.lowered = /(?![A-Za-z])\p{Cased}/u.test(utf8Decode(text) ?? "") ? new BytePattern(inLowerCase(text)) : undefined;
  }

  /** Whether the `length` bytes at `from` contain the text, ignoring case. A key that is not text may still have its very bytes. */
  isIn(bytes: Uint8Array, from: number, length: number): boolean {
    if (this.given.isIn(bytes, from, length)) {
      return true;
    }
    if (this.lowered === undefined || isAscii(bytes, from, length)) {
      return false;
    }
    const key = inLowerCase(bytes.subarray(from, from + length));
    return this.lowered.isIn(key, 0, key.length);
  }
}

/** Ignores the case of a to z. */
class BytePattern {
  /** The text, in lower case. */
  private readonly text: Uint8Array;
  /** For each prefix of the text, the length of its longest proper prefix that is also its suffix. */
  private readonly borders: Uint32Array;

  constructor(text: Uint8Array) {
    this.text = text.map(lower);
    this.borders = new Uint32Array(text.length + 1);
    for (let i = 1; i < text.length; i++) {
      this.borders[i + 1] = this.extend(this.borders[i] as number, this.text[i] as number);
    }
  }

  isIn(bytes: Uint8Array, from: number, length: number): boolean {
    let matched = 0;
    for (let at = from; at < from + length && matched < this.text.length; at++) {
      matched = this.extend(matched, lower(bytes[at] as number));
    }
    return matched === this.text.length;
  }

  /** The length of the matched prefix after `byte`, given that `matched` bytes matched before it. */
  private extend(matched: number, byte: number): number {
    let length = matched;
    while (length > 0 && this.text[length] !== byte) {
      length = this.borders[length] as number;
    }
    return this.text[length] === byte ? length + 1 : 0;
  }
}

const UPPER_A = 0x41;
const UPPER_Z = 0x5a;
const CASE = 0x20;
const ASCII_MAX = 0x7f;

/** A sigma has a form of its own at the end of a word, but a searched text may end within one. */
function inLowerCase(bytes: Uint8Array): Uint8Array {
  const text = utf8Decode(bytes);
  return text === undefined ? bytes : utf8Encode(text.toLowerCase().replaceAll("ς", "σ"));
}

function isAscii(bytes: Uint8Array, from: number, length: number): boolean {
  for (let at = from; at < from + length; at++) {
    if ((bytes[at] as number) > ASCII_MAX) {
      return false;
    }
  }
  return true;
}

function lower(byte: number): number {
  return byte >= UPPER_A && byte <= UPPER_Z ? byte + CASE : byte;
}
