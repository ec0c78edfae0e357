/**
 * Phase 2 at the coordinator: counts acceptances and decides the contiguous prefix (PROTOCOL §1.5). Its own acceptance counts only
 * behind its own sync; it never counts a voter that the configuration of its ballot does not list.
 */
import { equalBallots } from "../terms/ballot.js";
import { isQuorum, isVoter } from "../terms/configuration.js";
import { slotAfter } from "../terms/ids.js";
import type { Accepted } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { type Coordinator, type Peer, type Proposal, type ReplicaState, smoothed } from "../terms/state.js";
import { remember } from "./disk-memory.js";
import { advance, valueAt } from "./log.js";
import { pumpAdopted, stepDown } from "./proposer.js";
import { isUnresponsive } from "./suspicion.js";

/** Counts what a peer accepted (phase 2b); `decideAccepted` looks at the whole when the step ends. Acceptances of another ballot say nothing, nor do those of decided slots; a late one of the newest shows that the voter answers. */
export function onAccepted(state: ReplicaState, peer: Peer, accepted: Accepted): void {
  for (const slot of accepted.slots) {
    remember(peer, accepted.boot, slot, accepted.ballot);
  }
  const { coordinator } = state;
  if (coordinator === null || !equalBallots(accepted.ballot, coordinator.ballot) || !isVoter(coordinator.configuration, peer.replica)) {
    return;
  }
  for (const slot of accepted.slots) {
    const proposal = slot === coordinator.newest?.slot ? coordinator.newest : coordinator.proposals.get(slot);
    if (proposal !== undefined && !proposal.acks.has(peer.replica)) {
      proposal.acks.add(peer.replica);
      peer.acceptTime = smoothed(peer.acceptTime, state.now - proposal.sentAt);
    }
  }
}

/** Decides, in slot order, whatever a quorum has accepted in this ballot: here a value is chosen. Then proposes what waits for room. */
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
      proposal.acks.add(state.durable.replica); // our own acceptance counts behind its own sync (invariant 15)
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
 * A quorum of the ballot's configuration accepted it: Lamport calls that chosen. For durability we wait longer than safety needs: exactly
 * half with the tie-break counts only while every voter outside it is unheard or unresponsive, so that two healthy voters both hold each write (PROTOCOL §1.5).
 */
function mayDecide(state: ReplicaState, { configuration }: Coordinator, { acks }: Proposal): boolean {
  if (!isQuorum(configuration, (replica) => acks.has(replica))) {
    return false;
  }
  return (
    acks.size * 2 > configuration.voters.length || configuration.voters.every((voter) => acks.has(voter) || isUnresponsive(state, voter))
  );
}

function close(coordinator: Coordinator, proposal: Proposal): void {
  coordinator.proposals.delete(proposal.slot);
  coordinator.proposedBytes -= proposal.batch.payload.length;
}

/**
 * Slots up to D were learned from others, not by our own tally. If they are what we proposed we adopt the decision and go
 * on; anything else means that another replica coordinates (PROTOCOL §1.6).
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
  for (const proposal of coordinator.proposals.values()) {
    if (proposal.slot > state.decided) {
      break;
    }
    if (valueAt(state, proposal.slot)?.digest !== proposal.batch.digest) {
      stepDown(state, out, "a slot was decided with another batch than this coordinator's");
      return;
    }
    close(coordinator, proposal);
  }
}
