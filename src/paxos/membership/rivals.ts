/**
 * A lone founder may be started with other servers in `join` (PROTOCOL §4.8). Clients will take all of them for one store, so it serves only
 * while none of them has a store of its own.
 */
import { awaitedJoiners, sameCluster } from "../safety/peers.js";
import { stepDown } from "../safety/proposer.js";
import { type Address, UNASSIGNED } from "../terms/ids.js";
import { notice, type Outbox } from "../terms/outbox.js";
import { micros, type Peer, type ReplicaState } from "../terms/state.js";
import { refusalOf } from "../views/absence.js";
import { claimedText } from "../views/founding.js";
import { askAsNewServer } from "./callers.js";
import { SILENT_MS } from "./founding.js";

/**
 * A cluster that does not list us ignores our Hello, but greets every new server. A peer that knows our identity drops the question as stale.
 * The question lists only us, so that no founder counts it towards its own cluster.
 */
export function askRivals(state: ReplicaState, out: Outbox, among: readonly Address[]): void {
  for (const address of awaitedJoiners(state).filter((joiner) => among.includes(joiner))) {
    askAsNewServer(state, out, address, [state.options.address]);
  }
}

/**
 * Counts the servers with a store among the claimants, also while they are down: they may only be restarting. At the start it also counts
 * those that refuse us, or have had no time to answer.
 */
export function noteRivals(state: ReplicaState, out: Outbox): void {
  const { founding, now } = state;
  for (const peer of awaitedJoiners(state).flatMap((address) => state.peers.get(address) ?? [])) {
    const mayAnswer = peer.hello === null && !peer.gone && now - founding.startedAt <= micros(SILENT_MS);
    if (hasOwnStore(state, peer)) {
      founding.claimants.add(peer.address);
      stepDown(state, out, "a listed server has a store of its own");
      notice(state, out, "error", "second-store", claimedText(state) ?? "");
    } else if (state.coordinator === null && (mayAnswer || refusalOf(state, peer.address) !== null)) {
      founding.claimants.add(peer.address);
    } else {
      founding.claimants.delete(peer.address);
    }
  }
}

/** Judges by the peer's last Hello. One without an identity may be a founder's question, but a new disk has made no promise. */
function hasOwnStore(state: ReplicaState, peer: Peer): boolean {
  if (peer.replica === UNASSIGNED) {
    return peer.hello !== null && peer.hello.beginning.promised.round > 0;
  }
  return peer.replica === state.durable.replica || !sameCluster(state, peer);
}
