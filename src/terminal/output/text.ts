/**
 * Keys and values as text, and back. It must never lose a byte: a byte that is not part of valid UTF-8 becomes a lone surrogate from U+DC80
 * to U+DCFF, as in Python's `surrogateescape`.
 */

const { isUtf8 } = process.getBuiltinModule("node:buffer");

const STRAY_BASE = 0xdc00;
const STRAY = /[\udc80-\udcff]/u;
const IS_BIG_ENDIAN = new Uint8Array(Uint16Array.of(1).buffer)[0] === 0;
/** The lowest code point that may take one, two or three further bytes. */
const CODE_MIN = [0, 0x80, 0x800, 0x10000];
/** The characters that Go escapes by a letter, and those letters. */
const ESCAPED = '\x07\b\f\n\r\t\v"\\';
const LETTERS = 'abfnrtv"\\';

/** No escaper changes text without these. They are found faster than classes of Unicode, and the pattern is compiled faster. */
const NOT_PLAIN = /[^ -~]/;
const HEX_DIGITS = Buffer.from("0123456789abcdef");
const HEX_BYTES = 4;
const SPACE = 0x20;
const TILDE = 0x7e;
const BACKSLASH = 0x5c;
const LETTER_X = 0x78;

/** The longest escape for one unit of UTF-16, as in `\u2028`. */
const ESCAPE_UNITS_MAX = 6;

/** The same memory with Buffer's methods. */
export function viewOf(bytes: Uint8Array): Buffer {
  return bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The text of `bytes`. */
export function textOf(bytes: Uint8Array): string {
  if (isUtf8(bytes)) {
    return viewOf(bytes).toString();
  }
  const units = new Uint16Array(bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    const code = byte < 0xc0 ? -1 : codeAt(bytes, at);
    if (code < 0) {
      units[length++] = byte + (byte >> 7) * STRAY_BASE;
    } else if (code <= 0xffff) {
      units[length++] = code;
      at += code < 0x800 ? 1 : 2;
    } else {
      units[length++] = 0xd7c0 + (code >> 10);
      units[length++] = 0xdc00 + (code & 0x3ff);
      at += 3;
    }
  }
  return textOfUnits(units, length);
}

/** The code point of the sequence of UTF-8 that begins at `at`, or -1 if it is not valid. */
export function codeAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at] as number;
  const further = Math.clz32(~first << 24) - 1;
  if (further > 3 || at + further >= bytes.length) {
    return -1;
  }
  let code = first & (0x3f >> further);
  for (let next = at + 1; next <= at + further; next++) {
    const byte = bytes[next] as number;
    if (byte >> 6 !== 0b10) {
      return -1;
    }
    code = (code << 6) | (byte & 0x3f);
  }
  return code < (CODE_MIN[further] as number) || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? -1 : code;
}

function textOfUnits(units: Uint16Array, length: number): string {
  const bytes = Buffer.from(units.buffer, 0, 2 * length);
  return (IS_BIG_ENDIAN ? bytes.swap16() : bytes).toString("utf16le");
}

/** The inverse of `textOf`. */
export function bytesOf(text: string): Uint8Array {
  if (text.isWellFormed()) {
    return Buffer.from(text);
  }
  // Each stray byte is first encoded as U+FFFD, and then takes the place of those three bytes.
  const bytes = Buffer.from(text);
  let [from, length] = [0, 0];
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    const size = Math.max(1, Math.clz32(~(bytes[from] as number) << 24));
    const isStray = unit >= STRAY_BASE + 0x80 && unit <= STRAY_BASE + 0xff;
    bytes[length++] = isStray ? unit - STRAY_BASE : (bytes[from] as number);
    for (let next = 1; !isStray && next < size; next++) {
      bytes[length++] = bytes[from + next] as number;
    }
    from += size;
    at += size >> 2;
  }
  return bytes.subarray(0, length);
}

/** The offset of the first byte in `text` that is not UTF-8, or -1. */
export function strayAt(text: string): number {
  return text.search(STRAY);
}

/** Every byte as `\x41`. */
export function hexOf(bytes: Uint8Array): string {
  const result = Buffer.allocUnsafe(HEX_BYTES * bytes.length);
  for (let at = 0, to = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    result[to++] = BACKSLASH;
    result[to++] = LETTER_X;
    result[to++] = HEX_DIGITS[byte >> 4] as number;
    result[to++] = HEX_DIGITS[byte & 0xf] as number;
  }
  return result.toString("latin1");
}

/** A key or value on one line, with all that is invisible escaped. That includes a space at either end. */
export function printable(text: string): string {
  const escaped = escapeInvisible(text);
  return text.startsWith(" ") || text.endsWith(" ") ? escaped.replace(/^ | $/g, "\\x20") : escaped;
}

/** `printable` of the text of `bytes`. Where that changes nothing, as for most ASCII, they are not decoded. */
export function printableBytes(bytes: Uint8Array): string | Uint8Array {
  let isPlain = bytes[0] !== SPACE && bytes[bytes.length - 1] !== SPACE;
  for (let at = 0; isPlain && at < bytes.length; at++) {
    const byte = bytes[at] as number;
    isPlain = byte >= SPACE && byte <= TILDE;
  }
  return isPlain ? bytes : printable(textOf(bytes));
}

/** Escapes only what could send commands to a terminal, or hide or reorder its text. Line ends and tabs stay. */
export function harmless(text: string): string {
  return escapeHarmful(text.replace(/\r(?!\n)/g, "\\r"));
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

const escapeInvisible = escaper(/(?! )[\p{C}\p{Z}]/u);
const escapeHarmful = escaper(/(?![\r\n\t])[\p{Cc}\p{Cs}\p{Bidi_C}\p{Zl}\p{Zp}]/u);

/** Escapes each character that matches. Half of all random bytes do, which is too many for a call each, so it remembers the answers. */
function escaper(pattern: RegExp): (text: string) => string {
  let known: Array<string | undefined> | undefined;
  return (text) => {
    if (!NOT_PLAIN.test(text) || !pattern.test(text)) {
      return text;
    }
    known ??= new Array(0x10000);
    const units = new Uint16Array(ESCAPE_UNITS_MAX * text.length);
    let length = 0;
    for (let at = 0; at < text.length; at++) {
      const code = text.codePointAt(at) as number;
      const shown = (code > 0xffff ? undefined : known[code]) ?? String.fromCodePoint(code).replace(pattern, escapeOf);
      if (code > 0xffff) {
        at++;
      } else {
        known[code] = shown;
      }
      for (let next = 0; next < shown.length; next++) {
        units[length++] = shown.charCodeAt(next);
      }
    }
    return textOfUnits(units, length);
  };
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
