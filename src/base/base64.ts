/** The kinds of base64 that the methods of `Uint8Array` do not give by default, for the layers that do not see `Buffer`. */
declare const Buffer: { from(text: string, encoding: "base64"): Uint8Array };

export function toBase64Url(bytes: Uint8Array): string {
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}

/** Reads either alphabet, and refuses nothing. The copy keeps no pool of Node's alive. */
export function fromBase64(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}
