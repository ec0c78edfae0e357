/**
 * A grant is an acceptor's commitment to refuse other candidates for a while, so that a working coordinator is not deposed (PROTOCOL §2.2).
 * Safety never depends on grants. Only a Propose, Inform or Ping of an active coordinator creates or renews one (invariant 38).
 */
import { assert } from "../../base/assert.ts";
import { nextInt } from "../../base/prng.ts";
import { currentConfiguration } from "../safety/log.ts";
import { patienceWith } from "../safety/patience.ts";
import { hasQuorum, isCounted, otherVoters, peerOf, sameCluster } from "../safety/peers.ts";
import { isDiskOk, isLive } from "../safety/suspicion.ts";
import { type Ballot, compareBallots } from "../terms/ballot.ts";
import type { Address, Micros, ReplicaId } from "../terms/ids.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";

/** Bounds of the wait beyond the grant before nominating against a silent coordinator, ms. */
const SILENT_WAIT_MS = { from: 50, end: 350 } as const;
/** When the coordinator is gone, the remaining voters spread their first attempts over this span, ms. */
const RANKED_SPAN_MS = 50;
/** A grant may always grow to this multiple of grantMs: a busy coordinator is a little late, and its successor would be as busy. */
const BUSY_FACTOR = 1.5;

/**
 * The grant in force, which may be to this replica itself. One that has run out binds nothing: its owner may have coordinated an older
 * configuration, under a higher ballot than that of the working coordinator.
 */
export function currentGrant(state: ReplicaState): NonNullable<ReplicaState["grant"]> | null {
  const { grant } = state;
  return grant !== null && grant.until > state.now ? grant : null;
}

/** The coordinator that this replica follows: itself, or the holder of its grant. */
export function followedCoordinator(
  state: ReplicaState,
): { readonly replica: ReplicaId; readonly address: Address; readonly ballot: Ballot } | null {
  if (state.coordinator !== null) {
    return { replica: state.durable.replica, address: state.options.address, ballot: state.coordinator.ballot };
  }
  const grant = currentGrant(state);
  if (grant === null || grant.owner === state.durable.replica) {
    return null;
  }
  const peer = peerOf(state, grant.owner);
  return peer === undefined ? null : { replica: grant.owner, address: peer.address, ballot: grant.ballot };
}

/** Gives or renews the grant to the coordinator of `ballot`, after its heartbeat. The ballot must not be below our promise. */
export function renewGrant(state: ReplicaState, ballot: Ballot): void {
  assert(compareBallots(ballot, state.durable.promised) >= 0, "no grant for a ballot below our promise");
  const held = currentGrant(state);
  if (held !== null && compareBallots(ballot, held.ballot) < 0) {
    return;
  }
  const until = state.now + grantTime(state, ballot.replica);
  state.grant = { owner: ballot.replica, ballot, until };
  if (ballot.replica !== state.durable.replica) {
    const { election } = state;
    election.attempts = 0;
    election.coordinatorGone = false;
    election.preVote = null;
    election.rival = null;
    election.waitUntil = until + micros(nextInt(state.prng, SILENT_WAIT_MS.from, SILENT_WAIT_MS.end));
  }
}

/** A grant grows with its owner's delay, but not beyond what the quickest quorum without the owner would need (PROTOCOL §2.4). */
function grantTime(state: ReplicaState, owner: ReplicaId): Micros {
  const { grantMs, windowSlots } = state.options;
  const patience = patienceWith(state, peerOf(state, owner), grantMs);
  const busy = Math.floor(BUSY_FACTOR * micros(grantMs));
  if (patience <= busy) {
    return patience;
  }
  const able = otherVoters(state)
    .filter((peer) => peer.replica !== owner && isCounted(state, peer) && isLive(state, peer))
    .filter((peer) => peer.disk === "ok" && peer.lag <= windowSlots)
    .map((peer) => ({ voter: peer.replica, needs: patienceWith(state, peer, grantMs) }));
  if (isDiskOk(state)) {
    able.push({ voter: state.durable.replica, needs: busy });
  }
  const isEnough = (time: Micros): boolean =>
    hasQuorum(state, (replica) => able.some(({ voter, needs }) => voter === replica && needs <= time));
  return Math.max(busy, Math.min(patience, ...able.map(({ needs }) => needs).filter(isEnough)));
}

/** The coordinator's process is gone: its grant ends at once, and the remaining voters try in turn (PROTOCOL §2.2). */
export function voidGrantOfGone(state: ReplicaState, peer: Peer): void {
  const { grant, election } = state;
  // A server of another lineage may have the coordinator's id. A late message from before a recovery says nothing about the coordinator.
  if (grant === null || grant.owner !== peer.replica || peer.replica === state.durable.replica || !sameCluster(state, peer)) {
    return;
  }
  grant.until = Math.min(grant.until, state.now);
  election.coordinatorGone = true;
  election.waitUntil = state.now + rankedDelay(state, peer.replica);
}

/** Ends the grant to ourselves when our ballot is retired. */
export function endOwnGrant(state: ReplicaState): void {
  if (state.grant?.owner === state.durable.replica) {
    state.grant = null;
  }
}

/** Divides RANKED_SPAN_MS among the voters except `gone`, in id order. Returns a random delay within our own share, in microseconds. */
export function rankedDelay(state: ReplicaState, gone: ReplicaId | null): number {
  const left = currentConfiguration(state).voters.filter((voter) => voter !== gone);
  const rank = left.indexOf(state.durable.replica);
  if (rank < 0 || left.length === 0) {
    return micros(RANKED_SPAN_MS);
  }
  const share = Math.floor(micros(RANKED_SPAN_MS) / left.length);
  return rank * share + nextInt(state.prng, 0, share);
}
