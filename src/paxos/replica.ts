/**
 * One replica of the protocol as a pure function: `step(state, event)` returns the effects to run, in order. No clock, no I/O, no
 * randomness but the generator in the state. First the event is handled (handle.ts, receive.ts), then come the consequences of what it
 * changed, then the state is checked. `safety/` holds the rules of Paxos and calls nothing of `liveness/` and `membership/`.
 */
import { assert } from "../base/assert.ts";
import { handle } from "./handle.ts";
import { catchUpAsCandidate } from "./liveness/catch-up.ts";
import { expectPromises, nominationDue, scheduleRetry } from "./liveness/election.ts";
import { followedCoordinator } from "./liveness/grant.ts";
import { passBallotOn } from "./liveness/handover.ts";
import { followProposals, leaveOffice, owesInform, takeOffice } from "./liveness/office.ts";
import { redispatchReads, releaseReads, roundDue } from "./liveness/read-index.ts";
import { resendDue } from "./liveness/resend.ts";
import { restartWatching } from "./membership/autopilot.ts";
import { returnChanges } from "./membership/change-requests.ts";
import { checkForgottenJoin } from "./membership/forgotten-join.ts";
import { noteConfiguration } from "./membership/reconfiguration.ts";
import { beginSettling } from "./membership/settling.ts";
import { onReceive } from "./receive.ts";
import { concludePhase1 } from "./safety/candidate.ts";
import { followInform, followOwnDisk } from "./safety/learner.ts";
import { advanceClock } from "./safety/patience.ts";
import { hasIdentity } from "./safety/peers.ts";
import { newestSynced } from "./safety/proposer.ts";
import { isQuarantined } from "./safety/quarantine.ts";
import { decideAccepted } from "./safety/tally.ts";
import { equalBallots } from "./terms/ballot.ts";
import type { Effect, Event } from "./terms/effect.ts";
import { type Outbox, persist } from "./terms/outbox.ts";
import { durableDecided } from "./terms/record.ts";
import { type Facts, NOT_DUE, type ReplicaState } from "./terms/state.ts";

export { isKnownPeer } from "./admission.ts";
export { PARTS_AHEAD_MAX } from "./liveness/catch-up-source.ts";
export { CHECKPOINT_SLOTS } from "./liveness/checkpoint.ts";
export { followedCoordinator } from "./liveness/grant.ts";
export { owesInform } from "./liveness/office.ts";
export { mayTakeOver } from "./liveness/priority.ts";
export { ofBestQuorum } from "./liveness/quorum-link.ts";
export { isAtRest } from "./liveness/rest.ts";
export { paysToSyncFirst } from "./liveness/sync-first.ts";
export { nextTieBreak } from "./membership/change-requests.ts";
export { isRising } from "./membership/rising.ts";
export { isNeeded, strandsObservers } from "./membership/stopping.ts";
export { peersAtLevel } from "./membership/upgrade.ts";
export { bytesFrom, configurationAt, hasSkippedSnapshot, snapshotBase } from "./safety/log.ts";
export { LONG_STALL_MS } from "./safety/patience.ts";
export { currentLevel, hasIdentity, otherVoters, policyOf, votes } from "./safety/peers.ts";
export { canPropose } from "./safety/proposer.ts";
export { longestDelay, ownDisk, unsyncedFor } from "./safety/suspicion.ts";
export { headerOf, isNamed } from "./terms/outbox.ts";
export { createReplica, type ReplicaOptions, type ReplicaState } from "./terms/state.ts";
export { fullDisksSentence } from "./views/disks.ts";
export { isMemoryKnown, smallestMemory } from "./views/memory.ts";
export { riskSentence } from "./views/risk.ts";
export { awaitsVote, isListedAt, unconnectedVoters } from "./views/standing.ts";
export { blockedSentence, type ReplicaStatus, statusOf, strandedSentence } from "./views/status.ts";

/** Advances the replica by one event. `event.now` never goes back. Throws AssertionFailure where an invariant does not hold. */
export function step(state: ReplicaState, event: Event): readonly Effect[] {
  const out: Outbox = [];
  if (isQuarantined(state)) {
    return out; // its data cannot be trusted (PROTOCOL §6)
  }
  assert(event.now >= state.now + state.stalled, "time does not go back within one incarnation");
  assert(state.started === (event.kind !== "start"), "start is the first event, and comes once");
  advanceClock(state, event.now);
  const before = mark(state);
  if (event.kind !== "receive") {
    handle(state, out, event);
  } else if (!onReceive(state, out, event)) {
    return out; // a refused message has no effect (invariant 28); work that is due waits for the next event
  }
  checkForgottenJoin(state, out); // before anything more is decided
  if (isQuarantined(state)) {
    announceCoordination(state, out); // quarantined in this step: tell our own server, and nobody else
    return out;
  }
  conclude(state, out);
  follow(state, out, before);
  announceCoordination(state, out);
  keepHint(state, out);
  checkState(state);
  requestWake(state, out);
  return out;
}

export function isActiveCoordinator(state: ReplicaState): boolean {
  return state.coordinator !== null;
}

/** Safety: learns, completes phase 1 and decides, as far as the messages and syncs so far allow. */
function conclude(state: ReplicaState, out: Outbox): void {
  followOwnDisk(state, out);
  followInform(state, out);
  concludePhase1(state, out);
  decideAccepted(state, out);
}

/** The facts whose change has consequences. */
function mark({ decided, coordinator, candidate }: ReplicaState): Facts {
  return { decided, coordinator, candidate, newest: coordinator?.newest ?? null };
}

/** Liveness and membership: the consequences of the facts that this event changed. */
function follow(state: ReplicaState, out: Outbox, before: Facts): void {
  const hasDecided = state.decided !== before.decided;
  state.decidedAt = hasDecided ? state.now : state.decidedAt;
  noteConfiguration(state, out);
  if (state.coordinator !== null && state.coordinator !== before.coordinator) {
    restartWatching(state, before.candidate);
    beginSettling(state, out); // before any Ping could say that the newest entry is settled
    takeOffice(state, out);
  }
  followProposals(state, before);
  passBallotOn(state, out); // may end the ballot, so it must precede the check below
  if (before.coordinator !== null && state.coordinator !== before.coordinator) {
    leaveOffice(state, out, before.coordinator);
    returnChanges(state);
  }
  if (state.candidate !== null && state.candidate !== before.candidate) {
    expectPromises(state);
  } else if (before.candidate !== null && state.candidate === null && state.coordinator === null) {
    scheduleRetry(state);
  }
  catchUpAsCandidate(state, out, hasDecided);
  if (hasDecided || state.coordinator !== before.coordinator) {
    releaseReads(state, out);
  }
}

/** Keeps the decided slot on disk less than one window behind the one in memory (PROTOCOL §1.4, step 2). */
function keepHint(state: ReplicaState, out: Outbox): void {
  if (state.decided - durableDecided(state.durable) >= state.options.windowSlots) {
    persist(state, out, [{ kind: "decided", slot: state.decided }], []);
  }
}

/** Tells the server layer whenever the coordinator changes. */
function announceCoordination(state: ReplicaState, out: Outbox): void {
  const followed = followedCoordinator(state);
  const active = state.coordinator !== null;
  const { announced } = state;
  const ballot = followed?.ballot ?? state.durable.promised;
  const address = followed?.address ?? null;
  if (announced.coordinator === address && announced.active === active && (address === null || equalBallots(announced.ballot, ballot))) {
    return;
  }
  state.announced = { coordinator: address, ballot, active };
  out.push({ kind: "coordination", coordinator: address, ballot, active });
  redispatchReads(state, out);
}

/**
 * Requests a tick for the earliest deadline. An earlier request usually stands, because under load one needless tick is cheaper than moving
 * the timer for each batch. After a synced Propose there is little load, and that tick would come for every write.
 */
function requestWake(state: ReplicaState, out: Outbox): void {
  // An Inform that watchers wait for leaves at the end of this turn, and needs no timer.
  const informDue = state.coordinator === null || owesInform(state) ? NOT_DUE : state.coordinator.informDue;
  let due = Math.min(resendDue(state), roundDue(state), informDue, state.election.preVote?.deadline ?? NOT_DUE);
  if (hasIdentity(state) && state.coordinator === null && state.candidate === null) {
    const nomination = nominationDue(state);
    // A later one is asked for at the tick of our next Ping. By then the coordinator has usually put it off again.
    if (nomination > state.now && nomination <= state.nextPingAt) {
      due = Math.min(due, nomination);
    }
  }
  if (due < state.wakeAt || (due > state.wakeAt && newestSynced(state) !== null)) {
    state.wakeAt = Math.max(due, state.now);
    out.push({ kind: "wake", at: state.wakeAt + state.stalled });
  }
}

/** Invariants that hold between any two steps, whatever happened (PROTOCOL §7.1). */
function checkState(state: ReplicaState): void {
  const { durable, coordinator } = state;
  assert(durable.trimmed <= state.decided, "invariant 12: the trim point lies in the decided prefix");
  assert(durable.trimmed <= (durable.snapshot?.index ?? 0), "invariant 12: nothing is trimmed beyond the durable snapshot");
  assert(durable.hint <= state.decided || durable.accepted.has(durable.hint) || durable.replica === 0, "a hint above D is accepted here");
  assert(coordinator === null || equalBallots(coordinator.ballot, durable.promised), "a coordinator's own promise is its ballot");
  assert(coordinator === null || state.candidate === null, "phase 1 is over once phase 2 begins");
  assert(state.reads.current === null || coordinator !== null, "only a coordinator runs read rounds");
}
