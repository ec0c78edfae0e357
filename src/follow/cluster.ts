/** The port through which the archiver and the exact mirror see a cluster. Nothing here writes. Calls reject with a `StoreError`. */
import { hasCode } from "../client/checks.ts";
import type { CallStatus } from "../grpc/channel.ts";

/** `clusterId` has 16 hexadecimal digits. */
export type Position = { readonly clusterId: string; readonly revision: number };

/** The next events of a revision, and the leases that they name. A large revision comes in many slices, of which one `isLast`. */
export type RevisionSlice = {
  readonly revision: number;
  readonly events: readonly Uint8Array[];
  readonly leases: readonly bigint[];
  readonly isLast: boolean;
};

/**
 * The calls about leases that a mirror or an archiver has open at once. A member of etcd forwards each to its leader over a connection of
 * its own. With fewer, they would fall behind on a long link.
 */
export const LEASE_CALLS_MAX = 256;

export type SourceCluster = {
  /** A server that has a quorum. `signal` ends only the search. */
  find(signal: AbortSignal): Promise<Source>;
  /** The granted time to live in seconds, from any server. Undefined if the lease is gone. */
  ttlOf(lease: bigint): Promise<number | undefined>;
};

/** One server. It never fails over: only an unbroken watch shows that its answers are about one history. */
export type Source = {
  readonly endpoint: string;
  /** The bytes that its watches and snapshots have received. */
  readonly receivedBytes: number;
  /** A linearizable read. */
  read(): Promise<Position>;
  /** The `usersVersion` that the cluster has at the revision that it names. It also works after `close`. */
  users(): Promise<Position & { readonly version: number }>;
  /** The revisions from `startRevision` on. Throws `Compacted` if the cluster does not have them. */
  changes(startRevision: number): AsyncIterable<RevisionSlice>;
  /** The last blob is the SHA-256 of the others. Only Synod tells the revision; etcd's is 0. */
  snapshot(): AsyncIterable<{ readonly header: { readonly revision: number }; readonly blob: Uint8Array }>;
  /** Ends its calls. */
  close(): void;
  /** Makes the next search prefer another server. */
  avoid(): void;
};

/** A server is left after it has itself given up this many reads in a row, which takes a minute at most. */
const ANSWERED_TIMEOUTS_MAX = 12;

/**
 * Repeats `ask` after a timeout for as long as `source` shows life, because to leave it would end its watch. On a thin link the answer
 * waits behind other bytes. Behind a very large delete the server says itself that it had no time, and may compact that delete next.
 */
export async function whileAlive<T>(source: Source, ask: () => Promise<T>, stop?: AbortSignal): Promise<T> {
  for (let answered = 0; ;) {
    const before = source.receivedBytes;
    try {
      return await ask();
    } catch (error) {
      const { ending }: Partial<CallStatus> = Object((error as Error).cause);
      const isReceiving = hasCode(error, "timeout") && source.receivedBytes > before;
      const isBusy = hasCode(error, "timeout", "unavailable") && ending === "answered" && ++answered <= ANSWERED_TIMEOUTS_MAX;
      if (!(isReceiving || isBusy) || stop?.aborted === true) {
        throw error;
      }
    }
  }
}

/** The version of the users of etcd 3.4, which does not tell it. */
export const UNKNOWN_USERS = 0;

/** It only rises: turning authentication on is the one change that etcd does not count in `authRevision`. */
export function usersVersion(authRevision: number, hasAuth = false): number {
  return 2 * authRevision + Number(hasAuth);
}

/** The cluster has no events before `oldest` any more. */
export class Compacted extends Error {
  override readonly name = "Compacted";
  readonly oldest: number;

  constructor(oldest: number) {
    super(`the cluster was compacted at revision ${oldest}`);
    this.oldest = oldest;
  }
}
