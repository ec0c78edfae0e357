/** Bytes as a string of JSON that YAML reads too. It never makes text of them: `JSON.stringify` is 20 times slower for stray bytes. */
import type { Piece } from "../../terminal/output/piece.ts";
import { codeAt, textOf } from "../../terminal/output/text.ts";

/** What JSON allows, but YAML forbids or takes for a line break, and what reorders text. */
const ALSO_ESCAPED = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff\p{Bidi_C}]/gu;
/** Room for the longest form of a character, such as `\u2028`. The last byte is its length, or 0 until it is needed. */
const ENTRY_BYTES = 8;
/** The forms of single bytes follow those of the characters up to U+FFFF. */
const OF_BYTES = 0x10000;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

const forms = new Uint8Array(ENTRY_BYTES * (OF_BYTES + 256));

/** Appends the string for the bytes after the first `skip`. */
export function addJsonString(piece: Piece, bytes: Uint8Array, skip = 0): void {
  const result = piece.reserve(ENTRY_BYTES * (bytes.length + 1));
  let { length } = piece;
  result[length++] = QUOTE;
  for (let at = skip; at < bytes.length;) {
    const byte = bytes[at] as number;
    if (byte >= 0x20 && byte < 0x7f && byte !== QUOTE && byte !== BACKSLASH) {
      result[length++] = byte;
      at++;
      continue;
    }
    const code = byte < 0xc0 ? -1 : codeAt(bytes, at);
    const end = at + (code < 0 ? 1 : Math.clz32(~byte << 24));
    if (code > 0xffff) {
      result.set(bytes.subarray(at, end), length);
      length += end - at;
    } else {
      const entry = ENTRY_BYTES * (code < 0 ? OF_BYTES + byte : code);
      const size = forms[entry + ENTRY_BYTES - 1] || enter(entry, textOf(bytes.subarray(at, end)));
      for (let next = entry; next < entry + size; next++) {
        result[length++] = forms[next] as number;
      }
    }
    at = end;
  }
  result[length++] = QUOTE;
  piece.length = length;
}

/** The same JSON, fit for YAML and for a terminal. Only its strings can hold the characters in question. */
export function escapeJson(json: string): string {
  return json.replace(ALSO_ESCAPED, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Adds a character to `forms`, and gives the length of its form. */
function enter(entry: number, character: string): number {
  const size = Buffer.from(forms.buffer).write(escapeJson(JSON.stringify(character)).slice(1, -1), entry);
  forms[entry + ENTRY_BYTES - 1] = size;
  return size;
}
