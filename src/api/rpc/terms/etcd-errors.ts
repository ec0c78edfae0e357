/**
 * Refusals of etcd's API.
 * Go's client compares the whole text, so nothing may be added to it; further details go into the trailer `synod-detail`.
 */

import { errorText, type KvError, type KvErrorKind, kvError } from "../../../core/kv/error.ts";
import type { StoreError } from "../../../core/server/terms/store-error.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../../grpc/terms/status.ts";
import type { Failure, Wording } from "./failure.ts";
import { type ApiError, codeOf, ofKvError as inOwnWords, STATUS_OF_AUTH, trailersOf } from "./synod-errors.ts";

/** Kinds that are not listed have INVALID_ARGUMENT. */
const STATUS_OF: Partial<Readonly<Record<KvErrorKind, GrpcStatus>>> = {
  ...STATUS_OF_AUTH,
  compacted: GRPC_STATUS.OUT_OF_RANGE,
  "future-revision": GRPC_STATUS.OUT_OF_RANGE,
  "quota-exceeded": GRPC_STATUS.RESOURCE_EXHAUSTED,
  "prefix-full": GRPC_STATUS.RESOURCE_EXHAUSTED,
  "too-many-quotas": GRPC_STATUS.FAILED_PRECONDITION,
  "reply-too-large": GRPC_STATUS.RESOURCE_EXHAUSTED,
  "lease-not-found": GRPC_STATUS.NOT_FOUND,
  "lease-exists": GRPC_STATUS.FAILED_PRECONDITION,
  "lease-ttl-too-large": GRPC_STATUS.OUT_OF_RANGE,
  "too-many-leases": GRPC_STATUS.RESOURCE_EXHAUSTED,
  fenced: GRPC_STATUS.DATA_LOSS,
};

/** Refusals that only writes with sessions can get. etcd has no texts for them, and such clients know ours. */
const OF_SESSIONS: ReadonlySet<KvErrorKind> = new Set(["session-expired", "stale-sequence", "too-many-outstanding", "reply-dropped"]);
/** Refusals whose remedy etcd's text does not tell. */
const WITH_DETAIL: ReadonlySet<KvErrorKind> = new Set([
  "quota-exceeded",
  "prefix-full",
  "key-too-large",
  "value-too-large",
  "too-many-leases",
  "fenced",
]);

/** For calls that require a leader. Go's client does not retry it, and returns it to its caller. */
export const NO_LEADER: Failure = { status: GRPC_STATUS.UNAVAILABLE, text: "etcdserver: no leader", trailers: [] };

/**
 * For a stream of Go's client, or the login before it, that was not served. That client repeats any call after this text. Unlike
 * DEADLINE_EXCEEDED and etcd's own texts, it also leaves the client's watchers trying once the attempts are used up.
 */
export const TRY_AGAIN = { status: GRPC_STATUS.UNAVAILABLE, text: "there is no connection available" } as const;

const TEXT_OF: Readonly<Record<StoreError["code"], Pick<Failure, "status"> & { readonly text?: string }>> = {
  unavailable: { status: GRPC_STATUS.UNAVAILABLE, text: "etcdserver: request timed out" },
  "cut-off": { status: GRPC_STATUS.DEADLINE_EXCEEDED, text: "context deadline exceeded" }, // Go's client repeats a write only after this
  "no-leader": NO_LEADER,
  overloaded: { status: GRPC_STATUS.RESOURCE_EXHAUSTED, text: "etcdserver: too many requests" },
  "too-large": { status: GRPC_STATUS.INVALID_ARGUMENT, text: "etcdserver: request is too large" },
  "no-space": { status: GRPC_STATUS.RESOURCE_EXHAUSTED, text: "etcdserver: mvcc: database space exceeded" },
  "number-taken": { status: GRPC_STATUS.INVALID_ARGUMENT, text: "another write of this session has this number" },
};

/** A refusal of the state machine. `isDoubtful`: see `WriteWaiter.done`. */
export function ofKvError(error: KvError, isDoubtful = false): Failure {
  const { kind } = error;
  if (OF_SESSIONS.has(kind)) {
    return inOwnWords(error, isDoubtful);
  }
  const more = WITH_DETAIL.has(kind) ? detail(inOwnWords(error, false).text) : [];
  const status = STATUS_OF[kind] ?? GRPC_STATUS.INVALID_ARGUMENT;
  return { status, text: errorText(kind), trailers: [...trailersOf("not-applied", codeOf(error)), ...more] };
}

/** A failure of the server, with what our own API says of it as detail. */
export function ofStoreError({ code, outcome, message, obstacle }: StoreError): Failure {
  return { text: message, ...TEXT_OF[code], trailers: [...trailersOf(outcome, obstacle ?? code), ...detail(message)] };
}

/** For long-lived streams. Go's client reopens them at another server. */
export const CUT_OFF: Failure = {
  status: GRPC_STATUS.UNAVAILABLE,
  text: "etcdserver: request timed out, possibly due to connection lost",
  trailers: detail("This server knows no coordinator: the cluster has none, or this server is cut off from it."),
};

/** The same, from a server that has stopped serving for `reason`. */
export function stopped(reason: string): Failure {
  return { status: GRPC_STATUS.UNAVAILABLE, text: "etcdserver: server stopped", trailers: detail(reason) };
}

/** An error as Go prints it, which is how etcd tells a watcher why it is refused. Go's client compares the whole text. */
export function goErrorText({ status, text }: Failure): string {
  const [name = ""] = Object.entries(GRPC_STATUS).find(([, number]) => number === status) ?? [];
  return `rpc error: code = ${name.toLowerCase().replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase())} desc = ${text}`;
}

/** The trailer `synod-detail`. A trailer is printable ASCII; texts may name paths. */
export function detail(text: string): Metadata {
  return [["synod-detail", text.replace(/[^\x20-\x7e]/g, "?")]];
}

export const ETCD_WORDING: Wording = { ofRefusal: ofKvError, ofFailure: ofStoreError };

/** Thrown by a handler at a request that it does not take; `answering` makes it the answer. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly failure: Failure;

  constructor(failure: ApiError | Failure) {
    super(failure.text);
    this.failure = { trailers: [], ...failure };
  }
}

export function refuseIf(error: ApiError | null): void {
  if (error !== null) {
    throw new Refusal(error);
  }
}

/** A refusal of the state machine that can be given without consulting the state. */
export function refusal(kind: KvErrorKind, limit = 0, size = 0): Refusal {
  return new Refusal(ofKvError(kvError(kind, limit, size)));
}
