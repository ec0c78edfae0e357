/** The error of a failed call. It must never claim that nothing happened if that is not known. */

/** Status codes of gRPC that the page tells apart. */
export const CODE = { permissionDenied: 7, unavailable: 14, unauthenticated: 16 } as const;

export class CallError extends Error {
  override readonly name = "CallError";
  /** The status code of gRPC; `unavailable` where no answer came. */
  readonly code: number;
  /** Whether a server answered. Without an answer, a write may have happened. */
  readonly isAnswered: boolean;
  /** Whether the page gave up waiting. */
  readonly isLate: boolean;

  constructor(
    message: string,
    options: { readonly code: number; readonly isAnswered: boolean; readonly isLate?: boolean; readonly cause?: unknown },
  ) {
    super(message, { cause: options.cause });
    this.code = options.code;
    this.isAnswered = options.isAnswered;
    this.isLate = options.isLate ?? false;
  }
}

/** Whether the user lacks a right. Nothing has happened then, and asking again does not help. */
export function isDenied(error: unknown): boolean {
  return error instanceof CallError && error.code === CODE.permissionDenied;
}
