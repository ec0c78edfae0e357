/** The length prefix of a gRPC message: a flag and four bytes of length. */
export const MESSAGE_PREFIX_BYTES = 5;

/** The gRPC prefix of a message that is not compressed. */
export function messagePrefix(length: number): Uint8Array {
  return Uint8Array.of(0, length >>> 24, length >>> 16, length >>> 8, length);
}
