/**
 * Adjusts the voters automatically, at the coordinator (PROTOCOL §4.1, §4.2). An electable observer votes once it has caught up. Under
 * `shrinking`, a voter that is unfit, or unheard by a whole quorum, for removeAfterMs becomes an observer. Operators' requests go first.
 *
 * Each change is decided through the log, so a wrong guess costs a needless change, never agreement.
 */
import { present } from "../../base/assert.ts";
import { canShrink } from "../../base/shrinking.ts";
import { beginHandover, hasSuccessor } from "../liveness/handover.ts";
import { currentConfiguration } from "../safety/log.ts";
import { isCounted, otherVoters, peerOf, policyOf } from "../safety/peers.ts";
import { propose } from "../safety/proposer.ts";
import { isHeard, isLive, supports } from "../safety/suspicion.ts";
import { configurationBatch } from "../terms/batch.ts";
import { isVoter, type RosterEntry, rosterEntry } from "../terms/configuration.ts";
import { type Micros, type ReplicaId, SLOT_ZERO } from "../terms/ids.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import { type Candidate, micros, type Peer, type ReplicaState, type Watched } from "../terms/state.ts";
import { applyChange } from "./change.ts";
import { pumpChanges } from "./change-requests.ts";
import { hasLiveQuorum, isCaughtUp, isUnfit, mayChange } from "./fitness.ts";
import { withLabels } from "./labels.ts";
import { concludeSettling, newestEntrySlot } from "./settling.ts";
import { changeForStop, isNeeded } from "./stopping.ts";

/** The wait before a vote is given back doubles with each time it was lost, up to this, ms. */
export const STABLE_MS_MAX = 300_000;
const STABLE_DOUBLINGS_MAX = 16;

export function watchedOf({ membership }: ReplicaState, replica: ReplicaId): Watched {
  return membership.watched.getOrInsertComputed(replica, () => ({
    absentSince: null,
    unfitSince: null,
    unfitDecided: SLOT_ZERO,
    fitSince: null,
  }));
}

/** A new coordinator discards its observations. One that only moved to a new ballot of its own keeps them. */
export function restartWatching({ durable, membership }: ReplicaState, candidate: Candidate | null): void {
  if (candidate?.handoverOf?.replica !== durable.replica) {
    membership.watched.clear();
  }
}

export function tickAutopilot(state: ReplicaState, out: Outbox): void {
  if (state.coordinator === null) {
    return;
  }
  concludeSettling(state); // our own sync or a newly unresponsive voter may have settled the last change
  watchVoters(state);
  watchObservers(state);
  pumpChanges(state, out);
  const { removeAfterMs } = state.options;
  if (!mayChange(state)) {
    return;
  }
  if (policyOf(state) === "majority") {
    readmitOne(state, out);
  } else if (state.stoppingSince !== null) {
    // It may have been elected after its stop began, or have had no successor until now.
    if (!changeVotersForStop(state, out) && isNeeded(state) && hasSuccessor(state)) {
      beginHandover(state, out, { successor: null, asked: false });
    }
  } else if (removeAfterMs > 0 && !changeVotersForStop(state, out)) {
    if (state.now - state.membership.changedAt >= micros(removeAfterMs / 2) && !suspendOne(state, out)) {
      readmitOne(state, out);
    }
  }
}

function changeVotersForStop(state: ReplicaState, out: Outbox): boolean {
  const wanted = changeForStop(state);
  if (wanted === null) {
    return false;
  }
  const address = rosterEntry(currentConfiguration(state), wanted.replica)?.address;
  const outcome = { promote: "votes", suspend: "lost its vote", moveTieBreak: "breaks ties" }[wanted.kind];
  return change(state, out, wanted, `${address} ${outcome}, because a stop would end the quorum`);
}

/** The other voters that answered this coordinator's ballot lately. */
function ackQuorum(state: ReplicaState): Peer[] {
  return otherVoters(state).filter((peer) => isCounted(state, peer) && supports(state, peer));
}

function watchVoters(state: ReplicaState): void {
  const witnesses = ackQuorum(state);
  for (const voter of currentConfiguration(state).voters) {
    if (voter === state.durable.replica) {
      continue;
    }
    const peer = peerOf(state, voter);
    const watched = watchedOf(state, voter);
    watched.fitSince = null;
    // A voter that others hear is only cut off from us, and may still be needed for a quorum. A voter whose disk was replaced is heard by
    // nobody.
    const isHeardHere = peer !== undefined && isCounted(state, peer) && isHeard(state, peer);
    const isAbsent = !isHeardHere && !witnesses.some((witness) => witness.replica !== voter && witness.hears.includes(voter));
    watched.absentSince = isAbsent ? (watched.absentSince ?? state.now) : null;
    const isUnfitHere = isHeardHere && isLive(state, peer) && isUnfit(state, peer);
    watched.unfitSince = isUnfitHere ? unfitSince(state, peer, watched) : null;
  }
}

/**
 * Since when the voter has been unfit. The time restarts whenever its decided slot advances, because a slow voter is not stuck.
 * That does not apply if its disk is not working, since it then stores nothing that it learns.
 */
function unfitSince(state: ReplicaState, peer: Peer, watched: Watched): Micros {
  const goesOn = peer.disk !== "ok" || peer.decided === watched.unfitDecided;
  const since = watched.unfitSince !== null && goesOn ? watched.unfitSince : state.now;
  watched.unfitDecided = peer.decided;
  return since;
}

function watchObservers(state: ReplicaState): void {
  const configuration = currentConfiguration(state);
  for (const entry of configuration.roster) {
    if (!isVoter(configuration, entry.replica)) {
      const peer = peerOf(state, entry.replica);
      const watched = watchedOf(state, entry.replica);
      watched.absentSince = null;
      watched.unfitSince = null;
      watched.fitSince = peer?.stoppingSince === null && isCaughtUp(state, peer) ? (watched.fitSince ?? state.now) : null;
    }
  }
  for (const replica of state.membership.watched.keys()) {
    if (rosterEntry(configuration, replica) === undefined) {
      state.membership.watched.delete(replica);
    }
  }
}

function suspendOne(state: ReplicaState, out: Outbox): boolean {
  const configuration = currentConfiguration(state);
  const limit = state.now - micros(state.options.removeAfterMs);
  if (!canShrink(state.options, configuration.voters.length)) {
    return false;
  }
  let worst: RosterEntry | null = null;
  let worstSince = limit;
  for (const entry of configuration.roster) {
    const watched = isVoter(configuration, entry.replica) ? state.membership.watched.get(entry.replica) : undefined;
    const since = Math.min(watched?.absentSince ?? state.now, watched?.unfitSince ?? state.now);
    if (entry.replica !== state.durable.replica && since <= worstSince) {
      worst = entry;
      worstSince = since;
    }
  }
  return (
    worst !== null &&
    change(state, out, { kind: "suspend", replica: worst.replica }, `${worst.address} lost its vote until it is back and keeps up`)
  );
}

function readmitOne(state: ReplicaState, out: Outbox): boolean {
  const configuration = currentConfiguration(state);
  for (const entry of configuration.roster) {
    const fitSince = isVoter(configuration, entry.replica) ? null : state.membership.watched.get(entry.replica)?.fitSince;
    if (fitSince == null || !entry.electable) {
      continue;
    }
    if (isDueToVote(state, entry, fitSince) && change(state, out, { kind: "promote", replica: entry.replica }, `${entry.address} votes`)) {
      return true;
    }
  }
  return false;
}

/** Under `majority` a member serves no client until it votes, and cannot lose its vote, so it waits for nothing but its log. */
function isDueToVote(state: ReplicaState, entry: RosterEntry, fitSince: Micros): boolean {
  return policyOf(state) === "majority"
    ? (peerOf(state, entry.replica)?.decided ?? 0) >= Math.max(1, newestEntrySlot(state))
    : state.now - fitSince >= stableTime(state, entry);
}

/** How long this observer must keep up before it votes again. */
function stableTime({ membership, options }: ReplicaState, { replica }: RosterEntry): Micros {
  const times = membership.flaps.get(replica)?.times ?? 1;
  return doubledWait(options.stableMs, times - 1);
}

export function doubledWait(firstMs: number, doublings: number): Micros {
  return micros(Math.min(firstMs * 2 ** Math.min(doublings, STABLE_DOUBLINGS_MAX), Math.max(STABLE_MS_MAX, firstMs)));
}

function change(state: ReplicaState, out: Outbox, wanted: Parameters<typeof applyChange>[1], text: string): boolean {
  const result = applyChange(currentConfiguration(state), wanted, state.durable.replica);
  if (result.kind !== "next" || !hasLiveQuorum(state, result.configuration)) {
    return false;
  }
  const { round } = present(state.coordinator, "only a coordinator changes the configuration").ballot;
  notice(state, out, "info", "autopilot", `Configuration ${result.configuration.epoch} of round ${round} is proposed: ${text}.`);
  propose(state, out, configurationBatch(withLabels(state, result.configuration)));
  return true;
}
