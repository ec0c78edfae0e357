/** The coordinator proposes at the speed of its quickest quorum, so a voter on a thin link slows nobody (PROTOCOL §1.11). */
import { otherVoters, quorumWithMe } from "../safety/peers.js";
import { isFarBehind, isHeard } from "../safety/suspicion.js";
import type { Address } from "../terms/ids.js";
import type { ReplicaState } from "../terms/state.js";

/** The largest batch that suits the links to a quorum. Infinite if no quorum keeps up: then the links are not what holds writes back. */
export function quorumBatchBytes(state: ReplicaState, links: { batchBytes(peer: Address): number }): number {
  const able = otherVoters(state).filter((peer) => isHeard(state, peer) && peer.disk === "ok" && !isFarBehind(state, peer));
  let best = -1;
  for (const { address } of able) {
    const bytes = links.batchBytes(address);
    if (bytes > best && quorumWithMe(state, (peer) => able.includes(peer) && links.batchBytes(peer.address) >= bytes)) {
      best = bytes;
    }
  }
  return best < 0 ? Number.POSITIVE_INFINITY : best;
}
