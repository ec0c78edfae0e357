/** Ballots: totally ordered attempts to coordinate. Unique, because a ReplicaId is never reused and a round never drawn twice by one. */
import { assert } from "../../base/assert.js";
import { type ReplicaId, replicaId, UNASSIGNED } from "./ids.js";

/** Compared by round, then by replica. Lamport, Paxos Made Simple, §2.4: different proposers draw from disjoint sets. */
export type Ballot = { readonly round: number; readonly replica: ReplicaId };

/** Below every ballot that can be drawn. */
export const BALLOT_ZERO: Ballot = { round: 0, replica: UNASSIGNED };

export function ballot(round: number, replica: number): Ballot {
  assert(Number.isSafeInteger(round) && round >= 0, "a round is a non-negative safe integer");
  return { round, replica: replicaId(replica) };
}

/**
 * A message may name a round so far above the highest known one, and no further. Each election draws the next round, so that an honest
 * server stays below it for ever; and rounds are safe integers, of which one message could else use up all (PROTOCOL §1.10).
 */
export const ROUND_LEAP_MAX = 2 ** 32;

/** No cluster holds so many elections in its life: a disk that promised a higher round got it from a faulty or forged message. */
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
