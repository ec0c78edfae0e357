/** Bytes as the key of a Map. It is apart from bytes.ts because the web page uses it too. */

/** Arguments of one call, which lie on the stack. A string that grows by single characters would take 32 bytes for each. */
const ARGUMENTS_MAX = 4096;

/**
 * A string with one code unit for each byte. Unlike an array, it can be the key of a Map, and is one small object for the collector.
 * By way of `Buffer`, a transaction with a long key takes nearly twice the memory (test/server/input/costly).
 */
export function byteString(bytes: Uint8Array): string {
  let text = "";
  for (let from = 0; from < bytes.length; from += ARGUMENTS_MAX) {
    const piece = bytes.length > ARGUMENTS_MAX ? bytes.subarray(from, from + ARGUMENTS_MAX) : bytes;
    text += String.fromCharCode.apply(null, piece as unknown as number[]);
  }
  return text;
}

/** The bytes in double quotes and in printable ASCII, so that they pass through a trailer or a log unchanged. Others become `\xNN`. */
export function quotedBytes(bytes: Uint8Array): string {
  return `"${byteString(bytes).replace(/[^ -~]|["\\]/g, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, "0")}`)}"`;
}
