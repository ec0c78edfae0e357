/** The coordinator proposes at the speed of its quickest quorum, so a voter on a thin link slows nobody (PROTOCOL §1.11). */
import { otherVoters, quorumWithMe } from "../safety/peers.ts";
import { isFarBehind, isHeard } from "../safety/suspicion.ts";
import type { Address } from "../terms/ids.ts";
import type { ReplicaState } from "../terms/state.ts";

/** The highest `measure` that all links to some quorum reach. Undefined if no quorum keeps up: then the links do not hold writes back. */
export function ofBestQuorum(state: ReplicaState, measure: (peer: Address) => number): number | undefined {
  const able = otherVoters(state).filter((peer) => isHeard(state, peer) && peer.disk === "ok" && !isFarBehind(state, peer));
  let best: number | undefined;
  for (const { address } of able) {
    const value = measure(address);
    if ((best === undefined || value > best) && quorumWithMe(state, (peer) => able.includes(peer) && measure(peer.address) >= value)) {
      best = value;
    }
  }
  return best;
}
