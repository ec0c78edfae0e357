/**
 * Linearizable reads that use no slot and no disk (PROTOCOL §3.1, §3.3). The coordinator notes its decided slot, then one round of Pings
 * confirms that no quorum had promised a higher ballot. Any server that has applied that slot may answer, and other servers ask the
 * coordinator for it. A read must never join a round that started before the read arrived.
 *
 * A follower may decide a synced Propose before the coordinator does. So a read waits for those too, unless every voter has said how far
 * it has decided.
 */
import { assert } from "../../base/assert.ts";
import { hasQuorum, isCounted, lifeOf, otherVoters, quorumWithMe } from "../safety/peers.ts";
import { isLive } from "../safety/suspicion.ts";
import { compareBallots, equalBallots } from "../terms/ballot.ts";
import { type Address, type Micros, type Slot, slot } from "../terms/ids.ts";
import type { Pong, ReadIndex, ReadIndexReply, SupportedRead } from "../terms/message.ts";
import { type Outbox, send } from "../terms/outbox.ts";
import { type Coordinator, micros, NOT_DUE, type Peer, type ReadRequest, type ReadRound, type ReplicaState } from "../terms/state.ts";
import { followedCoordinator } from "./grant.ts";
import { hasAnswered, pingSome, sendInform, sendPing } from "./ping.ts";
import { isPunctual } from "./sync-first.ts";

/** Rounds whose late Pongs may still answer their reads. */
const ROUNDS_MAX = 8;
/** Limit on other servers' reads that wait at the coordinator; those servers retry the rest. The server layer limits local reads. */
export const READS_MAX = 100_000;
/** A ReadIndex without an answer is asked again after this, ms. */
const ASK_AGAIN_MS = 100;
/** A round without its quorum stops holding up the next after max(this, 4 round trips), ms. */
const ROUND_MS_MIN = 20;
/** The same for a round that asks a bare quorum, ms. It asks only voters whose round trips take half of this at most. */
const BARE_ROUND_MS = 5;
/** So many rounds may begin in one round trip, if they are BARE_ROUND_MS apart: on short links more Pings would cost more than they save. */
const ROUNDS_A_TRIP = 6;

/** A read of this server. */
export function onRead(state: ReplicaState, out: Outbox, id: number): void {
  assert(!state.reads.local.has(id), "a read id is used once");
  state.reads.local.set(id, { index: null, isAnswered: false, askedAt: state.now, askedOf: null });
  askFor(state, out, id);
}

function askFor(state: ReplicaState, out: Outbox, id: number): void {
  if (state.coordinator !== null) {
    enqueue(state, { life: lifeOf(state), id, from: null, done: false });
    pumpReads(state, out);
    return;
  }
  const coordinator = followedCoordinator(state);
  const read = state.reads.local.get(id);
  if (coordinator !== null && read !== undefined) {
    read.askedAt = state.now;
    read.askedOf = coordinator.address;
    const { address, ballot } = coordinator;
    const life = lifeOf(state);
    const supports = compareBallots(state.durable.promised, ballot) <= 0;
    send(state, out, [address], supports ? { kind: "supportedRead", life, id, ballot } : { kind: "readIndex", life, id });
  }
}

function enqueue(state: ReplicaState, request: ReadRequest): void {
  if (request.from === null || state.reads.queue.length < READS_MAX) {
    state.reads.queue.push(request);
  }
}

/**
 * Queues a peer's read. It needs no round if its sender supports our ballot, and the two of us are a quorum.
 * If we are not the coordinator it is dropped, and the peer asks again.
 */
export function onReadIndex(state: ReplicaState, out: Outbox, peer: Peer, read: ReadIndex | SupportedRead): void {
  const { coordinator } = state;
  if (coordinator === null) {
    return;
  }
  const { life, id } = read;
  const isSupported = read.kind === "supportedRead" && equalBallots(read.ballot, coordinator.ballot);
  const index = decidedAtMost(state, coordinator);
  const isOpen = index > state.decided;
  // An asker whose disk holds up that slot needs a round, which may find a lower one.
  const isUseful = !isOpen || isPunctual(state, peer);
  if (isSupported && servesReads(state, coordinator) && isUseful && quorumWithMe(state, (other) => other === peer)) {
    const message = { kind: "readIndexReply", life, id, ballot: coordinator.ballot, index } as const;
    reply(state, out, peer.address, isOpen ? { ...message, isOpen } : message);
  } else {
    enqueue(state, { life, id, from: peer.address, done: false });
    pumpReads(state, out);
  }
}

/** No replica has decided a higher slot than this, unless in a higher ballot. A synced Propose that waits for our disk has not left. */
function decidedAtMost({ decided, persistedLsn }: ReplicaState, { proposals, syncedLast }: Coordinator): Slot {
  let last = syncedLast;
  while ((proposals.get(last)?.lsn ?? 0) > persistedLsn) {
    last = slot(last - 1);
  }
  return last > decided ? last : decided;
}

/** Reads wait until the slots found in phase 1 are decided, and during a handover. */
function servesReads(state: ReplicaState, coordinator: Coordinator): boolean {
  return coordinator.handover === null && state.decided >= coordinator.recovered;
}

/** The asker must learn that the slot is decided before it can answer, so an Inform that is owed goes first. */
function reply(state: ReplicaState, out: Outbox, to: Address, message: ReadIndexReply): void {
  if (state.coordinator?.informDue !== NOT_DUE) {
    sendInform(state, out);
  }
  send(state, out, [to], message);
}

/** The coordinator's answer to a read that waits for it. */
export function onReadIndexReply(state: ReplicaState, out: Outbox, peer: Peer, { id, index, isOpen }: ReadIndexReply): void {
  if (index > peer.decided && isOpen !== true) {
    peer.decided = index; // an observer gets no Inform, and would not catch up before the next Ping
  }
  const read = state.reads.local.get(id);
  if (read !== undefined && !read.isAnswered) {
    read.index = read.index !== null && read.index < index ? read.index : index;
    read.isAnswered = isOpen !== true;
    releaseReads(state, out);
  }
}

/** Drops a read that nobody waits for any more. */
export function onReadCancel(state: ReplicaState, id: number): void {
  state.reads.local.delete(id);
}

/** Starts a round for the queued reads, unless one has just begun. It takes the reads of that one along, whose Pongs may be lost. */
export function pumpReads(state: ReplicaState, out: Outbox): void {
  const { coordinator, reads } = state;
  if (coordinator === null || reads.queue.length === 0 || !servesReads(state, coordinator)) {
    return;
  }
  const { current } = reads;
  if (current !== null && state.now < roundDue(state)) {
    return;
  }
  const requests = current === null ? reads.queue : [...current.requests.filter((request) => !request.done), ...reads.queue];
  reads.queue = [];
  const index = decidedAtMost(state, coordinator);
  const few = index > state.decided ? null : bareQuorum(state);
  const seq = few === null ? sendPing(state, out, false) : few.length === 0 ? ++state.pingSeq : pingSome(state, out, few);
  const overdueAt = state.now + (few === null ? fullRoundTime(state) : micros(BARE_ROUND_MS));
  const overlapAt = few === null ? state.now + overlapTime(state) : overdueAt;
  const round: ReadRound = { seq, index, reported: state.decided, overlapAt, overdueAt, requests, acks: new Set([state.durable.replica]) };
  reads.current = round;
  if (reads.rounds.push(round) > ROUNDS_MAX) {
    reads.rounds.shift();
  }
  concludeRound(state, out, round);
}

/**
 * The quickest voters that make a quorum with us; none if we are one alone. Null if too few are quick and have answered our last Ping.
 * So a voter that lets one round down is left out of the next.
 */
function bareQuorum(state: ReplicaState): readonly Peer[] | null {
  const few: Peer[] = [];
  while (!quorumWithMe(state, (peer) => few.includes(peer))) {
    const next = quickestBesides(state, few);
    if (next === undefined) {
      return null;
    }
    few.push(next);
  }
  return few;
}

function quickestBesides(state: ReplicaState, taken: readonly Peer[]): Peer | undefined {
  let quickest: Peer | undefined;
  for (const peer of otherVoters(state)) {
    const isQuicker = quickest === undefined ? 2 * peer.roundTrip <= micros(BARE_ROUND_MS) : peer.roundTrip < quickest.roundTrip;
    if (isQuicker && hasAnswered(peer) && !peer.gone && isCounted(state, peer) && !taken.includes(peer)) {
      quickest = peer;
    }
  }
  return quickest;
}

function fullRoundTime(state: ReplicaState): Micros {
  return Math.max(micros(ROUND_MS_MIN), ...otherVoters(state).map((peer) => 4 * peer.roundTrip));
}

function overlapTime(state: ReplicaState): Micros {
  const trips = otherVoters(state).map((peer) => peer.roundTrip);
  const ofQuorum = Math.min(...trips.filter((trip) => quorumWithMe(state, (peer) => isLive(state, peer) && peer.roundTrip <= trip)));
  return Math.max(micros(BARE_ROUND_MS), Math.ceil(ofQuorum / ROUNDS_A_TRIP));
}

/** When the newest round stops holding up the next. One that begins early must not push out a round whose Pongs are on their way. */
export function roundDue(state: ReplicaState): Micros {
  const { reads, coordinator } = state;
  const { current } = reads;
  if (current === null || coordinator === null) {
    return NOT_DUE;
  }
  const mayOverlap = reads.queue.length > 0 && reads.rounds.length < ROUNDS_MAX && servesReads(state, coordinator);
  return mayOverlap ? Math.min(current.overlapAt, current.overdueAt) : current.overdueAt;
}

/** Counts a Pong that supports our ballot: the voter had promised nothing higher when it answered. */
export function onReadPong(state: ReplicaState, out: Outbox, peer: Peer, pong: Pong): void {
  const round = state.reads.rounds.find(({ seq }) => seq === pong.seq);
  if (round !== undefined) {
    round.acks.add(peer.replica);
    round.reported = pong.decided > round.reported ? pong.decided : round.reported;
    concludeRound(state, out, round);
  }
}

function concludeRound(state: ReplicaState, out: Outbox, round: ReadRound): void {
  const { reads, coordinator } = state;
  if (coordinator === null || !hasQuorum(state, (replica) => round.acks.has(replica))) {
    return;
  }
  const isLower = round.reported < round.index && coordinator.configuration.voters.every((voter) => round.acks.has(voter));
  const index = isLower ? round.reported : round.index;
  if (index > state.decided) {
    return;
  }
  reads.rounds = reads.rounds.filter(({ seq }) => seq > round.seq); // this round has taken along the reads of the earlier ones
  if (reads.current === round) {
    reads.current = null;
  }
  const ready: number[] = [];
  for (const request of round.requests) {
    if (request.done) {
      continue;
    }
    request.done = true;
    if (request.from !== null) {
      reply(state, out, request.from, {
        kind: "readIndexReply",
        life: request.life,
        id: request.id,
        ballot: coordinator.ballot,
        index,
      });
    } else if (reads.local.delete(request.id)) {
      ready.push(request.id);
    }
  }
  if (ready.length > 0) {
    out.push({ kind: "readReady", ids: ready, index });
  }
  pumpReads(state, out);
}

/** Releases the reads whose slot is now decided here. */
export function releaseReads(state: ReplicaState, out: Outbox): void {
  for (const round of state.reads.rounds) {
    concludeRound(state, out, round);
  }
  for (const [id, { index }] of state.reads.local) {
    if (index !== null && index <= state.decided) {
      out.push({ kind: "readReady", ids: [id], index });
      state.reads.local.delete(id);
    }
  }
  pumpReads(state, out);
}

/** Cancels all rounds when this replica stops coordinating. Local reads go to the next coordinator, and peers retry theirs. */
export function returnReads(state: ReplicaState): void {
  state.reads.queue = [];
  state.reads.rounds = [];
  state.reads.current = null;
}

/** After a change of coordinator, asks again for every read that has no decided slot yet. */
export function redispatchReads(state: ReplicaState, out: Outbox): void {
  const queued = new Set(state.reads.queue.filter((request) => request.from === null).map((request) => request.id));
  for (const [id, { isAnswered }] of state.reads.local) {
    if (!isAnswered && !queued.has(id)) {
      askFor(state, out, id);
    }
  }
}

/** Moves the reads of an overdue round to the next round, and repeats unanswered ReadIndex requests. */
export function tickReads(state: ReplicaState, out: Outbox): void {
  const { reads } = state;
  const { current } = reads;
  if (current !== null && state.now >= current.overdueAt) {
    reads.current = null;
    reads.queue = [...current.requests.filter((request) => !request.done), ...reads.queue];
  }
  pumpReads(state, out);
  if (state.coordinator === null) {
    for (const [id, read] of reads.local) {
      if (!read.isAnswered && state.now - read.askedAt > micros(ASK_AGAIN_MS)) {
        askFor(state, out, id);
      }
    }
  }
}

/** Restarts all rounds after the machine was suspended, because their results can no longer be trusted. */
export function voidRounds(state: ReplicaState): void {
  const { reads } = state;
  const open: ReadRequest[] = reads.rounds.flatMap((round) => round.requests).filter((request) => !request.done);
  reads.queue = [...new Set([...open, ...reads.queue])];
  reads.rounds = [];
  reads.current = null;
}
