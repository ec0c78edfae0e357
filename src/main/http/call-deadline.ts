/** The deadline that a call by JSON asks for with the header Grpc-Timeout. */
import { httpTimeoutMs } from "../../grpc/deadlines.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { failure } from "./answers.ts";
import type { HttpRequest } from "./request.ts";

/** In the words of etcd's gateway. */
export const TOO_LATE = failure(GRPC_STATUS.DEADLINE_EXCEEDED, "context deadline exceeded");

export const NO_DEADLINE = (): number | undefined => undefined;

/** Calls `onLate` at the deadline, unless the response has closed. Returns a function for the milliseconds that remain. */
export function watchDeadline({ headers, response }: HttpRequest, onLate: () => void): typeof NO_DEADLINE {
  const timeoutMs = httpTimeoutMs(headers["grpc-timeout"]);
  if (timeoutMs === undefined) {
    return NO_DEADLINE;
  }
  const at = performance.now() + timeoutMs;
  const timer = setTimeout(onLate, timeoutMs);
  response.once("close", () => clearTimeout(timer));
  return () => Math.max(0, at - performance.now());
}
