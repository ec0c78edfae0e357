/**
 * Moves the coordinator to a voter with a higher `coordinator_priority`, by an ordinary handover (PROTOCOL §2.6). Elections ignore
 * priorities. A wrong guess here costs an election, never agreement.
 */

import { doubledWait, STABLE_MS_MAX } from "../membership/autopilot.ts";
import { isCaughtUp } from "../membership/fitness.ts";
import { isSettled } from "../membership/settling.ts";
import { peersAtLevel } from "../membership/upgrade.ts";
import { hasSkippedSnapshot } from "../safety/log.ts";
import { otherVoters, policyOf, votes } from "../safety/peers.ts";
import { hasStoppedAccepting, isLive } from "../safety/suspicion.ts";
import type { Address } from "../terms/ids.ts";
import type { Priority } from "../terms/message.ts";
import { type Outbox, send } from "../terms/outbox.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";
import { followedCoordinator } from "./grant.ts";
import { beginHandover } from "./handover.ts";
import { hasStalledLately, isAbler } from "./office.ts";
import { pingSome } from "./ping.ts";
import { ownPriority, priorityOf } from "./priority-of.ts";

/** How long an operator's choice of a lower priority stands, ms. */
const PAUSE_MS = 300_000;

export function onPriority({ now }: ReplicaState, peer: Peer, claim: Priority): void {
  if (claim.boot === peer.hello?.boot) {
    peer.readySince = claim.boot === peer.claim?.boot ? peer.readySince : null;
    peer.claim = claim;
    peer.stoppingSince = claim.priority === 0 && claim.isPaused ? (peer.stoppingSince ?? now) : null;
  }
}

/** This server is about to stop, or its links are too slow. It must not be handed the office for its priority. */
export function withdraw(state: ReplicaState, out: Outbox, forMs = Number.POSITIVE_INFINITY): void {
  state.preference.withdrawnUntil = Math.max(state.preference.withdrawnUntil, state.now + micros(forMs));
  announce(state, out);
}

/** A Ping follows the announcement, to learn which voters go on (membership/stopping.ts). */
export function announceStop(state: ReplicaState, out: Outbox): void {
  state.stoppingSince = state.now;
  withdraw(state, out);
  if (votes(state) && policyOf(state) !== "majority") {
    state.stopPingSeq = pingSome(state, out, otherVoters(state));
  }
}

/** Hands over on request: to `named`, or else to the voter that priorities would choose next. */
export function handOverAsAsked(state: ReplicaState, out: Outbox, named: Address | null): void {
  const peer = named === null ? undefined : state.peers.get(named);
  if (state.coordinator !== null && peer !== undefined && priorityOf(peer) < claimedPriority(state)) {
    state.preference.pausedUntil = state.now + micros(PAUSE_MS);
    announce(state, out);
    const text = `An operator chose ${named}, which has a lower coordinator_priority. Priorities are ignored for ${PAUSE_MS / 60_000} minutes, or until this server stops.`;
    out.push({ kind: "notice", level: "info", code: "priority", text });
  }
  beginHandover(state, out, { successor: named ?? readyVoters(state)[0]?.address ?? null, asked: true });
}

export function tickPriority(state: ReplicaState, out: Outbox): void {
  if (state.now >= state.preference.announceAt) {
    announce(state, out);
  }
  const { coordinator } = state;
  if (state.candidate !== null || coordinator?.handover != null) {
    return;
  }
  noteHolder(state, followedCoordinator(state)?.address);
  for (const peer of state.peers.values()) {
    const isWatched = coordinator !== null && priorityOf(peer) > 0;
    peer.readySince = isWatched && keepsUp(state, peer) ? (peer.readySince ?? state.now) : null;
  }
  if (coordinator !== null) {
    giveWay(state, out);
  }
}

function claimedPriority(state: ReplicaState): number {
  return state.now < state.preference.withdrawnUntil || hasSkippedSnapshot(state) ? 0 : ownPriority(state);
}

/** A server with the default priority sends nothing until it stops. */
function announce(state: ReplicaState, out: Outbox): void {
  const { preference, now } = state;
  preference.announceAt = now + micros(state.options.pingMs);
  if (ownPriority(state) > 0 || state.stoppingSince !== null) {
    const [to, priority] = [peersAtLevel(state), claimedPriority(state)];
    const isPaused = priority === 0 ? state.stoppingSince !== null : now < preference.pausedUntil;
    send(state, out, to, { kind: "priority", boot: state.durable.boot, priority, isPaused });
  }
}

/** Every server counts how often each peer has lost the office, so that the count outlives coordinators and the peer's own restarts. */
function noteHolder({ preference, peers, now }: ReplicaState, address: Address | undefined): void {
  const { holder } = preference;
  if (address === undefined || address === holder?.address) {
    return;
  }
  const loser = holder === null ? undefined : peers.get(holder.address);
  if (holder !== null && loser !== undefined) {
    loser.losses = now - holder.since >= micros(STABLE_MS_MAX) ? 1 : loser.losses + 1;
  }
  preference.holder = { address, since: now };
}

/** Timeouts grow for a slow follower, but not for a slow coordinator. So its round trips must fit the timeout as it is set. */
function keepsUp(state: ReplicaState, peer: Peer): boolean {
  const isPrompt = peer.delay <= micros(state.options.suspectMs) && !hasStoppedAccepting(state, peer);
  return isPrompt && isFit(state, peer);
}

function isFit(state: ReplicaState, peer: Peer): boolean {
  return !hasStalledLately(state, peer) && isAbler(state, peer, ({ disk }) => disk === "ok");
}

/** The voters with a priority that keep up now, the highest first. */
function readyVoters(state: ReplicaState): Peer[] {
  return otherVoters(state)
    .filter((peer) => peer.readySince !== null)
    .sort((a, b) => priorityOf(b) - priorityOf(a));
}

function giveWay(state: ReplicaState, out: Outbox): void {
  const { options, now } = state;
  const keptUp = (peer: Peer): number => now - (peer.readySince ?? now);
  const isDue = (peer: Peer): boolean => keptUp(peer) >= doubledWait(Math.max(options.stableMs, options.suspectMs), peer.losses);
  const successor = readyVoters(state).find((peer) => priorityOf(peer) > ownPriority(state) && isDue(peer) && mayMoveTo(state, peer));
  if (successor === undefined) {
    return;
  }
  const { address } = successor;
  const text = `Handing over to ${address}: its coordinator_priority is ${priorityOf(successor)}, this server's is ${ownPriority(state)}, and it has kept up for ${Math.round(keptUp(successor) / micros(1000))} s.`;
  out.push({ kind: "notice", level: "info", code: "priority", text });
  noteHolder(state, address); // if it never takes office, that is a loss too
  beginHandover(state, out, { successor: address, asked: false });
}

/** Whether the office may move to this voter now, although nobody has asked for that. */
export function mayTakeOver(state: ReplicaState, peer: Peer): boolean {
  return isFit(state, peer) && mayMoveTo(state, peer);
}

function mayMoveTo(state: ReplicaState, peer: Peer): boolean {
  const { coordinator, membership } = state;
  const isCalm = coordinator?.handover === null && !coordinator.isClosed && membership.requests.length === 0 && isSettled(state);
  return isCalm && !isPaused(state) && reachesAll(state, peer);
}

/** A member that serves clients under us must not be cut off from its next coordinator. */
function reachesAll(state: ReplicaState, successor: Peer): boolean {
  return [...state.peers.values()].every(
    (peer) =>
      peer === successor || !isCaughtUp(state, peer) || (peer.hears.includes(successor.replica) && successor.hears.includes(peer.replica)),
  );
}

function isPaused(state: ReplicaState): boolean {
  const pauses = (peer: Peer): boolean => priorityOf(peer) > 0 && peer.claim?.isPaused === true && isLive(state, peer);
  return state.now < state.preference.pausedUntil || [...state.peers.values()].some(pauses);
}
