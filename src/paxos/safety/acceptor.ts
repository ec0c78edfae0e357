/**
 * The acceptor (PROTOCOL §1.4, §1.5; Lamport, Paxos Made Simple, §2.2). It writes each promise and acceptance to disk before it replies.
 * It never looks into a batch and never counts votes.
 *
 * This file handles the ballots of other replicas. A replica promises its own ballot in candidate.ts and accepts it in proposer.ts.
 *
 * Start reading `safety/` here. PROTOCOL is docs/internals/protocol.md, which also lists the numbered invariants.
 * The folder uses these words:
 * - ballot: Lamport's proposal number. It is a counter (the "round") paired with the id of the replica that owns the ballot.
 * - coordinator: the distinguished proposer. During phase 1 it is called a candidate.
 * - slot, batch: one instance of Paxos, and its value.
 * - decided: known to be chosen. "Our decided slot" (D in PROTOCOL) is the last slot of the gapless decided prefix.
 * - chain: a running hash over the decided batches, so equal chains mean equal logs.
 * - configuration: the members of the cluster, and which of them are voters. A "configuration entry" is a batch that changes it.
 * - step: the handling of one event, such as a message or a finished disk sync.
 * - Propose, Nack, Hello: Lamport's accept request, a refusal, and the first message on a connection (see terms/message.ts).
 */
import { assert } from "../../base/assert.ts";
import { compareBallots, equalBallots } from "../terms/ballot.ts";
import { slot as asSlot, type Slot } from "../terms/ids.ts";
import type { NackReason, Prepare, PromiseEntry, PromiseReply, Propose } from "../terms/message.ts";
import { type Outbox, persist, send } from "../terms/outbox.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";
import { noteChosen, onInform } from "./learner.ts";
import { decidedDigest, differsAt, knownEntries } from "./log.ts";
import { passesFullDisks, stepDownIfBelow } from "./proposer.ts";
import { refuse } from "./refusals.ts";
import { takesNoValues } from "./suspicion.ts";

/** A large Promise is sent in parts. These are the size limits of one part. */
export const PROMISE_PART_BYTES = 1024 * 1024;
export const PROMISE_PART_ENTRIES = 256;

/**
 * Phase 1b: promises the ballot, unless a higher one is already promised.
 * The reply lists every value accepted or learned above our decided slot.
 */
export function onPrepare(state: ReplicaState, out: Outbox, peer: Peer, prepare: Prepare): void {
  const { ballot } = prepare;
  const order = compareBallots(ballot, state.durable.promised);
  if (order < 0) {
    nack(state, out, peer, { ballot, reason: "ballot", slot: prepare.from });
    return;
  }
  stepDownIfBelow(state, out, ballot, "this replica promised a higher ballot");
  const message = promiseParts(state, ballot);
  persist(
    state,
    out,
    order > 0 ? [{ kind: "promise", ballot }] : [],
    message.map((part) => ({ to: [peer.address], message: part })),
  );
}

/** Splits one Promise into parts that share a replyId. A repeated Prepare gets a new replyId (PROTOCOL §1.4, step 2). */
function promiseParts(state: ReplicaState, ballot: Prepare["ballot"]): PromiseReply[] {
  const groups: PromiseEntry[][] = [[]];
  let bytes = 0;
  for (const entry of knownEntries(state)) {
    let last = groups.at(-1) as PromiseEntry[];
    if (last.length > 0 && (last.length >= PROMISE_PART_ENTRIES || bytes + entry.batch.payload.length > PROMISE_PART_BYTES)) {
      last = [];
      groups.push(last);
      bytes = 0;
    }
    last.push(entry);
    bytes += entry.batch.payload.length;
  }
  const replyId = { boot: state.durable.boot, counter: ++state.replyCounter };
  return groups.map((entries, part) => ({
    kind: "promise",
    ballot,
    replyId,
    decided: state.decided,
    trimmed: state.durable.trimmed,
    part,
    parts: groups.length,
    entries,
  }));
}

/**
 * Phase 2b: accepts the proposal, unless a higher ballot is already promised. Accepting a ballot also promises it.
 * Returns whether the proposal was accepted.
 */
export function onPropose(state: ReplicaState, out: Outbox, peer: Peer, propose: Propose): boolean {
  const { ballot, slot } = propose;
  state.highestRound = Math.max(state.highestRound, ballot.round);
  if (compareBallots(ballot, state.durable.promised) < 0) {
    nack(state, out, peer, { ballot, reason: "ballot", slot });
    return false;
  }
  if (isOverruled(state, propose)) {
    return false;
  }
  if (contradictsItself(state, propose)) {
    refuse(state, out, peer, "value");
    return false;
  }
  const refusal = lackOfRoom(state, propose);
  if (refusal !== null) {
    nack(state, out, peer, { ballot, reason: refusal, slot });
    // Reads wait for a synced Propose, so a full disk takes it all the same. It is small, and after the Nack no other follows.
    if (refusal !== "noSpace" || propose.syncedChain === undefined) {
      return false;
    }
  }
  stepDownIfBelow(state, out, ballot, "another server coordinates a higher ballot");
  peer.decided = asSlot(Math.max(peer.decided, propose.inform.decided));
  accept(state, out, peer, propose);
  onInform(state, out, propose.inform);
  noteChosen(state, out, propose);
  return true;
}

/**
 * Whether the Propose conflicts with our decided log. No Nack fits such a Propose, so it is ignored. There are two cases:
 * - The sender's log has diverged from ours (PROTOCOL §6).
 * - A higher ballot decided another batch for the slot, and the sender does not know yet.
 *   We learned that batch from a peer and never promised the higher ballot, so our promise does not rule out the Propose.
 */
function isOverruled(state: ReplicaState, { slot, batch, inform }: Propose): boolean {
  if (differsAt(state, inform.decided, inform.chain)) {
    return true;
  }
  const decided = decidedDigest(state, slot);
  return decided !== undefined && decided !== batch.digest;
}

/**
 * Whether this ballot already proposed a different batch for the slot, which invariant 6 forbids.
 * Decided slots are left to `isOverruled`, because their value may come from another ballot.
 */
function contradictsItself(state: ReplicaState, { ballot, slot, batch }: Propose): boolean {
  const held = state.durable.accepted.get(slot);
  return held !== undefined && slot > state.decided && equalBallots(held.ballot, ballot) && held.batch.digest !== batch.digest;
}

/**
 * The reason why this acceptor has no room for the batch right now, or null.
 *
 * A slot that we accepted before is accepted again even on a full disk.
 * A new coordinator must decide that slot before it can answer reads, so refusing it would block reads too.
 * So would refusing a configuration entry that needs us as a new voter. Such entries are small and rare.
 */
function lackOfRoom(state: ReplicaState, { slot, batch }: Propose): NackReason | null {
  if (slot > state.decided + 2 * state.options.windowSlots || (slot > state.decided && takesNoValues(state))) {
    return "behind";
  }
  if (batch.kind === "configuration") {
    return null;
  }
  return state.spaceLow && slot > state.decided && !state.durable.accepted.has(slot) && !passesFullDisks(state, batch) ? "noSpace" : null;
}

function accept(state: ReplicaState, out: Outbox, peer: Peer, { ballot, slot, batch }: Propose): void {
  const { accepted, promised } = state.durable;
  const acknowledge = [{ to: [peer.address], message: { kind: "accepted", ballot, slots: [slot], boot: state.durable.boot } as const }];
  if (slot <= state.decided) {
    // Our log holds this batch as decided (see isOverruled). In a trimmed slot it may differ, but then finds no quorum (PROTOCOL §4.4).
    persist(state, out, compareBallots(ballot, promised) > 0 ? [{ kind: "promise", ballot }] : [], acknowledge);
    return;
  }
  const held = accepted.get(slot);
  const isRepeat = held !== undefined && equalBallots(held.ballot, ballot);
  persist(state, out, isRepeat ? [] : [{ kind: "accept", ballot, slot, batch }], acknowledge);
  assert(compareBallots(state.durable.promised, ballot) >= 0, "invariant 5: accepting a ballot promises it");
}

/** Refuses a Prepare or a Propose, and reports the ballot that this acceptor has promised. */
export function nack(
  state: ReplicaState,
  out: Outbox,
  peer: Peer,
  refusal: { ballot: Prepare["ballot"]; reason: NackReason; slot: Slot },
): void {
  send(state, out, [peer.address], { kind: "nack", ...refusal, promised: state.durable.promised, decided: state.decided });
}
