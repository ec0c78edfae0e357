/**
 * Tracks when a configuration change is settled (PROTOCOL §4.2): a quorum of the new voters, and every responsive one, has recorded on disk
 * that the entry is decided. No other change starts before that, because the new voters must still know their role after a cluster-wide
 * power loss. Only SettleAcks count, never knowledge that is not on disk.
 */

import { followedCoordinator } from "../liveness/grant.ts";
import { currentConfiguration } from "../safety/log.ts";
import { hasQuorum } from "../safety/peers.ts";
import { isUnresponsive } from "../safety/suspicion.ts";
import { FOUNDING_EPOCH } from "../terms/configuration.ts";
import { type ReplicaId, SLOT_ZERO, type Slot, slot } from "../terms/ids.ts";
import { type Outbox, persist } from "../terms/outbox.ts";
import type { WalRecord } from "../terms/record.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";

/** The slot of the newest configuration entry in effect; SLOT_ZERO for that of the founding. */
export function newestEntrySlot(state: ReplicaState): Slot {
  const from = state.configurations.at(-1)?.from;
  return from === undefined ? SLOT_ZERO : slot(from - 1);
}

/** At the coordinator: starts collecting SettleAcks for the newest configuration entry. */
export function beginSettling(state: ReplicaState, out: Outbox): void {
  const entry = newestEntrySlot(state);
  const { membership } = state;
  if (currentConfiguration(state).epoch === FOUNDING_EPOCH) {
    membership.settling = null; // every founder had it on disk before the first ballot
  } else if (membership.settling?.slot !== entry) {
    const lsn = persist(state, out, hintRecords(state, entry), []);
    membership.settling = { slot: entry, lsn, since: state.now, acks: new Set(), isDone: false };
    concludeSettling(state);
  }
}

/** The records needed for our durable decided slot to cover `entry`, which is already decided here. */
function hintRecords(state: ReplicaState, entry: Slot): WalRecord[] {
  return state.durable.hint >= entry ? [] : [{ kind: "decided", slot: state.decided }];
}

/** Writes the decided slot now. Otherwise it waits for the next record, which an idle cluster never writes. */
export function persistDecided(state: ReplicaState, out: Outbox): void {
  const records = hintRecords(state, state.decided);
  if (records.length > 0) {
    persist(state, out, records, []);
  }
}

/** Sends a SettleAck once our durable decided slot covers `entry`. */
export function acknowledgeEntry(state: ReplicaState, out: Outbox, entry: Slot, to: Peer["address"] | null): void {
  if (entry > state.decided) {
    return;
  }
  const message = { kind: "settleAck", epoch: currentConfiguration(state).epoch, slot: entry } as const;
  persist(state, out, hintRecords(state, entry), to === null ? [] : [{ to: [to], message }]);
}

/** Makes a newly learned configuration entry durable at once, and acknowledges it to the coordinator. */
export function acknowledgeNewest(state: ReplicaState, out: Outbox): void {
  const coordinator = followedCoordinator(state);
  const isOther = coordinator !== null && coordinator.replica !== state.durable.replica;
  acknowledgeEntry(state, out, newestEntrySlot(state), isOther ? coordinator.address : null);
}

export function onSettleAck(state: ReplicaState, peer: Peer): void {
  state.membership.settling?.acks.add(peer.replica);
  concludeSettling(state);
}

/** Checks whether the change is now settled. A SettleAck, our own sync or a voter's timeout can each complete it. */
export function concludeSettling(state: ReplicaState): void {
  const { settling } = state.membership;
  if (settling === null || settling.isDone) {
    return;
  }
  if (settling.lsn <= state.persistedLsn) {
    settling.acks.add(state.durable.replica);
  }
  const configuration = currentConfiguration(state);
  settling.isDone =
    hasQuorum(state, (replica) => settling.acks.has(replica)) && configuration.voters.every((voter) => !isAwaited(state, voter));
}

/** At the coordinator: the voters whose SettleAck the newest entry still waits for. Empty once it is settled. */
export function unsettledVoters(state: ReplicaState): readonly ReplicaId[] {
  const { settling } = state.membership;
  return settling === null || settling.isDone ? [] : currentConfiguration(state).voters.filter((voter) => isAwaited(state, voter));
}

/** Whether settling still waits for this voter. It skips unresponsive voters, and waits at most suspectMs for the others. */
function isAwaited(state: ReplicaState, voter: ReplicaId): boolean {
  const { settling } = state.membership;
  const isPatient = settling !== null && state.now - settling.since <= micros(state.options.suspectMs);
  return isPatient && !settling.acks.has(voter) && !isUnresponsive(state, voter);
}

/** The slot for which the coordinator's Ping requests SettleAcks; null once the newest entry is settled. */
export function settlingSlot(state: ReplicaState): Slot | null {
  const { settling } = state.membership;
  return settling === null || settling.isDone ? null : settling.slot;
}

/** At the coordinator: whether the next change may begin. */
export function isSettled(state: ReplicaState): boolean {
  concludeSettling(state);
  return settlingSlot(state) === null;
}
