/**
 * Fetches slots that peers know to be decided (PROTOCOL §1.7): as log entries, which any replica serves, or as
 * a snapshot if the log was trimmed. The chain is checked before the decided slot advances. One peer serves at a time, with as
 * many replies or chunks under way as keep its link busy.
 */
import { present } from "../../base/assert.ts";
import { crc32 } from "../../base/native.ts";
import { installSnapshot, learnEntries } from "../safety/learner.ts";
import { awaitsSnapshot, isLoading, needsSnapshot } from "../safety/log.ts";
import { patienceWithLink } from "../safety/patience.ts";
import { isKin, peerOf, votes } from "../safety/peers.ts";
import { isHeard, takesNoValues } from "../safety/suspicion.ts";
import { slot as asSlot, type Micros, SLOT_ZERO, type Slot, slotAfter } from "../terms/ids.ts";
import type { CatchUpReply, SnapshotChunk, SnapshotMeta, SnapshotOffer } from "../terms/message.ts";
import { isNamed, notice, type Outbox, send } from "../terms/outbox.ts";
import { highestHeld } from "../terms/record.ts";
import { micros, type Peer, type Receiving, type ReplicaState } from "../terms/state.ts";
import { CATCH_UP_BYTES, PARTS_AHEAD_MAX } from "./catch-up-source.ts";
import { forgetComparisons } from "./log-comparison.ts";

/** Timeout after which another peer is asked, ms. For slow links it doubles with each failure, and halves with each success. */
const ASK_TIMEOUT_MS = 500;
/** It grows up to the greater of this time and this many suspectMs. */
const ASK_TIMEOUT_MS_MAX = 8000;
const ASK_SUSPECTS_MAX = 12;

/** How long to wait for a chunk before asking for a new offer, ms. */
const OFFER_AGAIN_MS = 2000;

/** If a chunk is not stored within this time (ms) and this many of our syncs, our disk has refused it and the transfer is abandoned. */
const STORE_TIMEOUT_MS = 10_000;
const STORE_SYNCS = 8;

/** How long to wait for Proposes still in flight before asking for the missing entries, ms. */
const PATIENCE_MS = 20;

/** The parts that came within two round trips and this time (ms) show how fast the source is. */
const RECENT_MS = 100;
const PARTS_GROWTH = 4;

/** A candidate must learn every slot that its voters know to be decided. It asks at once, and each answer extends its attempt. */
export function catchUpAsCandidate(state: ReplicaState, out: Outbox, hasLearned: boolean): void {
  if (state.candidate !== null) {
    state.candidate.lastProgress = hasLearned ? state.now : state.candidate.lastProgress;
    askForEntries(state, out, highestKnownDecided(state));
  }
}

/** Asks a peer that is ahead for decided entries, if we are behind `target`. Does nothing while a request is open. */
function askForEntries(state: ReplicaState, out: Outbox, target: Slot, continued?: Peer): void {
  const { catchUp } = state;
  if (catchUp.asked !== null || catchUp.receiving !== null || target <= state.decided || takesNoValues(state) || !isNamed(state)) {
    return;
  }
  const peer = continued ?? choosePeer(state);
  if (peer === null) {
    return;
  }
  catchUp.asked = { peer: peer.address, at: state.now };
  catchUp.wait = Math.max(catchUp.wait, micros(ASK_TIMEOUT_MS));
  ask(state, out, peer, continued === undefined ? 1 : partsAhead(state, peer));
}

/** How many replies or chunks may be under way: several times as many as came lately, within the room that our disk's backlog leaves. */
function partsAhead({ catchUp, now, options, unsyncedBytes }: ReplicaState, source: Peer | undefined): number {
  if (source?.hello == null) {
    return 1;
  }
  const recent = catchUp.arrivals.filter((at) => now - at <= 2 * source.roundTrip + micros(RECENT_MS));
  const bytes = catchUp.receiving === null ? 2 * options.windowBytes - unsyncedBytes : 3 * options.windowBytes;
  const room = Math.floor(bytes / CATCH_UP_BYTES);
  return Math.max(2, Math.min(PARTS_GROWTH * recent.length, room, PARTS_AHEAD_MAX));
}

function noteArrival({ catchUp, now }: ReplicaState): void {
  catchUp.arrivals = [...catchUp.arrivals.slice(-PARTS_AHEAD_MAX), now];
}

/**
 * The reply counts however late it comes, even if other peers were asked since: on a slow link every reply may be late (PROTOCOL §1.10).
 */
function ask(state: ReplicaState, out: Outbox, peer: Peer, replies = 1): void {
  peer.asked = firstMissing(state);
  send(state, out, [peer.address], { kind: "catchUp", from: peer.asked, maxBytes: replies * CATCH_UP_BYTES });
}

/** The first slot to ask for. A replica that has just joined asks for slot 0, which nobody holds: so it is offered a snapshot. */
function firstMissing(state: ReplicaState): Slot {
  return needsSnapshot(state) ? SLOT_ZERO : slotAfter(state.decided);
}

/**
 * Picks the peer of the highest rank that is ahead of us, and among equals the furthest.
 * A peer that is only slightly ahead costs one extra request at worst, since it replies with all that it has by then.
 */
function choosePeer(state: ReplicaState): Peer | null {
  let best: Peer | null = null;
  let bestRank = 0;
  for (const peer of state.peers.values()) {
    if (peer.decided <= state.decided || !isHeard(state, peer) || !isKin(state, peer)) {
      continue;
    }
    const rank = rankOf(state, peer);
    if (best === null || rank > bestRank || (rank === bestRank && peer.decided > best.decided)) {
      best = peer;
      bestRank = rank;
    }
  }
  return best;
}

/**
 * Other followers come before the busy coordinator, and that before a peer with a stalled disk. Those that failed us come last, and take
 * turns: a peer may answer Pings for ever and never send an entry.
 */
function rankOf({ catchUp, grant }: ReplicaState, peer: Peer): number {
  const failed = catchUp.failed.indexOf(peer.address);
  if (failed >= 0) {
    return -failed;
  }
  return peer.disk === "stalled" ? 1 : peer.replica === grant?.owner ? 2 : 3;
}

function noteFailure({ catchUp }: ReplicaState, address: Peer["address"]): void {
  catchUp.failed = [...catchUp.failed.filter((other) => other !== address), address];
}

/** The highest slot that any peer says is decided. */
export function highestKnownDecided(state: ReplicaState): Slot {
  let highest = state.remembered?.decided ?? state.decided;
  for (const peer of state.peers.values()) {
    if (peer.decided > highest && isKin(state, peer)) {
      highest = peer.decided;
    }
  }
  return asSlot(Math.max(highest, state.decided));
}

/** Times out open requests, and asks for missing entries that no Propose in flight will bring. */
export function tickCatchUp(state: ReplicaState, out: Outbox): void {
  const { catchUp } = state;
  dropOvertaken(state);
  const { asked, receiving } = catchUp;
  if (asked !== null && (isLost(state, asked.peer) || isLate(state, asked.peer, { at: asked.at, wait: catchUp.wait }))) {
    noteFailure(state, asked.peer);
    catchUp.asked = null;
    catchUp.wait = Math.min(2 * catchUp.wait, longestWait(state));
  }
  if (receiving !== null && !receiving.loading && isLate(state, receiving.source, receiving)) {
    retryReceiving(state, out);
  }
  const target = highestKnownDecided(state);
  if (target <= state.decided) {
    state.lagging = null;
    catchUp.failed.length = 0;
    return;
  }
  if (state.lagging?.decided !== state.decided) {
    state.lagging = { decided: state.decided, since: state.now };
  }
  const isFar = target > state.decided + state.options.windowSlots;
  if (isFar || state.candidate !== null || state.now - state.lagging.since >= patienceWithProposes(state)) {
    askForEntries(state, out, target);
  }
}

/** On a full link, the news of a decision passes its Propose. A later Propose does not, and so shows that the first one is lost. */
function patienceWithProposes(state: ReplicaState): Micros {
  const { grant, durable } = state;
  const patience = grant === null || !votes(state) ? 0 : patienceWithLink(state, peerOf(state, grant.owner));
  let next = slotAfter(state.decided);
  while (patience > 0 && durable.accepted.has(next)) {
    next = slotAfter(next);
  }
  return patience === 0 || highestHeld(durable) > next ? micros(PATIENCE_MS) : micros(ASK_TIMEOUT_MS);
}

/** Whether the answer of `source` has taken longer than `wait`, and is not merely crossing a thin link. */
function isLate(state: ReplicaState, source: Peer["address"], { at, wait }: { readonly at: Micros; readonly wait: Micros }): boolean {
  const peer = state.peers.get(source);
  const isPassed = peer !== undefined && peer.proposedAt - at > wait; // data keeps its order, so what moves is not the answer
  return isPassed || state.now - at > Math.max(wait, patienceWithLink(state, peer));
}

/** Called when the stream to a peer is replaced. A request on the old stream is lost, and may be repeated at once. */
export function forgetQuestion({ catchUp }: ReplicaState, address: Peer["address"]): void {
  if (catchUp.asked?.peer === address) {
    catchUp.asked = null;
  }
}

function longestWait({ options }: ReplicaState): Micros {
  return micros(Math.max(ASK_TIMEOUT_MS_MAX, ASK_SUSPECTS_MAX * options.suspectMs));
}

/** Whether the peer is unknown or silent, so that no reply can be expected. */
function isLost(state: ReplicaState, from: Peer["address"]): boolean {
  const peer = state.peers.get(from);
  return peer === undefined || !isHeard(state, peer);
}

/** Abandons a snapshot transfer if the log has reached the snapshot's slot first. */
function dropOvertaken(state: ReplicaState): void {
  const { receiving } = state.catchUp;
  if (receiving !== null && !receiving.loading && receiving.meta.index <= state.decided) {
    state.catchUp.receiving = null;
  }
}

/** Learns the entries of a reply, and asks for more while peers are still ahead. */
export function onCatchUpReply(state: ReplicaState, out: Outbox, peer: Peer, reply: CatchUpReply): void {
  const { catchUp } = state;
  peer.asked = null;
  state.highestRound = Math.max(state.highestRound, reply.highestRound);
  const isAnswer = catchUp.asked?.peer === peer.address;
  if (reply.entries.length > 0) {
    peer.decided = asSlot(Math.max(peer.decided, reply.decided)); // newer Pings may have passed the reply
    catchUp.failed = catchUp.failed.filter((address) => address !== peer.address); // it was merely late
  } else if (isAnswer) {
    peer.decided = reply.decided; // may be lower than the peer reported before
  }
  const known = state.decided - reply.from + 1;
  if (awaitsSnapshot(state) || known < 0) {
    return;
  }
  if (reply.entries.length <= known) {
    if (isAnswer && reply.decided <= state.decided) {
      catchUp.asked = null; // otherwise the request stays open until its timeout, which paces the next one
    }
    return;
  }
  if (!learnEntries(state, out, reply)) {
    noteFailure(state, peer.address);
    const text = `The log of ${peer.address} does not continue this server's log after slot ${state.decided}.`;
    notice(state, out, "error", "chain-differs", text);
    return;
  }
  if (catchUp.receiving?.stalled === true) {
    catchUp.receiving = null; // the log serves where the snapshot does not
  }
  catchUp.asked = isAnswer ? null : catchUp.asked;
  catchUp.wait = Math.floor(catchUp.wait / 2);
  noteArrival(state);
  askForEntries(state, out, highestKnownDecided(state), isAnswer && reply.decided > state.decided ? peer : undefined);
}

/** The peer has trimmed the entries that we lack, so we fetch its snapshot chunk by chunk. */
export function onSnapshotOffer(state: ReplicaState, out: Outbox, peer: Peer, { meta }: SnapshotOffer): void {
  const { catchUp } = state;
  peer.asked = null;
  if (meta.index <= state.decided && needsSnapshot(state)) {
    return; // too old to replace our state: the request times out, and the next peer is asked
  }
  if (catchUp.asked?.peer === peer.address) {
    catchUp.asked = null;
  }
  if (meta.index <= state.decided || state.coordinator !== null || isLoading(state)) {
    return;
  }
  const { receiving } = catchUp;
  const isSettled = receiving !== null && !receiving.stalled && receiving.source !== peer.address;
  if (isSettled && (receiving.meta.index >= meta.index || receiving.stored.size > 0) && receiving.meta.hash !== meta.hash) {
    return; // keep the current transfer, unless its source fails or no longer has that snapshot
  }
  if (receiving !== null && isLateOffer(state, receiving, peer, meta)) {
    return;
  }
  if (receiving?.meta.hash === meta.hash && receiving.meta.index === meta.index) {
    receiving.source = peer.address;
    receiving.stalled = false;
  } else {
    abandon(state, out, `${peer.address} offers that of slot ${meta.index} instead`);
    catchUp.receiving = {
      meta,
      source: peer.address,
      next: 0,
      owed: new Set(),
      stored: new Set(),
      loading: false,
      stalled: false,
      isAskedAnew: false,
      begunAt: state.now,
      chunkAt: state.now,
      at: state.now,
      wait: micros(ASK_TIMEOUT_MS),
    };
    out.push({ kind: "receiveSnapshot", meta });
  }
  requestChunks(state, out, [...(catchUp.receiving?.owed ?? [])]);
}

/** Ends the transfer, if there is one. The operator is told if chunks are lost by that. */
function abandon(state: ReplicaState, out: Outbox, why: string): void {
  const { receiving } = state.catchUp;
  state.catchUp.receiving = null;
  if (receiving !== null && receiving.stored.size > 0) {
    const { meta, source, stored } = receiving;
    const text = `The snapshot of slot ${meta.index} from ${source} is given up after ${stored.size} of ${meta.chunks} chunks: ${why}.`;
    notice(state, out, "warn", "snapshot-abandoned", text);
  }
}

/**
 * Whether an offer from the current source is stale: an older one, or a repeat while a chunk is still expected.
 *
 * An offer triggers a request, and a request for a dropped snapshot triggers an offer, so stale copies would multiply.
 * An older offer counts only after we asked again, because the source may have lost its newer snapshot in a crash.
 */
function isLateOffer(state: ReplicaState, receiving: Receiving, peer: Peer, meta: SnapshotMeta): boolean {
  if (receiving.stalled || receiving.source !== peer.address) {
    return false;
  }
  if (receiving.meta.hash === meta.hash && receiving.meta.index === meta.index) {
    return state.now - receiving.at <= receiving.wait;
  }
  return meta.index <= receiving.meta.index && !receiving.isAskedAnew;
}

/** Asks for the chunks `again`, and for new ones. A chunk is under way until it is stored, so a slow disk never has many in memory. */
function requestChunks(state: ReplicaState, out: Outbox, again: readonly number[] = []): void {
  const receiving = present(state.catchUp.receiving, "chunks are asked for while a snapshot is being received");
  const end = Math.min(receiving.stored.size + partsAhead(state, state.peers.get(receiving.source)), receiving.meta.chunks);
  const chunks = [...again];
  while (receiving.next < end) {
    chunks.push(receiving.next++);
  }
  for (const chunk of chunks) {
    receiving.at = state.now;
    receiving.owed.add(chunk);
    send(state, out, [receiving.source], { kind: "snapshotRequest", index: receiving.meta.index, chunk });
  }
}

/** Asks a silent source again. If the source is lost, asks another peer, which offers the same snapshot or its own. */
function retryReceiving(state: ReplicaState, out: Outbox): void {
  const { receiving } = state.catchUp;
  if (receiving === null) {
    return;
  }
  if (receiving.next > receiving.stored.size + receiving.owed.size) {
    if (state.now - receiving.at > micros(STORE_TIMEOUT_MS) + STORE_SYNCS * state.syncTime) {
      abandon(state, out, "this server's disk did not store a chunk");
    }
    return;
  }
  if (isWorthLeaving(state, receiving)) {
    noteFailure(state, receiving.source);
    abandon(state, out, "no more chunks come");
    return;
  }
  receiving.wait = Math.min(2 * receiving.wait, longestWait(state));
  receiving.stalled = isLost(state, receiving.source) || receiving.wait >= longestWait(state);
  requestChunks(state, out, [...receiving.owed]);
  if (receiving.stalled) {
    noteFailure(state, receiving.source);
  }
  // A live source that sends no chunk may have dropped the snapshot. Asked again, it offers its current one, and that offer counts.
  const another = receiving.stalled ? choosePeer(state) : state.peers.get(receiving.source);
  if (another != null && (receiving.stalled || isOverdue(state, receiving))) {
    receiving.isAskedAnew = true;
    ask(state, out, another);
  }
}

/** Whether the source was asked again, and has owed a chunk for longer than all earlier ones took: a new start loses less than waiting has. */
function isOverdue({ now }: ReplicaState, { begunAt, chunkAt, wait }: Receiving): boolean {
  return now - chunkAt > chunkAt - begunAt && wait >= micros(OFFER_AGAIN_MS);
}

/** A source that has failed before gets the longest wait, because every source may be that slow. */
function isWorthLeaving(state: ReplicaState, receiving: Receiving): boolean {
  return isOverdue(state, receiving) && !state.catchUp.failed.includes(receiving.source);
}

/** Stores the requested chunk, or asks again if its checksum is wrong. */
export function onSnapshotChunk(state: ReplicaState, out: Outbox, { index, chunk, bytes, crc }: SnapshotChunk): void {
  const receiving = present(state.catchUp.receiving, "a chunk is let in while its snapshot is being received");
  if (crc32(bytes) !== crc) {
    requestChunks(state, out, [chunk]);
    return;
  }
  noteArrival(state);
  receiving.owed.delete(chunk);
  receiving.stalled = false;
  receiving.isAskedAnew = false;
  receiving.chunkAt = state.now;
  receiving.at = state.now;
  receiving.wait = Math.max(Math.floor(receiving.wait / 2), micros(ASK_TIMEOUT_MS));
  out.push({ kind: "storeChunk", index, chunk, bytes });
}

/** One more chunk is on our disk. After the last one, the state machine loads the snapshot. */
export function onChunkStored(state: ReplicaState, out: Outbox, { index, chunk }: { readonly index: Slot; readonly chunk: number }): void {
  const { receiving } = state.catchUp;
  if (receiving === null || receiving.meta.index !== index || chunk >= receiving.next || receiving.owed.has(chunk) || receiving.loading) {
    return;
  }
  receiving.stored.add(chunk);
  receiving.at = state.now;
  if (state.candidate !== null) {
    state.candidate.lastProgress = state.now;
  }
  if (receiving.stored.size < receiving.meta.chunks) {
    requestChunks(state, out);
    return;
  }
  if (receiving.meta.index <= state.decided || state.coordinator !== null) {
    state.catchUp.receiving = null; // the log got there first
    return;
  }
  receiving.loading = true;
  out.push({ kind: "loadSnapshot", meta: receiving.meta });
}

/** The received snapshot is loaded into the state machine, or (ok = false) did not verify. */
export function onSnapshotLoaded(state: ReplicaState, out: Outbox, meta: SnapshotMeta, ok: boolean): void {
  const { catchUp } = state;
  const { receiving } = catchUp;
  if (receiving === null || !receiving.loading || receiving.meta.index !== meta.index) {
    return;
  }
  catchUp.receiving = null;
  if (ok) {
    installSnapshot(state, out, meta, receiving.source);
    forgetComparisons(state);
    const source = state.peers.get(receiving.source);
    if (source !== undefined && isHeard(state, source)) {
      catchUp.arrivals = catchUp.arrivals.map((at) => at + state.now - receiving.chunkAt); // the time of loading says nothing of the link
      askForEntries(state, out, source.decided, source); // another peer may have trimmed what follows, and would offer its own snapshot
    }
  } else {
    noteFailure(state, receiving.source);
    const text = `The snapshot at slot ${meta.index} from ${receiving.source} did not verify; another is asked for.`;
    notice(state, out, "error", "snapshot-damaged", text);
  }
}
