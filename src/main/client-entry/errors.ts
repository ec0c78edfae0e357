/** Gives a failure the form that the first release's client gave it. It must never call an outcome "not-applied" without proof. */
import { hasCode } from "../../client/checks.js";
import { type Outcome, StoreError, type StoreErrorCode } from "../../client/error.js";
import type { CallStatus } from "../../grpc/channel.js";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.js";

const CODE_BY_STATUS: ReadonlyMap<GrpcStatus, StoreErrorCode> = new Map([
  [GRPC_STATUS.FAILED_PRECONDITION, "refused"],
  [GRPC_STATUS.INVALID_ARGUMENT, "invalid-argument"],
  [GRPC_STATUS.OUT_OF_RANGE, "invalid-argument"],
  [GRPC_STATUS.RESOURCE_EXHAUSTED, "resource-exhausted"],
  [GRPC_STATUS.UNAVAILABLE, "unavailable"],
  [GRPC_STATUS.UNIMPLEMENTED, "unimplemented"],
]);

/** The status with which a server ended the call, if one did. */
export function statusOf(error: unknown): GrpcStatus | undefined {
  return error instanceof StoreError ? (error.cause as Partial<CallStatus> | undefined)?.status : undefined;
}

/** An abort is a `StoreError` here, not the signal's reason. `ifAborted` is its outcome. */
export function legacyError(error: unknown, signal: AbortSignal | undefined, ifAborted: Outcome): unknown {
  if (signal?.aborted === true && error === signal.reason) {
    return new StoreError("the request was cancelled", { code: "cancelled", outcome: ifAborted, endpoint: "" }, error);
  }
  if (!(error instanceof StoreError)) {
    return error;
  }
  return new StoreError(error.message, { code: codeOf(error), outcome: error.outcome, endpoint: error.endpoint ?? "" }, error.cause);
}

function codeOf(error: StoreError): StoreErrorCode {
  const status = statusOf(error);
  if (status === undefined || hasCode(error, "connection", "unavailable", "timeout", "cancelled", "session-expired")) {
    return error.code === "busy" ? "resource-exhausted" : error.code;
  }
  return CODE_BY_STATUS.get(status) ?? "internal";
}
