/** A timeout that judges another process. It is counted in steps, so that a stall of this process uses up one step at most. */

const STEPS = 4;

/** Calls `onLate` after `ms`, unless the function that it returns is called first. It does not keep the process alive. */
export function whenLate(ms: number, onLate: () => void): () => void {
  let left = STEPS;
  const timer = setInterval(() => {
    if (--left === 0) {
      clearInterval(timer);
      onLate();
    }
  }, ms / STEPS).unref();
  return () => clearInterval(timer);
}
