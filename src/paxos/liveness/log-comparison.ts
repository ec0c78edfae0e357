/**
 * Compares logs (PROTOCOL §6): a Ping names a slot, and each Pong returns the chain at that slot. The chain of a decided slot never
 * changes, so a difference means that some disk forgot an acceptance. Two servers that differ stop counting each other. A server goes into
 * quarantine only if more than half of the voters share a different chain, never because of one dissenter.
 */
import type { Hash64 } from "../../base/hash64.ts";
import { chainAt, currentConfiguration } from "../safety/log.ts";
import { isListed, otherVoters } from "../safety/peers.ts";
import { enterQuarantine } from "../safety/quarantine.ts";
import { isHeard } from "../safety/suspicion.ts";
import { type ReplicaId, SLOT_ZERO, type Slot } from "../terms/ids.ts";
import type { Pong } from "../terms/message.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";

/**
 * The slot that the next Ping asks about; 0 if the last comparison is less than pingMs old, or there is nothing to compare.
 * A pre-vote Ping always compares, because the previous replies may have been lost.
 */
export function askForChains(state: ReplicaState, preVote: boolean): Slot {
  const { now, options, comparison } = state;
  if (!preVote && comparison !== null && now - comparison.at < micros(options.pingMs)) {
    return SLOT_ZERO;
  }
  const slot = comparableSlot(state);
  if (slot === SLOT_ZERO || slot < state.durable.trimmed) {
    return SLOT_ZERO;
  }
  state.comparison = { at: now, slot, chain: chainAt(state, slot), others: new Map() };
  return slot;
}

/** The highest slot known to be decided both here and at a majority of the voters, or at all that are heard if those are fewer. */
function comparableSlot(state: ReplicaState): Slot {
  const known = otherVoters(state)
    .filter((peer) => isListed(state, peer) && isHeard(state, peer))
    .map((peer) => peer.decided)
    .sort((a, b) => b - a);
  const majority = Math.floor(currentConfiguration(state).voters.length / 2) + 1;
  const others = known[Math.min(majority, known.length) - 1] ?? SLOT_ZERO;
  return others < state.decided ? others : state.decided;
}

/** Our chain at the slot that a Ping asked about; null if that slot is trimmed or undecided here. */
export function tellChain(state: ReplicaState, slot: Slot): Pong["compared"] {
  const isKnown = slot !== SLOT_ZERO && slot >= state.durable.trimmed && slot <= state.decided;
  return isKnown ? { slot, chain: chainAt(state, slot) } : null;
}

/** Handles one reply to the newest comparison. A peer whose log has diverged is not counted until it reports our chain again. */
export function compareLogs(state: ReplicaState, out: Outbox, peer: Peer, { compared }: Pong): void {
  const { comparison } = state;
  if (comparison === null || compared?.slot !== comparison.slot || !isListed(state, peer)) {
    return;
  }
  const { chain } = compared;
  comparison.others.set(peer.replica, chain);
  peer.contradicts = chain !== comparison.chain;
  if (!peer.contradicts) {
    return;
  }
  const text = `This server and ${peer.address} hold different decided values in their logs up to slot ${comparison.slot}.`;
  notice(state, out, "error", "log-differs", text);
  if (isOutvoted(state, comparison.others, chain)) {
    enterQuarantine(state, out, { slot: comparison.slot, cause: "log" });
  }
}

/** Discards all comparison results after a peer's snapshot has replaced our log. */
export function forgetComparisons(state: ReplicaState): void {
  state.comparison = null;
  for (const peer of state.peers.values()) {
    peer.contradicts = false;
  }
}

/** Whether more than half of the voters reported this chain, which is not ours. */
function isOutvoted(state: ReplicaState, others: ReadonlyMap<ReplicaId, Hash64>, chain: Hash64): boolean {
  const { voters } = currentConfiguration(state);
  return 2 * voters.filter((voter) => others.get(voter) === chain).length > voters.length;
}
