/** Turns the end of a failed call into a `StoreError`. It must never call an outcome "not-applied" without proof. */
import type { CallStatus } from "../../grpc/channel.ts";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import { isRefusedProof } from "../../grpc/tls/reasons.ts";
import { hasCode } from "../checks.ts";
import { type Outcome, StoreError, type StoreErrorCode } from "../error.ts";

/** The trailer in which Synod states the outcome of a failed write. */
export const OUTCOME_TRAILER = "synod-outcome";
/** The trailer with Synod's own sentence. The status has etcd's, because programs compare it. */
const DETAIL_TRAILER = "synod-detail";
/** The trailer in which Synod names the error, more exactly than `StoreError.code` does. */
const CODE_TRAILER = "synod-code";

/** The codes in the cause of an error that the client raises by itself. */
export const REQUEST_TOO_LARGE = "EREQUESTSIZE";
export const UNUSABLE_TLS = "EUNUSABLETLS";
export const DATA_IN_QUEUE = "EDATAINQUEUE";

type Meaning = { readonly code?: StoreErrorCode; readonly text?: RegExp };

/**
 * The servers' codes that a client acts on. Without `code`, the status gives the client's code.
 * `text` recognizes an error that comes without the trailer, as from etcd or through a proxy. The first match counts.
 */
const SERVER_CODES = {
  "session-expired": { code: "session-expired", text: /^SESSION_EXPIRED\b/ },
  compacted: { code: "compacted", text: /required revision has been compacted/ },
  fenced: { code: "refused" },
  corrupt: { code: "refused", text: /etcdserver: corrupt cluster/ },
  "lease-not-found": { code: "lost", text: /requested lease not found/ },
  "disk-full": { code: "no-space" },
  "quota-exceeded": { code: "no-space" },
  "no-space": { code: "no-space", text: /database space exceeded/ },
  "too-many-operations": { code: "too-large", text: /too many operations/ },
  "too-large": { code: "too-large", text: /(is|would be) too large|larger than max|is above the limit|max_request_bytes|fewer keys at a/ },
  "user-empty": { code: "unauthenticated", text: /user name is empty/ },
  "invalid-auth-token": { code: "unauthenticated", text: /invalid auth token/ },
  "auth-revision-old": { code: "unauthenticated", text: /revision (of auth store|in header) is old/ },
  "auth-failed": { code: "unauthenticated", text: /authentication failed/ },
  "permission-denied": { code: "permission-denied", text: /etcdserver: permission denied/ },
  learner: { code: "unavailable", text: /not supported for learner/ },
  unavailable: { code: "unavailable", text: /raft proposal dropped|not a primary lessor/ },
  timeout: { code: "timeout", text: /context deadline exceeded/ },
  starting: { text: /This server is starting/ },
  "key-not-provided": { text: /key is not provided/ },
  "key-not-found": { text: /key not found/ },
  "duplicate-key": { text: /duplicate key given/ },
  "future-revision": { text: /is a future revision/ },
  "lease-exists": { text: /lease already exists/ },
  "lease-ttl-too-large": { text: /too large lease TTL/ },
  "auth-not-enabled": { text: /authentication is not enabled/ },
  "user-exists": { text: /user name already exists/ },
  "user-not-found": { text: /user name not found/ },
  "role-exists": { text: /role name already exists/ },
  "role-not-found": { text: /role name not found/ },
  "root-user-missing": { text: /root user does not exist/ },
  "root-role-missing": { text: /root user does not have root role/ },
  "password-too-long": { text: /password length exceeds/ },
  "invalid-auth-management": { text: /invalid auth management/ },
  "certificate-refused": { text: /^Your certificate / },
  "access-refused": { text: /--(cacert|cert|secret-file)\b/ },
  "old-level": {},
  // No server sends this code. Its text names the call that a server lacks.
  "no-range-stream": { text: /RangeStream/ },
} satisfies Record<string, Meaning>;

export type ServerCode = keyof typeof SERVER_CODES;
const MEANINGS = Object.entries(SERVER_CODES) as ReadonlyArray<readonly [ServerCode, Meaning]>;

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
/** Also matches the sentence of `withOutcome`. */
const STATES_DOUBT = /\bmay (have|still be)\b/;
/** A server that a forced recovery has left behind says this. Its code is that of any other lack of a quorum. */
const LEFT_BEHIND = /\bthe others go on without it\b/;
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
  return meaningOf(text)?.[1].code;
}

/** Whether a server has answered with one of these codes, or with a text that stands for one. */
export function hasServerCode(error: unknown, ...codes: readonly ServerCode[]): boolean {
  const found = error instanceof StoreError ? serverCodeOf(error) : undefined;
  return found !== undefined && codes.includes(found);
}

/** The code with which a server has answered, or for which its text stands. */
export function serverCodeOf({ message, cause }: StoreError): ServerCode | undefined {
  const { statusMessage = message, trailers }: Partial<CallStatus> = Object(cause);
  return meaningOf(statusMessage, trailers)?.[0];
}

/** Whether the server has answered that a forced recovery went on without it. */
export function isLeftBehind({ message }: StoreError): boolean {
  return LEFT_BEHIND.test(message);
}

/** Whether the answer was above this client's limit. */
export function isAnswerTooLarge({ cause }: StoreError): boolean {
  return isGivenUpForSize(Object(cause));
}

function isGivenUpForSize({ ending, status }: Partial<CallStatus>): boolean {
  return ending === "given-up" && status === GRPC_STATUS.RESOURCE_EXHAUSTED;
}

/** The message, which says once if the write may have been applied. */
export function messageWithDoubt({ message, outcome }: StoreError): string {
  const isSaid = outcome === "not-applied" || STATES_DOUBT.test(message);
  return isSaid ? message : `${message.replace(/\.$/, "")}; the write may have been applied, or may be applied later`;
}

/** If the server states a code, its text is not read, even if the code is unknown here. */
function meaningOf(statusMessage: string, trailers: Metadata = []): readonly [ServerCode, Meaning] | undefined {
  const stated = metadataGet(trailers, CODE_TRAILER);
  return MEANINGS.find(([name, { text }]) => (stated === undefined ? text?.test(statusMessage) : name === stated));
}

function codeOf({ ending, status, statusMessage, trailers }: CallStatus): StoreErrorCode {
  if (ending === "lost") {
    return "connection";
  }
  if (isGivenUpForSize({ ending, status })) {
    return "too-large";
  }
  if (status === GRPC_STATUS.INTERNAL && ending === "reset") {
    return "unavailable"; // that is how a proxy reports that it lost its server
  }
  if (status === GRPC_STATUS.CANCELLED) {
    // A server cancels the calls that are under way when it is stopped.
    return ending === "reset" || ending === "answered" ? "unavailable" : "cancelled";
  }
  return (
    meaningOf(statusMessage, trailers)?.[1].code ??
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
  const codes = answer === undefined && errors.length > 1 ? errors.flatMap(causeCodesOf) : [];
  const cause = codes.length === 0 ? (telling.cause ?? telling) : { ...Object(telling.cause), codes };
  return new StoreError(message, { code: telling.code, outcome, endpoint: telling.endpoint }, cause);
}

/** Whether the server said nothing. */
export function isSilent({ code }: StoreError): boolean {
  return code === "connection" || code === "timeout";
}

/** Whether no connection was made for the reason `code`, which is that of a socket's error or one of the client's own. */
export function failedBy({ cause }: StoreError, code: string): boolean {
  return Object(cause).code === code;
}

/** The code of the cause, as in `failedBy`. An error for several silent servers has those of all. */
export function causeCodesOf(error: unknown): readonly unknown[] {
  const { code, codes = [code] } = Object(Object(error).cause);
  return codes.filter((one: unknown) => one !== undefined);
}

/** Whether a handshake has failed, because one side did not accept the secret or certificate of the other. */
export function isHandshakeRefused(error: unknown): boolean {
  return error instanceof StoreError && isRefusedProof(Object(error.cause).code);
}

/** Whether a server has not accepted the client's proof, or the client the server's. etcd says so in the handshake, and Synod in its answer. */
export function isProofRefused(error: unknown): boolean {
  return isHandshakeRefused(error) || (hasCode(error, "unauthenticated") && hasServerCode(error, "certificate-refused"));
}

/** Groups servers that failed in the same way: `no connection to a:1, b:1 (connection refused); c:1 did not answer in time`. */
function listTogether(errors: readonly StoreError[]): string {
  const placeholder = "\0";
  const endpointsByText = new Map<string, string[]>();
  for (const { message, endpoint = "" } of errors) {
    endpointsByText.getOrInsert(message.replace(endpoint, placeholder), []).push(endpoint);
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
