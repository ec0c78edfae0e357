/** As `Buffer.concat`, for bytes that may be kept for long: a slice of Node's pool would keep all 64 KiB of that pool alive. */
export function unpooled(parts: readonly Uint8Array[]): Buffer {
  const joined = Buffer.allocUnsafeSlow(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}
