/** The priorities of this server and its peers (PROTOCOL §2.6). */
import { rulesOf } from "../../base/levels.js";
import { currentLevel } from "../safety/peers.js";
import type { Peer, ReplicaState } from "../terms/state.js";

/** What the peer has announced in its current life; 0 if nothing. */
export function priorityOf({ claim, hello }: Peer): number {
  return claim !== null && claim.boot === hello?.boot ? claim.priority : 0;
}

export function ownPriority({ options }: ReplicaState): number {
  return options.priority ?? 0;
}

export function hasPriorities(state: ReplicaState): boolean {
  return rulesOf(currentLevel(state)).hasPriorities;
}

/** Tells the operator that this server's priority has no effect yet; null if it has, or if none is set. */
export function priorityWarning(state: ReplicaState): string | null {
  return ownPriority(state) === 0 || hasPriorities(state)
    ? null
    : "coordinator_priority has no effect until the upgrade is finished: run `synod upgrade finish`.";
}
