/**
 * Joining an existing cluster (PROTOCOL §4.7, §4.8). A new server keeps asking the members that it knows until the log lists its disk.
 * It takes its ReplicaId once, and only from a decided configuration.
 * It starts from a snapshot, because it has no log to derive a configuration from. It must never use the identity of a lost disk.
 */

import { followedCoordinator } from "../liveness/grant.js";
import { currentConfiguration } from "../safety/log.js";
import { hasIdentity } from "../safety/peers.js";
import type { Configuration } from "../terms/configuration.js";
import { type Address, UNASSIGNED } from "../terms/ids.js";
import type { Join, JoinReply } from "../terms/message.js";
import { notice, type Outbox, send } from "../terms/outbox.js";
import type { Peer, ReplicaState } from "../terms/state.js";
import { joiningText } from "../views/explain.js";
import { reservedLike } from "./change.js";
import { queueJoin } from "./change-requests.js";
import { takeIdentity } from "./founding.js";
import { fingerprintOf } from "./restored.js";
import { answerNewServer } from "./welcome.js";

/** A member reports that a cluster exists. If its configuration lists our disk, we take our identity from it. */
export function onJoinReply(state: ReplicaState, out: Outbox, peer: Peer, reply: JoinReply): void {
  if (hasIdentity(state)) {
    return;
  }
  if (reply.configuration !== null && fingerprintOf(state.durable) === undefined) {
    state.founding.reserved = reservedLike(reply.configuration, state.options.address, state.durable.diskId);
    const own = ownEntry(state, reply.configuration);
    if (own !== undefined) {
      takeIdentity(state, out, { ...reply, configuration: reply.configuration, replica: own.replica });
      notice(
        state,
        out,
        "info",
        "joined",
        `Joined the cluster of ${peer.address} as replica ${own.replica}; it votes once it has caught up and is promoted.`,
      );
    }
    return;
  }
  const { founding } = state;
  founding.reserved = []; // a second reply follows while there are any
  if (founding.joining === null) {
    founding.joining = { via: peer.address, listed: reply.listed };
    notice(state, out, "warn", "joining", joiningText(state) ?? "");
  }
  askToJoin(state, out, [peer.address]);
}

function ownEntry(state: ReplicaState, configuration: Configuration): Configuration["roster"][number] | undefined {
  const own = configuration.roster.find((entry) => entry.diskId === state.durable.diskId);
  return own?.address === state.options.address ? own : undefined;
}

/** Sends the new server's Join. It is repeated with each Hello until it is answered. A restored disk sends none: it would lose its data. */
export function askToJoin(state: ReplicaState, out: Outbox, to: readonly Address[]): void {
  if (!hasIdentity(state) && state.founding.joining !== null && fingerprintOf(state.durable) === undefined) {
    const { address, electable } = state.options;
    send(state, out, to, { kind: "join", address, diskId: state.durable.diskId, electable: electable && state.options.join.length > 0 });
  }
}

/** Answers a new server that is already listed. Otherwise passes its Join to the coordinator. */
export function onJoin(state: ReplicaState, out: Outbox, peer: Peer, join: Join): void {
  if (!hasIdentity(state)) {
    return;
  }
  const isDirect = peer.address === join.address;
  const isAsker = isDirect && peer.replica === UNASSIGNED && peer.hello?.diskId === join.diskId;
  if (
    isAsker &&
    peer.hello !== null &&
    currentConfiguration(state).roster.some(({ diskId, address }) => diskId === join.diskId && address === join.address)
  ) {
    answerNewServer(state, out, peer, peer.hello);
    return;
  }
  if (isDirect && !isAsker) {
    return; // stale Join: the server at that address now has another disk
  }
  if (state.coordinator !== null) {
    queueJoin(state, out, join);
    return;
  }
  const coordinator = followedCoordinator(state);
  if (isAsker && coordinator !== null) {
    send(state, out, [coordinator.address], join);
  }
}
