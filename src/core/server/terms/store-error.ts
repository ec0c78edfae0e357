/**
 * The expected errors of a request, as values for the edge to translate. Bugs and broken disks are never one of these.
 * Each says whether the command may still take effect: a client may repeat `unknown` only where repeating does no harm.
 */

/**
 * unavailable: no coordinator, no quorum, or stopping; overloaded: a bound of this server is reached;
 * too-large: no batch can hold the command; no-space: the disks of too many voters are full; number-taken: another write of the session has
 * this number;
 * cut-off: a patient write has waited for a coordinator, and was never sent; no-leader: the request requires a leader.
 */
export type StoreErrorCode = "unavailable" | "overloaded" | "too-large" | "no-space" | "number-taken" | "cut-off" | "no-leader";

/** What stands in the way, where a client acts on that rather than on the code. */
export type Obstacle = "starting" | "disk-full";

/** `unknown`: the command may have been, or may still be, applied. */
export type Outcome = "not-applied" | "unknown";

export class StoreError extends Error {
  override readonly name = "StoreError";
  readonly code: StoreErrorCode;
  readonly outcome: Outcome;
  readonly obstacle: Obstacle | undefined;

  constructor(code: StoreErrorCode, outcome: Outcome, message: string, obstacle?: Obstacle) {
    super(message);
    this.code = code;
    this.outcome = outcome;
    this.obstacle = obstacle;
  }
}

/** The session keeps the reply to the first write of a number, and executes no second one. */
export function numberTaken(): StoreError {
  return new StoreError("number-taken", "not-applied", "Another write of this session has this seq. Nothing was written. Use a new seq.");
}

/** See `KvStore.listsTooMuch`. */
export function tooManyListed(): StoreError {
  const text = "The reads of this transaction cover more keys than this server has memory for.";
  return new StoreError("too-large", "not-applied", `${text} Give them a limit, or read outside of it. Nothing was written.`);
}
