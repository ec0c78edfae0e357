/**
 * Servers that the roster does not list: new ones that ask to join, and removed or replaced ones that came back. They are heard and
 * answered, and never counted.
 */
import { currentConfiguration } from "../safety/log.js";
import { hasIdentity } from "../safety/peers.js";
import { MEMBERS_MAX, rosterEntry } from "../terms/configuration.js";
import { type Address, UNASSIGNED } from "../terms/ids.js";
import { kinshipOf } from "../terms/kinship.js";
import type { Header } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { micros, newPeer, type Peer, type ReplicaState } from "../terms/state.js";

/** The roster may name servers that the configured list does not: they are peers as well. */
export function admitRosterPeers(state: ReplicaState, out: Outbox): void {
  for (const entry of state.configurations.at(-1)?.configuration.roster ?? []) {
    if (entry.address !== state.options.address && !state.peers.has(entry.address)) {
      addPeer(state, out, entry.address);
    }
  }
}

/** The most servers that this one knows: all that a roster may name, and as many that ask to join or were removed. */
export const PEERS_MAX = 2 * MEMBERS_MAX;

/** A server that is not a member and was silent for so long is forgotten, ms. */
const STRANGER_MS = 60_000;

function addPeer(state: ReplicaState, out: Outbox, address: Address): Peer {
  const peer = newPeer(address, state.now);
  state.peers.set(address, peer);
  out.push({ kind: "dial", address });
  return peer;
}

/**
 * A Hello from a server this one has not known: of our cluster, which was away while its peers were replaced or was removed, or
 * an empty disk that wants to join, or a server of another lineage, which must hear that. It is answered, on a stream of our own.
 * Undefined for all others, and beyond PEERS_MAX.
 */
export function admitStranger(state: ReplicaState, out: Outbox, address: Address, header: Header): Peer | undefined {
  const isWelcome = hasIdentity(state) && (header.from === UNASSIGNED || kinshipOf(state.durable, header) !== "otherCluster");
  return isWelcome && state.peers.size < PEERS_MAX && address !== state.options.address ? addPeer(state, out, address) : undefined;
}

/** Forgets servers that are not members and were silent for STRANGER_MS. If one comes back, it says Hello. */
export function forgetStrangers(state: ReplicaState, out: Outbox): void {
  if (!hasIdentity(state)) {
    return;
  }
  const { roster } = currentConfiguration(state);
  for (const { address, lastHeard, heardOf } of state.peers.values()) {
    const silentSince = Math.max(lastHeard, heardOf);
    if (state.now - silentSince > micros(STRANGER_MS) && !roster.some((entry) => entry.address === address)) {
      state.peers.delete(address);
      out.push({ kind: "forget", address });
    }
  }
}

/**
 * Whether this replica was removed for good: its id was given, and the roster lacks it. A configuration from before it joined, which
 * its first snapshot may bring, lacks it as well, but has not given its id yet.
 */
export function isRemoved(state: ReplicaState): boolean {
  if (!hasIdentity(state)) {
    return false;
  }
  const configuration = currentConfiguration(state);
  return state.durable.replica < configuration.nextReplicaId && rosterEntry(configuration, state.durable.replica) === undefined;
}
