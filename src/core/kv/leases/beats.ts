/**
 * The log's measure of time for long leases (PROTOCOL §5.3). The state machine only counts beats. A lease's *age* is the number of beats
 * since its grant or its last logged renewal, and this file says how much time that proves.
 */

export type LeaseTiming = {
  /** A lease is long if it has at least this time to live. */
  readonly longSeconds: number;
  /** The least time between two beats. */
  readonly beatSeconds: number;
};

/** Part of level 11, and no setting: servers that differed in these would end leases early. */
export const LEASE_TIMING: LeaseTiming = { longSeconds: 300, beatSeconds: 10 };

/** The time that has surely passed. The first beat proves none, because it may have come right after the renewal. */
export function secondsPassed(age: number, { beatSeconds }: LeaseTiming): number {
  return beatSeconds * Math.max(0, age - 1);
}
