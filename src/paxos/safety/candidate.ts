/**
 * Phase 1, for all slots at once (PROTOCOL §1.4). The candidate prepares a new ballot, collects promises, and picks the value that is safe
 * to propose in each undecided slot. A Promise may arrive in parts. It counts only when complete, and parts of different replies never mix.
 */
import { assert } from "../../base/assert.ts";
import type { Hash64 } from "../../base/hash64.ts";
import { type Ballot, compareBallots, equalBallots, formatBallot } from "../terms/ballot.ts";
import { type Batch, NOOP_BATCH } from "../terms/batch.ts";
import { SLOT_ZERO, type Slot, slotAfter } from "../terms/ids.ts";
import type { PromiseEntry, PromiseReply } from "../terms/message.ts";
import { type Outbox, persist } from "../terms/outbox.ts";
import type { Candidate, Peer, PromiseCollection, ReplicaState } from "../terms/state.ts";
import { remember } from "./disk-memory.ts";
import { awaitsSnapshot, knownEntries } from "./log.ts";
import { hasQuorum, isCounted, otherVoters, peerOf, votes } from "./peers.ts";
import { activate } from "./proposer.ts";
import { refuse } from "./refusals.ts";

/** Whether a higher round exists. A replica that promised the largest possible round can never be a candidate again (PROTOCOL §1.10). */
export function hasRoundLeft(state: ReplicaState): boolean {
  return state.highestRound < Number.MAX_SAFE_INTEGER;
}

/**
 * Phase 1a: picks a ballot above every round seen and asks for promises.
 * The Prepare is sent only after our own promise is synced, because a ballot reused after a restart could propose two values.
 *
 * If a coordinator asked us to take over, `handoverOf` is its ballot.
 */
export function startCandidacy(state: ReplicaState, out: Outbox, handoverOf: Ballot | null): void {
  const { durable, now } = state;
  const ballot: Ballot = { round: Math.max(state.highestRound, durable.promised.round) + 1, replica: durable.replica };
  state.highestRound = ballot.round;
  const to = otherVoters(state).map((peer) => peer.address);
  const prepare = { kind: "prepare", ballot, from: slotAfter(state.decided), handoverOf } as const;
  const lsn = persist(state, out, [{ kind: "promise", ballot }], [{ to, message: prepare }]);
  state.candidate = { ballot, handoverOf, lsn, promises: new Map(), refusedBy: new Set(), preparedAt: null, lastProgress: now };
}

/** Collects one part of an acceptor's Promise. `concludePhase1` checks for a quorum at the end of the step. */
export function onPromise(state: ReplicaState, out: Outbox, peer: Peer, reply: PromiseReply): void {
  const { candidate } = state;
  remember(peer, reply.replyId.boot, reply.entries.at(-1)?.slot ?? reply.decided, reply.ballot);
  if (candidate === null || !equalBallots(reply.ballot, candidate.ballot)) {
    return;
  }
  const collection = candidate.promises.getOrInsertComputed(peer.replica, () => ({
    complete: null,
    incoming: new Map(),
    incomingId: null,
  }));
  const parts = collect(collection, reply);
  if (parts === null) {
    return;
  }
  if (!parts.every((one) => one.decided === reply.decided && one.parts === reply.parts)) {
    refuse(state, out, peer, "parts");
  } else if (contradicts(state, candidate, parts)) {
    refuse(state, out, peer, "value");
  } else {
    collection.complete = parts;
  }
}

/**
 * Adds one part, and returns all parts once the reply is complete.
 * A part of a newer reply restarts the collection, and a part of an older one is ignored (invariant 32).
 */
function collect(collection: PromiseCollection, part: PromiseReply): readonly PromiseReply[] | null {
  const held = collection.incomingId;
  const order = held === null ? 1 : part.replyId.boot - held.boot || part.replyId.counter - held.counter;
  if (order < 0) {
    return null;
  }
  if (order > 0) {
    collection.incoming.clear();
    collection.incomingId = part.replyId;
  }
  collection.incoming.set(part.part, part);
  return collection.incoming.size < part.parts ? null : [...collection.incoming.values()];
}

/**
 * Whether a Promise conflicts with our own log or with another voter's Promise.
 * A conflict is two different values for one slot, both decided or both accepted at the same ballot (invariants 1 and 6).
 */
function contradicts(state: ReplicaState, { promises }: Candidate, parts: readonly PromiseReply[]): boolean {
  const known = new Map<string, Hash64>();
  const told = [...promises.values()].flatMap(({ complete }) => complete ?? []);
  for (const { slot, acceptedAt, batch } of [...knownEntries(state), ...[...told, ...parts].flatMap(({ entries }) => entries)]) {
    const place = `${slot} ${acceptedAt === "decided" ? acceptedAt : formatBallot(acceptedAt)}`;
    if ((known.get(place) ?? batch.digest) !== batch.digest) {
      return true;
    }
    known.set(place, batch.digest);
  }
  return false;
}

/**
 * Ends phase 1 and starts phase 2 once a quorum of the current voters has promised.
 *
 * A Promise omits its sender's decided prefix, so the candidate must catch up on those slots first.
 * Otherwise it could propose a no-op in a slot where a value was already chosen.
 */
export function concludePhase1(state: ReplicaState, out: Outbox): void {
  const { candidate } = state;
  if (candidate === null || candidate.lsn > state.persistedLsn || !votes(state) || awaitsSnapshot(state)) {
    return;
  }
  const replies = countedReplies(state, candidate);
  const isIn = (replica: number): boolean => replica === state.durable.replica || replies.some(([from]) => from === replica);
  const isBehind = replies.some(([, parts]) => (parts[0]?.decided ?? SLOT_ZERO) > state.decided);
  if (isBehind || !hasQuorum(state, isIn)) {
    return;
  }
  const entries = replies.flatMap(([, parts]) => parts.flatMap((part) => part.entries));
  const { adopted, recovered } = valuesToPropose(state, [...knownEntries(state), ...entries]);
  state.candidate = null;
  activate(state, out, { ballot: candidate.ballot, adopted, recovered });
}

function countedReplies(state: ReplicaState, candidate: Candidate): Array<readonly [number, readonly PromiseReply[]]> {
  const replies: Array<readonly [number, readonly PromiseReply[]]> = [];
  for (const [replica, { complete }] of candidate.promises) {
    const peer = peerOf(state, replica);
    if (complete !== null && peer !== undefined && isCounted(state, peer)) {
      replies.push([replica, complete]);
    }
  }
  return replies;
}

/**
 * Picks the batch for each slot from our first undecided one up to `recovered`, the highest slot reported:
 * 1. a value reported as decided, if there is one;
 * 2. otherwise the value accepted at the highest ballot (Lamport's P2c);
 * 3. otherwise a no-op.
 *
 * The list stops after the first configuration entry, because later slots may have other voters and need a new phase 1.
 */
export function valuesToPropose(state: ReplicaState, entries: readonly PromiseEntry[]): { adopted: Batch[]; recovered: Slot } {
  const best = new Map<Slot, PromiseEntry>();
  let recovered = state.decided;
  for (const entry of entries) {
    if (entry.slot <= state.decided) {
      continue;
    }
    recovered = Math.max(recovered, entry.slot) as Slot;
    const held = best.get(entry.slot);
    if (held === undefined || beats(entry, held)) {
      best.set(entry.slot, entry);
    }
  }
  const adopted: Batch[] = [];
  for (let next = slotAfter(state.decided); next <= recovered; next = slotAfter(next)) {
    const batch = best.get(next)?.batch ?? NOOP_BATCH;
    adopted.push(batch);
    if (batch.kind === "configuration") {
      break;
    }
  }
  return { adopted, recovered };
}

function beats(entry: PromiseEntry, held: PromiseEntry): boolean {
  if (entry.acceptedAt === "decided" || held.acceptedAt === "decided") {
    const bothDecided = entry.acceptedAt === held.acceptedAt;
    assert(!bothDecided || entry.batch.digest === held.batch.digest, "invariant 1: one value per slot");
    return entry.acceptedAt === "decided";
  }
  const order = compareBallots(entry.acceptedAt, held.acceptedAt);
  assert(order !== 0 || entry.batch.digest === held.batch.digest, "invariant 6: one ballot and slot never carry two batches");
  return order > 0;
}
