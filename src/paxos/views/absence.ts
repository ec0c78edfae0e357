/** Why a server does not count, and what may be advised: to start it only once it seems to be down, and never while it runs. Changes nothing. */
import { CONNECTING_MS } from "../../base/connecting.ts";
import { tooOldSentence } from "../membership/upgrade.ts";
import { hasIdentity, isCounted, sameCluster, votes } from "../safety/peers.ts";
import { answers, isHeard, isLive } from "../safety/suspicion.ts";
import type { RosterEntry } from "../terms/configuration.ts";
import type { Address, ReplicaId } from "../terms/ids.ts";
import { isNamed } from "../terms/outbox.ts";
import { micros, type Peer, type ReplicaState, type StreamRefusal } from "../terms/state.ts";
import { uncountedTexts } from "./explain.ts";

/** How long a peer's last message counts as current, ms. Peers send Hello once a second. */
const PEER_PRESENT_MS = 3000;
/** A refused stream is opened again every half second. After this long without a refusal, the last one no longer counts, ms. */
const REFUSED_MS = 5000;
/** The most reasons in one message, which must fit into the headers of an answer. */
const REASONS_MAX = 4;

/** What is wrong with a server that runs: a whole sentence, or the rest of one that begins with its address, for one server and for many. */
export type Trouble = string | { readonly address: Address; readonly one: string; readonly many: string };

export function peersNow(state: ReplicaState): Peer[] {
  return [...state.peers.values()].filter((peer) => isPresent(state, peer));
}

function isPresent({ now }: ReplicaState, peer: Peer): boolean {
  return !peer.gone && now - peer.lastHeard <= micros(PEER_PRESENT_MS);
}

/** Whether this voter counts towards a quorum now. A server that runs at another address than its own does not count itself. */
export function counts(state: ReplicaState, voter: ReplicaId): boolean {
  return voter === state.durable.replica ? votes(state) : answers(state, voter);
}

/** Whether this server started so recently that its peers may not have been heard yet. */
export function hasJustStarted({ now, founding }: ReplicaState): boolean {
  return now - founding.startedAt < micros(CONNECTING_MS);
}

/** Whether this server stood still so recently that it may not have noticed a peer's return. */
function hasJustWoken({ now, wokeAt }: ReplicaState): boolean {
  return now - wokeAt < micros(CONNECTING_MS);
}

export function hasAnsweredLately({ now }: ReplicaState, { lastPong }: Peer): boolean {
  return now - lastPong < micros(CONNECTING_MS);
}

/** Whether the process at `address` has ended, or has been silent for longer than it takes to connect. */
export function seemsDown(state: ReplicaState, address: Address): boolean {
  const peer = state.peers.get(address);
  if (peer === undefined || refusalOf(state, address) !== null || hasJustWoken(state)) {
    return false;
  }
  return peer.gone || state.now - Math.max(peer.lastHeard, peer.heardOf, state.founding.startedAt) >= micros(CONNECTING_MS);
}

/** Why a member does not count although its server runs; null if it counts, or if nothing shows that it runs. */
export function troubleOf(state: ReplicaState, { replica, address, diskId }: RosterEntry): Trouble | null {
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
  return refusalOf(state, address) ?? uncounted ?? deafnessOf(state, peer);
}

/** What keeps this server and the one at `address` from talking; null if neither refuses the other. */
export function refusalOf(state: ReplicaState, address: Address): Trouble | null {
  const peer = state.peers.get(address);
  const tooOld = peer !== undefined && isPresent(state, peer) ? tooOldSentence(state, peer) : null;
  if (tooOld !== null) {
    return tooOld;
  }
  const reason = peer === undefined || (hasIdentity(state) && isLive(state, peer)) ? null : currentReason(state, peer.refusal);
  const rest = `not understand this server: ${reason}.`;
  return reason === null ? null : { address, one: `runs, and does ${rest}`, many: `run, and do ${rest}` };
}

/** One sentence for all servers that have the same trouble. */
export function sentencesOf(troubles: readonly (Trouble | null)[]): string[] {
  const sentenceOf = (trouble: Trouble): string => {
    if (typeof trouble === "string") {
      return trouble;
    }
    const alike = troubles.flatMap((other) => (typeof other !== "string" && other?.one === trouble.one ? other.address : []));
    return `${alike.join(", ")} ${alike.length === 1 ? trouble.one : trouble.many}`;
  };
  return [...new Set(troubles.flatMap((trouble) => (trouble === null ? [] : sentenceOf(trouble))))];
}

/**
 * Joins the advice to start servers, if any, and the reasons why others do not count; empty without either. Without such a reason, a caller
 * that this server refuses may be a missing one: a refused caller has no name.
 */
export function remedyText(state: ReplicaState, start: string | null, troubles: readonly (Trouble | null)[]): string {
  const reasons = sentencesOf(troubles);
  const caller = start === null || reasons.length > 0 ? null : currentReason(state, state.refusal);
  const doubt = caller === null ? [] : [`If it runs already, it may be the caller that this server refuses: ${caller}.`];
  return [...(start === null ? [] : [start]), ...doubt, ...reasons.slice(0, REASONS_MAX)].join(" ");
}

function currentReason({ now }: ReplicaState, refusal: StreamRefusal | null): string | null {
  return refusal !== null && now - refusal.at <= micros(REFUSED_MS) ? refusal.reason.replace(/\.$/, "") : null;
}

function movedText(runsAt: Address, listedAt: Address): string {
  return `The member ${listedAt} runs at ${runsAt}, where it does not vote: restart it at the first address, correct its name in DNS, or move it with \`synod member update\`.`;
}

/** A peer that has just been heard again has had no time to answer a Ping. A server that still joins sends and answers none. */
function deafnessOf(state: ReplicaState, peer: Peer): Trouble | null {
  const isDeaf = peer.lastHeard - Math.max(peer.lastPong, peer.heardSince) >= micros(CONNECTING_MS);
  const rest = "not answer this server: check the network and DNS.";
  return isNamed(state) && isCounted(state, peer) && isHeard(state, peer) && isDeaf && !hasJustWoken(state)
    ? { address: peer.address, one: `runs, but does ${rest}`, many: `run, but do ${rest}` }
    : null;
}
