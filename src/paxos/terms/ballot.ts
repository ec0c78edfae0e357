/** Ballots: totally ordered attempts to coordinate. Each is unique, because ReplicaIds are never reused and no replica reuses a round. */
import { assert } from "../../base/assert.ts";
import { type ReplicaId, replicaId, UNASSIGNED } from "./ids.ts";

/** Compared by round, then by replica. Lamport, Paxos Made Simple, §2.4: different proposers draw from disjoint sets. */
export type Ballot = { readonly round: number; readonly replica: ReplicaId };

/** Below every ballot that can be drawn. */
export const BALLOT_ZERO: Ballot = { round: 0, replica: UNASSIGNED };

export function ballot(round: number, replica: number): Ballot {
  assert(Number.isSafeInteger(round) && round >= 0, "a round is a non-negative safe integer");
  return { round, replica: replicaId(replica) };
}

/**
 * How far a message's round may exceed the highest known round (PROTOCOL §1.10).
 * Each election adds one, so correct servers never come close. Without this limit, a single message could use up all safe integers.
 */
export const ROUND_LEAP_MAX = 2 ** 32;

/** No cluster holds this many elections: a disk that promised a higher round got it from a faulty or forged message. */
export const ROUND_ELECTED_MAX = 2 ** 31;

/** Negative, zero or positive as `a` is below, equal to or above `b`. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.round === b.round ? a.replica - b.replica : a.round - b.round;
}

export function equalBallots(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.replica === b.replica;
}

/** "round.replica", as transcripts, logs and `status` show it. */
export function formatBallot({ round, replica }: Ballot): string {
  return `${round}.${replica}`;
}
