/**
 * Whether a member is fit to vote, and whether the coordinator may change the voters now (PROTOCOL §4.1, §4.2).
 * It must never change the state.
 */

import { currentConfiguration } from "../safety/log.ts";
import { hasQuorum, isCounted, peerOf, policyOf } from "../safety/peers.ts";
import { canPropose } from "../safety/proposer.ts";
import { hasStoppedAccepting, isLive, ownDiskTime } from "../safety/suspicion.ts";
import type { Configuration } from "../terms/configuration.ts";
import type { ReplicaId } from "../terms/ids.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";
import { isSettled } from "./settling.ts";

/** Whether a proposal is undecided or the peer lacks a decided slot. Otherwise a missing acknowledgement means nothing. */
export function isBehind({ decided, coordinator }: ReplicaState, peer: Peer): boolean {
  return peer.decided < decided || (coordinator !== null && coordinator.proposals.size > 0);
}

/** Whether a peer that answers Pings has a disk that is not working, or has stopped accepting proposals. */
export function isUnfit(state: ReplicaState, peer: Peer): boolean {
  return hasWorseDisk(state, peer) || (hasStoppedAccepting(state, peer) && isBehind(state, peer) && !isOwnDiskSlow(state));
}

/** Where our own disk is slow, a slow disk is no fault: otherwise no server could keep or get a vote while all disks are slow. */
function hasWorseDisk(state: ReplicaState, peer: Peer): boolean {
  return peer.disk === "full" || (peer.disk === "stalled" && !isOwnDiskSlow(state));
}

function isOwnDiskSlow(state: ReplicaState): boolean {
  return 2 * ownDiskTime(state) > micros(state.options.suspectMs);
}

/** Whether the peer is live, has a working disk, and lags by at most one window. */
export function isCaughtUp(state: ReplicaState, peer: Peer): boolean {
  return isCounted(state, peer) && isLive(state, peer) && !hasWorseDisk(state, peer) && peer.lag <= state.options.windowSlots;
}

/** Whether the live and fit voters of `next` are a quorum of it. Otherwise the change would block the cluster. */
export function hasLiveQuorum(state: ReplicaState, next: Configuration): boolean {
  if (policyOf(state) === "majority" && next.voters.length === currentConfiguration(state).voters.length) {
    return true; // the same servers vote, or a new disk takes the vote of a lost one: no quorum gets harder to reach
  }
  const isFit = (replica: ReplicaId): boolean => {
    const peer = peerOf(state, replica);
    return (
      replica === state.durable.replica || (peer !== undefined && isCounted(state, peer) && isLive(state, peer) && !isUnfit(state, peer))
    );
  };
  return hasQuorum(state, isFit, next);
}

/** Whether a configuration entry may be proposed now: one at a time, the one before settled, phase 1 over (PROTOCOL §4.2, §4.7). */
export function mayChange(state: ReplicaState): boolean {
  const { coordinator } = state;
  return coordinator !== null && canPropose(state) && state.decided >= coordinator.recovered && isSettled(state);
}
