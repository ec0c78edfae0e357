/** Every case in which Synod, with users, answers differently from etcd 3.5.30 or 3.7. */
import type { Request } from "./random-requests.ts";

export type Range = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

type Exception = {
  readonly why: string;
  /** Matches the name of the call. */
  readonly call: RegExp;
  /** Match the two answers: the text of a refusal, or "ok". Nothing may have changed on either side. */
  readonly synod: RegExp;
  readonly etcd: RegExp;
  readonly only?: (request: Request["request"]) => boolean;
};

const OPEN_END = Uint8Array.of(0);
const OK = /^ok$/;
const NO_LOGIN = /: (user name is empty|invalid auth token)$/;
const NO_RIGHT = /: (user name is empty|invalid auth token|permission denied)$/;
const MALFORMED = /: (key is not provided|key not found|duplicate key given|too many operations|value is provided|lease is provided)/;

export const EXCEPTIONS: readonly Exception[] = [
  {
    why: "the right to one key does not open a watch from that key on",
    call: /^Watch$/,
    synod: /: permission denied$/,
    etcd: OK,
    only: ({ rangeEnd }) => Buffer.compare(rangeEnd as Uint8Array, OPEN_END) === 0,
  },
  { why: "AuthStatus needs no login; etcd wants root", call: /^AuthStatus$/, synod: OK, etcd: NO_RIGHT },
  { why: "Status needs any user; etcd wants root", call: /^Status$/, synod: OK, etcd: /: permission denied$/ },
  {
    why: "the role root is shown with the right to all keys; etcd shows only what was granted",
    call: /^RoleGet$/,
    synod: OK,
    etcd: OK,
    only: ({ role }) => role === "root",
  },
  { why: "refusals have the usual codes; etcd gives code 2 here", call: /^Hash(KV)?$/, synod: NO_RIGHT, etcd: /^auth: / },
  {
    why: "the login is checked before the request is read",
    call: /^(Range|Put|DeleteRange|Txn|Unlock)$/,
    synod: NO_LOGIN,
    etcd: MALFORMED,
  },
  {
    why: "a transaction without keys needs a login too",
    call: /^Txn$/,
    synod: NO_LOGIN,
    etcd: OK,
    only: (request) => rangesIn(request).length === 0,
  },
  {
    why: "a caller without a login is not the user with the empty name",
    call: /^UserGet$/,
    synod: NO_LOGIN,
    etcd: /user name not found/,
    only: ({ name }) => name === "",
  },
];

/**
 * A range that ends at or before its first key holds nothing, and Synod asks only for the right to that key. etcd refuses more of them, and
 * the stores would then differ. Only root sends these.
 */
export function hasEmptyRange(request: Request["request"]): boolean {
  return rangesIn(request).some(({ key, rangeEnd = Buffer.alloc(0) }) => {
    const isBounded = rangeEnd.length > 0 && Buffer.compare(rangeEnd, OPEN_END) !== 0;
    return isBounded && Buffer.compare(rangeEnd, key) <= 0;
  });
}

function rangesIn(part: unknown): ReadonlyArray<{ readonly key: Uint8Array; readonly rangeEnd?: Uint8Array }> {
  if (typeof part !== "object" || part === null) {
    return [];
  }
  return "key" in part ? [part as { key: Uint8Array }] : Object.values(part).flatMap(rangesIn);
}

/**
 * If a role has several ranges with the same first key, etcd may list one twice when it is granted again, and keeps its former right.
 * Synod replaces it. Such a grant is not sent. `earlier` are the ranges that the role was ever given.
 */
export function isDoubledByEtcd(range: Range, earlier: readonly Range[]): boolean {
  const ends = earlier
    .filter(({ key }) => Buffer.compare(key, range.key) === 0)
    .map(({ rangeEnd }) => Buffer.compare(rangeEnd, range.rangeEnd));
  return ends.includes(0) && ends.some((order) => order !== 0);
}
