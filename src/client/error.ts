/** The error of a failed request. It says why, and whether the write may still take effect. This file must import nothing. */

/** The reason of a failure. */
export type StoreErrorCode =
  /** No server could be reached, or the connection broke. */
  | "connection"
  /** Servers answer, but have no quorum. */
  | "unavailable"
  | "timeout"
  /** The client was closed. */
  | "cancelled"
  | "unauthenticated"
  | "permission-denied"
  /** The store has forgotten that revision. */
  | "compacted"
  /** A lock, term or lease is gone. */
  | "lost"
  | "too-large"
  /** The store's quota or disk is full. */
  | "no-space"
  /** Too many requests, or too many writers of one key. */
  | "busy"
  /** A codec refused the value. */
  | "bad-value"
  | "invalid-argument"
  /** Only in a `background-error`: the handler of a job threw `cause`. */
  | "job-failed"
  /** The state of the cluster does not allow it; the message says why. */
  | "refused"
  /** The server does not have this call. */
  | "unsupported"
  /** Synod only: the answer to a repeated write is gone. */
  | "session-expired"
  | "internal";

/** `not-applied`: it had no effect and never will. `unknown`: a write that may have been applied, or may be applied later. */
export type Outcome = "not-applied" | "unknown";

/** A failed request. The message is written for people. */
export class StoreError extends Error {
  override readonly name: "StoreError" = "StoreError";
  readonly code: StoreErrorCode;
  readonly outcome: Outcome;
  /** `host:port` of the server that was asked, if any. */
  readonly endpoint: string | undefined;
  /** With `bad-value`: the key, as its view names it. */
  declare readonly key?: string;
  /** With `bad-value` for a stored value: the revision that wrote it. A watch can go on `after` it. */
  declare readonly revision?: number;

  constructor(
    message: string,
    facts: { readonly code: StoreErrorCode; readonly outcome?: Outcome; readonly endpoint?: string | undefined },
    cause?: unknown,
  ) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = facts.code;
    this.outcome = facts.outcome ?? "not-applied";
    this.endpoint = facts.endpoint;
  }
}
