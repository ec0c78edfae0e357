/**
 * Decides whether the log is written on the main thread. Such a write stops the event loop while the disk works, but saves the way to the
 * thread pool and back, which takes longer than a short flush, above all where other processes want the cores. On a busy machine many
 * writes look slow that only waited for a core, so a disk is judged by its shortest flushes.
 */

/** A flush up to this is short, and shows that the disk is quick. Milliseconds. */
export const SHORT_FLUSH_MS = 0.3;
/**
 * After this much time in flushes without a short one the disk counts as slow: that is how long it can hold up the event loop.
 * Milliseconds.
 */
export const SLOW_FLUSHES_MS_MAX = 500;
/** Larger writes always go to the thread pool. Bytes. */
export const SHORT_WRITE_BYTES_MAX = 64 * 1024;

export class FlushPace {
  /** Time in flushes since the last short one; the first must come before the event loop waits for any. */
  private sinceShortMs = Number.POSITIVE_INFINITY;

  /** Whether a write of `bytes` may run on the main thread. */
  allows(bytes: number): boolean {
    return bytes <= SHORT_WRITE_BYTES_MAX && this.sinceShortMs <= SLOW_FLUSHES_MS_MAX;
  }

  /** A write took `ms`, wherever it ran. */
  note(ms: number): void {
    this.sinceShortMs = ms <= SHORT_FLUSH_MS ? 0 : this.sinceShortMs + ms;
  }
}
