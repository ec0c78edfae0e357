/** The error of a failed call. It must never claim that nothing happened if that is not known. */

import type { Refusal } from "../../src/tools/common/operator/gather.js";

/** Status codes of gRPC that the page tells apart. */
export const CODE = { permissionDenied: 7, unavailable: 14, unauthenticated: 16 } as const;

/** etcd's texts for a caller that has to log in. The codes alone would not tell them from other refusals. */
const NEEDS_LOGIN = /^etcdserver: (user name is empty|invalid auth token|revision of auth store is old)/;

export class CallError extends Error {
  override readonly name = "CallError";
  /** The status code of gRPC; `unavailable` where no answer came. */
  readonly code: number;
  /** Whether a server answered. Without an answer, a write may have happened. */
  readonly isAnswered: boolean;
  /** Whether the page gave up waiting. */
  readonly isLate: boolean;
  /** Whether the server still reads its disk. */
  readonly isStarting: boolean;

  constructor(
    message: string,
    options: Pick<CallError, "code" | "isAnswered"> & Partial<Pick<CallError, "isLate" | "isStarting" | "cause">>,
  ) {
    super(message, { cause: options.cause });
    this.code = options.code;
    this.isAnswered = options.isAnswered;
    this.isLate = options.isLate ?? false;
    this.isStarting = options.isStarting ?? false;
  }
}

/** What the failure of a call says about the server; undefined if nothing shows that it runs. */
export function refusalOf(error: unknown): Refusal | undefined {
  if (!(error instanceof CallError && error.isAnswered)) {
    return undefined;
  }
  if (error.code === CODE.unavailable) {
    return "not ready";
  }
  return isDenied(error) || error.code === CODE.unauthenticated || NEEDS_LOGIN.test(error.message) ? "refuses us" : undefined;
}

/** Whether a call failed for want of a login. */
export function needsLogin(error: unknown): boolean {
  return error instanceof CallError && NEEDS_LOGIN.test(error.message);
}

/** Whether the user lacks a right. Nothing has happened then, and asking again does not help. */
export function isDenied(error: unknown): boolean {
  return error instanceof CallError && error.code === CODE.permissionDenied;
}
