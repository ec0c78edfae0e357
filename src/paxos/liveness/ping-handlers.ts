/**
 * Handles Ping and Pong (PROTOCOL §2.1): notes what the sender knows, follows a coordinator, and counts answers for reads and pre-votes.
 * Neither message is ever a vote.
 */
import { present } from "../../base/assert.ts";
import { acknowledgeEntry } from "../membership/settling.ts";
import { onInform } from "../safety/learner.ts";
import { differsAt } from "../safety/log.ts";
import { noteRoundTrip } from "../safety/patience.ts";
import { hasIdentity, isCounted } from "../safety/peers.ts";
import { stepDownIfBelow } from "../safety/proposer.ts";
import { isQuarantined } from "../safety/quarantine.ts";
import { ownDisk } from "../safety/suspicion.ts";
import { BALLOT_ZERO, compareBallots, equalBallots } from "../terms/ballot.ts";
import type { InformPart, Ping, Pong } from "../terms/message.ts";
import { type Outbox, send } from "../terms/outbox.ts";
import { NEVER, type Peer, type ReplicaState, smoothed } from "../terms/state.ts";
import { compareCheckpoint } from "./checkpoint.ts";
import { notePromised, onPreVotePong } from "./election.ts";
import { currentGrant, renewGrant } from "./grant.ts";
import { compareLogs, tellChain } from "./log-comparison.ts";
import { heardReplicas } from "./ping.ts";
import { onReadPong } from "./read-index.ts";

export function onPing(state: ReplicaState, out: Outbox, peer: Peer, ping: Ping): void {
  const inform = ping.coordinator?.inform;
  const counted = isCounted(state, peer) && (inform === undefined || !differsAt(state, inform.decided, inform.chain));
  if (ping.decided > peer.decided) {
    peer.decided = ping.decided;
  }
  const ballot = ping.coordinator?.inform.ballot ?? BALLOT_ZERO;
  if (counted && ping.coordinator !== null) {
    followCoordinator(state, out, ping.coordinator);
    noteHeard(state, peer, ping.hears);
    if (ping.coordinator.settling !== null) {
      acknowledgeEntry(state, out, ping.coordinator.settling, peer.address);
    }
  }
  if (hasIdentity(state)) {
    send(state, out, [peer.address], {
      kind: "pong",
      seq: ping.seq,
      ballot,
      promised: state.durable.promised,
      okFor: compareBallots(state.durable.promised, ballot) <= 0,
      granting: currentGrant(state)?.ballot ?? null,
      decided: state.decided,
      hears: heardReplicas(state),
      highestRound: state.highestRound,
      disk: ownDisk(state),
      isEager: state.isEager,
      compared: tellChain(state, ping.compare),
    });
  }
  if (counted && ping.checkpoint !== null) {
    compareCheckpoint(state, out, peer, ping.checkpoint);
  }
}

/** An Inform that comes alone is a heartbeat that needs no answer. A late one must not hold up the election after a crash. */
export function onLoneInform(state: ReplicaState, out: Outbox, inform: InformPart): void {
  if (!differsAt(state, inform.decided, inform.chain)) {
    followCoordinator(state, out, { inform, wantGrant: !state.election.coordinatorGone });
  }
}

function followCoordinator(state: ReplicaState, out: Outbox, { inform, wantGrant }: { inform: InformPart; wantGrant: boolean }): void {
  const { ballot } = inform;
  state.highestRound = Math.max(state.highestRound, ballot.round);
  stepDownIfBelow(state, out, ballot, "another server coordinates a higher ballot");
  if (wantGrant && compareBallots(ballot, state.durable.promised) >= 0) {
    renewGrant(state, ballot);
  }
  onInform(state, out, inform);
}

/** The coordinator asks whether we hear the voters that it misses (PROTOCOL §4.1). For those, only their own messages count. */
function noteHeard(state: ReplicaState, coordinator: Peer, hears: Ping["hears"]): void {
  coordinator.hears = hears;
  for (const peer of state.peers.values()) {
    if (peer !== coordinator && !hears.includes(peer.replica)) {
      peer.excusedAt = NEVER;
    }
  }
}

export function onPong(state: ReplicaState, out: Outbox, peer: Peer, pong: Pong): void {
  const sentAt = present(state.pingsSent.get(pong.seq), "a Pong is let in while its Ping counts");
  peer.lastPong = state.now;
  if (pong.seq > peer.pongSeq) {
    peer.roundTrip = smoothed(peer.roundTrip, noteRoundTrip(state, peer, sentAt));
  }
  if (pong.seq >= peer.pongSeq) {
    peer.pongSeq = pong.seq; // an older Pong would bring stale values
    peer.disk = pong.disk;
    peer.diskStalledAt = pong.disk === "stalled" ? state.now : peer.diskStalledAt;
    peer.isEager = pong.isEager;
    peer.hears = pong.hears;
    peer.lag = Math.max(0, state.rhythm.decidedBefore - pong.decided);
  }
  if (pong.decided > peer.decided) {
    peer.decided = pong.decided;
  }
  compareLogs(state, out, peer, pong);
  if (isQuarantined(state) || !isCounted(state, peer)) {
    return;
  }
  state.highestRound = Math.max(state.highestRound, pong.highestRound, pong.promised.round);
  const { coordinator } = state;
  if (coordinator !== null && pong.okFor && equalBallots(pong.ballot, coordinator.ballot)) {
    // A Pong counts from the time its Ping was sent, never from its arrival (PROTOCOL §1.9).
    peer.okSentAt = Math.max(peer.okSentAt, sentAt);
    onReadPong(state, out, peer, pong);
  }
  notePromised(state, peer, pong);
  onPreVotePong(state, out, peer, pong);
  stepDownIfBelow(state, out, pong.promised, "a member promised a higher ballot");
}
