/** The memory that other servers announce. The protocol makes no use of it. */
import { buildOfMember } from "../membership/upgrade.ts";
import { currentConfiguration } from "../safety/log.ts";
import { hasIdentity } from "../safety/peers.ts";
import { isHeard } from "../safety/suspicion.ts";
import { isVoter, type RosterEntry } from "../terms/configuration.ts";
import type { Address } from "../terms/ids.ts";
import type { ReplicaState } from "../terms/state.ts";

export type Memory = { readonly address: Address; readonly bytes: number };

/** The least memory among the other members that are heard and vote, or will; null if none has announced any. */
export function smallestMemory(state: ReplicaState): Memory | null {
  let smallest: Memory | null = null;
  for (const entry of othersOf(state)) {
    const bytes = announcedBy(state, entry);
    if (bytes !== undefined && (smallest === null || bytes < smallest.bytes)) {
      smallest = { address: entry.address, bytes };
    }
  }
  return smallest;
}

/** Whether every member that votes, or will, is heard and has announced its memory. */
export function isMemoryKnown(state: ReplicaState): boolean {
  return othersOf(state).every((entry) => announcedBy(state, entry) !== undefined);
}

function othersOf(state: ReplicaState): readonly RosterEntry[] {
  if (!hasIdentity(state)) {
    return [];
  }
  const configuration = currentConfiguration(state);
  return configuration.roster.filter(
    ({ replica, electable }) => replica !== state.durable.replica && (electable || isVoter(configuration, replica)),
  );
}

function announcedBy(state: ReplicaState, entry: RosterEntry): number | undefined {
  const peer = state.peers.get(entry.address);
  return peer !== undefined && isHeard(state, peer) ? buildOfMember(state, entry)?.memoryBytes : undefined;
}
