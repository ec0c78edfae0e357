/**
 * Linearizable reads that use no slot and no disk (PROTOCOL §3.1, §3.3). The coordinator notes its decided slot, then one round of Pings
 * confirms that no quorum had promised a higher ballot. Any server that has applied that slot may answer, and other servers ask the
 * coordinator for it. A read must never join a round that started before the read arrived.
 */
import { assert } from "../../base/assert.js";
import { hasQuorum, lifeOf, otherVoters } from "../safety/peers.js";
import type { Slot } from "../terms/ids.js";
import type { Pong, ReadIndex, ReadIndexReply } from "../terms/message.js";
import { type Outbox, send } from "../terms/outbox.js";
import { micros, type Peer, type ReadRequest, type ReadRound, type ReplicaState } from "../terms/state.js";
import { followedCoordinator } from "./grant.js";
import { sendPing } from "./ping.js";

/** Rounds whose late Pongs may still answer their reads. */
const ROUNDS_MAX = 8;
/** Limit on other servers' reads that wait at the coordinator; those servers retry the rest. The server layer limits local reads. */
export const READS_MAX = 100_000;
/** A ReadIndex without an answer is asked again after this, ms. */
const ASK_AGAIN_MS = 100;
/** A round without its quorum stops holding up the next after max(this, 4 round trips), ms. */
const ROUND_MS_MIN = 20;

/** A read of this server. */
export function onRead(state: ReplicaState, out: Outbox, id: number): void {
  assert(!state.reads.local.has(id), "a read id is used once");
  state.reads.local.set(id, { index: null, askedAt: state.now, askedOf: null });
  dispatch(state, out, id);
}

function dispatch(state: ReplicaState, out: Outbox, id: number): void {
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
    send(state, out, [coordinator.address], { kind: "readIndex", life: lifeOf(state), id });
  }
}

function enqueue(state: ReplicaState, request: ReadRequest): void {
  if (request.from === null || state.reads.queue.length < READS_MAX) {
    state.reads.queue.push(request);
  }
}

/** Queues a peer's read. If we are not the coordinator it is dropped, and the peer asks again. */
export function onReadIndex(state: ReplicaState, out: Outbox, peer: Peer, { life, id }: ReadIndex): void {
  if (state.coordinator !== null) {
    enqueue(state, { life, id, from: peer.address, done: false });
    pumpReads(state, out);
  }
}

/** The coordinator's answer to a read that waits for it. */
export function onReadIndexReply(state: ReplicaState, out: Outbox, { id, index }: ReadIndexReply): void {
  const read = state.reads.local.get(id);
  if (read !== undefined && read.index === null) {
    read.index = index;
    releaseReads(state, out);
  }
}

/** Drops a read that nobody waits for any more. */
export function onReadCancel(state: ReplicaState, id: number): void {
  state.reads.local.delete(id);
}

/** Starts a round for the queued reads, unless one is running or the slots found in phase 1 are not all decided yet. */
export function pumpReads(state: ReplicaState, out: Outbox): void {
  const { coordinator, reads } = state;
  if (coordinator === null || reads.current !== null || reads.queue.length === 0 || state.decided < coordinator.recovered) {
    return;
  }
  if (coordinator.handover !== null) {
    return;
  }
  const requests = reads.queue;
  reads.queue = [];
  const index = state.decided;
  // A voter that is a quorum by itself (alone, or under `shrinking` the tie-break of two) needs to ask nobody.
  const isAlone = hasQuorum(state, (replica) => replica === state.durable.replica);
  const seq = isAlone ? ++state.pingSeq : sendPing(state, out, false);
  const round: ReadRound = { seq, index, startedAt: state.now, requests, acks: new Set([state.durable.replica]) };
  reads.rounds.set(seq, round);
  reads.current = seq;
  const oldest = reads.rounds.keys().next().value;
  if (reads.rounds.size > ROUNDS_MAX && oldest !== undefined) {
    reads.rounds.delete(oldest);
  }
  concludeRound(state, out, round);
}

/** Counts a Pong that supports our ballot: the voter had promised nothing higher when it answered. */
export function onReadPong(state: ReplicaState, out: Outbox, peer: Peer, pong: Pong): void {
  const round = state.reads.rounds.get(pong.seq);
  if (round !== undefined) {
    round.acks.add(peer.replica);
    concludeRound(state, out, round);
  }
}

function concludeRound(state: ReplicaState, out: Outbox, round: ReadRound): void {
  const { reads, coordinator } = state;
  if (coordinator === null || !hasQuorum(state, (replica) => round.acks.has(replica))) {
    return;
  }
  reads.rounds.delete(round.seq);
  if (reads.current === round.seq) {
    reads.current = null;
  }
  const ready: number[] = [];
  for (const request of round.requests) {
    if (request.done) {
      continue;
    }
    request.done = true;
    if (request.from !== null) {
      send(state, out, [request.from], {
        kind: "readIndexReply",
        life: request.life,
        id: request.id,
        ballot: coordinator.ballot,
        index: round.index,
      });
    } else if (reads.local.delete(request.id)) {
      ready.push(request.id);
    }
  }
  if (ready.length > 0) {
    out.push({ kind: "readReady", ids: ready, index: round.index });
  }
  pumpReads(state, out);
}

/** Releases the local reads whose slot is now decided here. */
export function releaseReads(state: ReplicaState, out: Outbox): void {
  const ready = new Map<Slot, number[]>();
  for (const [id, { index }] of state.reads.local) {
    if (index !== null && index <= state.decided) {
      ready.set(index, [...(ready.get(index) ?? []), id]);
      state.reads.local.delete(id);
    }
  }
  for (const [index, ids] of ready) {
    out.push({ kind: "readReady", ids, index });
  }
  pumpReads(state, out);
}

/** Cancels all rounds when this replica stops coordinating. Local reads go to the next coordinator, and peers retry theirs. */
export function returnReads(state: ReplicaState): void {
  state.reads.queue = [];
  state.reads.rounds.clear();
  state.reads.current = null;
}

/** After a change of coordinator, asks again for every read that has no slot yet. */
export function redispatchReads(state: ReplicaState, out: Outbox): void {
  const queued = new Set(state.reads.queue.filter((request) => request.from === null).map((request) => request.id));
  for (const [id, { index }] of state.reads.local) {
    if (index === null && !queued.has(id)) {
      dispatch(state, out, id);
    }
  }
}

/** Moves the reads of an overdue round to the next round, and repeats unanswered ReadIndex requests. */
export function tickReads(state: ReplicaState, out: Outbox): void {
  const { reads } = state;
  const current = reads.current === null ? undefined : reads.rounds.get(reads.current);
  const slowest = state.coordinator === null ? 0 : Math.max(0, ...otherVoters(state).map((peer) => peer.roundTrip));
  if (current !== undefined && state.now - current.startedAt > Math.max(micros(ROUND_MS_MIN), 4 * slowest)) {
    reads.current = null;
    reads.queue = [...current.requests.filter((request) => !request.done), ...reads.queue];
  }
  pumpReads(state, out);
  if (state.coordinator === null) {
    for (const [id, read] of reads.local) {
      if (read.index === null && state.now - read.askedAt > micros(ASK_AGAIN_MS)) {
        dispatch(state, out, id);
      }
    }
  }
}

/** Restarts all rounds after the machine was suspended, because their results can no longer be trusted. */
export function voidRounds(state: ReplicaState): void {
  const { reads } = state;
  const open: ReadRequest[] = [...reads.rounds.values()].flatMap((round) => round.requests).filter((request) => !request.done);
  reads.queue = [...new Set([...open, ...reads.queue])];
  reads.rounds.clear();
  reads.current = null;
}
