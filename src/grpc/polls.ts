/**
 * One timer for all periodic checks of a process. Waking an idle process costs more than any of those checks, so they share their
 * wake-ups. The timer keeps no process alive.
 */

const STEP_MS = 500;

type Waiting = { steps: number; readonly work: () => void };

const waiting = new Set<Waiting>();
let stopTimer: (() => void) | undefined;

/**
 * Calls `work` once after `ms`, or up to STEP_MS sooner, unless the function that it returns is called first. A check that plans its next
 * run soon after each one keeps its interval. Only multiples of STEP_MS share the timer.
 */
export function pollAfter(ms: number, work: () => void): () => void {
  if (ms % STEP_MS !== 0) {
    const own = setTimeout(work, ms).unref();
    return () => clearTimeout(own);
  }
  const entry = { steps: ms / STEP_MS, work };
  waiting.add(entry);
  stopTimer ??= startTimer();
  return () => {
    waiting.delete(entry);
    stopIfUnused();
  };
}

/** Calls `work` every `ms`, until the function that it returns is called. */
export function pollEvery(ms: number, work: () => void): () => void {
  const run = (): void => {
    cancel = pollAfter(ms, run);
    work();
  };
  let cancel = pollAfter(ms, run);
  return () => cancel();
}

/** The last check of an embedded server may outlive it, and by then a test may have faked `clearInterval`. */
function startTimer(): () => void {
  const clear = clearInterval;
  const timer = setInterval(step, STEP_MS).unref();
  return () => clear(timer);
}

function step(): void {
  stopIfUnused(); // not after the work, which may plan its next run only when a file operation has ended
  for (const entry of [...waiting]) {
    if (--entry.steps <= 0 && waiting.delete(entry)) {
      entry.work();
    }
  }
}

function stopIfUnused(): void {
  if (waiting.size === 0) {
    stopTimer?.();
    stopTimer = undefined;
  }
}
