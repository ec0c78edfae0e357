/** Counts the voters that can reach each other. It is given the injected faults, so it knows before the servers do. */
import type { Voter } from "../../../src/api/gen/admin_pb.ts";
import { isQuorumIn, type QuorumView } from "../../../src/api/operator/members.ts";

/** The largest group of voters that reach each other, of `voters` in all; `needed` of them are a quorum. */
export type Reach = { readonly connected: number; readonly voters: number; readonly needed: number };

/** `sideOf` gives the side of a voter, or undefined if it is down. Servers on one side reach each other. */
export function reachOf(view: QuorumView, sideOf: (voter: Voter) => number | undefined): Reach {
  const { voters } = view;
  const majority = Math.floor(voters.length / 2) + 1;
  const groups = Map.groupBy(voters, sideOf);
  groups.delete(undefined);
  const reaches = [...groups.values()].map((group) => ({
    connected: group.length,
    voters: voters.length,
    // Of two halves, the one with the voter that breaks ties goes on.
    needed: isQuorumIn(view, (voter) => group.includes(voter)) ? Math.min(group.length, majority) : majority,
  }));
  const [best] = reaches.sort((a, b) => Number(b.connected >= b.needed) - Number(a.connected >= a.needed) || b.connected - a.connected);
  return best ?? { connected: 0, voters: voters.length, needed: majority };
}
