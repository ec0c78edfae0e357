/**
 * Guesses, by timeouts, about which voters and disks answer. No rule of Paxos rests on them. They stand here because the tally waits for
 * healthy voters longer than it must (PROTOCOL §1.5), and the proposer for a disk that answers.
 */
import { type Configuration, isQuorum } from "../terms/configuration.js";
import type { ReplicaId } from "../terms/ids.js";
import type { DiskState } from "../terms/message.js";
import { micros, type Peer, type ReplicaState } from "../terms/state.js";
import { isCounted, peerOf } from "./peers.js";

/** Unheard, or without an answer to what it was asked to accept, for longer than suspectMs, or with a disk that does not answer (PROTOCOL §0). */
export function isUnresponsive(state: ReplicaState, voter: ReplicaId): boolean {
  if (voter === state.durable.replica) {
    return !isDiskOk(state);
  }
  const peer = peerOf(state, voter);
  return peer === undefined || !isCounted(state, peer) || !isHeard(state, peer) || peer.disk !== "ok" || hasStoppedAccepting(state, peer);
}

/** This coordinator asked it to accept something for longer than suspectMs, and got no answer. What a former ballot asked is not owed any more. */
export function hasStoppedAccepting({ coordinator, now, options }: ReplicaState, { owesSince }: Peer): boolean {
  return coordinator !== null && owesSince !== null && now - owesSince > micros(options.suspectMs);
}

/** Heard within suspectMs and not gone. */
export function isHeard(state: ReplicaState, peer: Peer): boolean {
  return !peer.gone && state.now - peer.lastHeard <= micros(state.options.suspectMs);
}

/** In the live set: answered a Ping within suspectMs. Never a quorum's denominator (PROTOCOL §2.1). */
export function isLive(state: ReplicaState, peer: Peer): boolean {
  return !peer.gone && state.now - peer.lastPong <= micros(state.options.suspectMs);
}

/** Whether this member is in the live set, or this server itself. */
export function answers(state: ReplicaState, replica: ReplicaId): boolean {
  const peer = peerOf(state, replica);
  return replica === state.durable.replica || (peer !== undefined && isCounted(state, peer) && isLive(state, peer));
}

/**
 * Full disks leave no quorum that could accept a new value now: one that is proposed all the same stays open, and no read is answered by the
 * next coordinator before it is decided.
 */
export function isShortOfRoom(state: ReplicaState, configuration: Configuration): boolean {
  const isFull = (voter: ReplicaId): boolean => voter !== state.durable.replica && peerOf(state, voter)?.disk === "full";
  const mayAccept = (voter: ReplicaId): boolean => {
    const peer = peerOf(state, voter);
    return voter === state.durable.replica || (peer !== undefined && !isFull(voter) && isCounted(state, peer) && isHeard(state, peer));
  };
  return configuration.voters.some(isFull) && !isQuorum(configuration, mayAccept);
}

/** Our own log: no sync is outstanding for longer than suspectMs. */
export function isDiskOk(state: ReplicaState): boolean {
  return unsyncedFor(state) <= micros(state.options.suspectMs);
}

/** What this replica tells others of its disk. */
export function ownDisk(state: ReplicaState): DiskState {
  return isDiskOk(state) ? (state.spaceLow ? "full" : "ok") : "stalled";
}

/** For how long the oldest outstanding sync is under way; 0 without one. */
export function unsyncedFor(state: ReplicaState): number {
  const oldest = state.unsynced[0];
  return oldest === undefined ? 0 : state.now - oldest.at;
}
