/** Base64 of plain byte arrays, for the layers that do not see `Buffer`. */
import { encodedAs } from "./native.js";

declare const Buffer: { from(text: string, encoding: "base64"): Uint8Array };

export function toBase64(bytes: Uint8Array): string {
  return encodedAs("base64", bytes);
}

export function toBase64Url(bytes: Uint8Array): string {
  return encodedAs("base64url", bytes);
}

/** Reads either alphabet, and refuses nothing. The copy keeps no pool of Node's alive. */
export function fromBase64(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}
