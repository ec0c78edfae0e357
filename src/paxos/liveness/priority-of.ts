/** The priorities of this server and its peers (PROTOCOL §2.6). */
import type { Peer, ReplicaState } from "../terms/state.ts";

/** What the peer has announced in its current life; 0 if nothing. */
export function priorityOf({ claim, hello }: Peer): number {
  return claim !== null && claim.boot === hello?.boot ? claim.priority : 0;
}

export function ownPriority({ options }: ReplicaState): number {
  return options.priority ?? 0;
}
