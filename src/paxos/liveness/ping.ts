/**
 * The Ping that every replica sends to every other (PROTOCOL §2.1). It detects failures, renews grants, announces decisions, and carries
 * read rounds and pre-votes. A Pong shows that a replica is live, and is never a vote.
 */
import { present } from "../../base/assert.js";
import { settlingSlot } from "../membership/settling.js";
import { informPart } from "../safety/log.js";
import { shrinkDelays } from "../safety/patience.js";
import { allPeers, isCounted, otherVoters } from "../safety/peers.js";
import { isHeard } from "../safety/suspicion.js";
import type { Pong } from "../terms/message.js";
import { type Outbox, send } from "../terms/outbox.js";
import { micros, NOT_DUE, type ReplicaState } from "../terms/state.js";
import { renewGrant } from "./grant.js";
import { askForChains } from "./log-comparison.js";

/** This many Pings are remembered however old, a minute's worth: a very late Pong is how we learn that our timeouts are too short. */
const PINGS_KEPT = 600;

/** Sends one Ping to everybody, now; returns its seq, which is never used again. */
export function sendPing(state: ReplicaState, out: Outbox, preVote: boolean): number {
  const seq = ++state.pingSeq;
  state.pingsSent.set(seq, state.now);
  forgetOldPings(state);
  state.nextPingAt = state.now + micros(state.options.pingMs);
  const { coordinator, rhythm } = state;
  if (state.now - rhythm.at >= micros(state.options.pingMs)) {
    state.rhythm = { at: state.now, decided: state.decided, decidedBefore: rhythm.decided };
    shrinkDelays(state);
  }
  if (coordinator !== null) {
    renewGrant(state, coordinator.ballot);
    coordinator.informDue = NOT_DUE;
  }
  const wantGrant = coordinator !== null && coordinator.handover === null;
  send(state, out, allPeers(state), {
    kind: "ping",
    seq,
    coordinator: coordinator === null ? null : { inform: informPart(state), wantGrant, hardMs: 0, settling: settlingSlot(state) },
    preVote,
    decided: state.decided,
    checkpoint: state.checkpoint,
    compare: askForChains(state, preVote),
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
