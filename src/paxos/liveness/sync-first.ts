/**
 * Whether the coordinator should sync a batch before it proposes it, so that the followers decide it (PROTOCOL §1.5). That saves the
 * Inform, and a forwarded write one round trip, but puts two syncs in series. A wrong guess here costs time, never agreement.
 */
import { LEVEL_SYNCED_PROPOSE } from "../../base/levels.ts";
import { currentLevel, otherVoters } from "../safety/peers.ts";
import { isUnresponsive } from "../safety/suspicion.ts";
import type { Batch } from "../terms/batch.ts";
import type { Address } from "../terms/ids.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";

/** A full disk accepts a synced Propose, so it must be small. A larger batch would also sync more slowly than the recent ones. */
const BATCH_BYTES_MAX = 16 * 1024;
/** The longest of the recent syncs may exceed a round trip by this much, ms. Most take half as long, and the saved messages cost time too. */
const SYNC_EXCESS_MS = 1;
/** The same for our own clients, who save no round trip. */
const OWN_SYNC_MS_MAX = 1.5;
/** A voter is late with an answer after this time (ms) and three round trips. */
const LATE_MS = 5;

/** `senders` have forwarded the writes of `batch`; there are none if it holds any other write. */
export function paysToSyncFirst(state: ReplicaState, batch: Batch, senders: readonly Address[]): boolean {
  const isPossible = state.coordinator?.configuration.voters.length === 3 && currentLevel(state) >= LEVEL_SYNCED_PROPOSE;
  if (!isPossible || state.unsynced.length > 0 || batch.payload.length > BATCH_BYTES_MAX) {
    return false;
  }
  // Reads wait for a follower's answer to a synced Propose, so both followers must be well.
  const followers = otherVoters(state).filter((peer) => isPunctual(state, peer) && !isUnresponsive(state, peer.replica));
  if (followers.length < 2 || !followers.every((peer) => areSyncsShort(state, peer))) {
    return false;
  }
  if (senders.length > 0) {
    return senders.every((sender) => followers.some(({ address }) => address === sender));
  }
  // Without watchers the Inform may ride on the next Propose, so nothing would be saved.
  return state.syncTime <= micros(OWN_SYNC_MS_MAX) && followers.some(({ isEager }) => isEager);
}

/** Whether our syncs and the peer's take less than about the round trip between us. Its `diskTime` holds that trip, and both syncs. */
function areSyncsShort({ syncTime }: ReplicaState, { diskTime, roundTrip }: Peer): boolean {
  const syncMax = roundTrip + micros(SYNC_EXCESS_MS);
  return syncTime <= syncMax && diskTime <= roundTrip + syncTime + syncMax;
}

/** Whether the voter is not late with an answer to our proposals. */
export function isPunctual({ now }: ReplicaState, { owesSince, roundTrip }: Peer): boolean {
  return owesSince === null || now - owesSince <= 3 * roundTrip + micros(LATE_MS);
}
