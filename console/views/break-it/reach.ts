/** Counts the voters that can reach each other. It is given the injected faults, so it knows before the servers do. */
import { type QuorumView, tieBreakOf } from "../../../src/api/operator/members.ts";

/** The largest group of voters that reach each other, of `voters` in all; `needed` of them are a quorum. */
export type Reach = { readonly connected: number; readonly voters: number; readonly needed: number };

/** `sideOf` gives the side of a Paxos address, or undefined if that server is down. Servers on one side reach each other. */
export function reachOf(view: QuorumView, sideOf: (paxosAddress: string) => number | undefined): Reach {
  const { voters } = view;
  const majority = Math.floor(voters.length / 2) + 1;
  const groups = new Map<number, { size: number; hasTieBreak: boolean }>();
  for (const { paxosAddress, replicaId } of voters) {
    const side = sideOf(paxosAddress);
    if (side !== undefined) {
      const group = groups.get(side) ?? { size: 0, hasTieBreak: false };
      groups.set(side, { size: group.size + 1, hasTieBreak: group.hasTieBreak || replicaId === tieBreakOf(view) });
    }
  }
  // Of two halves, the one with the voter that breaks ties goes on.
  const neededBy = (size: number, hasTieBreak: boolean): number => (size * 2 === voters.length && hasTieBreak ? size : majority);
  const reaches = [...groups.values()].map(({ size, hasTieBreak }) => ({
    connected: size,
    voters: voters.length,
    needed: neededBy(size, hasTieBreak),
  }));
  const [best] = reaches.sort((a, b) => Number(b.connected >= b.needed) - Number(a.connected >= a.needed) || b.connected - a.connected);
  return best ?? { connected: 0, voters: voters.length, needed: majority };
}
