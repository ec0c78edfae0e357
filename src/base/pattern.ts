/**
 * Whether a name contains a text: the one rule of all searches, at a server and in the console. It reads the store's own bytes in place: a
 * search looks at millions of keys, and neither a key nor a text may make that slow (Knuth, Morris and Pratt, Fast Pattern Matching in
 * Strings, 1977).
 */
import { utf8Decode, utf8Encode } from "./utf8.ts";

export class Pattern {
  private readonly given: BytePattern;
  private readonly folded: BytePattern;
  private readonly isAscii: boolean;

  constructor(text: Uint8Array) {
    this.given = new BytePattern(text);
    this.folded = new BytePattern(fold(text));
    this.isAscii = isAscii(text, 0, text.length);
  }

  /**
   * Whether the `length` bytes at `from` contain the text. Case is ignored, and so is the way in which an accent is encoded. A name that is
   * not text may still have its very bytes.
   */
  isIn(bytes: Uint8Array, from: number, length: number): boolean {
    // Folding takes ten times as long as the search, and few names need it.
    if (this.isAscii ? !mayFoldToAscii(bytes, from, length) : isAscii(bytes, from, length)) {
      return this.folded.isIn(bytes, from, length);
    }
    const name = fold(bytes.subarray(from, from + length));
    return this.folded.isIn(name, 0, name.length) || this.given.isIn(bytes, from, length);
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
/** In UTF-8, a character of several bytes begins with at least this one. */
const LEAD_BYTE_MIN = 0xc2;

/** Normalizing takes the square of the time of a run of accents, so long runs are broken up, as in Unicode's stream-safe format. */
const MANY_ACCENTS = /\p{M}{30}/gu;
const GRAPHEME_JOINER = "\u034f";

/** Capitals join what small letters keep apart: ß and ss, σ and ς, i and ı. The dot is what is left of İ. */
function fold(bytes: Uint8Array): Uint8Array {
  const capitals = utf8Decode(bytes)?.toLowerCase().toUpperCase().replaceAll("I\u0307", "I");
  return capitals === undefined ? bytes : utf8Encode(capitals.replace(MANY_ACCENTS, `$&${GRAPHEME_JOINER}`).normalize());
}

/** The first two bytes of each character that `fold` turns into ASCII or drops. */
const FOLDED_TO_ASCII = new Set([..."ßẞİıŉſǰẖẗẘẙẚﬀﬁﬂﬃﬄﬅﬆ\u0307\u037e\u1fef\u212a"].map((one) => twoBytesAt(utf8Encode(one), 0)));

function mayFoldToAscii(bytes: Uint8Array, from: number, length: number): boolean {
  for (let at = from; at < from + length - 1; at++) {
    if ((bytes[at] as number) >= LEAD_BYTE_MIN && FOLDED_TO_ASCII.has(twoBytesAt(bytes, at))) {
      return true;
    }
  }
  return false;
}

function twoBytesAt(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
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
