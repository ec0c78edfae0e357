/**
 * Explanations of founding, joining and removal, for operators. They must never change the state, and no rule may depend on their wording.
 */

import { announcedFingerprint, fingerprintOf } from "../membership/restored.ts";
import { hasOtherToken } from "../membership/token.ts";
import { currentConfiguration } from "../safety/log.ts";
import { allPeers, hasIdentity } from "../safety/peers.ts";
import { ROUND_ELECTED_MAX } from "../terms/ballot.ts";
import { type Address, UNASSIGNED } from "../terms/ids.ts";
import { kinshipOf, kinshipText } from "../terms/kinship.ts";
import type { Hello } from "../terms/message.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";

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

/** Why this new server cannot found a cluster with a peer's disk, and what to do; null if it can, or if one of them is a member. */
function diskDifference(state: ReplicaState, { address, replica, hello }: Peer): string | null {
  if (hello === null || replica !== UNASSIGNED || hasIdentity(state)) {
    return null;
  }
  if (hello.diskId === state.durable.diskId) {
    return `${address} runs on a copy of this server's data directory. Remove the copy; to restore a snapshot, run the command on each server.`;
  }
  const own = announcedFingerprint(state);
  const held = (fingerprint: string | undefined): string => (fingerprint === undefined ? "no data" : `the snapshot ${fingerprint}`);
  return own === hello.restored
    ? null
    : `${address} has ${held(hello.restored)}, but this server has ${held(own)}, so they bootstrap no cluster. Stop the one that is wrong, ` +
        "remove its data directory, and restore the same file there, with the same command and --bump-revision as on the others.";
}

/** Whether the peer is a new server that was told that its cluster exists. */
export function onlyJoins({ replica, hello }: Pick<Peer, "replica" | "hello">): boolean {
  return replica === UNASSIGNED && hello !== null && hello.highestRound > 0;
}

const TOKEN = "cluster_token (--initial-cluster-token)";

/** How a peer's list, token and disk differ from ours, in sentences. */
export function differencesOf(state: ReplicaState, peer: Peer): string[] {
  const list = peer.hello === null ? null : listDifference(state, peer.hello);
  const isOtherToken = !hasIdentity(state) && peer.replica === UNASSIGNED && hasOtherToken(state, peer);
  const texts = [
    list && `The list of replicas of ${peer.address} differs from this server's: ${list}.`,
    isOtherToken ? `${peer.address} has another ${TOKEN} than this server: give all initial members the same.` : null,
    diskDifference(state, peer),
  ];
  return texts.filter((text) => text !== null);
}

/** The servers that this new server still waits for before the cluster can be founded. */
export function awaitedForFounding(state: ReplicaState): Address[] {
  return allPeers(state).filter((listed) => {
    const peer = state.peers.get(listed);
    return peer?.hello == null || (peer.replica === UNASSIGNED && (onlyJoins(peer) || differencesOf(state, peer).length > 0));
  });
}

/** Why this peer and this server do not belong together, in a sentence; null where they do, or nothing is known of it. */
export function turnedAwayText(state: ReplicaState, peer: Peer): string | null {
  return hasIdentity(state) && peer.hello !== null && peer.replica !== UNASSIGNED
    ? kinshipText(kinshipOf(state.durable, peer), state.options.address, peer.address)
    : null;
}

/** Why the messages of a peer that is heard do not count. */
export function uncountedTexts(state: ReplicaState, peer: Peer): string[] {
  const { address } = peer;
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
  return warnings;
}

/** Warnings about a peer whose last Hello shows another list, another cluster or another disk. */
export function peerWarnings(state: ReplicaState, peer: Peer): string[] {
  const { hello, address } = peer;
  if (hello === null) {
    return [];
  }
  const warnings = uncountedTexts(state, peer);
  warnings.push(...differencesOf(state, peer));
  const entry = hasIdentity(state) ? currentConfiguration(state).roster.find((listed) => listed.address === address) : undefined;
  if (hasIdentity(state) && peer.replica === UNASSIGNED && entry?.diskId !== null && entry?.diskId !== hello.diskId) {
    const disk = hello.restored === undefined ? "an empty disk in place of the one" : "a restored snapshot in place of the disk";
    const what = entry === undefined ? "is not a member of this cluster" : `has ${disk} the cluster knows`;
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
  if (fingerprintOf(state.durable) !== undefined) {
    return (
      `This server has a restored snapshot, but ${joining.via} is a member of a cluster already. To go back to the snapshot, stop every ` +
      "member and restore it there too. To join that cluster instead, start this server with an empty data directory."
    );
  }
  if (!joining.listed && state.options.join.length === 0) {
    const via = state.peers.get(joining.via);
    const what = via !== undefined && hasOtherToken(state, via) ? `another ${TOKEN}` : `no member at ${state.options.address}`;
    return (
      `${joining.via} belongs to a cluster that has ${what}, so this server does not join it. To bootstrap ` +
      `a new cluster, take ${joining.via} out of every initial member's replica (--initial-cluster). To join that one, start this server with ` +
      `--join ${joining.via} in place of its replica (with etcd's flags: --initial-cluster-state existing).`
    );
  }
  const how = `It has asked ${joining.via} to let it join under a new ReplicaId, and waits until the voters have decided that.`;
  return joining.listed
    ? `This server's disk is empty, but a cluster exists that knows another disk at ${state.options.address}. It does not vote under the lost identity. ${how}`
    : `A cluster exists that ${state.options.address} has not joined yet. ${how} If it should not, check its join and its my_paxos. If it is refused, the coordinator logs why.`;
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

export const SKIPPED_SNAPSHOT =
  "This server joined without its first snapshot, so its data may be wrong: it serves no client. " +
  "It takes a snapshot from another server with Synod 0.7.0 or later, after the next write there. " +
  "If no other server can take a write, stop all and run `synod recover` on their directories.";
