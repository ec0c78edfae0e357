/**
 * The coordinator's duties beside proposing and counting: it pings everybody as soon as it has its ballot, tells what is decided, and
 * gives the ballot up when it makes no progress (PROTOCOL §1.5, §1.6). A wrong guess here costs an election, never agreement.
 */
import { nextInt } from "../../base/prng.js";
import { otherVoters, quorumWithMe } from "../safety/peers.js";
import { stepDown } from "../safety/proposer.js";
import { ownDisk, unsyncedFor } from "../safety/suspicion.js";
import { isVoter } from "../terms/configuration.js";
import type { Micros } from "../terms/ids.js";
import type { Outbox } from "../terms/outbox.js";
import { type Coordinator, type Facts, micros, NOT_DUE, type ReplicaState } from "../terms/state.js";
import { letOthersTry, RETRY_GONE_MS_END, waitAtLeast } from "./election.js";
import { endOwnGrant } from "./grant.js";
import { beginHandover, hasSuccessor } from "./handover.js";
import { sendInform, sendPing } from "./ping.js";
import { returnReads } from "./read-index.js";
import { expectAcceptances, forgetResends, settleResend } from "./resend.js";

/** Without progress of the oldest proposal for so long, or with a sync of our own outstanding for so long: step down. Milliseconds, at least. */
const STUCK_MS = 2000;

/** How long an Inform waits for a Propose or Ping to ride on, ms: with writes under way one always comes. */
const INFORM_PATIENCE_MS = 1;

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
  // A stray higher promise, or a quorum that was lost for a moment, costs round trips, not an election's wait.
  waitAtLeast(state, micros(nextInt(state.prng, 0, RETRY_GONE_MS_END)));
}

/** After a step: the voters owe an answer to what was proposed in it, and hear soon of what was decided. */
export function followProposals(state: ReplicaState, before: Facts): void {
  const { coordinator } = state;
  if (coordinator === null) {
    return;
  }
  if (coordinator === before.coordinator && state.decided !== before.decided) {
    coordinator.lastProgress = state.now;
    coordinator.informDue = Math.min(coordinator.informDue, state.now + micros(INFORM_PATIENCE_MS));
    for (const peer of otherVoters(state)) {
      settleResend(state, peer);
    }
  }
  if (coordinator.newest !== null && coordinator.newest !== before.newest) {
    coordinator.informDue = NOT_DUE; // the Propose said what is decided
    expectAcceptances(state);
  }
}

/** Whether a voter whose clients watch has yet to hear of what is decided. Asked at the end of each turn of the event loop. */
export function owesInform({ coordinator, peers }: ReplicaState): boolean {
  if (coordinator !== null && coordinator.informDue !== NOT_DUE) {
    for (const peer of peers.values()) {
      if (peer.isEager && isVoter(coordinator.configuration, peer.replica)) {
        return true;
      }
    }
  }
  return false;
}

/** Sends the Inform that would wait for a Propose, if anybody wants it now. */
export function informEager(state: ReplicaState, out: Outbox): void {
  if (owesInform(state)) {
    sendInform(state, out);
  }
}

/** Steps down after a lost quorum, a stuck proposal or a hung disk (PROTOCOL §1.6). Sends an Inform that found nothing to ride on. */
export function tickCoordinator(state: ReplicaState, out: Outbox): void {
  const { coordinator, options } = state;
  if (coordinator === null) {
    return;
  }
  const isOpen = coordinator.proposals.size + coordinator.adopted.length > 0;
  const isHampered = ownDisk(state) !== "ok";
  const oldestAnswer = state.now - micros(options.grantMs + options.pingMs);
  if (!quorumWithMe(state, (peer) => peer.okSentAt >= oldestAnswer)) {
    stepDown(state, out, "no quorum of the voters answers");
  } else if (isOpen && state.now - coordinator.lastProgress > stuckAfter(state)) {
    letOthersTry(state);
    stepDown(state, out, "the oldest proposal makes no progress although Pings pass");
  } else if (unsyncedFor(state) > stuckAfter(state)) {
    letOthersTry(state);
    stepDown(state, out, "this server's disk does not answer");
  } else if (isHampered && coordinator.handover === null && quorumWithMe(state, (peer) => peer.disk === "ok") && hasSuccessor(state)) {
    beginHandover(state, out, { successor: null, asked: false }); // without a successor it would only hold up reads, at every tick
  }
  if (state.coordinator !== null && state.now >= coordinator.informDue) {
    sendInform(state, out);
  }
}

/** A voter that does not answer counts as unresponsive first, which lets the tie-break half decide; a hung disk leads to a handover first. */
function stuckAfter({ options }: ReplicaState): Micros {
  return micros(Math.max(STUCK_MS, options.suspectMs + options.pingMs));
}
