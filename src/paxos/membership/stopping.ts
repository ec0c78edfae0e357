/**
 * Keeps a quorum through clean stops under `shrinking` (PROTOCOL §2.5). A stopping voter stays while the quorum needs it, and meanwhile the
 * autopilot changes the voters without its usual wait. Nothing here changes the state.
 */
import { canShrink } from "../../base/shrinking.ts";
import { QUIET_MS } from "../liveness/heartbeat.ts";
import { currentConfiguration } from "../safety/log.ts";
import { hasQuorum, isCounted, otherVoters, peerOf, policyOf, votes } from "../safety/peers.ts";
import { isHeard, isLive, isUnresponsive } from "../safety/suspicion.ts";
import { equalBallots } from "../terms/ballot.ts";
import { isVoter, type RosterEntry } from "../terms/configuration.ts";
import type { ReplicaId } from "../terms/ids.ts";
import type { MembershipChange } from "../terms/message.ts";
import { micros, NEVER, type Peer, type ReplicaState } from "../terms/state.ts";
import { isCaughtUp } from "./fitness.ts";
import { newestEntrySlot } from "./settling.ts";

/** Stops within this time count as one, so that a cluster that is stopped as a whole keeps its voters. */
const TOGETHER_MS = 500;

/** The voters: those that go on, those that are stopping and still answer, and those that are down or cannot accept. */
type Census = Readonly<Record<"staying" | "stopping" | "lost", readonly ReplicaId[]>>;

/** Whether the voters that go on need this stopping one, to become a quorum or to learn that they are one. */
export function isNeeded(state: ReplicaState): boolean {
  const staying = state.stoppingSince !== null ? censusOf(state)?.staying.filter((voter) => isConfirmed(state, voter)) : undefined;
  return staying !== undefined && (hasOpenChange(state) || !staying.some((voter) => canGoOn(state, voter, staying)));
}

/** Whether this stop leaves observers running without any voter. */
export function strandsObservers(state: ReplicaState): boolean {
  return state.stoppingSince !== null && standingsOf(state)?.staying.length === 0 && runningObservers(state).length > 0;
}

/** The voters of a change that is under way may need us, even if the present ones do not. */
function hasOpenChange({ durable: { accepted, promised }, decided }: ReplicaState): boolean {
  return [...accepted].some(
    ([slot, { ballot, batch }]) => slot > decided && batch.kind === "configuration" && equalBallots(ballot, promised),
  );
}

/** Whether this voter knows the newest configuration, and hears a quorum among `staying`. */
function canGoOn(state: ReplicaState, voter: ReplicaId, staying: readonly ReplicaId[]): boolean {
  const peer = peerOf(state, voter);
  const heard = staying.filter((other) => other === voter || peer?.hears.includes(other));
  return (peer?.decided ?? 0) >= newestEntrySlot(state) && isEnough(state, heard);
}

/**
 * A voter may have stopped or failed just as we stopped, so it counts once it has answered since. One that is cut off from us cannot
 * answer. It counts once the others have had the time to miss it too.
 */
function isConfirmed(state: ReplicaState, voter: ReplicaId): boolean {
  const peer = peerOf(state, voter);
  if (peer === undefined) {
    return false;
  }
  // The coordinator may have left out its Pings for longer than we did.
  const silentSince = Math.max(peer.lastHeard, peer.excusedAt + micros(QUIET_MS.coordinator));
  return hasAnsweredStop(state, peer) ? isHeard(state, peer) : state.now - silentSince > 2 * micros(state.options.suspectMs);
}

function hasAnsweredStop({ stoppingSince, stopPingSeq }: ReplicaState, peer: Peer): boolean {
  return stoppingSince !== null && peer.pongSeq >= stopPingSeq;
}

type StopChange = Extract<MembershipChange, { kind: "promote" | "suspend" | "moveTieBreak" }>;

/** At a coordinator: the next change by which the voters that go on become a quorum. Null if none is due. */
export function changeForStop(state: ReplicaState): StopChange | null {
  const newest = Math.max(...[state, ...otherVoters(state)].map(({ stoppingSince }) => stoppingSince ?? NEVER));
  const census = newest === NEVER || state.now - newest < micros(TOGETHER_MS) ? null : censusOf(state);
  if (census === null || isEnough(state, census.staying)) {
    return null;
  }
  if (!areEnoughVoters(state, census.staying.length)) {
    const heir = runningObservers(state).find((observer) => mayInherit(state, observer));
    if (heir === undefined) {
      return null;
    }
    // Beside a voter that is down, the new one would be needed for a quorum even before it has taken over.
    const lost = canShrink(state.options, currentConfiguration(state).voters.length) ? census.lost[0] : undefined;
    return lost === undefined ? { kind: "promote", replica: heir.replica } : { kind: "suspend", replica: lost };
  }
  if (state.stoppingSince !== null) {
    return null; // each change gives its proposer the tie-break, so the rest is left to a voter that goes on
  }
  // A stopping voter may have exited unnoticed, so the one that was heard last keeps its vote the longest.
  const heardAt = (voter: ReplicaId): number => peerOf(state, voter)?.lastHeard ?? 0;
  const [first, ...others] = [...census.lost, ...census.stopping.toSorted((a, b) => heardAt(a) - heardAt(b))];
  return first !== undefined && others.length >= census.staying.length
    ? { kind: "suspend", replica: first }
    : { kind: "moveTieBreak", replica: state.durable.replica };
}

/** A new member can keep up before it has its first snapshot, but it cannot coordinate then. */
function mayInherit(state: ReplicaState, { replica, electable }: RosterEntry): boolean {
  const peer = peerOf(state, replica);
  return electable && peer !== undefined && isCaughtUp(state, peer) && peer.decided >= Math.max(1, newestEntrySlot(state));
}

/** The observers that are heard, and are not stopping. */
function runningObservers(state: ReplicaState): readonly RosterEntry[] {
  const configuration = currentConfiguration(state);
  return configuration.roster.filter(({ replica }) => {
    const peer = isVoter(configuration, replica) ? undefined : peerOf(state, replica);
    return peer?.stoppingSince === null && isCounted(state, peer) && isHeard(state, peer);
  });
}

/** Whether this many that go on can be a quorum: with the tie-break they are one among twice as many voters. */
function areEnoughVoters({ options }: ReplicaState, staying: number): boolean {
  return canShrink(options, 2 * staying);
}

/** Null if no change can help. An electable observer that still catches up may be ready in time. */
function censusOf(state: ReplicaState): Census | null {
  const census = standingsOf(state);
  const heirs = census === null ? [] : runningObservers(state).filter(({ electable }) => electable);
  return census !== null && areEnoughVoters(state, census.staying.length + heirs.length) ? census : null;
}

/** Null if the settings forbid a change, or no quorum is left to decide one. */
function standingsOf(state: ReplicaState): Census | null {
  if (policyOf(state) === "majority" || state.options.removeAfterMs === 0 || !votes(state)) {
    return null;
  }
  const census: Record<keyof Census, ReplicaId[]> = { staying: [], stopping: [], lost: [] };
  for (const voter of currentConfiguration(state).voters) {
    census[standingOf(state, voter)].push(voter);
  }
  return isEnough(state, [...census.staying, ...census.stopping]) ? census : null;
}

function standingOf(state: ReplicaState, voter: ReplicaId): keyof Census {
  const peer = peerOf(state, voter);
  const isSilent = peer !== undefined && !isHeard(state, peer);
  const isStopping = (voter === state.durable.replica ? state : peer)?.stoppingSince != null;
  // A voter is only cut off from us if another that goes on hears it (PROTOCOL §4.1).
  const isWitness = (other: Peer): boolean => other.stoppingSince === null && isLive(state, other) && other.hears.includes(voter);
  // One that falls silent during our stop may only pause, and is worth the rest of the wait.
  const mayRun = isSilent && !isStopping && (otherVoters(state).some(isWitness) || (hasAnsweredStop(state, peer) && !peer.gone));
  return isUnresponsive(state, voter) && !mayRun ? "lost" : isStopping ? "stopping" : "staying";
}

function isEnough(state: ReplicaState, voters: readonly ReplicaId[]): boolean {
  return hasQuorum(state, (voter) => voters.includes(voter));
}
