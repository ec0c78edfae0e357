/**
 * When a replica needs its next tick (PROTOCOL §2.1). In a quiet cluster a wake-up costs more than all that is done in it, so a replica at
 * rest sleeps until its next Ping. A wrong answer here delays a retry until then, and no longer.
 */

import { RESEND_MS_MIN } from "../safety/patience.ts";
import { peerOf } from "../safety/peers.ts";
import { micros, type ReplicaState } from "../terms/state.ts";
import { highestKnownDecided } from "./catch-up.ts";
import { currentGrant } from "./grant.ts";

/** A coordinator that was not heard for this many Ping intervals may be lost. */
const SILENT_PINGS = 2;

/** Whether nothing is under way that ticks must drive: no election, catch-up, resend, handover or change of the members. */
export function isAtRest(state: ReplicaState): boolean {
  const { coordinator, membership, catchUp, now } = state;
  if (state.candidate !== null || catchUp.receiving !== null || membership.requests.length > 0) {
    return false;
  }
  if (coordinator === null) {
    const grant = currentGrant(state);
    const followed = grant === null ? undefined : peerOf(state, grant.owner);
    const isFollowing = followed !== undefined && now - followed.lastHeard < micros(SILENT_PINGS * state.options.pingMs);
    return isFollowing && highestKnownDecided(state) === state.decided;
  }
  const oldest = coordinator.proposals.values().next().value;
  const isOverdue = oldest !== undefined && now - oldest.sentAt > micros(RESEND_MS_MIN);
  return !isOverdue && coordinator.handover === null && membership.settling?.isDone !== false;
}
