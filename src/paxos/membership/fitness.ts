/**
 * Whether a member is fit to vote, and whether the coordinator may change the voters now (PROTOCOL §4.1, §4.2). Judges what is known; it
 * must change nothing.
 */

import { isCounted, peerOf } from "../safety/peers.js";
import { canPropose } from "../safety/proposer.js";
import { hasStoppedAccepting, isLive } from "../safety/suspicion.js";
import { type Configuration, isQuorum } from "../terms/configuration.js";
import type { Peer, ReplicaState } from "../terms/state.js";
import { isSettled } from "./settling.js";

/** Something is open, or decided without its knowing: else an acknowledgement that was lost, or is not needed any more, says nothing. */
export function isBehind({ decided, coordinator }: ReplicaState, peer: Peer): boolean {
  return peer.decided < decided || (coordinator !== null && coordinator.proposals.size > 0);
}

/** It answers our Pings, but its disk does not answer, or it accepts nothing of what it is asked. */
export function isUnfit(state: ReplicaState, peer: Peer): boolean {
  return peer.disk !== "ok" || (hasStoppedAccepting(state, peer) && isBehind(state, peer));
}

/** It is heard, its disk answers, and it knows all but a window of what is decided. */
export function isCaughtUp(state: ReplicaState, peer: Peer): boolean {
  return isCounted(state, peer) && isLive(state, peer) && peer.disk === "ok" && peer.lag <= state.options.windowSlots;
}

/** Whether the voters of `next` that answer, and are fit, make a quorum of it: else the change would block the cluster. */
export function hasLiveQuorum(state: ReplicaState, next: Configuration): boolean {
  return isQuorum(next, (replica) => {
    const peer = peerOf(state, replica);
    return (
      replica === state.durable.replica || (peer !== undefined && isCounted(state, peer) && isLive(state, peer) && !isUnfit(state, peer))
    );
  });
}

/** Whether a configuration entry may be proposed now: one at a time, the one before settled, phase 1 over (PROTOCOL §4.2, §4.7). */
export function mayChange(state: ReplicaState): boolean {
  const { coordinator } = state;
  return coordinator !== null && canPropose(state) && state.decided >= coordinator.recovered && isSettled(state);
}
