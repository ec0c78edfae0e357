/**
 * The learner. The coordinator counts acceptances; it then announces its ballot and its decided slot in an Inform.
 * The Inform need not carry the values, because a ballot proposes only one batch per slot (invariant 6).
 *
 * An Inform must be applied only to batches that we accepted at that same ballot, and only if the hash chains agree (PROTOCOL §1.5).
 * A synced Propose needs no Inform if its sender and we are a majority: our own sync then decides the slot.
 * All other decided values are fetched from peers, as log entries or as a snapshot (PROTOCOL §1.7).
 */
import { present } from "../../base/assert.ts";
import { chainHash } from "../../base/hash64.ts";
import { compareBallots, equalBallots } from "../terms/ballot.ts";
import type { Batch } from "../terms/batch.ts";
import { isMajority } from "../terms/configuration.ts";
import { type Address, type ReplicaId, type Slot, slotAfter } from "../terms/ids.ts";
import type { CatchUpReply, InformPart, Propose, SnapshotMeta } from "../terms/message.ts";
import { type Outbox, persist } from "../terms/outbox.ts";
import type { WalRecord } from "../terms/record.ts";
import type { ReplicaState } from "../terms/state.ts";
import { advance, awaitsSnapshot, currentConfiguration, resetLog, valueAt } from "./log.ts";

/** The coordinator of `inform.ballot` says that everything up to `inform.decided` is decided. */
export function onInform(state: ReplicaState, out: Outbox, inform: InformPart): void {
  if (inform.decided <= state.decided) {
    return;
  }
  const { remembered } = state;
  const order = remembered === null ? 1 : compareBallots(inform.ballot, remembered.ballot);
  if (remembered === null || order > 0 || (order === 0 && inform.decided > remembered.decided)) {
    state.remembered = inform;
  } else {
    follow(state, out, inform); // on a full link, Pings with newer Informs pass the Proposes all the time
  }
  followInform(state, out);
}

/**
 * Applies the remembered Inform if we now hold all its batches. An Inform can overtake its Propose, so this is retried after each event.
 */
export function followInform(state: ReplicaState, out: Outbox): void {
  const inform = state.remembered;
  if (inform !== null) {
    follow(state, out, inform);
    state.remembered = inform.decided > state.decided ? inform : null;
  }
}

function follow(state: ReplicaState, out: Outbox, inform: InformPart): void {
  const batches = awaitsSnapshot(state) ? null : acceptedThrough(state, inform);
  for (const batch of batches ?? []) {
    advance(state, out, batch);
  }
}

/**
 * Called after we accepted `propose`. If its sender's disk has accepted it too, and the two of us are a majority, the batch is chosen as
 * soon as our acceptance is synced. So we write that it is decided, behind the acceptance, and `followOwnDisk` acts on it after the sync.
 * A decision that the coordinator may not know thus outlives a crash, which reads rely on (PROTOCOL §3.1).
 */
export function noteChosen(state: ReplicaState, out: Outbox, { ballot, slot, syncedChain }: Propose): void {
  if (syncedChain === undefined || slot <= Math.max(state.decided, state.durable.hint) || awaitsSnapshot(state)) {
    return;
  }
  const isPair = (voter: ReplicaId): boolean => voter === ballot.replica || voter === state.durable.replica;
  if (isMajority(currentConfiguration(state), isPair) && acceptedThrough(state, { ballot, decided: slot, chain: syncedChain }) !== null) {
    persist(state, out, [{ kind: "decided", slot }], []);
  }
}

/** Decides the slots that our disk calls decided, as a restart would. */
export function followOwnDisk(state: ReplicaState, out: Outbox): void {
  while (state.decided < state.syncedHint && !awaitsSnapshot(state)) {
    advance(state, out, present(valueAt(state, slotAfter(state.decided)), "the log holds the slots that it calls decided"));
  }
}

/**
 * The batches from our first undecided slot through `decided`.
 * Returns null unless we accepted all of them at the Inform's ballot and they hash to its chain.
 */
function acceptedThrough(state: ReplicaState, { ballot, decided, chain }: InformPart): Batch[] | null {
  const batches: Batch[] = [];
  let computed = state.chain;
  for (let next: Slot = slotAfter(state.decided); next <= decided; next = slotAfter(next)) {
    const held = state.durable.accepted.get(next);
    if (held === undefined || !equalBallots(held.ballot, ballot)) {
      return null;
    }
    const learned = state.durable.learned.get(next);
    if (learned !== undefined && learned.digest !== held.batch.digest) {
      return null; // we know that another value was decided, so the Inform is wrong
    }
    computed = chainHash(computed, held.batch.digest);
    batches.push(held.batch);
  }
  return computed === chain ? batches : null;
}

/**
 * Learns the decided batches of a CatchUpReply that are new to us.
 * Returns false and learns nothing if they do not continue our hash chain, which means that one of the two logs is damaged.
 */
export function learnEntries(state: ReplicaState, out: Outbox, { from, entries, chain }: CatchUpReply): boolean {
  const fresh = entries.slice(state.decided - from + 1);
  if (fresh.reduce((before, { digest }) => chainHash(before, digest), state.chain) !== chain) {
    return false;
  }
  const records: WalRecord[] = [];
  let next = slotAfter(state.decided);
  for (const batch of fresh) {
    if (valueAt(state, next)?.digest !== batch.digest) {
      records.push({ kind: "learn", slot: next, batch });
    }
    next = slotAfter(next);
  }
  if (records.length > 0) {
    persist(state, out, records, []);
  }
  for (const batch of fresh) {
    advance(state, out, batch);
  }
  return true;
}

/**
 * Makes the log begin where a peer's snapshot ends. The state machine has already loaded that snapshot.
 * Our promise, and the slots accepted above the snapshot, are kept.
 */
export function installSnapshot(state: ReplicaState, out: Outbox, meta: SnapshotMeta, source: Address): void {
  persist(state, out, [{ kind: "snapshotInstalled", meta }], [{ to: [source], message: { kind: "snapshotAck", index: meta.index } }]);
  resetLog(state);
}
