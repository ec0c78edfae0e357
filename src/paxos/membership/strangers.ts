/**
 * Servers that the roster does not list: new ones that ask to join, and removed or replaced ones that came back. They are heard and
 * answered, and never counted.
 */
import { currentConfiguration } from "../safety/log.ts";
import { awaitedJoiners, hasIdentity } from "../safety/peers.ts";
import { MEMBERS_MAX, rosterEntry } from "../terms/configuration.ts";
import { type Address, UNASSIGNED } from "../terms/ids.ts";
import { kinshipOf } from "../terms/kinship.ts";
import type { Header } from "../terms/message.ts";
import type { Outbox } from "../terms/outbox.ts";
import { micros, newPeer, type Peer, type ReplicaState } from "../terms/state.ts";

/** The roster may name servers that the configured list does not: they are peers as well. */
export function admitRosterPeers(state: ReplicaState, out: Outbox): void {
  for (const entry of state.configurations.at(-1)?.configuration.roster ?? []) {
    if (entry.replica !== state.durable.replica && entry.address !== state.options.address && !state.peers.has(entry.address)) {
      addPeer(state, out, entry.address);
    }
  }
}

/** Limit on known peers: a full roster, plus as many servers again that ask to join or were removed. */
export const PEERS_MAX = 2 * MEMBERS_MAX;

/** A server that is not a member and was silent for this long is forgotten, ms. */
const STRANGER_MS = 60_000;

export function addPeer(state: ReplicaState, out: Outbox, address: Address): Peer {
  const peer = newPeer(address, state.now);
  state.peers.set(address, peer);
  out.push({ kind: "dial", address });
  return peer;
}

/**
 * Adds the unknown sender of a Hello as a peer and dials it, if it is one of these:
 * - a server of our cluster that was removed, or was away while its peers were replaced;
 * - a new server that wants to join;
 * - a server of another lineage, which must be told so.
 *
 * Returns undefined for any other sender, and beyond PEERS_MAX.
 */
export function admitStranger(state: ReplicaState, out: Outbox, address: Address, header: Header): Peer | undefined {
  const isWelcome = hasIdentity(state) && (header.from === UNASSIGNED || kinshipOf(state.durable, header) !== "otherCluster");
  return isWelcome && state.peers.size < PEERS_MAX && address !== state.options.address ? addPeer(state, out, address) : undefined;
}

/** Forgets servers that are neither members nor awaited, and were silent for STRANGER_MS. If one comes back, it says Hello. */
export function forgetStrangers(state: ReplicaState, out: Outbox): void {
  if (!hasIdentity(state)) {
    return;
  }
  const kept = [...currentConfiguration(state).roster.map(({ address }) => address), ...awaitedJoiners(state)];
  for (const { address, lastHeard, heardOf } of state.peers.values()) {
    const silentSince = Math.max(lastHeard, heardOf);
    if (state.now - silentSince > micros(STRANGER_MS) && !kept.includes(address)) {
      state.peers.delete(address);
      out.push({ kind: "forget", address });
    }
  }
}

/**
 * Whether this replica was removed: its id has been assigned, but is not in the roster.
 * Its first snapshot may bring a configuration that predates its join, but there the id is not assigned yet.
 */
export function isRemoved(state: ReplicaState): boolean {
  if (!hasIdentity(state)) {
    return false;
  }
  const configuration = currentConfiguration(state);
  return state.durable.replica < configuration.nextReplicaId && rosterEntry(configuration, state.durable.replica) === undefined;
}
