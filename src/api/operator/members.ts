/** Describes a cluster's members as one server knows them, in the same words for command line and web page. It must never ask a server. */

import { canShrink } from "../../base/shrinking.ts";
import type { Member, StatusResponse, Voter } from "../gen/admin_pb.ts";

/** The members of the cluster, without servers that are merely known, in order of their ids. */
export function membersOf(view: StatusResponse): readonly Member[] {
  return view.members
    .filter(({ kind }) => ["voter", "observer", "unstarted"].includes(kind))
    .sort((a, b) => Number(a.replicaId - b.replicaId));
}

/** `3 (10.0.0.3:9000)`. */
export function describeMember({ replicaId, paxosAddress }: Pick<Member, "replicaId" | "paxosAddress">): string {
  return `${replicaId} (${paxosAddress})`;
}

/** The newest member at this Paxos address. */
export function newestAt(view: StatusResponse, paxosAddress: string): Member | undefined {
  return newestOf(membersOf(view), paxosAddress);
}

/** The newest of the members at this Paxos address. A server that lost its disk rejoins at the same address. */
export function newestOf(members: readonly Member[], paxosAddress: string): Member | undefined {
  return members
    .filter((member) => member.paxosAddress === paxosAddress)
    .reduce<Member | undefined>((best, one) => (best === undefined || one.replicaId > best.replicaId ? one : best), undefined);
}

/** The address at which the members know this server, if it runs at another. It does not vote then, unless it is the only member. */
export function listedElsewhere(own: StatusResponse): string | undefined {
  const members = membersOf(own);
  const listed = members.find(({ replicaId }) => replicaId === own.replicaId)?.paxosAddress;
  return listed === own.paxosAddress || members.length === 1 ? undefined : listed;
}

/** What a server's status says about its quorums. */
export type QuorumView = Pick<StatusResponse, "voters" | "quorum" | "minVoters" | "configuration">;

/** The voter that breaks ties; undefined where the voters cannot shrink, so that none does. */
export function tieBreakOf(view: QuorumView): bigint | undefined {
  return canShrink(view, view.voters.length) ? view.configuration?.tieBreak : undefined;
}

/** Whether the voters for which `isIn` holds are a quorum, under the policy of the server that gave `view`. */
export function isQuorumIn(view: QuorumView, isIn: (voter: Voter) => boolean): boolean {
  const there = view.voters.filter(isIn);
  const isHalf = there.length * 2 === view.voters.length;
  return isHalf ? there.some(({ replicaId }) => replicaId === tieBreakOf(view)) : there.length * 2 > view.voters.length;
}

/** Whether an electable observer gets its vote without an operator. */
export function promotesByItself({ quorum, removeAfterMs }: StatusResponse): boolean {
  return quorum === "majority" || removeAfterMs > 0n;
}

/** `Voters: 1, 2. Server 2 breaks ties.` */
export function configurationLine(view: StatusResponse): string {
  const { configuration, members, role } = view;
  if (configuration === undefined) {
    return "no configuration yet: the cluster is bootstrapping, or this server is joining it";
  }
  const voters = membersOf(view).filter(({ kind }) => kind === "voter");
  const tieBreak = tieBreakOf(view);
  const awaited = members.filter(({ replicaId }) => configuration.unsettled.includes(replicaId)).map(describeMember);
  const priorities = membersOf(view)
    .filter(({ coordinatorPriority }) => coordinatorPriority > 0)
    .map(({ replicaId, coordinatorPriority }) => `${coordinatorPriority} at server ${replicaId}`);
  return [
    `Voters: ${voters.map(({ replicaId }) => replicaId).join(", ")}${view.quorum === "majority" ? " (quorum majority)" : ""}.`,
    tieBreak !== undefined && voters.length % 2 === 0 && `Server ${tieBreak} breaks ties.`,
    configuration.settled === undefined && `This is the view of one ${role}.`,
    configuration.settled === false &&
      `The last change is not settled: ${awaited.join(", ") || "a quorum of its voters"} must have it on disk first.`,
    priorities.length > 0 && `Preferred by coordinator_priority ${priorities.join(", ")}.`,
  ]
    .filter((sentence) => sentence !== false)
    .join(" ");
}

/** The note and remedy for each value of `Member.disk`. */
const DISK_NOTES: Readonly<Record<string, string>> = {
  full: "its disk is full: free space there",
  stalled: "its disk is slow or does not answer: check the hardware, and the load of that machine",
};

/** Whether this voter answers and its disk takes new values. */
function isAble({ members }: StatusResponse, { replicaId, live }: Pick<Member, "replicaId" | "live">): boolean {
  return live && !members.some((member) => member.replicaId === replicaId && member.disk !== "");
}

/** The state of this member in a few words; empty for a voter that answers and stores. */
export function memberNote(view: StatusResponse, member: Member): string {
  const isReplaced = view.members.some((other) => other.paxosAddress === member.paxosAddress && other.replicaId > member.replicaId);
  if (isReplaced) {
    return "its disk was lost; the newer id at this address takes its place";
  }
  if (member.absence !== "") {
    return member.absence;
  }
  if (member.kind === "unstarted") {
    return `its server has not joined yet; start it, or run synod member remove ${member.replicaId}`;
  }
  const disk = DISK_NOTES[member.disk] ?? "";
  if (member.kind === "voter") {
    return member.live ? disk : `does not answer; ${disk === "" ? "check its process and its log" : `last heard: ${disk}`}`;
  }
  const returns = member.electable && promotesByItself(view);
  if (member.live && disk !== "") {
    return `has no vote, since ${disk}${returns ? "; then it votes by itself" : ""}`;
  }
  if (!member.live) {
    return returns ? "has no vote; becomes a voter once it is back and has caught up" : "has no vote, and does not answer";
  }
  if (view.blocked !== "" && !isQuorumIn(view, ({ live }) => live)) {
    return "has no vote, and waits for a quorum";
  }
  return returns ? "becomes a voter once it has caught up" : `has no vote; synod member promote ${member.replicaId} gives it one`;
}

/** How many voters may fail at the same time; with the autopilot more may, one after another. The ids in `stuck` do not count. */
export function spareOf(view: StatusResponse, stuck: readonly number[] = []): number {
  const able = view.voters.filter((voter) => isAble(view, voter) && !stuck.includes(Number(voter.replicaId))).length;
  return able - (Math.floor(view.voters.length / 2) + 1);
}

/** Whether a write can be acknowledged when only one disk has it. */
export function isOneDiskEnough(view: StatusResponse): boolean {
  return view.voters.some((alone) => isQuorumIn(view, (voter) => voter === alone));
}
