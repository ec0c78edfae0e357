/** The port through which the archiver and the exact mirror see a cluster. Nothing here writes. Calls reject with a `StoreError`. */

/** `clusterId` has 16 hexadecimal digits. */
export type Position = { readonly clusterId: string; readonly revision: number };

/** All that one revision wrote, and the leases that it names. */
export type RevisionEvents = { readonly revision: number; readonly events: Uint8Array[]; readonly leases: bigint[] };

export type SourceCluster = {
  /** A server that has a quorum. `signal` ends only the search. */
  find(signal: AbortSignal): Promise<Source>;
  /** The granted time to live in seconds, from any server. Undefined if the lease is gone. */
  ttlOf(lease: bigint): Promise<number | undefined>;
};

/** One server. It never fails over: only an unbroken watch shows that its answers are about one history. */
export type Source = {
  readonly endpoint: string;
  /** A linearizable read. */
  read(): Promise<Position>;
  /** The `usersVersion` that the cluster has at the revision that it names. It also works after `close`. */
  users(): Promise<Position & { readonly version: number }>;
  /** Whole revisions from `startRevision` on. Throws `Compacted` if the cluster does not have them. */
  changes(startRevision: number): AsyncIterable<RevisionEvents>;
  /** The last blob is the SHA-256 of the others. Only Synod tells the revision; etcd's is 0. */
  snapshot(): AsyncIterable<{ readonly header: { readonly revision: number }; readonly blob: Uint8Array }>;
  /** Ends its calls. */
  close(): void;
  /** Makes the next search prefer another server. */
  avoid(): void;
};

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
