/** This replica's own place among the members. Changes nothing. */
import { followedCoordinator } from "../liveness/grant.ts";
import { configurationAt, currentConfiguration } from "../safety/log.ts";
import { hasIdentity } from "../safety/peers.ts";
import { answers, isLive } from "../safety/suspicion.ts";
import { isVoter, rosterEntry } from "../terms/configuration.ts";
import { type Address, type Slot, slotAfter } from "../terms/ids.ts";
import type { ReplicaState } from "../terms/state.ts";

/** Whether the log up to `slot` has made this disk a member. A state that is older is from before it joined. */
export function isListedAt(state: ReplicaState, slot: Slot): boolean {
  const { replica, diskId } = state.durable;
  return hasIdentity(state) && rosterEntry(configurationAt(state, slotAfter(slot)), replica)?.diskId === diskId;
}

/** Whether this member has no vote, and the autopilot will give it one. A learner waits for an operator instead. */
export function awaitsVote(state: ReplicaState): boolean {
  if (!hasIdentity(state)) {
    return false;
  }
  const { durable, options } = state;
  const configuration = currentConfiguration(state);
  const hasAutopilot = options.quorum === "majority" || options.removeAfterMs > 0;
  return hasAutopilot && !isVoter(configuration, durable.replica) && rosterEntry(configuration, durable.replica)?.electable === true;
}

/** The voters that do not answer this server although they run: one coordinates, or a peer hears it. */
export function unconnectedVoters(state: ReplicaState): readonly Address[] {
  const { voters, roster } = currentConfiguration(state);
  const heard = [...state.peers.values()].flatMap((peer) => (isLive(state, peer) ? peer.hears : []));
  const running = voters.filter((voter) => heard.includes(voter) || voter === followedCoordinator(state)?.replica);
  return roster.filter(({ replica }) => running.includes(replica) && !answers(state, replica)).map(({ address }) => address);
}
