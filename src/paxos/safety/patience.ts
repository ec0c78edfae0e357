/**
 * Slow is not dead (PROTOCOL §2.4). The timeouts in the settings are floors: for each peer they grow with its round trips, and shrink
 * again. They run on a clock that leaves out this server's own stalls. No rule of Paxos may depend on either.
 */
import type { Address, Micros } from "../terms/ids.ts";
import { micros, type Peer, type ReplicaState, smoothed } from "../terms/state.ts";
import { otherVoters } from "./peers.ts";

/** In each Ping interval, a peer's delay shrinks by this share of itself: it halves in 14 s. */
const SHRINK_SHARE = 1 / 200;
/** After a stall of this length, what this server knows of its peers is out of date. */
export const LONG_STALL_MS = 1000;
/** It shrinks by at most this share of the time that passes, so that stalls of minutes are still known when the next one comes. */
const SHRINK_RATE_MAX = 1 / 10;
/** A batch above this size is expected to travel at 20 MB a second, and is given up only if it takes TRANSFERS times as long. */
const USUAL_BYTES_MAX = 4 * 1024 * 1024;
const BYTES_A_MICRO = 20;
const TRANSFERS = 10;
/** A transfer counts as running for this long after its last piece, and prolongs a wait up to the second time. */
const TRANSFER_GAP_MS = 300;
const TRANSFER_MS_MAX = 30_000;
export const RESEND_MS_MIN = 20;
export const RESEND_MS_MAX = 1000;
const RESEND_ROUND_TRIPS = 4;

/**
 * Advances the replica's clock to the machine's time `now`. A tick comes for each of our Pings at the least, so a longer gap between two
 * events is a stall of this process. The messages of that time wait unread, and the gap says nothing about their senders.
 */
export function advanceClock(state: ReplicaState, now: Micros): void {
  const passed = now - state.stalled - state.now;
  const asleep = Math.max(micros(state.options.pingMs), state.nextPingAt - state.now);
  const stall = state.started ? Math.max(0, passed - asleep) : 0;
  state.stalled += stall;
  state.now = now - state.stalled;
  state.wokeAt = stall >= micros(LONG_STALL_MS) ? state.now : state.wokeAt;
}

/** How long to wait for `peer` where the settings say `ms`. */
export function patienceWith({ options }: ReplicaState, peer: Peer | undefined, ms: number): Micros {
  return Math.max(micros(ms), 2 * (peer?.delay ?? 0) + micros(options.pingMs));
}

/**
 * Notes the answer to a Ping that left at `sentAt`, and returns the round trip to believe. One stall makes many answers late, and may have
 * been an outage. So it counts once, and at most doubles the timeouts.
 */
export function noteRoundTrip(state: ReplicaState, peer: Peer, sentAt: Micros): Micros {
  const patience = patienceWith(state, peer, state.options.suspectMs);
  const roundTrip = Math.min(state.now - sentAt, patience);
  if (roundTrip > peer.delay && sentAt >= peer.overdueAt) {
    peer.delay = roundTrip;
    peer.overdueAt = roundTrip === patience ? state.now : peer.overdueAt;
  }
  return roundTrip;
}

/** The first wait before a resend. It is capped, because a reply delayed by an outage says nothing about the next one. */
export function baseWait(peer: Peer): Micros {
  const trips = RESEND_ROUND_TRIPS * Math.max(peer.acceptTime, peer.roundTrip);
  return Math.min(Math.max(micros(RESEND_MS_MIN), trips), micros(RESEND_MS_MAX));
}

/** A sample counts for `baseWait` at most. A longer one may include the wait for a resend, so each loss would lengthen the next wait. */
export function noteAcceptTime(peer: Peer, sinceFirstPropose: Micros): void {
  peer.acceptTime = smoothed(peer.acceptTime, Math.min(sinceFirstPropose, baseWait(peer)));
}

/** The time for `bytes` of batches to reach a peer and its disk, beyond its round trip. That covers batches of the usual size. */
export function transferTime(bytes: number): Micros {
  return bytes > USUAL_BYTES_MAX ? Math.ceil(bytes / BYTES_A_MICRO) : 0;
}

export function noteTransfer({ peers, now }: ReplicaState, address: Address): void {
  const peer = peers.get(address);
  if (peer !== undefined) {
    peer.transferAt = now;
  }
}

/** How long to wait for a message because data is queued on the link to or from `peer`, and moves; 0 if none does. */
export function patienceWithLink(state: ReplicaState, peer: Peer | undefined): Micros {
  return peer !== undefined && state.now - peer.transferAt <= patienceWith(state, peer, TRANSFER_GAP_MS) ? micros(TRANSFER_MS_MAX) : 0;
}

/** How much longer than usual a ballot may go without progress, because batches are large or wait for a link. */
export function patienceWithBatches(state: ReplicaState): Micros {
  let time = 0;
  for (const [slot, { batch }] of state.durable.accepted) {
    time += slot > state.decided ? transferTime(batch.payload.length) : 0;
  }
  return Math.max(TRANSFERS * time, ...otherVoters(state).map((peer) => patienceWithLink(state, peer)));
}

/** Called once in a Ping interval. */
export function shrinkDelays({ peers, options }: ReplicaState): void {
  for (const peer of peers.values()) {
    peer.delay -= Math.ceil(Math.min(peer.delay * SHRINK_SHARE, micros(options.pingMs) * SHRINK_RATE_MAX));
  }
}

/** The longest of the recent times of a disk, after one more sample. */
export function recentLongest(before: Micros, sample: Micros): Micros {
  return Math.max(sample, Math.floor((before * 7) / 8));
}
