/** Many calls may share one AbortSignal. Node warns above ten listeners and searches them for each new one, so a signal gets only one. */

const listenersBySignal = new WeakMap<AbortSignal, Set<() => void>>();
const nothing = (): void => {};

/** Calls `listener` when `signal` aborts, or at once if it has. Returns a function that stops listening. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal === undefined) {
    return nothing;
  }
  if (signal.aborted) {
    listener();
    return nothing;
  }
  const listeners = listenersBySignal.getOrInsertComputed(signal, () => new Set()).add(listener);
  signal.addEventListener("abort", dispatch); // adding the same function again does nothing
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) {
      signal.removeEventListener("abort", dispatch);
    }
  };
}

function dispatch(this: AbortSignal): void {
  for (const listener of listenersBySignal.get(this) ?? []) {
    listener();
  }
}
