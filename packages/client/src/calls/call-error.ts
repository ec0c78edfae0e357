/** Turns the end of a failed call into a `StoreError`. It must never call an outcome "not-applied" without proof. */
import type { CallStatus } from "../../../../src/grpc/channel.js";
import { metadataGet } from "../../../../src/grpc/terms/metadata.js";
import { GRPC_STATUS, type GrpcStatus } from "../../../../src/grpc/terms/status.js";
import { type Outcome, StoreError, type StoreErrorCode } from "../error.js";

/** The trailer in which Synod states the outcome of a failed write. */
export const OUTCOME_TRAILER = "synod-outcome";
/** The trailer with Synod's own sentence. The status has etcd's, because programs compare it. */
const DETAIL_TRAILER = "synod-detail";

/** Texts that say more than their status does. The first match counts. */
const CODE_BY_TEXT: ReadonlyArray<readonly [RegExp, StoreErrorCode]> = [
  [/^SESSION_EXPIRED\b/, "session-expired"],
  [/required revision has been compacted/, "compacted"],
  [/etcdserver: corrupt cluster/, "refused"],
  [/requested lease not found/, "lost"],
  [/database space exceeded|The store is full|No write can be stored/, "no-space"],
  [/(is|would be) too large|too many operations|larger than max|is above the limit|max_request_bytes|fewer keys at a time/, "too-large"],
  [/user name is empty|invalid auth token|revision (of auth store|in header) is old|authentication failed/, "unauthenticated"],
  [/etcdserver: permission denied/, "permission-denied"],
  [/not supported for learner|raft proposal dropped|not a primary lessor/, "unavailable"],
  [/context deadline exceeded/, "timeout"],
];

const CODE_BY_STATUS: ReadonlyMap<GrpcStatus, StoreErrorCode> = new Map([
  [GRPC_STATUS.UNAVAILABLE, "unavailable"],
  [GRPC_STATUS.DEADLINE_EXCEEDED, "timeout"],
  [GRPC_STATUS.RESOURCE_EXHAUSTED, "busy"],
]);

/** Statuses that a server gives only to requests that it did not execute. */
const REFUSALS: ReadonlyMap<GrpcStatus, StoreErrorCode> = new Map([
  [GRPC_STATUS.INVALID_ARGUMENT, "invalid-argument"],
  [GRPC_STATUS.OUT_OF_RANGE, "invalid-argument"],
  [GRPC_STATUS.NOT_FOUND, "refused"],
  [GRPC_STATUS.ALREADY_EXISTS, "refused"],
  [GRPC_STATUS.FAILED_PRECONDITION, "refused"],
  [GRPC_STATUS.PERMISSION_DENIED, "permission-denied"],
  [GRPC_STATUS.UNAUTHENTICATED, "unauthenticated"],
  [GRPC_STATUS.UNIMPLEMENTED, "unsupported"],
]);

/** Synod states the outcome in words too, because a proxy may drop trailers. */
const SYNOD_DID_NOTHING = /(Nothing was written|This server is (starting|stopping))\.$/;
const SYNOD_MAY_HAVE = /may (have been|still be) applied\.$/;
/** etcd says these before it proposes a write. "Database space exceeded" is not among them: etcd may say that after applying one. */
const ETCD_DID_NOTHING =
  /^(etcdserver: (no leader|corrupt cluster|too many requests|rpc not supported for learner)|raft proposal dropped|auth: revision in header is old)$|^grpc: received message larger/;

/** The error for a call to `endpoint` that did not end with OK. Its cause is `end`. */
export function fromCallStatus(end: CallStatus, endpoint: string): StoreError {
  const code = codeOf(end);
  return new StoreError(messageOf(end, code, endpoint), { code, outcome: outcomeOf(end), endpoint }, end);
}

/** The code for a server's text, if the text alone tells it. */
export function codeOfText(text: string): StoreErrorCode | undefined {
  return CODE_BY_TEXT.find(([pattern]) => pattern.test(text))?.[1];
}

function codeOf({ ending, status, statusMessage, trailers }: CallStatus): StoreErrorCode {
  if (ending === "lost") {
    return "connection";
  }
  if (status === GRPC_STATUS.INTERNAL && ending === "reset") {
    return "unavailable"; // that is how a proxy reports that it lost its server
  }
  if (status === GRPC_STATUS.CANCELLED) {
    // A server cancels the calls that are under way when it is stopped.
    return ending === "reset" || ending === "answered" ? "unavailable" : "cancelled";
  }
  return (
    codeOfText(`${statusMessage} ${metadataGet(trailers, DETAIL_TRAILER) ?? ""}`) ??
    CODE_BY_STATUS.get(status) ??
    (ending === "answered" ? REFUSALS.get(status) : undefined) ??
    "internal"
  );
}

function outcomeOf({ ending, status, statusMessage, trailers }: CallStatus): Outcome {
  if (ending !== "answered") {
    return ending === "untouched" ? "not-applied" : "unknown";
  }
  const stated = metadataGet(trailers, OUTCOME_TRAILER);
  if (stated === "not-applied" || stated === "unknown") {
    return stated;
  }
  if (SYNOD_MAY_HAVE.test(statusMessage)) {
    return "unknown";
  }
  return REFUSALS.has(status) || SYNOD_DID_NOTHING.test(statusMessage) || ETCD_DID_NOTHING.test(statusMessage) ? "not-applied" : "unknown";
}

function messageOf({ status, statusMessage, trailers }: CallStatus, code: StoreErrorCode, endpoint: string): string {
  const text = metadataGet(trailers, DETAIL_TRAILER) ?? statusMessage;
  switch (code) {
    case "connection":
      return `the connection to ${endpoint} broke (${statusMessage})`;
    case "timeout":
      return `${endpoint} did not answer in time`;
    case "cancelled":
      return `the request to ${endpoint} was cancelled`;
    case "unsupported":
      return `${endpoint} does not know this call: ${statusMessage}`;
    default:
      return status === GRPC_STATUS.CANCELLED ? `${endpoint} gave the request up` : `${endpoint}: ${text}`;
  }
}

/** One error for the attempts at several servers, the newest last. A server that answered knows more than a connection that failed. */
export function combine(errors: readonly StoreError[], outcome: Outcome): StoreError {
  const answer = errors.findLast((error) => !isSilent(error));
  const telling = answer ?? (errors.at(-1) as StoreError);
  const message = answer === undefined ? listTogether(errors) : withOutcome(answer, outcome);
  return new StoreError(message, { code: telling.code, outcome, endpoint: telling.endpoint }, telling.cause ?? telling);
}

/** Whether the server said nothing. */
export function isSilent({ code }: StoreError): boolean {
  return code === "connection" || code === "timeout";
}

/** Whether no connection was made for the reason `code`, which is that of a socket's error or one of the client's own. */
export function failedBy({ cause }: StoreError, code: string): boolean {
  return Object(cause).code === code;
}

/** Groups servers that failed in the same way: `no connection to a:1, b:1 (connection refused); c:1 did not answer in time`. */
function listTogether(errors: readonly StoreError[]): string {
  const placeholder = "\0";
  const endpointsByText = new Map<string, string[]>();
  for (const { message, endpoint = "" } of errors) {
    const text = message.replace(endpoint, placeholder);
    endpointsByText.set(text, [...(endpointsByText.get(text) ?? []), endpoint]);
  }
  return [...endpointsByText].map(([text, endpoints]) => text.replace(placeholder, () => endpoints.join(", "))).join("; ");
}

/** A server's sentence speaks of one attempt. The caller must read only what is true of all attempts. */
function withOutcome({ message, outcome }: StoreError, overall: Outcome): string {
  if (outcome === overall) {
    return message;
  }
  if (overall === "not-applied") {
    // The server doubts a request that only prepares the caller's write, such as the registration of a session.
    return message.replace(/The write may still be applied\.$/, "Nothing was written.");
  }
  const reason = message.replace(/\s*Nothing was written\./, "").replace(/\.$/, "");
  return `${reason}; an earlier attempt may have applied the write, or may apply it later`;
}
