/** The endless loops of the API (`watch`, `elect`, `leaders`) all stop in the same ways. */
import { linkedTo } from "./waiting.ts";

/**
 * Iterates the items of the batches of `generate`, whose signal aborts when the loop has to stop. The user's `signal` makes the loop
 * throw its reason. `closing` and `return()` end it quietly, even during a wait, which a plain generator would finish first.
 */
export function stoppable<B, T>(
  generate: (stop: AbortSignal) => AsyncIterable<B>,
  itemsOf: (batch: B) => Iterable<T>,
  { signal, closing }: { readonly signal: AbortSignal | undefined; readonly closing: AbortSignal },
): AsyncIterableIterator<T> {
  let stop: AbortController | undefined;
  async function* run(): AsyncGenerator<T, undefined> {
    stop = linkedTo(signal, closing);
    try {
      const stopped = stop.signal;
      for await (const batch of generate(stopped)) {
        for (const item of itemsOf(batch)) {
          stopped.throwIfAborted();
          yield item;
        }
      }
    } catch (error) {
      signal?.throwIfAborted();
      if (!stop.signal.aborted) {
        throw error;
      }
    } finally {
      stop.abort();
    }
  }
  const items = run();
  return {
    next: () => items.next(),
    return() {
      stop?.abort();
      return items.return(undefined);
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
