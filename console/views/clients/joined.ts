/** The answers of all servers as one, and its parts as people read them. Pure. */
import type { LeaseEntry, ListClientsResponse, LockClaim, LockEntry, WatchEntry } from "../../../src/gen/clients_pb.js";
import { countText } from "../../parts/format.js";
import { nameOf, textOf } from "../../parts/key-name.js";

export type Watch = WatchEntry & { readonly endpoint: string };

export type ClientsNow = {
  /** Those that lag most first. */
  readonly watches: readonly Watch[];
  readonly watchCount: number;
  readonly leases: readonly LeaseEntry[];
  readonly leaseCount: number;
  readonly locks: readonly LockEntry[];
  readonly moreLocks: boolean;
};

type Told = { readonly endpoint: string; readonly answer: ListClientsResponse };

/** Leases and locks are taken from one answer: they are the same everywhere. */
export function joined(all: readonly Told[]): ClientsNow {
  const watches = all.flatMap(({ endpoint, answer }) => answer.watches.map((watch) => ({ ...watch, endpoint })));
  const answers = all.map(({ answer }) => answer);
  return {
    watches: watches.sort((a, b) => Number(b.behind - a.behind)),
    watchCount: answers.reduce((sum, { watchCount }) => sum + Number(watchCount), 0),
    leases: answers.flatMap(({ leases }) => leases),
    leaseCount: answers.reduce((sum, { leaseCount }) => sum + Number(leaseCount), 0),
    locks: answers.flatMap(({ locks }) => locks),
    moreLocks: answers.some(({ moreLocks }) => moreLocks),
  };
}

export const bytesText = (bytes: Uint8Array): string => textOf(nameOf(bytes));

/** `app/limits`, `app/…` for a prefix, `a to b` for another range. */
export function rangeText({ key, rangeEnd }: Pick<WatchEntry, "key" | "rangeEnd">): string {
  const from = bytesText(key);
  if (rangeEnd.length === 0) {
    return from;
  }
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) {
    return key.length === 1 && key[0] === 0 ? "all keys" : `${from} and all behind it`;
  }
  const last = key.length - 1;
  const isPrefix = rangeEnd.length === key.length && rangeEnd.every((byte, at) => byte === (key[at] ?? 0) + (at === last ? 1 : 0));
  return isPrefix ? `${from}…` : `${from} to ${bytesText(rangeEnd)}`;
}

/** Leases are named in hex, as etcd's tools do. */
export function leaseText(lease: bigint): string {
  return BigInt.asUintN(64, lease).toString(16);
}

/** Election candidates give their names. For a lock's client, only the lease is known. */
export function claimText({ lease, value }: Pick<LockClaim, "lease" | "value">): string {
  return value.length === 0 ? `lease ${leaseText(lease)}` : bytesText(value);
}

/** `worker-2, then worker-9 and 5 more`, `nobody`. */
export function waitingText({ claims, claimCount }: Pick<LockEntry, "claims" | "claimCount">): string {
  const more = Number(claimCount) - claims.length;
  const named = claims.slice(1).map(claimText).join(", then ");
  return named === "" ? "nobody" : `${named}${more > 0 ? ` and ${countText(more)} more` : ""}`;
}
