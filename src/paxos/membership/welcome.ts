/** A member's reply to a new server (PROTOCOL §4.8): the identity that the log gave its disk, or the news that a cluster already exists. */

import { currentConfiguration } from "../safety/log.ts";
import { hasIdentity } from "../safety/peers.ts";
import { type Configuration, FOUNDING_EPOCH } from "../terms/configuration.ts";
import { SLOT_ZERO, UNASSIGNED } from "../terms/ids.ts";
import type { Hello } from "../terms/message.ts";
import { type Outbox, send } from "../terms/outbox.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";
import { reservedLike } from "./change.ts";
import { AFTER_SNAPSHOT } from "./restored.ts";
import { isRemoved } from "./strangers.ts";

/**
 * Sends the first configuration to a new server that it lists.
 * Returns false if we no longer hold that configuration, if it lists another disk, or if the peer's disk was rolled back.
 */
export function sendGenesis(state: ReplicaState, out: Outbox, peer: Peer): boolean {
  const { clusterId: cluster, lineage } = state.durable;
  const configuration = genesisFor(state, peer);
  if (peer.foreign || configuration === null) {
    return false;
  }
  if (!configuration.roster.some((entry) => entry.address === peer.address && entry.diskId === peer.hello?.diskId)) {
    return false;
  }
  send(state, out, [peer.address], { kind: "genesis", clusterId: cluster, lineage, configuration });
  return true;
}

/** All founders hold Genesis before the first ballot. A restored disk that asks for it later is a copy from before the founding. */
function genesisFor(state: ReplicaState, { hello }: Peer): Configuration | null {
  const { trimmed, trimmedConfiguration, lineage } = state.durable;
  if (lineage.number > 1) {
    return null; // a forced recovery has decided slots without the first voters, who must not decide them again
  }
  if (hello?.restored === undefined) {
    return trimmed === SLOT_ZERO && trimmedConfiguration?.epoch === FOUNDING_EPOCH ? trimmedConfiguration : null;
  }
  const current = currentConfiguration(state);
  return state.highestRound === 0 && current.epoch === AFTER_SNAPSHOT.epoch ? current : null;
}

/** Repeats Genesis until every listed replica holds it. The founder's own copy is synced first. */
export function resendGenesis(state: ReplicaState, out: Outbox): void {
  if (!hasIdentity(state)) {
    return;
  }
  for (const entry of currentConfiguration(state).roster) {
    const peer = state.peers.get(entry.address);
    if (peer?.hello != null && peer.replica === UNASSIGNED && peer.hello.diskId === entry.diskId) {
      sendGenesis(state, out, peer);
    }
  }
}

/** Sends a new server its identity if its disk is listed. Otherwise tells it that the cluster exists. */
export function answerNewServer(state: ReplicaState, out: Outbox, peer: Peer, hello: Hello): void {
  if (peer.foreign) {
    return; // its disk is an old copy, made before it had its identity
  }
  const configuration = currentConfiguration(state);
  const isMember = configuration.roster.some((entry) => entry.diskId === hello.diskId && entry.address === hello.address);
  if (isMember && sendGenesis(state, out, peer)) {
    return;
  }
  const { clusterId, lineage } = state.durable;
  // A reserved address counts for a server that lists us, or would otherwise found a cluster of one. A removed server speaks for no cluster.
  const mayClaim = hello.list.length === 1 || hello.list.includes(state.options.address);
  const listed =
    !isRemoved(state) && configuration.roster.some(({ address, diskId }) => address === hello.address && (diskId !== null || mayClaim));
  send(state, out, [peer.address], { kind: "joinReply", clusterId, lineage, listed, configuration: isMember ? configuration : null });
  if (hello.list.length === 0 && reservedLike(configuration, hello.address, hello.diskId).length > 0) {
    send(state, out, [peer.address], { kind: "joinReply", clusterId, lineage, listed, configuration }); // for spelling.ts
  }
}
