/**
 * The coordinator's duties besides proposing and counting (PROTOCOL §1.5, §1.6). It announces its new ballot and its decisions, and gives
 * way when another voter can do better. A wrong guess here costs an election, never agreement.
 */
import { nextInt } from "../../base/prng.ts";
import { watchedOf } from "../membership/autopilot.ts";
import { patienceWith, patienceWithBatches } from "../safety/patience.ts";
import { hasQuorum, isCounted, otherVoters, peerOf, quorumWithMe } from "../safety/peers.ts";
import { newestSynced, stepDown } from "../safety/proposer.ts";
import { isDiskOk, isHeard, isLive, longestDelay, supportedAt, supports, unsyncedFor } from "../safety/suspicion.ts";
import { isVoter } from "../terms/configuration.ts";
import type { Micros, ReplicaId } from "../terms/ids.ts";
import type { Outbox } from "../terms/outbox.ts";
import { type Coordinator, type Facts, micros, NOT_DUE, type Peer, type ReplicaState } from "../terms/state.ts";
import { letOthersTry, RETRY_GONE_MS_END, waitAtLeast } from "./election.ts";
import { endOwnGrant } from "./grant.ts";
import { beginHandover, hasSuccessor } from "./handover.ts";
import { sendInform, sendPing } from "./ping.ts";
import { returnReads } from "./read-index.ts";
import { expectAcceptances, forgetResends, settleResend } from "./resend.ts";

/** The coordinator steps down if its oldest proposal is stuck for at least this long, ms. */
const STUCK_MS = 2000;

/** A disk does better than ours only if it is this many times faster, so that equally slow disks do not pass the office around. */
const FASTER_BY = 4;
/** A peer's disk counts as slow for this long after it has stalled, ms. */
const STALL_MEMORY_MS = 30_000;

/** Every server notices within this time that its disk is full (SPACE_POLL_MS, and a tick), ms. */
const SPACE_NOTICED_MS = 600;

/** The support of a voter that is still heard lasts this many grants. Under overload its Pongs wait behind batches. */
const LATE_GRANTS = 3;

/** How long an Inform waits for a Propose or Ping to carry it, ms. Under write load one always comes. */
const INFORM_PATIENCE_MS = 1;
/** The same where the followers decide by themselves. Only one whose disk is late needs that Inform. */
const LATE_INFORM_PATIENCE_MS = 5;

/** This replica begins to coordinate: answers owed to an earlier ballot are forgotten, and everybody hears of the new one. */
export function takeOffice(state: ReplicaState, out: Outbox): void {
  state.election.attempts = 0;
  state.election.preVote = null;
  for (const peer of state.peers.values()) {
    peer.okSentAt = state.now;
    peer.owesSince = null;
  }
  forgetResends(state);
  sendPing(state, out, false);
}

/** This replica stops coordinating: our own reads wait for the next coordinator, and other servers ask it by themselves. */
export function leaveOffice(state: ReplicaState, out: Outbox, { handover }: Coordinator): void {
  endOwnGrant(state);
  returnReads(state);
  if (handover?.asked === true) {
    out.push({ kind: "handoverDone", successor: null });
  }
  // Wait only briefly: a stray higher promise or a briefly lost quorum should not cost a full election timeout.
  waitAtLeast(state, micros(nextInt(state.prng, 0, RETRY_GONE_MS_END)));
}

/** After a step: starts the resend timers for new proposals, and schedules an Inform for new decisions. */
export function followProposals(state: ReplicaState, before: Facts): void {
  const { coordinator } = state;
  if (coordinator === null) {
    return;
  }
  if (coordinator === before.coordinator && state.decided !== before.decided) {
    coordinator.lastProgress = state.now;
    const patienceMs = state.decided > coordinator.syncedLast ? INFORM_PATIENCE_MS : LATE_INFORM_PATIENCE_MS;
    coordinator.informDue = Math.min(coordinator.informDue, state.now + micros(patienceMs));
    for (const peer of otherVoters(state)) {
      settleResend(state, peer);
    }
  }
  if (coordinator.newest !== null && coordinator.newest !== before.newest) {
    coordinator.informDue = NOT_DUE; // the Propose carried the Inform
    expectAcceptances(state);
  }
  if (isDecidedByAll(state, coordinator)) {
    coordinator.informDue = NOT_DUE;
  }
}

/** Whether the newest proposal was a synced Propose, and every voter has answered it. */
function isDecidedByAll(state: ReplicaState, { configuration }: Coordinator): boolean {
  const newest = newestSynced(state);
  return newest?.slot === state.decided && !newest.isResent && newest.acks.size === configuration.voters.length;
}

/** Whether a voter with watching clients has not been told the latest decision. Checked at the end of each turn of the event loop. */
export function owesInform({ coordinator, decided, peers }: ReplicaState): boolean {
  if (coordinator !== null && coordinator.informDue !== NOT_DUE && decided > coordinator.syncedLast) {
    for (const peer of peers.values()) {
      if (peer.isEager && isVoter(coordinator.configuration, peer.replica)) {
        return true;
      }
    }
  }
  return false;
}

/** Sends the pending Inform at once if a voter has watching clients. */
export function informEager(state: ReplicaState, out: Outbox): void {
  if (owesInform(state)) {
    sendInform(state, out);
  }
}

/** Steps down without a quorum, and gives way if another can do better (PROTOCOL §1.6). Sends an Inform that no other message carried. */
export function tickCoordinator(state: ReplicaState, out: Outbox): void {
  const { coordinator } = state;
  if (coordinator === null) {
    return;
  }
  if (!quorumWithMe(state, (peer) => supports(state, peer) || isMerelyLate(state, peer))) {
    stepDown(state, out, "no quorum of the voters answers");
  } else if (isStuck(state, coordinator) && abler(state, (peer) => peer.disk !== "stalled") !== undefined) {
    letOthersTry(state);
    stepDown(state, out, "the oldest proposal makes no progress although Pings pass");
  } else if (coordinator.handover === null) {
    relieveDisk(state, out);
  }
  if (state.coordinator !== null && state.now >= coordinator.informDue) {
    sendInform(state, out);
  }
}

function isMerelyLate(state: ReplicaState, peer: Peer): boolean {
  return isHeard(state, peer) && state.now - supportedAt(peer) <= LATE_GRANTS * patienceWith(state, peer, state.options.grantMs);
}

/** Hands over from a stalled disk to faster ones, and from a full disk to a quorum that has room. */
function relieveDisk(state: ReplicaState, out: Outbox): void {
  const own = watchedOf(state, state.durable.replica);
  own.unfitSince = state.spaceLow ? (own.unfitSince ?? state.now) : null;
  if (!isDiskOk(state)) {
    const limit = unsyncedFor(state) / FASTER_BY;
    const successor = abler(state, (peer) => peer.disk === "ok" && answerTime(state, peer) <= limit);
    if (successor !== undefined) {
      beginHandover(state, out, { successor: successor.address, asked: false });
    }
  } else if (own.unfitSince !== null && othersHaveRoom(state, own.unfitSince) && hasSuccessor(state)) {
    beginHandover(state, out, { successor: null, asked: false }); // without a successor it would only hold up reads, at every tick
  }
}

/**
 * Whether a quorum without us still had room well after our disk was full. Disks tend to fill together, and a successor that cannot log its
 * take-over renews no lease (PROTOCOL §5.3, L3).
 */
function othersHaveRoom(state: ReplicaState, fullSince: Micros): boolean {
  const hasRoom = (peer: Peer): boolean =>
    isHeard(state, peer) && peer.disk === "ok" && peer.okSentAt >= fullSince + micros(SPACE_NOTICED_MS);
  const roomy = otherVoters(state).filter(hasRoom);
  return hasQuorum(state, (voter) => roomy.some(({ replica }) => replica === voter));
}

/** The longest that the peer has lately taken to accept a batch. Its round trip counts too: an overloaded peer is no better than we are. */
function answerTime(state: ReplicaState, peer: Peer): Micros {
  const { now, options } = state;
  const stall = hasStalledLately(state, peer) ? micros(options.suspectMs) : 0;
  return Math.max(peer.diskTime, now - (peer.owesSince ?? now), peer.delay, stall);
}

export function hasStalledLately({ now }: ReplicaState, peer: Peer): boolean {
  return now - peer.diskStalledAt <= micros(STALL_MEMORY_MS);
}

function abler(state: ReplicaState, isDiskFit: (peer: Peer) => boolean): Peer | undefined {
  return otherVoters(state).find((peer) => isAbler(state, peer, isDiskFit));
}

/** Whether `rival` hears a quorum of voters that keep up and have fit disks. A voter that does not answer us is taken to be well. */
export function isAbler(state: ReplicaState, rival: Peer, isDiskFit: (peer: Peer) => boolean): boolean {
  const isAble = (peer: Peer): boolean => isCounted(state, peer) && peer.lag <= state.options.windowSlots && isDiskFit(peer);
  const isWell = (voter: ReplicaId): boolean => {
    const peer = peerOf(state, voter);
    return voter === state.durable.replica ? isDiskOk(state) : peer === undefined || !isLive(state, peer) || isAble(peer);
  };
  return (
    isLive(state, rival) &&
    isAble(rival) &&
    hasQuorum(state, (voter) => voter === rival.replica || (rival.hears.includes(voter) && isWell(voter)))
  );
}

/** The wait is longer than any voter's timeout, so that gentler remedies come first: deciding without that voter, or a handover. */
function isStuck(state: ReplicaState, { proposals, adopted, lastProgress }: Coordinator): boolean {
  const { suspectMs, pingMs } = state.options;
  const waited = state.now - lastProgress;
  return (
    proposals.size + adopted.length > 0 &&
    waited > micros(Math.max(STUCK_MS, suspectMs + pingMs)) &&
    waited > 2 * (longestDelay(state) + state.syncTime + micros(pingMs)) &&
    waited > patienceWithBatches(state)
  );
}
