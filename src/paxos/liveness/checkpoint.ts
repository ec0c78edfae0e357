/**
 * Comparison of states: every CHECKPOINT_SLOTS slots each replica notes chain and state hash, and Pings carry the newest.
 * Equal slots must show equal hashes (invariants 21 and 36); a replica that differs from a majority goes into quarantine (PROTOCOL §6).
 */

import type { Hash64 } from "../../base/hash64.ts";
import { chainAt, currentConfiguration } from "../safety/log.ts";
import { hasQuorum } from "../safety/peers.ts";
import { enterQuarantine } from "../safety/quarantine.ts";
import type { Slot } from "../terms/ids.ts";
import type { Ping } from "../terms/message.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";

/** Slots between two comparisons. */
export const CHECKPOINT_SLOTS = 4096;

/** The state machine's hash after `slot`. */
export function onCheckpoint(state: ReplicaState, slot: Slot, stateHash: Hash64): void {
  if (slot >= state.durable.trimmed && slot <= state.decided && slot > (state.checkpoint?.slot ?? 0)) {
    state.checkpoint = { slot, chain: chainAt(state, slot), stateHash };
    state.disagreeing.clear();
  }
}

/** Compares a peer's checkpoint with ours at the same slot. With only two voters, both raise the alarm and neither is quarantined. */
export function compareCheckpoint(state: ReplicaState, out: Outbox, peer: Peer, theirs: NonNullable<Ping["checkpoint"]>): void {
  const ours = state.checkpoint;
  if (ours === null || ours.slot !== theirs.slot || (ours.chain === theirs.chain && ours.stateHash === theirs.stateHash)) {
    return;
  }
  state.disagreeing.set(peer.replica, theirs);
  notice(
    state,
    out,
    "error",
    "state-differs",
    `The state after slot ${ours.slot} differs between this server (${ours.stateHash}) and ${peer.address} (${theirs.stateHash}).`,
  );
  const configuration = currentConfiguration(state);
  // Only peers that agree with each other outvote us. Otherwise, if all states differed, every server would go into quarantine.
  const agrees = (other: typeof theirs | undefined): boolean => other?.chain === theirs.chain && other.stateHash === theirs.stateHash;
  if (configuration.voters.length > 2 && hasQuorum(state, (replica) => agrees(state.disagreeing.get(replica)))) {
    enterQuarantine(state, out, { slot: ours.slot, cause: "state" });
  }
}
