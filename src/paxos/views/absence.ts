/** Why a server that runs does not count. To start it would not help, so no advice may say that. Changes nothing. */
import { hasIdentity, isCounted, sameCluster, votes } from "../safety/peers.js";
import { answers, isHeard, isLive } from "../safety/suspicion.js";
import type { RosterEntry } from "../terms/configuration.js";
import type { Address, ReplicaId } from "../terms/ids.js";
import { micros, type Peer, type ReplicaState, type StreamRefusal } from "../terms/state.js";
import { uncountedTexts } from "./explain.js";

/** How long a peer's last message counts as current, ms. Peers send Hello once a second. */
const PEER_PRESENT_MS = 3000;
/** A refused stream is opened again every half second. After this long without a refusal, the last one no longer counts, ms. */
const REFUSED_MS = 5000;
/** The most reasons in one message, which must fit into the headers of an answer. */
const REASONS_MAX = 4;

export function peersNow(state: ReplicaState): Peer[] {
  return [...state.peers.values()].filter((peer) => !peer.gone && state.now - peer.lastHeard <= micros(PEER_PRESENT_MS));
}

/** Whether this voter counts towards a quorum now. A server that runs at another address than its own does not count itself. */
export function counts(state: ReplicaState, voter: ReplicaId): boolean {
  return voter === state.durable.replica ? votes(state) : answers(state, voter);
}

/** Why a member does not count although its server runs; null if it counts, or if nothing shows that it runs. */
export function absenceOf(state: ReplicaState, { replica, address, diskId }: RosterEntry): string | null {
  if (replica === state.durable.replica) {
    return address === state.options.address || votes(state) ? null : movedText(state.options.address, address);
  }
  if (answers(state, replica)) {
    return null;
  }
  const present = peersNow(state);
  const moved = present.find(
    (peer) => sameCluster(state, peer) && peer.hello?.diskId === diskId && peer.replica === replica && peer.address !== address,
  );
  if (moved !== undefined) {
    return movedText(moved.address, address);
  }
  const peer = state.peers.get(address);
  if (peer === undefined) {
    return null;
  }
  const [uncounted] = present.includes(peer) ? uncountedTexts(state, peer) : [];
  return refusalText(state, address) ?? uncounted ?? oneWayText(state, peer);
}

/** What keeps this server and the one at `address` from talking; null if neither refuses the other. */
export function refusalText(state: ReplicaState, address: Address): string | null {
  const peer = state.peers.get(address);
  const reason = peer === undefined || (hasIdentity(state) && isLive(state, peer)) ? null : currentReason(state, peer.refusal);
  return reason === null ? null : `${address} runs, and does not understand this server: ${reason}.`;
}

/**
 * Joins the advice to start servers, if any, and the reasons why others do not count. Without such a reason, a caller that this server
 * refuses may be a missing one: a refused caller has no name.
 */
export function remedyText(state: ReplicaState, start: string | null, reasons: readonly string[]): string {
  const caller = start === null || reasons.length > 0 ? null : currentReason(state, state.refusal);
  const doubt = caller === null ? [] : [`If it runs already, it may be the caller that this server refuses: ${caller}.`];
  return [...(start === null ? [] : [start]), ...doubt, ...reasons.slice(0, REASONS_MAX)].join(" ");
}

function currentReason({ now }: ReplicaState, refusal: StreamRefusal | null): string | null {
  return refusal !== null && now - refusal.at <= micros(REFUSED_MS) ? refusal.reason.replace(/\.$/, "") : null;
}

function movedText(runsAt: Address, listedAt: Address): string {
  return `The member ${listedAt} runs at ${runsAt}, where it does not vote: correct its name in DNS, or its address with \`synodctl member update\`.`;
}

/** A server that has just stopped was also heard after its last Pong, but not for long. One that still joins answers no Ping. */
function oneWayText(state: ReplicaState, peer: Peer): string | null {
  const isDeaf = peer.lastHeard - Math.max(peer.lastPong, peer.heardOf) > micros(state.options.suspectMs);
  return isCounted(state, peer) && isHeard(state, peer) && isDeaf
    ? `${peer.address} runs, but does not answer this server: check the network, and where its name leads.`
    : null;
}
