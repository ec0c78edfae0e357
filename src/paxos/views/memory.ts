/** The memory that other servers announce. The protocol makes no use of it. */
import { buildOfMember } from "../membership/upgrade.js";
import { currentConfiguration } from "../safety/log.js";
import { hasIdentity } from "../safety/peers.js";
import { isHeard } from "../safety/suspicion.js";
import { isVoter } from "../terms/configuration.js";
import type { Address } from "../terms/ids.js";
import type { ReplicaState } from "../terms/state.js";

export type Memory = { readonly address: Address; readonly bytes: number };

/** The least memory among the other members that are heard and vote, or will; null if none has announced any. */
export function smallestMemory(state: ReplicaState): Memory | null {
  let smallest: Memory | null = null;
  for (const entry of hasIdentity(state) ? currentConfiguration(state).roster : []) {
    const peer = state.peers.get(entry.address);
    const counts = peer !== undefined && isHeard(state, peer) && (entry.electable || isVoter(currentConfiguration(state), entry.replica));
    const bytes = counts ? buildOfMember(state, entry)?.memoryBytes : undefined;
    if (bytes !== undefined && (smallest === null || bytes < smallest.bytes)) {
      smallest = { address: entry.address, bytes };
    }
  }
  return smallest;
}
