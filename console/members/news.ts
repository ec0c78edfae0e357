/** Lists that grow at every member, such as what happened there: each is asked for what is new since the last time. */
import { useRef } from "preact/hooks";
import { useCluster } from "./context.js";
import { usePoll } from "./poll.js";

/**
 * Asks each member that answers, every `everyMs`. `ask` gets that member's previous result and returns the updated one.
 * A member's result is kept when it dies. Each round produces a new map.
 */
export function useNews<T>(everyMs: number, ask: (endpoint: string, kept: T | undefined) => Promise<T>): ReadonlyMap<string, T> {
  const cluster = useCluster();
  const kept = useRef<ReadonlyMap<string, T>>(new Map());
  const { value } = usePoll(everyMs, async () => {
    const endpoints = cluster?.rows.flatMap(({ endpoint, status }) => (status === undefined ? [] : [endpoint])) ?? [];
    const told = await Promise.all(
      endpoints.map((endpoint) =>
        ask(endpoint, kept.current.get(endpoint)).then(
          (news): readonly (readonly [string, T])[] => [[endpoint, news]],
          () => [], // it died a moment ago; the next status says so
        ),
      ),
    );
    kept.current = new Map([...kept.current, ...told.flat()]);
    return kept.current;
  });
  return value ?? kept.current;
}
