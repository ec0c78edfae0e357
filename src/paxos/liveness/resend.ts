/**
 * Resends Prepare and Propose to voters that have not replied: after max(20 ms, 4 round trips), doubling up to a second.
 * After Nack(failing) the wait is 2 ms, doubling up to 50. All messages are idempotent, so a needless resend does no harm.
 * The link drops one whose first copy is still under way (src/core/links/pacer.ts).
 */

import { currentConfiguration, informPart } from "../safety/log.ts";
import { baseWait, RESEND_MS_MAX, RESEND_MS_MIN, transferTime } from "../safety/patience.ts";
import { otherAcceptors, otherVoters, peerOf } from "../safety/peers.ts";
import { newestSynced } from "../safety/proposer.ts";
import { isHeard } from "../safety/suspicion.ts";
import { equalBallots } from "../terms/ballot.ts";
import { type Micros, SLOT_ZERO, type Slot, slotAfter } from "../terms/ids.ts";
import type { Accepted } from "../terms/message.ts";
import { type Outbox, persist, send } from "../terms/outbox.ts";
import { micros, NOT_DUE, type Peer, type Proposal, type ReplicaState } from "../terms/state.ts";

const FAILING_MS_MIN = 2;
const FAILING_MS_MAX = 50;
/** A synced Propose waits this long for our disk beyond two of its recent syncs, ms. */
const UNSENT_MS = 3;

/** Starts the resend timer for a voter that was just sent a request. */
export function expectAnswer(state: ReplicaState, peer: Peer): void {
  if (peer.resendAt === NOT_DUE) {
    peer.resendWait = baseWait(peer);
    peer.resendAt = state.now + peer.resendWait;
  }
}

/** Batches were just proposed: every voter owes an answer to them. */
export function expectAcceptances(state: ReplicaState): void {
  const oldest = state.coordinator?.proposals.values().next().value;
  for (const peer of otherAcceptors(state)) {
    if (oldest?.sentAt === state.now) {
      peer.resendAt = NOT_DUE; // drop the slower timer of an already decided proposal
    }
    expectAnswer(state, peer);
    peer.owesSince ??= state.now;
  }
}

/** A voter accepted something. That counts as an answer if it did so in our present ballot. */
export function noteAccepted(state: ReplicaState, peer: Peer, { ballot }: Accepted): void {
  if (state.coordinator !== null && equalBallots(ballot, state.coordinator.ballot)) {
    peer.behindAt = SLOT_ZERO;
    settleResend(state, peer);
    peer.owesSince = peer.resendAt === NOT_DUE ? null : state.now;
  }
}

/** Restarts the resend timer from the oldest request that is still unanswered. */
export function settleResend(state: ReplicaState, peer: Peer): void {
  peer.resendWait = baseWait(peer);
  const open = oldestOpen(state, peer);
  const owed = open === null ? owedNewest(state, peer) : null;
  if (open !== null) {
    peer.resendAt = Math.max(open + peer.resendWait, state.now + peer.resendWait / 2);
  } else if (owed !== null) {
    peer.resendAt = Math.max(owed.sentAt + micros(state.options.suspectMs / 2), state.now);
  } else {
    peer.resendAt = NOT_DUE;
    peer.owesSince = null;
  }
  if (peer.failing.size === 0) {
    peer.failingAt = NOT_DUE;
    peer.failingWait = 0;
  }
}

/** Resends soon after the peer's stream has reopened, however long the wait had grown. */
export function hastenResend(state: ReplicaState, peer: Peer): void {
  if (peer.resendAt !== NOT_DUE) {
    peer.resendWait = baseWait(peer);
    peer.resendAt = Math.min(peer.resendAt, state.now + micros(RESEND_MS_MIN));
  }
}

/** When the oldest request that this voter has not answered was sent; null if it has answered all. */
function oldestOpen(state: ReplicaState, peer: Peer): Micros | null {
  if (state.candidate !== null) {
    const { promises, lastProgress } = state.candidate;
    return promises.get(peer.replica)?.complete == null ? lastProgress : null;
  }
  for (const proposal of state.coordinator?.proposals.values() ?? []) {
    if (!proposal.acks.has(peer.replica)) {
      return proposal.sentAt;
    }
  }
  return null;
}

/**
 * The newest proposal, if it was decided without this voter's reply.
 * We still ask for that reply: otherwise one lost message would make the voter look unresponsive for ever, and cost it its vote.
 */
function owedNewest({ coordinator }: ReplicaState, peer: Peer): Proposal | null {
  const newest = coordinator?.newest ?? null;
  const isOpen = newest === null || coordinator?.proposals.has(newest.slot) === true;
  return isOpen || peer.owesSince === null || newest.acks.has(peer.replica) ? null : newest;
}

/** Cancels the resends of a ballot that has ended. */
export function forgetResends(state: ReplicaState): void {
  for (const peer of state.peers.values()) {
    peer.resendAt = NOT_DUE;
    peer.behindAt = SLOT_ZERO;
    peer.failing.clear();
    peer.failingAt = NOT_DUE;
    peer.failingWait = 0;
  }
}

/** Handles Nack(failing) for `slot` (SLOT_ZERO: the Prepare). It says nothing about the voter's state, so the resend follows quickly. */
export function onFailing(state: ReplicaState, peer: Peer, slot: Slot): void {
  peer.failing.add(slot);
  if (peer.failingAt === NOT_DUE) {
    peer.failingWait = Math.min(Math.max(peer.failingWait * 2, micros(FAILING_MS_MIN)), micros(FAILING_MS_MAX));
    peer.failingAt = state.now + peer.failingWait;
  }
}

/** Sends again whatever is due. */
export function tickResend(state: ReplicaState, out: Outbox): void {
  if (state.candidate === null && state.coordinator === null) {
    return;
  }
  const unsent = state.now >= unsentDue(state) ? newestSynced(state) : null;
  if (unsent !== null) {
    unsent.isResent = true;
  }
  for (const peer of otherAcceptors(state)) {
    if (unsent !== null) {
      askAgain(state, out, peer, (slot) => slot === unsent.slot);
    }
    if (state.now >= peer.failingAt) {
      peer.failingAt = NOT_DUE;
      askAgain(state, out, peer, (slot) => peer.failing.has(slot));
      peer.failing.clear();
    }
    if (state.now >= peer.resendAt) {
      const isOld = (_slot: Slot, proposal: Proposal | null): boolean =>
        proposal === null || state.now - proposal.sentAt >= baseWait(peer) + transferTime(proposal.batch.payload.length);
      askAgain(state, out, peer, isOld);
      peer.resendWait = Math.min(peer.resendWait * 2, micros(RESEND_MS_MAX));
      peer.resendAt = state.now + peer.resendWait;
    }
  }
}

/** Resends every unanswered request to a voter that lost its stream or came back. */
export function askEverythingAgain(state: ReplicaState, out: Outbox, peer: Peer): void {
  if (otherVoters(state).includes(peer)) {
    askAgain(state, out, peer, () => true);
  }
}

function askAgain(state: ReplicaState, out: Outbox, peer: Peer, isDue: (slot: Slot, proposal: Proposal | null) => boolean): void {
  const { candidate, coordinator } = state;
  if (candidate !== null) {
    if (candidate.promises.get(peer.replica)?.complete == null && isDue(SLOT_ZERO, null)) {
      const prepare = {
        kind: "prepare",
        ballot: candidate.ballot,
        from: slotAfter(state.decided),
        handoverOf: candidate.handoverOf,
      } as const;
      persist(state, out, [], [{ to: [peer.address], message: prepare }]);
    }
    return;
  }
  const owed = isHeard(state, peer) ? owedNewest(state, peer) : null;
  for (const proposal of owed === null ? (coordinator?.proposals.values() ?? []) : [owed]) {
    if (coordinator !== null && !proposal.acks.has(peer.replica) && isDue(proposal.slot, proposal)) {
      const { slot, batch } = proposal;
      proposal.isResent = true;
      send(state, out, [peer.address], { kind: "propose", ballot: coordinator.ballot, slot, batch, inform: informPart(state) });
    }
  }
}

/** When a synced Propose that still waits for our disk is sent as a plain one. */
function unsentDue(state: ReplicaState): Micros {
  const newest = newestSynced(state);
  const isUnsent = newest !== null && newest.lsn > state.persistedLsn && !newest.isResent;
  return isUnsent ? newest.sentAt + 2 * state.syncTime + micros(UNSENT_MS) : NOT_DUE;
}

/** When a timer must run for the next resend. A Propose is almost always answered, so its resend is left to the ticks. */
export function resendDue(state: ReplicaState): Micros {
  let due = unsentDue(state);
  if (state.candidate !== null || state.coordinator !== null) {
    for (const voter of currentConfiguration(state).voters) {
      const peer = voter === state.durable.replica ? undefined : peerOf(state, voter);
      if (peer !== undefined) {
        due = Math.min(due, state.candidate === null ? NOT_DUE : peer.resendAt, peer.failingAt);
      }
    }
  }
  return due;
}
