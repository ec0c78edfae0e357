/** Bytes as a string of JSON that YAML reads too. It never makes text of them: `JSON.stringify` is 20 times slower for stray bytes. */
import { codeAt, textOf } from "../../terminal/output/text.js";

/** What JSON allows, but YAML forbids or takes for a line break, and what reorders text. */
const ALSO_ESCAPED = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff\p{Bidi_C}]/u;
/** Room for the longest form of a character, such as `\u2028`. The last byte is its length, or 0 until it is needed. */
const ENTRY_BYTES = 8;
/** The forms of single bytes follow those of the characters up to U+FFFF. */
const OF_BYTES = 0x10000;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

const forms = new DataView(new ArrayBuffer(ENTRY_BYTES * (OF_BYTES + 256)));

export function jsonString(bytes: Uint8Array): Uint8Array {
  const result = Buffer.allocUnsafe(ENTRY_BYTES * (bytes.length + 1));
  const view = new DataView(result.buffer, result.byteOffset);
  let length = 1;
  for (let at = 0; at < bytes.length; ) {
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
      const size = forms.getUint8(entry + ENTRY_BYTES - 1) || enter(entry, textOf(bytes.subarray(at, end)));
      view.setUint32(length, forms.getUint32(entry, true), true);
      view.setUint32(length + 4, forms.getUint32(entry + 4, true), true);
      length += size;
    }
    at = end;
  }
  result[0] = QUOTE;
  result[length] = QUOTE;
  return result.subarray(0, length + 1);
}

/** Adds a character to `forms`, and gives the length of its form. */
function enter(entry: number, character: string): number {
  const escaped = `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const size = Buffer.from(forms.buffer).write(ALSO_ESCAPED.test(character) ? escaped : JSON.stringify(character).slice(1, -1), entry);
  forms.setUint8(entry + ENTRY_BYTES - 1, size);
  return size;
}
