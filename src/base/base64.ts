/** Base64 for short values, without the runtime's help. */

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
/** By character code, for both alphabets of RFC 4648; -1 for other characters. */
const VALUES = Int8Array.from({ length: 128 }, (_, code) =>
  ALPHABET.indexOf(String.fromCharCode(code).replace("-", "+").replace("_", "/")),
);

export function toBase64(bytes: Uint8Array): string {
  let text = "";
  for (let bit = 0; bit < 8 * bytes.length; bit += 6) {
    const pair = ((bytes[bit >>> 3] ?? 0) << 8) | (bytes[(bit >>> 3) + 1] ?? 0);
    text += ALPHABET[(pair >>> (10 - (bit & 7))) & 63];
  }
  return text.padEnd(4 * Math.ceil(text.length / 4), "=");
}

export function toBase64Url(bytes: Uint8Array): string {
  return toBase64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** Reads either alphabet up to the padding, and skips other characters. */
export function fromBase64(text: string): Uint8Array {
  const end = text.includes("=") ? text.indexOf("=") : text.length;
  const bytes = new Uint8Array((3 * end) >>> 2);
  let [pending, bits, length] = [0, 0, 0];
  for (let at = 0; at < end; at++) {
    const value = VALUES[text.charCodeAt(at)] ?? -1;
    if (value >= 0) {
      pending = (pending << 6) | value;
      bits += 6;
    }
    if (bits >= 8) {
      bits -= 8;
      bytes[length++] = pending >>> bits;
    }
  }
  return length === bytes.length ? bytes : bytes.slice(0, length);
}
