/** Serves a peer that catches up (PROTOCOL §1.7): with decided entries, or with the chunks of a snapshot. */
import { present } from "../../base/assert.ts";
import { bytesFrom, chainAt, decidedDigest, needsSnapshot, trimLog, valueAt } from "../safety/log.ts";
import { slot as asSlot, SLOT_ZERO, type Slot, slotAfter } from "../terms/ids.ts";
import type { CatchUp, SnapshotMeta, SnapshotRequest } from "../terms/message.ts";
import { headerOf, type Outbox, persist, send } from "../terms/outbox.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";

/** Payload bytes and entries of one CatchUpReply. */
export const CATCH_UP_BYTES = 1024 * 1024;
export const CATCH_UP_ENTRIES = 1000;
/** The most replies or chunks that are under way to one peer. */
export const PARTS_AHEAD_MAX = 32;
/** A peer counts as fetching for this long after a request. On the thinnest link it asks again after 30 s. */
const FETCHING_MS = 40_000;

/** Serves decided entries from memory or from the disk. Below the trim point, it offers the snapshot. */
export function onCatchUp(state: ReplicaState, out: Outbox, peer: Peer, { from, maxBytes }: CatchUp): void {
  if (from <= state.durable.trimmed) {
    // Who asks for slot 0 has decided nothing, unless it has skipped its first snapshot.
    offerSnapshot(state, out, peer, from === SLOT_ZERO ? (peer.hello?.decided ?? SLOT_ZERO) : SLOT_ZERO);
    return;
  }
  peer.servedAt = state.now;
  const isSent = maxBytes > CATCH_UP_BYTES && peer.servedAhead[0] === from && peer.servedAhead.length > 1;
  peer.servedAhead = isSent
    ? peer.servedAhead.slice(1)
    : [sendEntries(state, out, peer, { from, slots: slotsOfReply(state, from, maxBytes) })];
  serveAhead(state, out, peer, Math.min(maxBytes / CATCH_UP_BYTES, PARTS_AHEAD_MAX));
}

/** Offers a snapshot of a slot after `decided`, and takes one first if need be. */
function offerSnapshot(state: ReplicaState, out: Outbox, peer: Peer, decided: Slot): void {
  const { snapshot } = state.durable;
  if (needsSnapshot(state)) {
    return;
  }
  if (snapshot !== null && snapshot.index > decided) {
    send(state, out, [peer.address], { kind: "snapshotOffer", meta: snapshot });
  } else if (state.decided > decided) {
    state.catchUp.waiting.add(peer.address);
    out.push({ kind: "takeSnapshot" });
  }
}

/**
 * Sends the replies that the peer will ask for next. A reply from memory would overtake those from the disk, and after one that reaches our
 * decided slot the peer may stop asking. Both wait for their request.
 */
function serveAhead(state: ReplicaState, out: Outbox, peer: Peer, replies: number): void {
  // Large batches may leave each reply half empty. So bytes set the limit, where the first reply and the next count as full.
  while (peer.servedAhead.length < Math.min(2 * replies, PARTS_AHEAD_MAX)) {
    const from = present(peer.servedAhead.at(-1), "the first reply is sent");
    const slots = from <= state.evicted ? slotsOfReply(state, from, CATCH_UP_BYTES) : [];
    const bytesAhead = bytesFrom(state, peer.servedAhead[0] ?? from) - bytesFrom(state, from);
    if ((slots.at(-1) ?? state.decided) === state.decided || bytesAhead > (replies - 2) * CATCH_UP_BYTES) {
      return;
    }
    peer.servedAhead.push(sendEntries(state, out, peer, { from, slots }));
  }
}

/** Sends one reply, and returns the first slot of the next. */
function sendEntries(state: ReplicaState, out: Outbox, peer: Peer, { from, slots }: { from: Slot; slots: readonly Slot[] }): Slot {
  const { decided, highestRound } = state;
  const entries = slots
    .filter((slot) => slot > state.evicted)
    .map((slot) => present(valueAt(state, slot), "a decided batch is in memory until it is evicted"));
  const reply = { kind: "catchUpReply", from, entries, decided, chain: chainAt(state, slots.at(-1) ?? decided), highestRound } as const;
  if (from <= state.evicted) {
    const digests = slots
      .filter((slot) => slot <= state.evicted)
      .map((slot) => present(decidedDigest(state, slot), "a decided slot has a digest until it is trimmed"));
    out.push({ kind: "sendEvicted", to: peer.address, header: headerOf(state), reply, digests });
  } else {
    send(state, out, [peer.address], reply);
  }
  return slotAfter(slots.at(-1) ?? decided);
}

/** The decided slots from `from` on that fit one reply. */
function slotsOfReply(state: ReplicaState, from: Slot, maxBytes: number): readonly Slot[] {
  const slots: Slot[] = [];
  for (let next = from; next <= state.decided && slots.length < CATCH_UP_ENTRIES; next = slotAfter(next)) {
    if (next > from && bytesFrom(state, from) - bytesFrom(state, slotAfter(next)) > Math.min(maxBytes, CATCH_UP_BYTES)) {
      break;
    }
    slots.push(next);
  }
  return slots;
}

export function onSnapshotRequest(state: ReplicaState, out: Outbox, peer: Peer, { index, chunk }: SnapshotRequest): void {
  const { snapshot, trimmed } = state.durable;
  if (snapshot === null || snapshot.index < index || needsSnapshot(state)) {
    return;
  }
  const asked = [snapshot, peer.servedSnapshot].find((held) => held?.index === index);
  if (asked != null && chunk < asked.chunks && index >= trimmed) {
    peer.servedSnapshot = asked;
    peer.servedAt = state.now;
    out.push({ kind: "sendChunk", to: peer.address, header: headerOf(state), index, chunk });
  } else {
    send(state, out, [peer.address], { kind: "snapshotOffer", meta: snapshot });
  }
}

/** A snapshot of our own state is on disk and verified: the log before it may go. */
export function onSnapshotTaken(state: ReplicaState, out: Outbox, meta: SnapshotMeta, roomSlots = Number.POSITIVE_INFINITY): void {
  if (meta.index <= (state.durable.snapshot?.index ?? 0)) {
    return;
  }
  persist(state, out, [{ kind: "snapshot", meta }], []);
  send(state, out, [...state.catchUp.waiting], { kind: "snapshotOffer", meta });
  state.catchUp.waiting.clear();
  if (state.catchUp.isTrimDue) {
    trimLog(state, out, state.options.keepSlots, lastUnwanted(state, meta, roomSlots));
  }
  state.catchUp.isTrimDue = true;
  trimUnlessFetched(state, out);
}

/**
 * The last slot that no fetching peer needs. A peer that is slower than the writes must not make the log grow without end. So it does not
 * count once its entries have no room, or are much larger than the new snapshot, which is then the shorter way.
 */
function lastUnwanted(state: ReplicaState, { index, bytes }: SnapshotMeta, roomSlots: number): number {
  const reached = [...state.peers.values()]
    .filter((peer) => isFetching(state, peer))
    .map(reachedBy)
    .filter((slot) => state.decided - slot <= roomSlots && bytesFrom(state, slotAfter(slot)) <= bytes + state.options.keepBytes);
  return Math.min(index, ...reached);
}

/** A peer that lost the entries which it is fetching, or those after the snapshot that it receives, would have to begin anew. */
export function trimUnlessFetched(state: ReplicaState, out: Outbox): void {
  const { catchUp, peers, spaceLow } = state;
  if (catchUp.isTrimDue && (spaceLow || ![...peers.values()].some((peer) => isFetching(state, peer)))) {
    catchUp.isTrimDue = false;
    trimLog(state, out);
  }
}

function isFetching({ durable, now }: ReplicaState, peer: Peer): boolean {
  const needsLog = peer.decided < (durable.snapshot?.index ?? 0) && reachedBy(peer) >= durable.trimmed;
  return needsLog && now - peer.servedAt <= micros(FETCHING_MS) && !peer.gone;
}

/** The slot after which the peer needs entries. */
function reachedBy({ decided, servedSnapshot }: Peer): Slot {
  return asSlot(Math.max(decided, servedSnapshot?.index ?? 0));
}
