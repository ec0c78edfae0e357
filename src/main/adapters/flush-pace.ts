/**
 * Decides whether the log is written on the main thread. That blocks the event loop, but saves the round trip to the thread pool, which
 * takes longer than a short flush, especially on a busy machine. A disk is judged by its shortest flushes, because a write that only waited
 * for a core looks slow too.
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
  /** Time spent in flushes since the last short one. The main thread is not used until one short flush was seen. */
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
