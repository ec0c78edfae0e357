/** The answers of all servers as one, and its parts as people read them. Pure. */
import type { LeaseEntry, ListClientsResponse, LockClaim, LockEntry, WatchEntry } from "../../../src/api/gen/clients_pb.ts";
import { countText } from "../../parts/format.ts";
import { type KeyName, nameOf, shownText, textOf } from "../../parts/key-name.ts";

export type Watch = WatchEntry & { readonly endpoint: string };

export type ClientsNow = {
  /** Those that lag most first. */
  readonly watches: readonly Watch[];
  readonly watchCount: number;
  /** The watches that no server has looked at. */
  readonly watchesUnread: number;
  readonly leases: readonly LeaseEntry[];
  readonly leaseCount: number;
  readonly locks: readonly LockEntry[];
  readonly moreLocks: boolean;
  /** The user and address of the client that granted or last renewed each lease, as far as a server knows it. */
  readonly addresses: ReadonlyMap<bigint, string>;
};

type Told = { readonly endpoint: string; readonly answer: ListClientsResponse };

/** Leases and locks are taken from the answer `full`: they are the same everywhere. */
export function joined(all: readonly Told[], full: ListClientsResponse): ClientsNow {
  const watches = all.flatMap(({ endpoint, answer }) => answer.watches.map((watch) => ({ ...watch, endpoint })));
  const answers = all.map(({ answer }) => answer);
  const users = answers.flatMap(({ leaseUsers }) => leaseUsers).sort((a, b) => Number(b.agoMs - a.agoMs));
  return {
    watches: watches.sort((a, b) => Number(b.behind - a.behind)),
    watchCount: answers.reduce((sum, { watchCount }) => sum + Number(watchCount), 0),
    watchesUnread: answers.reduce((sum, { watchesUnread = 0n }) => sum + Number(watchesUnread), 0),
    leases: full.leases,
    leaseCount: Number(full.leaseCount),
    locks: full.locks,
    moreLocks: full.moreLocks,
    addresses: new Map(users.map(({ lease, client }) => [lease, shownText(client)])),
  };
}

/** Servers cut keys and values after this many bytes. */
const CUT_BYTES = 200;

/** What a server may have cut ends with an ellipsis, in place of its last character, which may be incomplete. */
export function bytesText(bytes: Uint8Array): string {
  const name = nameOf(bytes);
  return bytes.length < CUT_BYTES ? textOf(name) : `${textOf(name.replace(/(?:[\xc0-\xff][\x80-\xbf]{0,3}|.)$/s, "") as KeyName)}…`;
}

/** `app/limits`, `app/…` for a prefix, `a to before b` for another range. */
export function rangeText({ key, rangeEnd }: Pick<WatchEntry, "key" | "rangeEnd">): string {
  const from = bytesText(key);
  if (rangeEnd.length === 0) {
    return from;
  }
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) {
    return key.length === 1 && key[0] === 0 ? "all keys" : `${from} and all after it`;
  }
  const last = key.length - 1;
  const isPrefix = rangeEnd.length === key.length && rangeEnd.every((byte, at) => byte === (key[at] ?? 0) + (at === last ? 1 : 0));
  return isPrefix ? `${from}…` : `${from} to before ${bytesText(rangeEnd)}`;
}

/** Leases are named in hex, as etcd's tools do. */
export function leaseText(lease: bigint): string {
  return BigInt.asUintN(64, lease).toString(16);
}

/** How long a lease lives on if its client is silent from now on. */
export function timeLeftText({ secondsLeft, ttlSeconds }: LeaseEntry): string {
  return secondsLeft === undefined ? `unknown, of ${ttlSeconds} s` : `${secondsLeft} s of ${ttlSeconds} s`;
}

/** Election candidates give their names. A lock's client is known by its user and address, or at least by its lease. */
export function claimText({ lease, value }: Pick<LockClaim, "lease" | "value">, addresses: ClientsNow["addresses"]): string {
  return value.length === 0 ? (addresses.get(lease) ?? `lease ${leaseText(lease)}`) : bytesText(value);
}

/** `worker-2, then worker-9 and 5 more`, `nobody`. */
export function waitingText({ claims, claimCount }: Pick<LockEntry, "claims" | "claimCount">, addresses: ClientsNow["addresses"]): string {
  const more = Number(claimCount) - claims.length;
  const named = claims
    .slice(1)
    .map((claim) => claimText(claim, addresses))
    .join(", then ");
  return named === "" ? "nobody" : `${named}${more > 0 ? ` and ${countText(more)} more` : ""}`;
}
