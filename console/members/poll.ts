/** Polls while the page is visible. It must never poll from a hidden tab, nor twice at once. */
import { useEffect, useRef, useState } from "preact/hooks";

/** The newest answer, kept while later ones fail; `error` is from the latest attempt. */
export type Polled<T> = { readonly value: T | undefined; readonly error: unknown };

/** The time from one start to the next, in milliseconds. It may be a function of the last answer, but then the same one at each drawing. */
export type Pace<T> = number | ((value: T | undefined) => number);

/** Calls `ask` again and again while the tab is visible. A new `subject` restarts it and drops the old answer. */
export function usePoll<T>(pace: Pace<T>, ask: (signal: AbortSignal) => Promise<T>, subject = ""): Polled<T> {
  const [polled, setPolled] = useState<Polled<T> & { readonly subject: string }>({ value: undefined, error: undefined, subject });
  const latest = useRef(ask);
  latest.current = ask;
  useEffect(() => {
    const stopped = new AbortController();
    void poll(pace, {
      signal: stopped.signal,
      ask: () => latest.current(stopped.signal),
      tell: (next) => setPolled((old) => ({ value: old.subject === subject ? old.value : undefined, error: undefined, ...next, subject })),
    });
    return () => stopped.abort();
  }, [pace, subject]);
  return polled.subject === subject ? polled : { value: undefined, error: undefined };
}

type Poll<T> = {
  readonly signal: AbortSignal;
  readonly ask: () => Promise<T>;
  readonly tell: (next: { readonly value: T } | { readonly error: unknown }) => void;
};

async function poll<T>(pace: Pace<T>, { signal, ask, tell }: Poll<T>): Promise<void> {
  while (!signal.aborted) {
    const begun = performance.now();
    const next = await ask().then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    );
    if (!signal.aborted) {
      tell(next);
    }
    const everyMs = typeof pace === "number" ? pace : pace("value" in next ? next.value : undefined);
    if (everyMs === Number.POSITIVE_INFINITY) {
      return;
    }
    await pause(begun + everyMs - performance.now());
    await visible();
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, Math.max(0, ms)));
}

/** Resolves once somebody can see the page. */
export async function visible(): Promise<void> {
  while (document.hidden) {
    await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
  }
}
