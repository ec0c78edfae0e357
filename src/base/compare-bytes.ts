/** Compares byte sequences. It is apart from bytes.ts because the web page uses it too. */

/** Negative, zero or positive as `a` sorts before, equal to or after `b`. Bytes are unsigned, and a prefix sorts first. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) {
      return difference;
    }
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** Whether `bytes` has `prefix` at the position `from`. */
export function hasPrefix(bytes: Uint8Array, prefix: Uint8Array, from = 0): boolean {
  for (let i = 0; i < prefix.length; i++) {
    if (bytes[from + i] !== prefix[i]) {
      return false;
    }
  }
  return true;
}
