/**
 * Election by self-nomination (PROTOCOL §2.2): which replicas may stand, and how long they wait between attempts. A pre-vote keeps a
 * returning or half-connected server from disturbing a working coordinator. A wrong decision here costs time, never agreement.
 */
import { nextInt } from "../../base/prng.ts";
import { nack, onPrepare } from "../safety/acceptor.ts";
import { hasRoundLeft, startCandidacy } from "../safety/candidate.ts";
import { awaitsSnapshot, isLoading } from "../safety/log.ts";
import { patienceWithBatches, recentLongest } from "../safety/patience.ts";
import { awaitedJoiners, hasIdentity, hasQuorum, isFounded, otherVoters, votes } from "../safety/peers.ts";
import { isDiskOk, isHeard, longestDelay, ownDiskTime } from "../safety/suspicion.ts";
import { BALLOT_ZERO, compareBallots, equalBallots } from "../terms/ballot.ts";
import { type Micros, slot } from "../terms/ids.ts";
import type { Handover, Nack, Pong, Prepare, PromiseReply } from "../terms/message.ts";
import type { Outbox } from "../terms/outbox.ts";
import { micros, NEVER, type Peer, type ReplicaState } from "../terms/state.ts";
import { currentGrant, rankedDelay } from "./grant.ts";
import { sendPing } from "./ping.ts";
import { expectAnswer, forgetResends, settleResend } from "./resend.ts";

/** Wait after a failed attempt, ms, doubled with each further one up to RETRY_MS_MAX; from 0 when the coordinator is gone. */
const RETRY_MS = { from: 50, end: 350 } as const;
export const RETRY_GONE_MS_END = 50;
const RETRY_MS_MAX = 2000;
const RETRY_DOUBLINGS_MAX = 6;

/** An attempt fails if neither promises nor catch-up make progress for this long, ms, or for TRIPS round trips. */
const ATTEMPT_MS = 2000;
/** How many round trips an answer may take. */
const TRIPS = 4;
/** How many syncs and round trips another candidate is given: its own promise, which may wait behind one sync, and those of the voters. */
const RIVAL_STEPS = 3;
/** Servers that run have said Hello within this time, ms. */
const JOINERS_MS = 1000;

/**
 * A restarted replica waits two Pings plus its ranked delay, so that a coordinator can reach it first. A lone voter waits only for the
 * servers in its `join`, whose Hellos may show that its disk is an old copy (membership/forgotten-join.ts).
 */
export function scheduleFirstNomination(state: ReplicaState): void {
  if (!votes(state)) {
    return;
  }
  const aloneMs = awaitedJoiners(state).length > 0 ? JOINERS_MS : 0;
  const isAlone = otherVoters(state).length === 0;
  state.election.waitUntil = state.now + (isAlone ? micros(aloneMs) : micros(2 * state.options.pingMs) + rankedDelay(state, null));
}

/** Whether this replica may stand for election once its wait is over. */
function mayNominate(state: ReplicaState): boolean {
  if (!hasIdentity(state) || !votes(state) || !hasRoundLeft(state) || !isDiskOk(state) || awaitsSnapshot(state)) {
    return false;
  }
  const grant = currentGrant(state);
  return (grant === null || grant.owner === state.durable.replica) && isFounded(state);
}

export function tickElection(state: ReplicaState, out: Outbox): void {
  const { election, candidate } = state;
  if (state.coordinator !== null) {
    return;
  }
  if (candidate !== null) {
    const patience = Math.max(micros(ATTEMPT_MS), TRIPS * longestDelay(state));
    const waited = state.now - candidate.lastProgress;
    if (candidate.preparedAt !== null && waited > patience && waited > patienceWithBatches(state) && !isLoading(state)) {
      state.candidate = null;
    }
    return;
  }
  if (election.preVote !== null) {
    if (state.now >= election.preVote.deadline) {
      election.preVote = null;
      scheduleRetry(state);
    }
    return;
  }
  if (state.now >= nominationDue(state) && mayNominate(state)) {
    startPreVote(state, out);
  }
}

/** When this replica may stand. One that lags by more than the window, or is short of space, waits half a grant longer. */
export function nominationDue(state: ReplicaState): Micros {
  const due = Math.max(state.election.waitUntil, rivalDue(state));
  return due + (state.spaceLow || isLagging(state) ? micros(state.options.grantMs / 2) : 0);
}

/** Until when another candidate is left alone. It is measured by our own disk, so we interrupt only one that is slower than we would be. */
function rivalDue(state: ReplicaState): Micros {
  const { rival } = state.election;
  return rival !== null && isHeard(state, rival.peer) ? rival.since + RIVAL_STEPS * (ownDiskTime(state) + rival.peer.roundTrip) : NEVER;
}

/**
 * A Pong shows a promise as soon as it is made, while Prepare and Promise wait for the disk. So we learn that another replica stands,
 * and that a voter is syncing its promise to us, which counts as progress however long it takes.
 */
export function notePromised(state: ReplicaState, peer: Peer, { promised, disk }: Pong): void {
  const { candidate, election } = state;
  if (candidate !== null && disk === "stalled" && equalBallots(promised, candidate.ballot)) {
    candidate.lastProgress = state.now;
  }
  const known = election.rival?.ballot ?? state.grant?.ballot ?? BALLOT_ZERO;
  if (promised.replica === peer.replica && compareBallots(promised, known) > 0 && compareBallots(promised, state.durable.promised) >= 0) {
    election.rival = { peer, ballot: promised, since: state.now };
  }
}

function isLagging(state: ReplicaState): boolean {
  for (const peer of state.peers.values()) {
    if (peer.decided > state.decided + state.options.windowSlots) {
      return true;
    }
  }
  return false;
}

function startPreVote(state: ReplicaState, out: Outbox): void {
  const slowest = Math.max(0, ...otherVoters(state).map((peer) => (isHeard(state, peer) ? peer.roundTrip : 0)));
  const wait = Math.max(micros(2 * state.options.pingMs), TRIPS * slowest);
  const seq = sendPing(state, out, true);
  state.election.preVote = { seq, deadline: state.now + wait, willing: new Set([state.durable.replica]) };
  concludePreVote(state, out);
}

/** Counts a voter's reply to the pre-vote Ping. The voter is willing if no other coordinator holds its grant. */
export function onPreVotePong(state: ReplicaState, out: Outbox, peer: Peer, pong: Pong): void {
  const { preVote } = state.election;
  if (preVote === null || pong.seq !== preVote.seq) {
    return;
  }
  if (pong.granting === null || pong.granting.replica === state.durable.replica) {
    preVote.willing.add(peer.replica);
    concludePreVote(state, out);
  }
}

function concludePreVote(state: ReplicaState, out: Outbox): void {
  const { preVote } = state.election;
  if (preVote === null || !hasQuorum(state, (replica) => preVote.willing.has(replica))) {
    return;
  }
  state.election.preVote = null;
  if (mayNominate(state)) {
    startCandidacy(state, out, null);
  }
}

/** Starts the resend timers after this replica became a candidate: every voter owes it a Promise. */
export function expectPromises(state: ReplicaState): void {
  state.election.waitUntil = state.now;
  forgetResends(state);
  for (const peer of otherVoters(state)) {
    expectAnswer(state, peer);
  }
}

/** Passes a Prepare to the acceptor, unless another coordinator holds our grant and has not handed over to the sender (PROTOCOL §2.2). */
export function answerCandidate(state: ReplicaState, out: Outbox, peer: Peer, prepare: Prepare): void {
  const { ballot, handoverOf } = prepare;
  state.highestRound = Math.max(state.highestRound, ballot.round);
  const grant = currentGrant(state);
  const isOwed = grant !== null && grant.owner !== ballot.replica && !(handoverOf !== null && equalBallots(handoverOf, grant.ballot));
  if (isOwed && compareBallots(ballot, state.durable.promised) >= 0) {
    nack(state, out, peer, { ballot, reason: "granted", slot: prepare.from });
    return;
  }
  onPrepare(state, out, peer, prepare);
  if (equalBallots(state.durable.promised, ballot)) {
    state.election.preVote = null;
    waitAtLeast(state, retryDelay(state) + 2 * (state.syncTime + peer.roundTrip)); // give the candidate time to finish phase 1
  }
}

/** Counts each part of a Promise as progress, and postpones the resend. The Prepare is repeated until all parts have arrived. */
export function notePromise(state: ReplicaState, peer: Peer, { ballot, decided }: PromiseReply): void {
  const { candidate, now } = state;
  if (candidate === null || !equalBallots(ballot, candidate.ballot)) {
    return;
  }
  candidate.lastProgress = now;
  if (candidate.promises.get(peer.replica)?.complete == null) {
    peer.resendAt = Math.max(peer.resendAt, now + peer.resendWait);
    return;
  }
  candidate.refusedBy.delete(peer.replica);
  peer.diskTime = recentLongest(peer.diskTime, now - (candidate.preparedAt ?? now));
  peer.decided = slot(Math.max(peer.decided, decided));
  settleResend(state, peer);
}

/** A voter refused our Prepare because of a grant or its disk. The attempt ends when the remaining voters are not a quorum. */
export function onPrepareRefused(state: ReplicaState, peer: Peer, nack: Nack): void {
  const { candidate } = state;
  if (candidate === null || !equalBallots(nack.ballot, candidate.ballot)) {
    return;
  }
  candidate.refusedBy.add(peer.replica);
  if (!hasQuorum(state, (replica) => !candidate.refusedBy.has(replica))) {
    state.candidate = null;
  }
}

/** A pre-vote or an attempt failed: sets the time of the next one. */
export function scheduleRetry(state: ReplicaState): void {
  state.election.attempts++;
  waitAtLeast(state, retryDelay(state) + state.syncTime);
}

/** Postpones this replica's next candidacy until at least `wait` from now. */
export function waitAtLeast({ election, now }: ReplicaState, wait: Micros): void {
  election.waitUntil = Math.max(election.waitUntil, now + wait);
}

/** A coordinator that is stuck lets the grants to it run out before it stands again, so that another may try (PROTOCOL §1.6). */
export function letOthersTry(state: ReplicaState): void {
  waitAtLeast(state, micros(state.options.grantMs + RETRY_MS.end));
}

function retryDelay(state: ReplicaState): Micros {
  const { attempts, coordinatorGone } = state.election;
  const factor = 2 ** Math.min(Math.max(attempts - 1, 0), RETRY_DOUBLINGS_MAX);
  const drawn = coordinatorGone ? nextInt(state.prng, 0, RETRY_GONE_MS_END) : nextInt(state.prng, RETRY_MS.from, RETRY_MS.end);
  return micros(Math.min(drawn * factor, RETRY_MS_MAX));
}

/** The coordinator of `handover.ballot` retired it in our favour: no wait and no pre-vote. */
export function onHandover(state: ReplicaState, out: Outbox, handover: Handover): void {
  if (state.grant !== null && equalBallots(state.grant.ballot, handover.ballot)) {
    state.grant = null;
  }
  if (state.coordinator === null && state.candidate === null && mayNominate(state)) {
    state.election.preVote = null;
    startCandidacy(state, out, handover.ballot);
  }
}

/** An operator asks this replica to stand now. A grant to another coordinator still prevents it. */
export function onNominate(state: ReplicaState, out: Outbox): void {
  state.election.waitUntil = state.now;
  tickElection(state, out);
}
