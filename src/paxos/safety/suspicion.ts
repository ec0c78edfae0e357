/**
 * Failure detection: uses timeouts to guess which voters and disks respond. No rule of Paxos may depend on these guesses. They are in
 * `safety/` only because they add waits: the tally waits for healthy voters (PROTOCOL §1.5), and the proposer for a working disk.
 */
import type { Configuration } from "../terms/configuration.js";
import type { ReplicaId } from "../terms/ids.js";
import type { DiskState } from "../terms/message.js";
import { micros, type Peer, type ReplicaState } from "../terms/state.js";
import { hasQuorum, isCounted, peerOf } from "./peers.js";

/** Whether the voter is silent, has stopped accepting, or has a full or stalled disk. The timeout is suspectMs (PROTOCOL §0). */
export function isUnresponsive(state: ReplicaState, voter: ReplicaId): boolean {
  if (voter === state.durable.replica) {
    return !isDiskOk(state);
  }
  const peer = peerOf(state, voter);
  return peer === undefined || !isCounted(state, peer) || !isHeard(state, peer) || peer.disk !== "ok" || hasStoppedAccepting(state, peer);
}

/** Whether the peer has left our Proposes unanswered for longer than suspectMs. Only the current ballot counts. */
export function hasStoppedAccepting({ coordinator, now, options }: ReplicaState, { owesSince }: Peer): boolean {
  return coordinator !== null && owesSince !== null && now - owesSince > micros(options.suspectMs);
}

/** Whether the peer sent any message within suspectMs, and its process is not known to be gone. */
export function isHeard(state: ReplicaState, peer: Peer): boolean {
  return !peer.gone && state.now - peer.lastHeard <= micros(state.options.suspectMs);
}

/** Whether the peer answered a Ping within suspectMs. Such peers are the "live set". Quorum size never depends on it (PROTOCOL §2.1). */
export function isLive(state: ReplicaState, peer: Peer): boolean {
  return !peer.gone && state.now - peer.lastPong <= micros(state.options.suspectMs);
}

/** Whether the member is this server or is in the live set. */
export function answers(state: ReplicaState, replica: ReplicaId): boolean {
  const peer = peerOf(state, replica);
  return replica === state.durable.replica || (peer !== undefined && isCounted(state, peer) && isLive(state, peer));
}

/**
 * Whether full disks leave no quorum that could accept a new value.
 * A value proposed anyway would stay undecided, and the next coordinator could answer no read until it is decided.
 */
export function isShortOfRoom(state: ReplicaState, configuration: Configuration): boolean {
  const isFull = (voter: ReplicaId): boolean => voter !== state.durable.replica && peerOf(state, voter)?.disk === "full";
  const mayAccept = (voter: ReplicaId): boolean => {
    const peer = peerOf(state, voter);
    return voter === state.durable.replica || (peer !== undefined && !isFull(voter) && isCounted(state, peer) && isHeard(state, peer));
  };
  return configuration.voters.some(isFull) && !hasQuorum(state, mayAccept, configuration);
}

/** Whether our own disk responds: no sync has been pending for longer than suspectMs. */
export function isDiskOk(state: ReplicaState): boolean {
  return unsyncedFor(state) <= micros(state.options.suspectMs);
}

/** The state of our disk, as reported to peers. */
export function ownDisk(state: ReplicaState): DiskState {
  return isDiskOk(state) ? (state.spaceLow ? "full" : "ok") : "stalled";
}

/** How long the oldest pending sync has been running; 0 if none is pending. */
export function unsyncedFor(state: ReplicaState): number {
  const oldest = state.unsynced[0];
  return oldest === undefined ? 0 : state.now - oldest.at;
}
