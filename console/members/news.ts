/** Lists that grow at every member, such as what happened there: each is asked for what is new since the last time. */
import { useRef } from "preact/hooks";
import type { ServerRow } from "../../src/api/operator/gather.ts";
import { useCluster } from "./context.ts";
import { atMost } from "./patience.ts";
import { usePoll } from "./poll.ts";

export type News<T> = {
  /** By the id of the server: a newcomer may get the address of a removed one. */
  readonly news: ReadonlyMap<number, T>;
  /** Why all of it is old; undefined while some member tells its news. The status tells of single members that fail. */
  readonly error: unknown;
  /** Why the news of this server is not that of now; undefined if it is, or has not come yet. */
  readonly flawAt: (row: ServerRow) => unknown;
};

/** If an answer takes longer, the one before it no longer counts as current. */
const ANSWER_MS_MAX = 2000;
const NO_ANSWER = new Error("no server answers");

/**
 * Asks each server that answers and has an id, every `everyMs`. `ask` gets that member's previous result and returns the updated one.
 * A member's result is kept when it dies. A slow member holds up no other: its answer counts for a later round.
 */
export function useNews<T>(everyMs: number, ask: (endpoint: string, kept: T | undefined) => Promise<T>): News<T> {
  const rows = useCluster()?.rows;
  const answering = rows?.filter(({ status }) => status !== undefined) ?? [];
  const kept = useRef<ReadonlyMap<number, T>>(new Map());
  const failures = useRef(new Map<number, unknown>());
  /** When each request under way was made. */
  const asking = useRef(new Map<number, number>());
  const refresh = async ({ replicaId, endpoint }: ServerRow): Promise<void> => {
    if (replicaId === 0 || asking.current.has(replicaId)) {
      return;
    }
    asking.current.set(replicaId, performance.now());
    await ask(endpoint, kept.current.get(replicaId)).then(
      (news) => {
        kept.current = new Map(kept.current).set(replicaId, news);
        failures.current.delete(replicaId);
      },
      (error: unknown) => failures.current.set(replicaId, error),
    );
    asking.current.delete(replicaId);
  };
  usePoll(everyMs, () => atMost(everyMs, Promise.all(answering.map(refresh))), rows === undefined ? "" : "known");
  const errors = answering.map(({ replicaId }) => failures.current.get(replicaId));
  const isOld = rows !== undefined && !errors.includes(undefined);
  const flawAt = ({ replicaId, endpoint, paxosAddress, status }: ServerRow): unknown => {
    if (status === undefined) {
      return `${endpoint || paxosAddress} does not answer`;
    }
    const isSlow = performance.now() - (asking.current.get(replicaId) ?? Number.POSITIVE_INFINITY) > ANSWER_MS_MAX;
    return failures.current.get(replicaId) ?? (isSlow ? `${endpoint} is slow to answer` : undefined);
  };
  return { news: kept.current, flawAt, error: isOld ? (errors[0] ?? NO_ANSWER) : undefined };
}
