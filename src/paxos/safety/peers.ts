/**
 * Resolves senders against the roster, and names the sets that messages go to. A sender that the roster does not
 * know under this id and disk is never counted, whatever it says (PROTOCOL §1.3, invariant 19). Founding is in membership/founding.ts.
 */
import { assert } from "../../base/assert.js";
import { isQuorum, isVoter, rosterEntry } from "../terms/configuration.js";
import { type Address, BOOTS_END, type ReplicaId, UNASSIGNED } from "../terms/ids.js";
import { kinshipOf, type Origin } from "../terms/kinship.js";
import type { Peer, ReplicaState } from "../terms/state.js";
import { currentConfiguration } from "./log.js";

/** True once this disk has an identity in a cluster. */
export function hasIdentity(state: ReplicaState): boolean {
  return state.durable.replica !== UNASSIGNED;
}

/**
 * The peer this roster lists under `replica`, if it is another server. Two members may have one address: a voter that lost its disk,
 * and the replica that the new disk became. A message from there counts for its sender's id alone.
 */
export function peerOf(state: ReplicaState, replica: ReplicaId): Peer | undefined {
  if (!hasIdentity(state)) {
    return undefined;
  }
  const entry = rosterEntry(currentConfiguration(state), replica);
  const peer = entry === undefined ? undefined : state.peers.get(entry.address);
  return peer === undefined || peer.replica === replica || peer.replica === UNASSIGNED ? peer : undefined;
}

/** Whether what this peer knows to be decided is decided for us: it is of our cluster and lineage, a member or not (PROTOCOL §1.3). */
export function isKin(state: ReplicaState, peer: Peer): boolean {
  return hasIdentity(state) && peer.hello !== null && !peer.foreign && !peer.contradicts && peer.replica !== UNASSIGNED;
}

/** Whether what this peer says counts: it is a member, and its log is not known to contradict ours. */
export function isCounted(state: ReplicaState, peer: Peer): boolean {
  return !peer.contradicts && isListed(state, peer);
}

/** Whether the roster lists its id with this address and disk, and that disk is the one we know. */
export function isListed(state: ReplicaState, peer: Peer): boolean {
  if (!hasIdentity(state) || peer.hello === null || peer.foreign || peer.replica === UNASSIGNED) {
    return false;
  }
  const entry = rosterEntry(currentConfiguration(state), peer.replica);
  return entry !== undefined && entry.address === peer.address && entry.diskId === peer.hello.diskId;
}

/** Whether a message, or a peer as its Hello introduced it, is of our cluster and lineage. */
export function sameCluster(state: ReplicaState, origin: Origin): boolean {
  return kinshipOf(state.durable, origin) === "same";
}

/** All other servers. */
export function allPeers(state: ReplicaState): Address[] {
  return [...state.peers.keys()];
}

/** The other voters of the newest configuration that may be counted. */
export function otherVoters(state: ReplicaState): Peer[] {
  const peers: Peer[] = [];
  for (const voter of currentConfiguration(state).voters) {
    const peer = voter === state.durable.replica ? undefined : peerOf(state, voter);
    if (peer !== undefined) {
      peers.push(peer);
    }
  }
  return peers;
}

/**
 * A number that no other life has, neither of this disk nor of another one of this machine, which counts its boots anew: answers that
 * are late by a restart, or by a disk, must settle nothing else.
 */
export function lifeOf({ durable }: ReplicaState): number {
  assert(durable.boot < BOOTS_END, "a server starts less often than that");
  return durable.replica * BOOTS_END + durable.boot;
}

/** Whether this replica votes on the next slot. */
export function votes(state: ReplicaState): boolean {
  return hasIdentity(state) && isVoter(currentConfiguration(state), state.durable.replica);
}

/** Whether the other voters for which `isIn` holds make a quorum together with this replica. */
export function quorumWithMe(state: ReplicaState, isIn: (peer: Peer) => boolean): boolean {
  return isQuorum(currentConfiguration(state), (replica) => {
    if (replica === state.durable.replica) {
      return true;
    }
    const peer = peerOf(state, replica);
    return peer !== undefined && isCounted(state, peer) && isIn(peer);
  });
}

/** Every listed replica holds Genesis, or a ballot was drawn since: before, a wiped founder could decide alone (PROTOCOL §4.8, invariant 39). */
export function isFounded(state: ReplicaState): boolean {
  if (state.highestRound > 0) {
    return true;
  }
  const { roster } = currentConfiguration(state);
  return roster.every((entry) => entry.replica === state.durable.replica || state.founding.holders.has(entry.replica));
}
