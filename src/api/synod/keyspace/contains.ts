/**
 * Whether a key contains a text. It reads the store's own bytes in place, each of them once: a search looks at millions of keys, and neither a
 * key nor a text may make that slow (Knuth, Morris and Pratt, Fast Pattern Matching in Strings, 1977).
 */

export class Pattern {
  /** The text, with A to Z in lower case. */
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

  /** Whether the `length` bytes at `from` contain the text, ignoring case. */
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

function lower(byte: number): number {
  return byte >= UPPER_A && byte <= UPPER_Z ? byte + CASE : byte;
}
