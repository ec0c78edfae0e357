/**
 * A lone founder may be started with other servers in `join` (PROTOCOL §4.8). Clients will take all of them for one store, so it serves only
 * while none of them has a store of its own.
 */
import { awaitedJoiners, hasOwnStore, sameCluster } from "../safety/peers.js";
import { stepDown } from "../safety/proposer.js";
import { enterQuarantine } from "../safety/quarantine.js";
import { equalBallots } from "../terms/ballot.js";
import { type Address, slotAfter } from "../terms/ids.js";
import { notice, type Outbox } from "../terms/outbox.js";
import { micros, type ReplicaState } from "../terms/state.js";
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
 * Counts the servers with a store among the claimants, also while they are down: they may only be restarting. Before our first ballot
 * of this run it also counts those that refuse us, or have had no time to answer.
 */
export function noteRivals(state: ReplicaState, out: Outbox): void {
  const { founding, now, durable, beginning } = state;
  for (const peer of awaitedJoiners(state).flatMap((address) => state.peers.get(address) ?? [])) {
    const mayAnswer = peer.hello === null && !peer.gone && now - founding.startedAt <= micros(SILENT_MS);
    if (hasOwnStore(state, peer)) {
      founding.claimants.add(peer.address);
      stepDown(state, out, "a listed server has a store of its own");
      notice(state, out, "error", "second-store", claimedText(state) ?? "");
    } else if (equalBallots(durable.promised, beginning.promised) && (mayAnswer || refusalOf(state, peer.address) !== null)) {
      founding.claimants.add(peer.address);
    } else {
      founding.claimants.delete(peer.address);
    }
  }
}

/** A lone coordinator that has recovered its log knows every join. If a peer has joined all the same, this disk is a copy from before. */
export function checkForgottenJoin(state: ReplicaState, out: Outbox): void {
  if (state.coordinator === null || state.decided < state.coordinator.recovered) {
    return;
  }
  for (const address of awaitedJoiners(state)) {
    const peer = state.peers.get(address);
    if (peer !== undefined && peer.replica > state.durable.replica && sameCluster(state, peer)) {
      enterQuarantine(state, out, { slot: slotAfter(state.beginning.held), cause: "past" });
      return;
    }
  }
}
