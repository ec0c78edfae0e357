/**
 * The cluster's token (PROTOCOL §4.8). A new cluster may have the address of a dead member of another, and then looks like that member on
 * an empty disk. Only its token tells them apart. Servers of one cluster never compare tokens, so a changed one stops nothing.
 */
import { hasIdentity } from "../safety/peers.ts";
import { type ClusterId, NO_CLUSTER } from "../terms/ids.ts";
import type { Header, Hello } from "../terms/message.ts";
import { micros, type ReplicaState } from "../terms/state.ts";
import { fingerprintOf } from "./restored.ts";
import { PEERS_MAX } from "./strangers.ts";

/** A server, as its last Hello shows it. */
type Sender = { readonly clusterId: ClusterId; readonly hello: Hello | null };

/** Our token, unless something else says which cluster is ours: `join`, or a restored snapshot. */
function decidingToken(state: ReplicaState): string | undefined {
  const { token, join } = state.options;
  return hasIdentity(state) || (join.length === 0 && fingerprintOf(state.durable) === undefined) ? token : undefined;
}

/** Only two given tokens can differ. */
export function isOtherToken(state: ReplicaState, token: string | undefined): boolean {
  const own = decidingToken(state);
  return own !== undefined && token !== undefined && token !== own;
}

/**
 * Whether the sender's token differs from ours. A member that has none, as after `etcdctl member add`, has that of its cluster. Once we
 * have a cluster of our own, another stays another, whatever becomes of the tokens.
 */
export function hasOtherToken(state: ReplicaState, { clusterId, hello }: Sender): boolean {
  const goesByCluster = hello?.token === undefined || hasIdentity(state);
  return isOtherToken(state, hello?.token) || (goesByCluster && state.founding.otherClusters.has(clusterId));
}

/** Whether it is too early to believe a member without a token: those of its cluster that have one may not have called yet. */
export function awaitsToken(state: ReplicaState, hello: Hello | null): boolean {
  const isEarly = state.now - state.founding.startedAt < micros(state.options.foundingWaitMs ?? 0);
  return isEarly && hello?.token === undefined && decidingToken(state) !== undefined;
}

/** Remembers a cluster that has shown another token. */
export function noteToken(state: ReplicaState, { clusterId }: Header, hello: Hello): void {
  const { otherClusters } = state.founding;
  const isForeign = clusterId !== NO_CLUSTER && clusterId !== state.durable.clusterId;
  if (isForeign && otherClusters.size < PEERS_MAX && isOtherToken(state, hello.token)) {
    otherClusters.add(clusterId);
  }
}
