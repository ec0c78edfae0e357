/** Base64 of plain byte arrays, for the layers that do not see `Buffer`. */
import { decodedFrom, encodedAs } from "./native.ts";

export function toBase64(bytes: Uint8Array): string {
  return encodedAs("base64", bytes);
}

export function toBase64Url(bytes: Uint8Array): string {
  return encodedAs("base64url", bytes);
}

/** Reads either alphabet, and refuses nothing. */
export function fromBase64(text: string): Uint8Array {
  return decodedFrom("base64", text);
}
