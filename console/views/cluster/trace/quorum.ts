/** Counts a past write or election by the voters that its record names. It must never use today's voters: they change as servers fail. */
import type { TraceResponse } from "../../../../src/api/gen/recording_pb.ts";
import type { Scene } from "./picture.ts";

/** A server that the coordinator counted, and when it did. */
export type Vote = { readonly server: bigint; readonly atUs: number };

/** The first vote of each voter, in order, up to the coordinator's step `last`. `message` is the others' vote; "stored" is its own. */
export function votesOf({ moments, reference }: Scene, message: "accepted" | "promise", last: "decided" | "coordinates"): readonly Vote[] {
  const { replicaId, voters } = reference;
  const own = moments.filter(({ server }) => server === replicaId);
  // An election's record has two syncs: that of the promise, and that of the first proposal.
  const from = message === "promise" ? 0 : own.findIndex(({ step }) => step === "coordinates") + 1;
  const end = own.findIndex(({ step }) => step === last);
  const votes = own
    .slice(from, Math.max(from, end))
    .filter((moment) => moment.step === "stored" || (moment.step === "received" && moment.message === message))
    .map(({ step, peer, atUs }): Vote => ({ server: step === "stored" ? replicaId : peer, atUs }))
    .filter(({ server }) => voters.length === 0 || voters.includes(server));
  return votes.filter(({ server }, index) => votes.findIndex((vote) => vote.server === server) === index);
}

/** How many votes it took: a majority, unless it went on with fewer, by the tie-break. 0 where the record names no voters. */
export function neededOf({ voters, tieBreak }: TraceResponse, votes: readonly Vote[]): number {
  const isHalf = tieBreak !== 0n && votes.length * 2 === voters.length;
  return voters.length === 0 || isHalf ? voters.length / 2 : Math.floor(voters.length / 2) + 1;
}

/** " That is 2 of 5, and 3 are needed."; empty where the record names no voters. */
export function progressText({ voters }: TraceResponse, have: number, needed: number): string {
  return voters.length === 0 ? "" : ` That is ${have} of ${voters.length}, and ${needed} are needed.`;
}

/** "3 of 5 have promised: a quorum." */
export function quorumText({ voters, tieBreak }: TraceResponse, have: number, done: "accepted" | "promised"): string {
  if (voters.length === 0) {
    return `A quorum has ${done}.`;
  }
  const count = `${have} of ${voters.length} ${have === 1 ? "has" : "have"} ${done}`;
  return have * 2 === voters.length ? `${count}: a quorum, since server ${tieBreak} breaks ties.` : `${count}: a quorum.`;
}

/** The voters, or else all servers that appear in the record. */
export function participantsOf({ reference, moments }: Scene): readonly bigint[] {
  const seen = moments.flatMap(({ server, step, peer }) => (step === "received" ? [server, peer] : [server]));
  return reference.voters.length > 0 ? reference.voters : [...new Set(seen)];
}
