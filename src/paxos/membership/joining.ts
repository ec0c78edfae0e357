/**
 * Joining an existing cluster (PROTOCOL §4.7, §4.8). A new server keeps asking the members that it knows until the log lists its disk.
 * It takes its ReplicaId once, and only from a decided configuration.
 * It starts from a snapshot, because it has no log to derive a configuration from. It must never use the identity of a lost disk.
 */

import { followedCoordinator } from "../liveness/grant.ts";
import { currentConfiguration } from "../safety/log.ts";
import { hasIdentity } from "../safety/peers.ts";
import type { Configuration } from "../terms/configuration.ts";
import { UNASSIGNED } from "../terms/ids.ts";
import type { Join, JoinReply } from "../terms/message.ts";
import { notice, type Outbox, send } from "../terms/outbox.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";
import { joiningText } from "../views/explain.ts";
import { reservedLike } from "./change.ts";
import { queueJoin } from "./change-requests.ts";
import { takeIdentity } from "./founding.ts";
import { fingerprintOf } from "./restored.ts";
import { awaitsToken, hasOtherToken } from "./token.ts";
import { answerNewServer } from "./welcome.ts";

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
  if (awaitsToken(state, peer.hello)) {
    return; // the reply is repeated for each Hello
  }
  const listed = reply.listed && !hasOtherToken(state, peer);
  const { founding } = state;
  founding.reserved = []; // a second reply follows while there are any
  // The member whose word counts may have removed us since, and another may know more than one that does not list us.
  const { joining } = founding;
  if (joining === null || (!hasJoin(state) && listed !== joining.listed && (listed || joining.via === peer.address))) {
    founding.joining = { via: peer.address, listed };
    notice(state, out, "warn", "joining", joiningText(state) ?? "");
  }
  askToJoin(state, out, peer, listed);
}

function ownEntry(state: ReplicaState, configuration: Configuration): Configuration["roster"][number] | undefined {
  const own = configuration.roster.find((entry) => entry.diskId === state.durable.diskId);
  return own?.address === state.options.address ? own : undefined;
}

/**
 * Answers a JoinReply with a Join. Members reply to each Hello, so it is repeated until it is decided.
 * A list of founders may have a stale address, which leads to another cluster. So without `join`, only a cluster that lists us is asked.
 * A restored disk asks nobody: it would lose its data.
 */
function askToJoin(state: ReplicaState, out: Outbox, peer: Peer, listed: boolean): void {
  if ((listed || hasJoin(state)) && fingerprintOf(state.durable) === undefined) {
    const { address, electable } = state.options;
    send(state, out, [peer.address], { kind: "join", address, diskId: state.durable.diskId, electable: electable && hasJoin(state) });
  }
}

function hasJoin({ options }: ReplicaState): boolean {
  return options.join.length > 0;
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
