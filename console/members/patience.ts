/** How long the page waits for a server. Slow is not dead: waits grow with slow or missed answers, and shrink again with fast ones. */

/** An answer may take this many times as long as the slowest recent one. */
const MARGIN = 4;
/** Each fast answer leaves this share of the extra time. */
const DECAY = 0.9;
const EXTRA_MS_MAX = 120_000;
const TICK_MS = 100;

/** For one kind of call to one server. */
export class Patience {
  /** Added to the call's own timeout. */
  extraMs = 0;

  answered(afterMs: number): void {
    this.extraMs = Math.min(EXTRA_MS_MAX, Math.max(afterMs * MARGIN, this.extraMs * DECAY));
  }

  missed(afterMs: number): void {
    this.extraMs = Math.min(EXTRA_MS_MAX, this.extraMs + afterMs);
  }
}

/**
 * Calls `action` once the page has run for `ms`, and returns a function that cancels it. It counts ticks, not time: while the page is
 * stalled it cannot read answers, and that is no server's fault.
 */
export function afterRunning(ms: number, action: () => void): () => void {
  let leftMs = ms;
  const timer = setInterval(() => {
    leftMs -= TICK_MS;
    if (leftMs <= 0) {
      clearInterval(timer);
      action();
    }
  }, TICK_MS);
  return () => clearInterval(timer);
}

/** Resolves when `work` is over, or after the page has run for `ms`. The work goes on. */
export function atMost(ms: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const cancel = afterRunning(ms, resolve);
    const end = (): void => {
      cancel();
      resolve();
    };
    work.then(end, end);
  });
}
