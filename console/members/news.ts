/** Lists that grow at every member, such as what happened there: each is asked for what is new since the last time. */
import { useRef } from "preact/hooks";
import { useCluster } from "./context.ts";
import { atMost } from "./patience.ts";
import { usePoll } from "./poll.ts";

export type News<T> = {
  /** By endpoint. */
  readonly news: ReadonlyMap<string, T>;
  /** Why all of it is old; undefined while some member tells its news. The status tells of single members that fail. */
  readonly error: unknown;
};

const NO_ANSWER = new Error("no server answers");

/**
 * Asks each member that answers, every `everyMs`. `ask` gets that member's previous result and returns the updated one.
 * A member's result is kept when it dies. A slow member holds up no other: its answer counts for a later round.
 */
export function useNews<T>(everyMs: number, ask: (endpoint: string, kept: T | undefined) => Promise<T>): News<T> {
  const cluster = useCluster();
  const answering = cluster?.rows.flatMap(({ endpoint, status }) => (status === undefined ? [] : [endpoint])) ?? [];
  const kept = useRef<ReadonlyMap<string, T>>(new Map());
  const failures = useRef(new Map<string, unknown>());
  const asking = useRef(new Set<string>());
  const refresh = async (endpoint: string): Promise<void> => {
    asking.current.add(endpoint);
    await ask(endpoint, kept.current.get(endpoint)).then(
      (news) => {
        kept.current = new Map(kept.current).set(endpoint, news);
        failures.current.delete(endpoint);
      },
      (error: unknown) => failures.current.set(endpoint, error),
    );
    asking.current.delete(endpoint);
  };
  usePoll(
    everyMs,
    () => atMost(everyMs, Promise.all(answering.filter((endpoint) => !asking.current.has(endpoint)).map(refresh))),
    cluster === undefined ? "" : "known",
  );
  const errors = answering.map((endpoint) => failures.current.get(endpoint));
  const isOld = cluster !== undefined && !errors.includes(undefined);
  return { news: kept.current, error: isOld ? (errors[0] ?? NO_ANSWER) : undefined };
}
