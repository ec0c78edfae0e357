/**
 * The proposer: starts and ends a coordinator's ballot, and runs phase 2a (PROTOCOL §1.5).
 * It proposes batches in slot order, and the "window" limits how many may be undecided at once.
 * It must never propose two batches for one slot in one ballot (invariant 6). Acceptances are counted in tally.ts.
 */
import { assert, present } from "../../base/assert.ts";
import { chainHash, type Hash64 } from "../../base/hash64.ts";
import { type Ballot, compareBallots, equalBallots } from "../terms/ballot.ts";
import type { Batch } from "../terms/batch.ts";
import { SLOT_ZERO, type Slot, slotAfter } from "../terms/ids.ts";
import { type Outbox, persist, send } from "../terms/outbox.ts";
import { type Coordinator, NOT_DUE, type Proposal, type ReplicaState } from "../terms/state.ts";
import { awaitsSnapshot, currentConfiguration, informPart } from "./log.ts";
import { otherAcceptors } from "./peers.ts";
import { isFarBehind, isShortOfRoom, takesNoValues } from "./suspicion.ts";

/**
 * Whether a new batch can be proposed now.
 * The values from phase 1 go first. No handover or configuration change may be under way, and the window and the disks must have room.
 */
export function canPropose(state: ReplicaState, batch?: Batch): boolean {
  const { coordinator, options } = state;
  return (
    coordinator !== null &&
    coordinator.adopted.length === 0 &&
    coordinator.handover === null &&
    !coordinator.isClosed &&
    coordinator.proposals.size < options.windowSlots &&
    coordinator.proposedBytes < options.windowBytes &&
    !takesNoValues(state) &&
    ((!state.spaceLow && !isShortOfRoom(state, coordinator.configuration)) ||
      (coordinator.proposals.size === 0 && passesFullDisks(state, batch)))
  );
}

/** Whether the batch is proposed and accepted although space is short (PROTOCOL §6). */
export function passesFullDisks(state: ReplicaState, batch: Batch | undefined): boolean {
  return batch !== undefined && state.options.isVital?.(batch) === true;
}

/**
 * Phase 2a for the next slot. Our own acceptance counts once it is synced.
 * The Propose is sent at once, unless `syncsFirst`: then it follows our sync and says so, which lets a follower decide (learner.ts).
 */
export function propose(state: ReplicaState, out: Outbox, batch: Batch, syncsFirst = false): void {
  const coordinator = present(state.coordinator, "only a coordinator proposes");
  const { ballot } = coordinator;
  const slot = coordinator.nextSlot;
  assert(!coordinator.isClosed, "invariant 9: nothing is proposed above a configuration entry in its ballot");
  assert(coordinator.configuration === currentConfiguration(state), "invariant 8: a ballot proposes under one configuration");
  assert(equalBallots(state.durable.promised, ballot), "a coordinator that promised a higher ballot has stepped down");
  assert(coordinator.proposals.size < state.options.windowSlots, "invariant 26: the window bounds undecided proposals");
  const voters = otherAcceptors(state, batch)
    .filter((peer) => !isFarBehind(state, peer))
    .map((peer) => peer.address);
  const message = { kind: "propose", ballot, slot, batch, inform: informPart(state) } as const;
  if (syncsFirst) {
    assert(batch.kind !== "configuration", "only the coordinator decides a configuration entry, which needs two quorums");
    coordinator.syncedLast = slot;
  } else {
    send(state, out, voters, message);
  }
  const pledges = syncsFirst ? [{ to: voters, message: { ...message, syncedChain: chainWith(state, coordinator, batch) } }] : [];
  const lsn = persist(state, out, [{ kind: "accept", ballot, slot, batch }], pledges);
  if (coordinator.proposals.size === 0) {
    coordinator.lastProgress = state.now;
  }
  const proposal: Proposal = { slot, batch, lsn, acks: new Set(), sentAt: state.now, isResent: false };
  coordinator.proposals.set(slot, proposal);
  coordinator.newest = proposal;
  coordinator.proposedBytes += batch.payload.length;
  coordinator.nextSlot = slotAfter(slot);
  coordinator.isClosed = batch.kind === "configuration";
}

/** The newest proposal, if it is a synced Propose. */
export function newestSynced({ coordinator }: ReplicaState): Proposal | null {
  return coordinator !== null && coordinator.newest?.slot === coordinator.syncedLast ? coordinator.newest : null;
}

/** The chain of our log if the open proposals are decided, and then `batch`. */
function chainWith(state: ReplicaState, { proposals }: Coordinator, batch: Batch): Hash64 {
  let { chain } = state;
  for (const open of proposals.values()) {
    chain = chainHash(chain, open.batch.digest);
  }
  return chainHash(chain, batch.digest);
}

/** Proposes the values picked in phase 1, as far as the window allows. */
export function pumpAdopted(state: ReplicaState, out: Outbox): void {
  const { coordinator, options } = state;
  while (coordinator !== null && coordinator.adopted.length > 0 && coordinator.proposals.size < options.windowSlots) {
    propose(state, out, present(coordinator.adopted.shift(), "there is a value to propose"));
  }
}

/** Makes this replica the coordinator once phase 1 is complete. The `adopted` values are proposed before any new batch. */
export function activate(
  state: ReplicaState,
  out: Outbox,
  { ballot, adopted, recovered }: { readonly ballot: Ballot; readonly adopted: Batch[]; readonly recovered: Slot },
): void {
  assert(equalBallots(state.durable.promised, ballot), "a coordinator's own acceptor has promised its ballot");
  assert(!awaitsSnapshot(state), "no replica coordinates while it awaits a snapshot");
  state.coordinator = {
    ballot,
    configuration: currentConfiguration(state),
    adopted,
    recovered,
    nextSlot: slotAfter(state.decided),
    proposals: new Map(),
    newest: null,
    proposedBytes: 0,
    syncedLast: SLOT_ZERO,
    isClosed: false,
    informDue: NOT_DUE,
    lastProgress: state.now,
    handover: null,
  };
  pumpAdopted(state, out);
}

/**
 * Abandons our ballot: nothing more is proposed or counted in it. A later coordinator may still decide its proposals. replica.ts handles
 * the consequences for reads, membership changes and the next election at the end of the step.
 */
export function stepDown(state: ReplicaState, out: Outbox, reason: string): void {
  if (state.coordinator !== null) {
    out.push({ kind: "notice", level: "info", code: "stepped-down", text: `This server stopped coordinating: ${reason}.` });
  }
  state.coordinator = null;
  state.candidate = null;
}

/** Abandons our ballot, as coordinator or candidate, if `ballot` is higher. */
export function stepDownIfBelow(state: ReplicaState, out: Outbox, ballot: Ballot, reason: string): void {
  const own = state.coordinator?.ballot ?? state.candidate?.ballot;
  if (own !== undefined && compareBallots(ballot, own) > 0) {
    stepDown(state, out, reason);
  }
}
