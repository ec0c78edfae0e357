/** Shortens keys and values for display: each can take a megabyte, and a list has hundreds. */
export const BYTES_SHOWN = 200;

/** A copy of the beginning of `bytes`. */
export function cut(bytes: Uint8Array): Uint8Array {
  return bytes.slice(0, BYTES_SHOWN);
}
