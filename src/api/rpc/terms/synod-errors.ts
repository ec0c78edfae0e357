/** Expected errors as gRPC statuses. Each text says what is wrong, what is allowed, and whether a write may have happened. */

import { quotedBytes } from "../../../base/byte-string.ts";
import { type AuthErrorKind, isAuthError } from "../../../core/kv/auth/errors.ts";
import { errorText, type KvError, type KvErrorKind } from "../../../core/kv/error.ts";
import type { Obstacle, StoreError } from "../../../core/server/terms/store-error.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../../grpc/terms/status.ts";
import type { Failure } from "./failure.ts";

/** A quota of 0 in a refusal stands for this. */
const ALARM_RAISED = "An operator has raised the alarm NOSPACE. Nothing was written. `synod alarm disarm` ends it.";
const FENCED = "The store is fenced: an operator has stopped all writes until `synod fence --lift`. Nothing was written.";

/** Names an error to programs, whatever its text. Clients rely on these names. */
type ErrorCode = KvErrorKind | StoreError["code"] | Obstacle | "password-too-long" | "certificate-refused" | "access-refused";

export type ApiError = { readonly status: GrpcStatus; readonly text: string; readonly code?: ErrorCode };

const STATUS_OF: Readonly<Record<StoreError["code"], GrpcStatus>> = {
  unavailable: GRPC_STATUS.UNAVAILABLE,
  "cut-off": GRPC_STATUS.UNAVAILABLE,
  "no-leader": GRPC_STATUS.UNAVAILABLE,
  overloaded: GRPC_STATUS.RESOURCE_EXHAUSTED,
  "too-large": GRPC_STATUS.INVALID_ARGUMENT,
  "no-space": GRPC_STATUS.RESOURCE_EXHAUSTED,
  "number-taken": GRPC_STATUS.INVALID_ARGUMENT,
};

/** Says to programs what the text says to people: whether a write that failed may still take effect. Clients rely on the name. */
export const OUTCOME_TRAILERS: Readonly<Record<StoreError["outcome"], Metadata>> = {
  "not-applied": [["synod-outcome", "not-applied"]],
  unknown: [["synod-outcome", "unknown"]],
};

/** The outcome, and the code if the error has one. */
export function trailersOf(outcome: StoreError["outcome"], code: ErrorCode | undefined): Metadata {
  return code === undefined ? OUTCOME_TRAILERS[outcome] : [...OUTCOME_TRAILERS[outcome], ["synod-code", code]];
}

/** Refusals that differ only in their texts share a code. */
export function codeOf({ kind, limit }: KvError): ErrorCode {
  if (kind === "key-too-large" || kind === "value-too-large" || kind === "reply-too-large") {
    return "too-large";
  }
  if (kind === "prefix-full") {
    return "quota-exceeded";
  }
  return kind === "too-many-leases" || (kind === "quota-exceeded" && limit === 0) ? "no-space" : kind;
}

function ownFailure({ status, text, outcome }: Refused, code: ErrorCode): Failure {
  return { status, text, trailers: trailersOf(outcome, code) };
}

export function ofStoreError({ code, outcome, message, obstacle }: StoreError): Failure {
  return ownFailure({ status: STATUS_OF[code], text: message, outcome }, obstacle ?? code);
}

/** A request above `max_request_bytes`. */
export function tooLargeRequest(bytes: number, bytesMax: number): ApiError {
  return {
    status: GRPC_STATUS.INVALID_ARGUMENT,
    code: "too-large",
    text: `The request has ${bytes} bytes, at most ${bytesMax} are allowed (max_request_bytes). Nothing was written.`,
  };
}

/** The prefixes of the error texts about sessions. proto/keyvaluestore.proto promises them to clients. */
export const SESSION_EXPIRED = "SESSION_EXPIRED";
export const STALE_SEQ = "STALE_SEQ";

type Refused = ApiError & { readonly outcome: StoreError["outcome"] };

/** etcd's codes, at every door. */
export const STATUS_OF_AUTH: Readonly<Record<AuthErrorKind, GrpcStatus>> = {
  "user-empty": GRPC_STATUS.INVALID_ARGUMENT,
  "invalid-auth-token": GRPC_STATUS.UNAUTHENTICATED,
  "auth-revision-old": GRPC_STATUS.INVALID_ARGUMENT,
  "permission-denied": GRPC_STATUS.PERMISSION_DENIED,
  "auth-failed": GRPC_STATUS.INVALID_ARGUMENT,
  "auth-not-enabled": GRPC_STATUS.FAILED_PRECONDITION,
  "root-user-missing": GRPC_STATUS.FAILED_PRECONDITION,
  "root-role-missing": GRPC_STATUS.FAILED_PRECONDITION,
  "invalid-auth-management": GRPC_STATUS.INVALID_ARGUMENT,
  "user-exists": GRPC_STATUS.FAILED_PRECONDITION,
  "user-not-found": GRPC_STATUS.FAILED_PRECONDITION,
  "role-exists": GRPC_STATUS.FAILED_PRECONDITION,
  "role-not-found": GRPC_STATUS.FAILED_PRECONDITION,
  "role-not-granted": GRPC_STATUS.FAILED_PRECONDITION,
  "permission-not-granted": GRPC_STATUS.FAILED_PRECONDITION,
  "role-empty": GRPC_STATUS.INVALID_ARGUMENT,
  "permission-not-given": GRPC_STATUS.INVALID_ARGUMENT,
  "too-many-users": GRPC_STATUS.RESOURCE_EXHAUSTED,
};

/** A refusal of the state machine, and what it says of the write. `isDoubtful`: see `WriteWaiter.done`. */
export function ofKvError(error: KvError, isDoubtful: boolean): Failure {
  return ownFailure(wordsOf(error, isDoubtful), codeOf(error));
}

function wordsOf(error: KvError, isDoubtful: boolean): Refused {
  if (isAuthError(error.kind)) {
    return { status: STATUS_OF_AUTH[error.kind], text: errorText(error.kind), outcome: "not-applied" };
  }
  switch (error.kind) {
    case "quota-exceeded":
      return {
        status: GRPC_STATUS.RESOURCE_EXHAUSTED,
        text:
          error.limit === 0
            ? ALARM_RAISED
            : `The store is full: keys and values may take ${error.limit} bytes, and with this write they would take ${error.size}. Nothing was written. Delete keys, or raise quota_bytes on every server.`,
        outcome: "not-applied",
      };
    case "prefix-full":
      return { status: GRPC_STATUS.RESOURCE_EXHAUSTED, text: prefixFull(error), outcome: "not-applied" };
    case "fenced":
      return { status: GRPC_STATUS.FAILED_PRECONDITION, text: FENCED, outcome: "not-applied" };
    case "key-too-large":
    case "value-too-large":
      return {
        status: GRPC_STATUS.INVALID_ARGUMENT,
        text: `${error.size} bytes are too many, at most ${error.limit} are allowed. Nothing was written.`,
        outcome: "not-applied",
      };
    case "too-many-leases":
      return {
        status: GRPC_STATUS.RESOURCE_EXHAUSTED,
        text: `There are ${error.limit} leases, which is the limit. Nothing was written. Revoke some.`,
        outcome: "not-applied",
      };
    case "too-many-outstanding":
      // The session does not remember this refusal, and a server may have sent another copy.
      return {
        status: GRPC_STATUS.UNAVAILABLE,
        text: "Too many writes of this session are under way. Ask again with the same seq. The write may still be applied.",
        outcome: "unknown",
      };
    case "session-expired":
      return sessionExpired(isDoubtful);
    case "stale-sequence":
      return {
        status: GRPC_STATUS.ABORTED,
        text: `${STALE_SEQ}: seq is below a first_unacked that this client sent earlier. The write will not be applied now; it may have been applied before. Read, and use a higher seq.`,
        outcome: "unknown",
      };
    default:
      // A reply that was dropped stands for a write that took place.
      return { status: GRPC_STATUS.INTERNAL, text: errorText(error.kind), outcome: "unknown" };
  }
}

function prefixFull({ prefix, limit, size }: KvError): string {
  const what =
    prefix === undefined
      ? "A prefix of these keys has reached its quota."
      : `The prefix ${quotedBytes(prefix)} is full: its quota is ${limit} bytes, and with this write it would take ${size}.`;
  return `${what} Nothing was written. Delete keys there, or have root raise it with \`synod quota set\`.`;
}

function sessionExpired(isDoubtful: boolean): Refused {
  const what = `${SESSION_EXPIRED}: The session is unknown, was closed or has expired.`;
  const status = GRPC_STATUS.FAILED_PRECONDITION;
  return isDoubtful
    ? { status, text: `${what} Read, and register a new one. The write may have been applied.`, outcome: "unknown" }
    : {
        status,
        text: `${what} Register a new one; read first if an earlier call with this seq had no answer. Nothing was written.`,
        outcome: "not-applied",
      };
}
