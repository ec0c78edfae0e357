/**
 * A lone founder may be started with other servers in `join` (PROTOCOL §4.8). Clients will take all of them for one store, so it serves only
 * while none of them has a store of its own.
 */
import { currentConfiguration } from "../safety/log.js";
import { hasIdentity, sameCluster } from "../safety/peers.js";
import { stepDown } from "../safety/proposer.js";
import { UNASSIGNED } from "../terms/ids.js";
import { notice, type Outbox } from "../terms/outbox.js";
import { micros, type ReplicaState } from "../terms/state.js";
import { refusalOf } from "../views/absence.js";
import { claimedText } from "../views/founding.js";
import { SILENT_MS } from "./founding.js";

/** Counts those servers among the claimants, and at the start also those that refuse us, or have had no time to answer. */
export function noteRivals(state: ReplicaState, out: Outbox): void {
  const { founding, options, durable, now } = state;
  const known = options.join.length > 0 && hasIdentity(state) ? currentConfiguration(state) : undefined;
  if (known?.prevEpoch !== 0 || known.roster.length > 1 || known.roster[0]?.replica !== durable.replica) {
    return;
  }
  for (const peer of options.join.flatMap((address) => state.peers.get(address) ?? [])) {
    const hasStore = peer.replica !== UNASSIGNED && (peer.replica === durable.replica || !sameCluster(state, peer));
    const isPresent = !peer.gone && now - Math.max(peer.lastHeard, founding.startedAt) <= micros(SILENT_MS);
    if (isPresent && hasStore) {
      founding.claimants.add(peer.address);
      stepDown(state, out, "a listed server has a store of its own");
      notice(state, out, "error", "second-store", claimedText(state) ?? "");
    } else if (state.coordinator === null && ((isPresent && peer.hello === null) || refusalOf(state, peer.address) !== null)) {
      founding.claimants.add(peer.address);
    } else {
      founding.claimants.delete(peer.address);
    }
  }
}
