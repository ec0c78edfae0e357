/**
 * The unsafe quorum rule of the planted bug `live-quorum`, which `npm run sim -- --demo` shows: a majority of the servers that answer
 * Pings. The program must never import it.
 */

import { currentConfiguration } from "../../src/paxos/safety/log.ts";
import { isCounted, peerOf } from "../../src/paxos/safety/peers.ts";
import { isLive } from "../../src/paxos/safety/suspicion.ts";
import type { ReplicaId } from "../../src/paxos/terms/ids.ts";
import type { ReplicaState } from "../../src/paxos/terms/state.ts";

/** Whether the replicas that `isIn` selects are a majority of the voters that this server considers live. */
export function isLiveQuorum(state: ReplicaState, isIn: (replica: ReplicaId) => boolean): boolean {
  const live = currentConfiguration(state).voters.filter((voter) => {
    const peer = peerOf(state, voter);
    return voter === state.durable.replica || (peer !== undefined && isCounted(state, peer) && isLive(state, peer));
  });
  return 2 * live.filter(isIn).length > live.length;
}
