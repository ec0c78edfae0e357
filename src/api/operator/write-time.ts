/** A server notes its revision every second, and later than that under load. */
const VAGUE_MS_MAX = 10_000;
/** It thins out old notes, to half this share of their age. */
const VAGUE_SHARE_MAX = 1 / 900;

/**
 * Whether `beforeMs` of a `KeyVersion` may pass for the time of its write. It is only a bound if the server had not started yet, or was
 * cut off.
 */
export function isTimeKnown({ afterMs, beforeMs }: { readonly afterMs: number; readonly beforeMs: number }, nowMs: number): boolean {
  return beforeMs - afterMs <= VAGUE_MS_MAX + Math.max(0, nowMs - beforeMs) * VAGUE_SHARE_MAX;
}
