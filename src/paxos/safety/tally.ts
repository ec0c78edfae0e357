/**
 * The coordinator's half of phase 2b: counts acceptances and decides slots in order (PROTOCOL §1.5).
 * It counts its own acceptance only after its own sync, and a replica only in a configuration in which it votes.
 */

import { equalBallots } from "../terms/ballot.ts";
import { configurationAfter } from "../terms/batch.ts";
import { isMajority, isQuorum } from "../terms/configuration.ts";
import { type ReplicaId, slotAfter } from "../terms/ids.ts";
import type { Accepted } from "../terms/message.ts";
import type { Outbox } from "../terms/outbox.ts";
import type { Coordinator, Peer, Proposal, ReplicaState } from "../terms/state.ts";
import { remember } from "./disk-memory.ts";
import { advance, decidedDigest } from "./log.ts";
import { noteAcceptTime, recentLongest } from "./patience.ts";
import { hasQuorum, isAcceptor } from "./peers.ts";
import { pumpAdopted, stepDown } from "./proposer.ts";
import { isUnresponsive } from "./suspicion.ts";

/**
 * Records a voter's acceptances in our ballot. `decideAccepted` checks for a quorum at the end of the step.
 *
 * An acceptance may arrive after its slot is decided. It is then recorded only for the newest proposal, as a sign that the voter responds.
 */
export function onAccepted(state: ReplicaState, peer: Peer, accepted: Accepted): void {
  for (const slot of accepted.slots) {
    remember(peer, accepted.boot, slot, accepted.ballot);
  }
  const { coordinator } = state;
  if (coordinator === null || !equalBallots(accepted.ballot, coordinator.ballot) || !isAcceptor(state, peer.replica)) {
    return;
  }
  for (const slot of accepted.slots) {
    const proposal = slot === coordinator.newest?.slot ? coordinator.newest : coordinator.proposals.get(slot);
    if (proposal !== undefined && !proposal.acks.has(peer.replica)) {
      proposal.acks.add(peer.replica);
      noteAcceptTime(peer, state.now - proposal.sentAt);
      peer.diskTime = recentLongest(peer.diskTime, state.now - proposal.sentAt);
    }
  }
}

/**
 * Decides, in slot order, each proposal that a quorum has accepted in this ballot. Then fills the freed window with values from phase 1.
 */
export function decideAccepted(state: ReplicaState, out: Outbox): void {
  adoptLearned(state, out);
  const { coordinator } = state;
  if (coordinator === null) {
    return;
  }
  for (;;) {
    const proposal = coordinator.proposals.get(slotAfter(state.decided));
    if (proposal === undefined) {
      break;
    }
    if (proposal.lsn <= state.persistedLsn) {
      proposal.acks.add(state.durable.replica); // our own acceptance counts only after our sync (invariant 15)
    }
    if (!mayDecide(state, coordinator, proposal)) {
      break;
    }
    close(coordinator, proposal);
    advance(state, out, proposal.batch);
  }
  pumpAdopted(state, out);
}

/**
 * Whether a quorum has accepted the proposal, which Lamport calls "chosen".
 *
 * A quorum is a majority, or under `shrinking` exactly half of the voters including the one that the configuration names to break ties.
 * Half means fewer copies, so we wait for a majority unless all other voters are unresponsive.
 * In a healthy cluster of two, both voters therefore hold every write (PROTOCOL §1.5).
 *
 * A configuration entry needs a quorum of its new voters too. Otherwise they could go on in a lower ballot than this one, and a leftover
 * proposal of a ballot in between would outrank what they decide (PROTOCOL §4.4).
 */
function mayDecide(state: ReplicaState, { configuration }: Coordinator, { acks, batch }: Proposal): boolean {
  const hasAccepted = (replica: ReplicaId): boolean => acks.has(replica);
  if (!hasQuorum(state, hasAccepted, configuration)) {
    return false;
  }
  if (batch.kind === "configuration" && !isQuorum(configurationAfter(configuration, batch), hasAccepted)) {
    return false;
  }
  return isMajority(configuration, hasAccepted) || configuration.voters.every((voter) => acks.has(voter) || isUnresponsive(state, voter));
}

function close(coordinator: Coordinator, proposal: Proposal): void {
  coordinator.proposals.delete(proposal.slot);
  coordinator.proposedBytes -= proposal.batch.payload.length;
}

/**
 * Handles slots that we learned from peers before our own tally decided them. If they hold our proposals, the ballot continues.
 * Otherwise another replica is coordinating, and we step down (PROTOCOL §1.6).
 */
function adoptLearned(state: ReplicaState, out: Outbox): void {
  const { coordinator } = state;
  if (coordinator === null) {
    return;
  }
  if (coordinator.nextSlot <= state.decided) {
    stepDown(state, out, "slots were decided that this coordinator has not proposed");
    return;
  }
  if (!coordinator.proposals.has(state.decided)) {
    return; // the open slots have no gaps, so all of them lie above
  }
  for (const proposal of coordinator.proposals.values()) {
    if (proposal.slot > state.decided) {
      break;
    }
    if (decidedDigest(state, proposal.slot) !== proposal.batch.digest) {
      stepDown(state, out, "a slot was decided with another batch than this coordinator's");
      return;
    }
    close(coordinator, proposal);
  }
}
