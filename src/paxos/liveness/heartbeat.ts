/**
 * What a replica sends when its Ping is due (PROTOCOL §2.1). In a lightly loaded cluster, messages cost more than all other work. So while
 * all is well, most Pings are left out, and the peers count as if they had answered. At the first sign of trouble every Ping is sent again.
 */
import { LEVEL_INFORM_HEARTBEAT } from "../../base/levels.ts";
import { currentConfiguration } from "../safety/log.ts";
import { currentLevel, isCounted, peerOf, votes } from "../safety/peers.ts";
import { ownDisk } from "../safety/suspicion.ts";
import { isVoter } from "../terms/configuration.ts";
import type { Outbox } from "../terms/outbox.ts";
import { micros, NEVER, type Peer, type ReplicaState } from "../terms/state.ts";
import { currentGrant } from "./grant.ts";
import { beginInterval, isPrompt, pingInterval, sendInform, sendPing } from "./ping.ts";
import { isAtRest } from "./rest.ts";

/**
 * The longest time between two Pings to everybody, ms. Pongs tell the coordinator of full disks, so it asks more often.
 * Each has room for timers that are a little late. Links take a longer silence for an outage (src/core/links/peer-link.ts).
 */
export const QUIET_MS = { coordinator: 550, follower: 1000 } as const;

export function sendHeartbeat(state: ReplicaState, out: Outbox): void {
  const { coordinator, now } = state;
  const dueAt = (coordinator?.newest?.sentAt ?? NEVER) + micros(state.options.pingMs);
  const needsHeartbeat = coordinator !== null && dueAt <= now;
  if (!mayBeQuiet(state) || (needsHeartbeat && currentLevel(state) < LEVEL_INFORM_HEARTBEAT)) {
    sendPing(state, out, false);
    return;
  }
  beginInterval(state);
  for (const peer of state.peers.values()) {
    peer.excusedAt = coordinator === null ? now : (peer.owesSince ?? now);
  }
  if (needsHeartbeat) {
    sendInform(state, out);
  } else if (coordinator !== null) {
    state.nextPingAt = dueAt; // the Propose was the heartbeat
  }
}

/** Whether the next Ping may wait for another interval. */
function mayBeQuiet(state: ReplicaState): boolean {
  const quietMs = state.coordinator === null ? QUIET_MS.follower : QUIET_MS.coordinator;
  if (state.now + pingInterval(state) - state.pingedAt > micros(quietMs) || !isAtRest(state)) {
    return false;
  }
  if (!votes(state) || ownDisk(state) !== "ok" || state.stoppingSince !== null) {
    return false;
  }
  for (const peer of state.peers.values()) {
    if (!isWell(state, peer)) {
      return false;
    }
  }
  return true;
}

/** Observers get no Proposes, and learn of new slots by Pings. */
function isWell(state: ReplicaState, peer: Peer): boolean {
  const isMember = isCounted(state, peer) && isVoter(currentConfiguration(state), peer.replica) && peer.stoppingSince === null;
  return isMember && !peer.gone && isPrompt(state, peer) && peer.disk === "ok" && peer.lag === 0 && isVouchedFor(state, peer);
}

/** The coordinator relies on the peer's acceptances, and a follower on what its coordinator hears. */
function isVouchedFor(state: ReplicaState, peer: Peer): boolean {
  if (state.coordinator !== null) {
    return state.now - (peer.owesSince ?? state.now) < micros(state.options.pingMs);
  }
  const owner = currentGrant(state)?.owner;
  return owner === peer.replica || (owner !== undefined && peerOf(state, owner)?.hears.includes(peer.replica) === true);
}
