/**
 * Keys and values as text, and back. It must never lose a byte: a byte that is not part of valid UTF-8 becomes a lone surrogate from U+DC80
 * to U+DCFF, as in Python's `surrogateescape`.
 */

const { isUtf8 } = process.getBuiltinModule("node:buffer");

const STRAY_BASE = 0xdc00;
const STRAY = /([\udc80-\udcff])/u;
/** In Latin-1: bytes with the shape of one UTF-8 character, or any other byte above ASCII. */
const SEQUENCE = /[\xc0-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf7][\x80-\xbf]{3}|[\x80-\xff]/g;
/** The characters that Go escapes by a letter, and those letters. */
const ESCAPED = '\x07\b\f\n\r\t\v"\\';
const LETTERS = 'abfnrtv"\\';

/** The same memory with Buffer's methods. */
export function viewOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The text of `bytes`. */
export function textOf(bytes: Uint8Array): string {
  if (isUtf8(bytes)) {
    return viewOf(bytes).toString();
  }
  return viewOf(bytes)
    .toString("latin1")
    .replace(SEQUENCE, (latin1) => {
      const sequence = Buffer.from(latin1, "latin1");
      return isUtf8(sequence) ? sequence.toString() : String.fromCharCode(...Array.from(sequence, (byte) => STRAY_BASE + byte));
    });
}

/** The inverse of `textOf`. */
export function bytesOf(text: string): Uint8Array {
  return Buffer.concat(
    text.split(STRAY).map((part, at) => (at % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - STRAY_BASE))),
  );
}

/** The offset of the first byte in `text` that is not UTF-8, or -1. */
export function strayAt(text: string): number {
  return text.search(STRAY);
}

/** Every byte as `\x41`. */
export function hexOf(bytes: Uint8Array): string {
  return viewOf(bytes).toString("hex").replace(/../g, "\\x$&");
}

/** A key or value on one line, with all that is invisible escaped. That includes a space at either end. */
export function printable(text: string): string {
  return escapeInvisible(text).replace(/^ | $/g, "\\x20");
}

/** Escapes only what could send commands to a terminal, or hide or reorder its text. Line ends and tabs stay. */
export function harmless(text: string): string {
  return text.replace(/(?!\r?\n|\t)[\p{Cc}\p{Cs}\p{Bidi_C}\p{Zl}\p{Zp}]/gu, escapeOf);
}

/** A string literal as Go's `%q` prints it. */
export function quote(text: string): string {
  return `"${escapeInvisible(text.replace(/["\\]/g, escapeOf))}"`;
}

/** The text of a string literal of Go. An unknown escape stays as it is. */
export function unquote(literal: string): string {
  const escapes = /\\(x[\da-fA-F]{2}|[0-3][0-7]{2}|u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4}|.)/g;
  return literal.slice(1, -1).replace(escapes, (whole, code: string) => {
    if (code.length === 1) {
      return ESCAPED[LETTERS.indexOf(code)] ?? whole;
    }
    const number = /^\d/.test(code) ? Number.parseInt(code, 8) : Number.parseInt(code.slice(1), 16);
    return /^u/i.test(code) ? String.fromCodePoint(number) : textOf(Uint8Array.of(number));
  });
}

function escapeInvisible(text: string): string {
  return text.replace(/[^ -~]/gu, (character) => (/[\p{C}\p{Z}]/u.test(character) ? escapeOf(character) : character));
}

function escapeOf(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  if (ESCAPED.includes(character)) {
    return `\\${LETTERS[ESCAPED.indexOf(character)]}`;
  }
  if (code < 0x80 || STRAY.test(character)) {
    return hexOf(bytesOf(character));
  }
  return code > 0xffff ? `\\U${code.toString(16).padStart(8, "0")}` : `\\u${code.toString(16).padStart(4, "0")}`;
}
