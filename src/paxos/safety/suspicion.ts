/**
 * Failure detection: uses timeouts to guess which voters and disks respond. No rule of Paxos may depend on these guesses. They are in
 * `safety/` only because they add waits: the tally waits for healthy voters (PROTOCOL §1.5), and the proposer for room.
 */
import type { Configuration } from "../terms/configuration.ts";
import type { Micros, ReplicaId } from "../terms/ids.ts";
import type { DiskState } from "../terms/message.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";
import { patienceWith } from "./patience.ts";
import { hasQuorum, isCounted, otherVoters, peerOf } from "./peers.ts";

/** Whether the voter is silent, has stopped accepting, or has a full or stalled disk. The timeout is at least suspectMs (PROTOCOL §0). */
export function isUnresponsive(state: ReplicaState, voter: ReplicaId): boolean {
  if (voter === state.durable.replica) {
    return !isDiskOk(state);
  }
  const peer = peerOf(state, voter);
  return peer === undefined || !isCounted(state, peer) || !isHeard(state, peer) || peer.disk !== "ok" || hasStoppedAccepting(state, peer);
}

/** Whether the peer has left our Proposes unanswered for too long. Only the current ballot counts. */
export function hasStoppedAccepting(state: ReplicaState, peer: Peer): boolean {
  return state.coordinator !== null && peer.owesSince !== null && isOverdue(state, peer, peer.owesSince);
}

/** Whether the voter has refused a Propose because it lags, and still would. More of them would only slow its catching up. */
export function isFarBehind({ options }: ReplicaState, peer: Peer): boolean {
  return peer.behindAt > peer.decided + 2 * options.windowSlots;
}

function isOverdue(state: ReplicaState, peer: Peer, since: Micros): boolean {
  return state.now - since > patienceWith(state, peer, state.options.suspectMs);
}

/** Whether the peer sent any message lately, and its process is not known to be gone. */
export function isHeard(state: ReplicaState, peer: Peer): boolean {
  return !peer.gone && !isOverdue(state, peer, Math.max(peer.lastHeard, peer.excusedAt));
}

/** Whether the peer answered a Ping lately. Such peers are the "live set". Quorum size never depends on it (PROTOCOL §2.1). */
export function isLive(state: ReplicaState, peer: Peer): boolean {
  return !peer.gone && !isOverdue(state, peer, Math.max(peer.lastPong, peer.excusedAt));
}

/** Whether the peer supported our ballot lately. A Pong counts from the sending of its Ping, which adds one interval. */
export function supports(state: ReplicaState, peer: Peer): boolean {
  const { grantMs, pingMs } = state.options;
  return state.now - supportedAt(peer) <= patienceWith(state, peer, grantMs) + micros(pingMs);
}

/** When the peer last supported our ballot, or was trusted to. Reads never rest on this. */
export function supportedAt(peer: Peer): Micros {
  return Math.max(peer.okSentAt, peer.excusedAt);
}

/** The longest recent round trip to a voter that is heard. */
export function longestDelay(state: ReplicaState): Micros {
  return Math.max(0, ...otherVoters(state).map((peer) => (isHeard(state, peer) ? peer.delay : 0)));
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

/** Whether we take no more values for now: the memory is full, or so much waits for our disk that a hung one would fill it. */
export function takesNoValues(state: ReplicaState): boolean {
  return state.isMemoryFull || state.unsyncedBytes > 2 * state.options.windowBytes;
}

/** How long our syncs take lately, the pending one included. */
export function ownDiskTime(state: ReplicaState): Micros {
  return Math.max(state.syncTime, unsyncedFor(state));
}

/** How long the oldest pending sync has been running; 0 if none is pending. */
export function unsyncedFor(state: ReplicaState): number {
  const oldest = state.unsynced[0];
  return oldest === undefined ? 0 : state.now - oldest.at;
}
