/** The kinds of base64 that the methods of `Uint8Array` do not give by default, for the layers that do not see `Buffer`. */
export { fromBase64 } from "./native.ts";

export function toBase64Url(bytes: Uint8Array): string {
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}
