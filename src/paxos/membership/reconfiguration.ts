/**
 * Reacts when a configuration entry takes effect on this replica. New peers are dialled, the entry is made durable and acknowledged, a
 * candidate turns to the new voters, and a removed replica leaves. It does nothing while the configuration is unchanged.
 */

import { scheduleFirstNomination } from "../liveness/election.ts";
import { askEverythingAgain, expectAnswer } from "../liveness/resend.ts";
import { currentConfiguration } from "../safety/log.ts";
import { hasIdentity, isKin, otherVoters, votes } from "../safety/peers.ts";
import { type Configuration, isVoter, rosterEntry } from "../terms/configuration.ts";
import { type Micros, UNASSIGNED } from "../terms/ids.ts";
import type { Header, Ping } from "../terms/message.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import { micros, NOT_DUE, type Peer, type ReplicaState } from "../terms/state.ts";
import { removalText } from "../views/explain.ts";
import { answerProposed } from "./change-requests.ts";
import { acknowledgeNewest, beginSettling, newestEntrySlot } from "./settling.ts";
import { admitRosterPeers, isRemoved } from "./strangers.ts";
import { answerNewServer } from "./welcome.ts";

/** How long a removed replica keeps running, so that replies in flight arrive, ms. */
const FAREWELL_MS = 2000;

export function noteConfiguration(state: ReplicaState, out: Outbox): void {
  const { membership } = state;
  if (!hasIdentity(state)) {
    return;
  }
  const before = membership.noted;
  const configuration = currentConfiguration(state);
  if (before?.epoch === configuration.epoch) {
    return;
  }
  membership.noted = configuration;
  admitRosterPeers(state, out);
  if (before === null) {
    return; // a start, or the founding: nothing changed
  }
  membership.changedAt = state.now;
  countFlaps(state, before, configuration);
  if (state.coordinator === null) {
    acknowledgeNewest(state, out);
  } else {
    beginSettling(state, out);
  }
  answerProposed(state, out, newestEntrySlot(state));
  welcomeNewServers(state, out);
  turnCandidate(state, out);
  if (state.election.waitUntil === NOT_DUE) {
    scheduleFirstNomination(state); // it became a voter before it heard of any coordinator
  }
  takeLeave(state, out, state.now);
}

/** Tells servers that asked to join that they are now listed. */
function welcomeNewServers(state: ReplicaState, out: Outbox): void {
  for (const peer of state.peers.values()) {
    if (
      peer.replica === UNASSIGNED &&
      peer.hello !== null &&
      currentConfiguration(state).roster.some((entry) => entry.diskId === peer.hello?.diskId)
    ) {
      answerNewServer(state, out, peer, peer.hello);
    }
  }
}

/** Counts how often each member lost its vote: the more often, the later it gets it back. A long time with a vote clears the count. */
function countFlaps({ membership, now }: ReplicaState, before: Configuration, after: Configuration): void {
  for (const voter of before.voters) {
    if (!isVoter(after, voter) && rosterEntry(after, voter) !== undefined) {
      const flap = membership.flaps.get(voter);
      const isOld = flap?.votesSince != null && now - flap.votesSince > micros(FLAP_FORGOTTEN_MS);
      membership.flaps.set(voter, { times: isOld ? 1 : (flap?.times ?? 0) + 1, votesSince: null });
    }
  }
  for (const [replica, flap] of membership.flaps) {
    if (rosterEntry(after, replica) === undefined) {
      membership.flaps.delete(replica);
    } else if (flap.votesSince === null && isVoter(after, replica)) {
      flap.votesSince = now;
    }
  }
}

/** A voter that keeps its vote for this long no longer counts as flapping, ms. */
export const FLAP_FORGOTTEN_MS = 300_000;

/** A candidate that learns of a new configuration needs a quorum of the new voters, so it sends them its Prepare. */
function turnCandidate(state: ReplicaState, out: Outbox): void {
  if (state.candidate === null) {
    return;
  }
  if (!votes(state)) {
    state.candidate = null;
    return;
  }
  for (const peer of otherVoters(state)) {
    expectAnswer(state, peer);
    askEverythingAgain(state, out, peer);
  }
}

/** Starts the departure of a removed replica. It stops later, once it has sent its replies and the others no longer need it. */
export function takeLeave(state: ReplicaState, out: Outbox, since: Micros): void {
  if (state.membership.removal === null && isRemoved(state)) {
    state.membership.removal = { since, isSettled: false };
    notice(state, out, "warn", "removed", removalText(state));
    out.push({ kind: "leaving" });
  }
}

/**
 * Notes that our removal is settled, which shows in a coordinator's Ping that asks for no SettleAck.
 * Until then the remaining voters may not know of the change. They may need our log to learn it, or our vote to decide it again.
 */
export function hearSettled(state: ReplicaState, peer: Peer, header: Header, { coordinator }: Ping): void {
  const { removal } = state.membership;
  if (removal !== null && isKin(state, peer) && coordinator !== null && coordinator.settling === null) {
    removal.isSettled ||= header.epoch >= currentConfiguration(state).epoch;
  }
}

/** Stops a removed server once its removal is settled and its last replies have had time to arrive. */
export function leaveWhenDue(state: ReplicaState, out: Outbox): void {
  const { removal } = state.membership;
  if (removal?.isSettled === true && state.now - removal.since >= micros(FAREWELL_MS)) {
    removal.since = NOT_DUE; // halt only once
    out.push({ kind: "halt", text: removalText(state) });
  }
}
