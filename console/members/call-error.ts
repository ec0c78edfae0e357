/** The error of a failed call. It must never claim that nothing happened if that is not known. */

import type { Refusal } from "../../src/api/operator/gather.ts";

/** Status codes of gRPC that the page tells apart. */
export const CODE = { deadlineExceeded: 4, permissionDenied: 7, unavailable: 14, unauthenticated: 16 } as const;

/** The servers' codes for a caller that has to log in. */
const NEEDS_LOGIN = ["user-empty", "invalid-auth-token", "auth-revision-old"];

export class CallError extends Error {
  override readonly name = "CallError";
  /** The status code of gRPC; `unavailable` where no answer came. */
  readonly code: number;
  /** Whether a server answered. Without an answer, a write may have happened. */
  readonly isAnswered: boolean;
  /** Whether the page gave up waiting. */
  readonly isLate: boolean;
  /** Whether the browser has kept the call from the server. That says nothing against the server or the network. */
  readonly isUnasked: boolean;
  /** The server's name for the error, from the header `synod-code`. */
  readonly serverCode: string | null;

  constructor(
    message: string,
    options: Pick<CallError, "code" | "isAnswered"> & Partial<Pick<CallError, "isLate" | "isUnasked" | "serverCode" | "cause">>,
  ) {
    super(message, { cause: options.cause });
    this.code = options.code;
    this.isAnswered = options.isAnswered;
    this.isLate = options.isLate ?? false;
    this.isUnasked = options.isUnasked ?? false;
    this.serverCode = options.serverCode ?? null;
  }
}

/** What the failure of a call says about the server; undefined if it is silent. */
export function refusalOf(error: unknown): Refusal | undefined {
  if (error instanceof CallError && error.isUnasked) {
    return "not asked";
  }
  if (!(error instanceof CallError && error.isAnswered)) {
    return undefined;
  }
  if (error.code === CODE.unavailable) {
    return "not ready";
  }
  return isDenied(error) || error.code === CODE.unauthenticated || needsLogin(error) ? "refuses us" : undefined;
}

/** Whether a call failed for want of a login. */
export function needsLogin(error: unknown): boolean {
  return hasServerCode(error, ...NEEDS_LOGIN);
}

/** Whether a server has answered with one of these codes. */
export function hasServerCode(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof CallError && codes.some((code) => code === error.serverCode);
}

/** Whether the user lacks a right. Nothing has happened then, and asking again does not help. */
export function isDenied(error: unknown): boolean {
  return error instanceof CallError && error.code === CODE.permissionDenied;
}
