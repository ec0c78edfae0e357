/** Lists that grow at every member, such as what happened there: each is asked for what is new since the last time. */
import { useRef } from "preact/hooks";
import { useCluster } from "./context.js";
import { atMost } from "./patience.js";
import { usePoll } from "./poll.js";

/**
 * Asks each member that answers, every `everyMs`. `ask` gets that member's previous result and returns the updated one.
 * A member's result is kept when it dies. A slow member holds up no other: its answer counts for a later round.
 */
export function useNews<T>(everyMs: number, ask: (endpoint: string, kept: T | undefined) => Promise<T>): ReadonlyMap<string, T> {
  const cluster = useCluster();
  const kept = useRef<ReadonlyMap<string, T>>(new Map());
  const asking = useRef(new Set<string>());
  const refresh = async (endpoint: string): Promise<void> => {
    asking.current.add(endpoint);
    await ask(endpoint, kept.current.get(endpoint)).then(
      (news) => {
        kept.current = new Map(kept.current).set(endpoint, news);
      },
      () => undefined, // it died a moment ago; the next status says so
    );
    asking.current.delete(endpoint);
  };
  usePoll(
    everyMs,
    () => {
      const due = cluster?.rows.filter(({ endpoint, status }) => status !== undefined && !asking.current.has(endpoint)) ?? [];
      return atMost(everyMs, Promise.all(due.map(({ endpoint }) => refresh(endpoint))));
    },
    cluster === undefined ? "" : "known",
  );
  return kept.current;
}
