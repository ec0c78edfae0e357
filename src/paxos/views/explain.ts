/**
 * Explanations of founding, joining and removal, for operators. They must never change the state, and no rule may depend on their wording.
 */

import { rulesOf, UNANNOUNCED_BUILD } from "../../base/levels.js";
import { currentConfiguration } from "../safety/log.js";
import { allPeers, hasIdentity } from "../safety/peers.js";
import { ROUND_ELECTED_MAX } from "../terms/ballot.js";
import { ORIGIN_LEVEL } from "../terms/configuration.js";
import { type Address, UNASSIGNED } from "../terms/ids.js";
import { kinshipOf, kinshipText } from "../terms/kinship.js";
import type { Hello } from "../terms/message.js";
import type { Peer, ReplicaState } from "../terms/state.js";

/** `list` in one order, the same on every server. */
export function sorted(list: readonly Address[]): Address[] {
  return [...list].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}

/** How another server's list differs from ours, in words; null if it does not. */
export function listDifference(state: ReplicaState, hello: Hello): string | null {
  const { list, join } = state.options;
  if (join.length > 0 || hello.list.length === 0) {
    return null; // a joining server has no list: it will use the roster
  }
  const onlyOurs = sorted(list.filter((listed) => !hello.list.includes(listed)));
  const onlyTheirs = hello.list.filter((listed) => !list.includes(listed));
  const parts = [
    ...(onlyOurs.length > 0 ? [`it lacks ${onlyOurs.join(", ")}`] : []),
    ...(onlyTheirs.length > 0 ? [`it adds ${onlyTheirs.join(", ")}`] : []),
  ];
  return parts.length === 0 ? null : parts.join(" and ");
}

/** The sentence about a list that differs. */
export function differenceText(peer: Peer, difference: string): string {
  return `The list of replicas of ${peer.address} differs from this server's: ${difference}.`;
}

/** The servers that this new server still waits for before the cluster can be founded. */
export function awaitedForFounding(state: ReplicaState): Address[] {
  return allPeers(state).filter((listed) => {
    const peer = state.peers.get(listed);
    return peer?.hello == null || (!hasIdentity(state) && peer.replica === UNASSIGNED && listDifference(state, peer.hello) !== null);
  });
}

/** Why this peer and this server do not belong together, in a sentence; null where they do, or nothing is known of it. */
export function turnedAwayText(state: ReplicaState, peer: Peer): string | null {
  return hasIdentity(state) && peer.hello !== null && peer.replica !== UNASSIGNED
    ? kinshipText(kinshipOf(state.durable, peer), state.options.address, peer.address)
    : null;
}

/** Warnings about a peer whose last Hello shows another list, another cluster or another disk. */
export function peerWarnings(state: ReplicaState, peer: Peer): string[] {
  const { hello, address } = peer;
  if (hello === null) {
    return [];
  }
  const warnings: string[] = [];
  const turnedAway = turnedAwayText(state, peer);
  if (turnedAway !== null) {
    warnings.push(turnedAway);
  } else if (peer.foreign && peer.wentBack?.isSure !== false) {
    warnings.push(`${address} is not counted: it came back with an older copy of its disk. Check its data directory.`);
  }
  if (peer.contradicts) {
    warnings.push(`${address} is not counted: its log holds other decided values than this server's.`);
  }
  const wantsOrigin = !hasIdentity(state) && state.options.origin !== undefined && peer.replica === UNASSIGNED;
  if (wantsOrigin && (hello.build ?? UNANNOUNCED_BUILD).levelMax < ORIGIN_LEVEL) {
    warnings.push(
      `${address} is too old to found a cluster with a root password: start it with ${rulesOf(ORIGIN_LEVEL).release} or later.`,
    );
  }
  const difference = listDifference(state, hello);
  if (difference !== null) {
    warnings.push(differenceText(peer, difference));
  }
  const entry = hasIdentity(state) ? currentConfiguration(state).roster.find((listed) => listed.address === address) : undefined;
  if (hasIdentity(state) && peer.replica === UNASSIGNED && entry?.diskId !== null && entry?.diskId !== hello.diskId) {
    const what = entry === undefined ? "is not a member of this cluster" : "has an empty disk in place of the one the cluster knows";
    warnings.push(`${address} ${what}: it does not vote.`);
  }
  return warnings;
}

/** Explains what a joining server is waiting for, and what to do; null if it knows of no cluster. */
export function joiningText(state: ReplicaState): string | null {
  const { joining } = state.founding;
  if (joining === null || hasIdentity(state)) {
    return null;
  }
  const how = `It has asked ${joining.via} to let it join under a new ReplicaId, and waits until the voters have decided that.`;
  return joining.listed
    ? `This server's disk is empty, but a cluster exists that knows another disk at ${state.options.address}. It does not vote under the lost identity. ${how}`
    : `A cluster exists that ${state.options.address} has not joined yet. ${how} If it should not, check its list of replicas and its my_paxos.`;
}

/** Why this disk's promise keeps its server from voting, and what to do; null where an election may have drawn its round. */
export function forgedRoundText({ durable }: ReplicaState): string | null {
  const { round } = durable.promised;
  return round <= ROUND_ELECTED_MAX
    ? null
    : `This server's disk has promised round ${round}, which elections never reach: a faulty or forged message named it. ` +
        "Servers that know only lower rounds refuse this one. Set its data directory aside and start it with an empty one: it joins " +
        "again under a new id. If too few other voters are left for a quorum, stop all servers and use `synod recover`.";
}

export function removalText(state: ReplicaState): string {
  return (
    `This server (replica ${state.durable.replica}) was removed from the cluster and its id is never given again. ` +
    "To bring the machine back, start it with an empty data directory and --join (with etcd's flags: --initial-cluster-state existing)."
  );
}
