/**
 * The Ping that every replica sends to every other (PROTOCOL §2.1). It detects failures, renews grants, announces decisions, and carries
 * read rounds and pre-votes. A Pong shows that a replica is live, and is never a vote.
 */
import { present } from "../../base/assert.ts";
import { settlingSlot } from "../membership/settling.ts";
import { informPart } from "../safety/log.ts";
import { shrinkDelays } from "../safety/patience.ts";
import { isCounted, otherVoters } from "../safety/peers.ts";
import { isHeard } from "../safety/suspicion.ts";
import { type Address, type Micros, SLOT_ZERO } from "../terms/ids.ts";
import type { Ping, Pong } from "../terms/message.ts";
import { type Outbox, send } from "../terms/outbox.ts";
import { micros, NOT_DUE, type Peer, type ReplicaState } from "../terms/state.ts";
import { currentGrant, renewGrant } from "./grant.ts";
import { askForChains } from "./log-comparison.ts";

/** This many Pings are remembered however old, a minute's worth: a very late Pong is how we learn that our timeouts are too short. */
const PINGS_KEPT = 600;
/** While all is well, a follower's interval is this many times pingMs. */
const FOLLOWER_INTERVALS = 3;

/** Sends one Ping to everybody, now; returns its seq, which is never used again. */
export function sendPing(state: ReplicaState, out: Outbox, preVote: boolean): number {
  beginInterval(state);
  state.pingedAt = state.now;
  if (state.coordinator !== null) {
    state.coordinator.informDue = NOT_DUE;
  }
  return ping(state, out, [...state.peers.values()], { preVote, compare: askForChains(state, preVote) });
}

/** Sets the time of the next Ping, and does what is due once in an interval. */
export function beginInterval(state: ReplicaState): void {
  state.nextPingAt = state.now + pingInterval(state);
  const { coordinator, rhythm } = state;
  if (state.now - rhythm.at >= micros(state.options.pingMs)) {
    state.rhythm = { at: state.now, decided: state.decided, decidedBefore: rhythm.decided };
    shrinkDelays(state);
    forgetOldPings(state);
  }
  if (coordinator !== null) {
    renewGrant(state, coordinator.ballot);
  }
}

/** Sends a Ping for a read or a stop to some peers. It does not take the place of the next one to everybody. */
export function pingSome(state: ReplicaState, out: Outbox, peers: readonly Peer[]): number {
  return ping(state, out, peers, { preVote: false, compare: SLOT_ZERO });
}

/** Whether the peer has answered our last Ping. */
export function hasAnswered(peer: Peer): boolean {
  return peer.pongSeq >= peer.pingSeq;
}

/** Whether the peer has answered our last Ping, and has lately answered all within an interval. */
export function isPrompt(state: ReplicaState, peer: Peer): boolean {
  return hasAnswered(peer) && peer.delay < micros(state.options.pingMs);
}

/** Failover rests on the coordinator's heartbeats alone. So a follower has longer intervals, as long as every peer answers promptly. */
export function pingInterval(state: ReplicaState): Micros {
  const { pingMs, suspectMs } = state.options;
  const usual = micros(pingMs);
  if (state.coordinator !== null || currentGrant(state) === null) {
    return usual;
  }
  for (const peer of state.peers.values()) {
    if (!isPrompt(state, peer)) {
      return usual;
    }
  }
  return Math.max(usual, Math.min(FOLLOWER_INTERVALS * usual, micros(suspectMs) / 2));
}

function ping(state: ReplicaState, out: Outbox, peers: readonly Peer[], { preVote, compare }: Pick<Ping, "preVote" | "compare">): number {
  const { coordinator } = state;
  const seq = ++state.pingSeq;
  state.pingsSent.set(seq, state.now);
  const to = peers.map((peer) => peer.address);
  for (const peer of peers) {
    peer.pingSeq = seq;
  }
  const wantGrant = coordinator !== null && coordinator.handover === null;
  send(state, out, to, {
    kind: "ping",
    seq,
    coordinator: coordinator === null ? null : { inform: informPart(state), wantGrant, settling: settlingSlot(state) },
    preVote,
    decided: state.decided,
    checkpoint: state.checkpoint,
    compare,
    hears: heardReplicas(state),
  });
  return seq;
}

/** Tells all voters what is decided, if no Propose or Ping carried it in time. */
export function sendInform(state: ReplicaState, out: Outbox): void {
  present(state.coordinator, "only a coordinator informs").informDue = NOT_DUE;
  const to = otherVoters(state).map((peer) => peer.address);
  send(state, out, to, { kind: "inform", inform: informPart(state) });
}

/** Sends the pending Inform to one peer ahead of the others. */
export function informOne(state: ReplicaState, out: Outbox, to: Address): void {
  if (state.coordinator !== null && state.coordinator.informDue !== NOT_DUE) {
    send(state, out, [to], { kind: "inform", inform: informPart(state) });
  }
}

/** Forgets Pings so old that their Pongs no longer matter. */
function forgetOldPings(state: ReplicaState): void {
  const { grantMs, pingMs, suspectMs } = state.options;
  const oldest = state.now - micros(grantMs + pingMs + suspectMs);
  for (const [seq, sentAt] of state.pingsSent) {
    if (sentAt >= oldest || state.pingsSent.size <= PINGS_KEPT) {
      break;
    }
    state.pingsSent.delete(seq);
  }
}

export function heardReplicas(state: ReplicaState): Pong["hears"] {
  const heard: Pong["hears"][number][] = [];
  for (const peer of state.peers.values()) {
    if (isCounted(state, peer) && isHeard(state, peer)) {
      heard.push(peer.replica);
    }
  }
  return heard;
}
