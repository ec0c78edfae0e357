/**
 * Pure functions that compute the next configuration from a requested change, or the reason to refuse it (PROTOCOL §4.1, §4.2, §4.7).
 * Each change affects the vote of at most one server. Checking that enough voters are alive is left to the coordinator.
 */
import { isSameAddress, mayBeSameAddress, splitAddress } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import { atLevel, type Configuration, isVoter, levelOf, MEMBERS_MAX, type RosterEntry, rosterEntry } from "../terms/configuration.ts";
import { type Address, type DiskId, EPOCHS_END, REPLICA_IDS_END, type ReplicaId, replicaId } from "../terms/ids.ts";
import type { MembershipChange } from "../terms/message.ts";

/** `done`: the configuration is already as wanted. */
export type ChangeResult =
  | { readonly kind: "next"; readonly configuration: Configuration }
  | { readonly kind: "done" }
  | { readonly kind: "refused"; readonly text: string };

const DONE: ChangeResult = { kind: "done" };

/** The configuration after `change`. `by` gets the tie-break if it is still a voter: the proposer, or its heir. */
export function applyChange(current: Configuration, change: MembershipChange, by: ReplicaId): ChangeResult {
  switch (change.kind) {
    case "reserve":
      return reserve(current, change, by);
    case "join":
      return join(current, change, by);
    case "promote":
      return promote(current, change.replica, by);
    case "remove":
      return remove(current, change.replica, by);
    case "suspend":
      return isVoter(current, change.replica) ? withoutVote(current, change.replica, by) : DONE;
    case "moveTieBreak":
      return moveTieBreak(current, change.replica);
    case "move":
      return move(current, change);
    case "raiseLevel":
      return change.level <= levelOf(current) ? DONE : next(atLevel(current, change.level), current, by);
  }
}

/** Any member at the address makes this done: the request may be repeated after its reservation was claimed. */
function reserve(current: Configuration, { address, electable }: Pick<RosterEntry, "address" | "electable">, by: ReplicaId): ChangeResult {
  const isListed = current.roster.some((entry) => entry.address === address);
  return isListed ? DONE : add(current, { address, diskId: null, electable }, by);
}

function join(
  current: Configuration,
  { address, diskId, electable }: Extract<MembershipChange, { kind: "join" }>,
  by: ReplicaId,
): ChangeResult {
  if (current.roster.some((entry) => entry.diskId === diskId)) {
    return DONE;
  }
  const reserved = current.roster.find((entry) => entry.address === address && entry.diskId === null);
  if (reserved !== undefined) {
    // The operator who reserved the id has decided whether it is electable.
    const roster = current.roster.map((entry) => (entry === reserved ? { ...entry, diskId } : entry));
    return next(current, { voters: current.voters, roster }, by);
  }
  // A new disk has the standing of the one before it, whatever it asks for: a learner stays a learner.
  const before = current.roster.filter((entry) => entry.address === address);
  // Under another spelling it would become a further member, and vote although it is meant to be a learner.
  const alike = current.roster.find((entry) => mayBeAt(entry, address));
  if (before.length === 0 && alike !== undefined) {
    return {
      kind: "refused",
      text: `Replica ${alike.replica} is listed as ${alike.address}. If that is this server, start it with that spelling. If not, give it another port, or add it first with etcd's \`etcdctl member add\`.`,
    };
  }
  return add(current, { address, diskId, electable: before.length === 0 ? electable : before.some((entry) => entry.electable) }, by);
}

/** The addresses that may be spellings of a new server's unlisted one: those that are reserved, or that its disk has claimed already. */
export function reservedLike({ roster }: Configuration, address: Address, diskId: DiskId): readonly Address[] {
  const alike = roster.filter((entry) => entry.diskId === diskId || (entry.diskId === null && mayBeAt(entry, address)));
  return roster.some((entry) => entry.address === address) ? [] : alike.map((entry) => entry.address);
}

/** The harm of a wrong "no" is greatest for a learner, and a server that has not started yet may have any name. */
function mayBeAt({ address: listed, diskId, electable }: RosterEntry, address: string): boolean {
  if (diskId === null && !electable) {
    return splitAddress(listed).port === splitAddress(address).port;
  }
  return (diskId === null || !electable ? mayBeSameAddress : isSameAddress)(listed, address);
}

/** Lists `member` under the next ReplicaId. */
function add(current: Configuration, member: Omit<RosterEntry, "replica">, by: ReplicaId): ChangeResult {
  // An observer at this address has lost its disk and cannot return, so it is dropped. A voter stays until its vote is taken.
  const kept = current.roster.filter((entry) => entry.address !== member.address || isVoter(current, entry.replica));
  if (kept.length >= MEMBERS_MAX) {
    return {
      kind: "refused",
      text: `The cluster has ${kept.length} members, which is the limit: remove one with \`synod member remove\` first.`,
    };
  }
  const entry: RosterEntry = { replica: current.nextReplicaId, ...member };
  return next(current, { voters: current.voters, roster: [...kept, entry], nextReplicaId: replicaId(current.nextReplicaId + 1) }, by);
}

/** The same entry drops the lost disk at that address. Its vote would count as a server that is down, although every server is ready. */
function promote(current: Configuration, replica: ReplicaId, by: ReplicaId): ChangeResult {
  const entry = rosterEntry(current, replica);
  if (entry === undefined) {
    return refuseUnknown(current, replica);
  }
  if (isVoter(current, replica)) {
    return DONE;
  }
  if (entry.diskId === null) {
    return { kind: "refused", text: `Replica ${replica} has not joined yet: start its server at ${entry.address} first.` };
  }
  if (current.roster.some((other) => other.address === entry.address && other.replica > replica)) {
    return { kind: "refused", text: `Replica ${replica} at ${entry.address} lost its disk: a newer replica has its place.` };
  }
  const roster = current.roster
    .filter((other) => other.address !== entry.address || other.replica === replica)
    .map((other) => (other.replica === replica ? { ...other, electable: true } : other));
  const voters = [...current.voters, replica].filter((voter) => roster.some((other) => other.replica === voter)).sort((a, b) => a - b);
  return next(current, { voters, roster }, by);
}

function remove(current: Configuration, replica: ReplicaId, by: ReplicaId): ChangeResult {
  if (rosterEntry(current, replica) === undefined) {
    return replica < current.nextReplicaId && replica > 0 ? DONE : refuseUnknown(current, replica);
  }
  const voters = current.voters.filter((voter) => voter !== replica);
  if (voters.length === 0) {
    return { kind: "refused", text: `Replica ${replica} is the last voter: without it there is no cluster. Promote another first.` };
  }
  return next(current, { voters, roster: current.roster.filter((entry) => entry.replica !== replica) }, by);
}

function withoutVote(current: Configuration, replica: ReplicaId, by: ReplicaId): ChangeResult {
  const voters = current.voters.filter((voter) => voter !== replica);
  if (voters.length === 0) {
    return { kind: "refused", text: `Replica ${replica} is the last voter.` };
  }
  const address = rosterEntry(current, replica)?.address;
  const isReplaced = current.roster.some((entry) => entry.address === address && entry.replica > replica);
  const roster = isReplaced ? current.roster.filter((entry) => entry.replica !== replica) : current.roster;
  return next(current, { voters, roster }, by);
}

function moveTieBreak(current: Configuration, replica: ReplicaId): ChangeResult {
  if (!isVoter(current, replica)) {
    return { kind: "refused", text: `Replica ${replica} is not a voter: only a voter can break ties.` };
  }
  return current.tieBreak === replica ? DONE : next(current, { voters: current.voters, roster: current.roster }, replica);
}

/** The tie-break stays. Otherwise the new quorum might need the member, which counts at its new address only once the entry is decided. */
function move(current: Configuration, { replica, address }: Pick<RosterEntry, "replica" | "address">): ChangeResult {
  const entry = rosterEntry(current, replica);
  if (entry === undefined) {
    return refuseUnknown(current, replica);
  }
  if (entry.address === address) {
    return DONE;
  }
  if (current.roster.some((other) => other !== entry && isSameAddress(other.address, address))) {
    return { kind: "refused", text: `Another member is at ${address}: remove it first.` };
  }
  const roster = current.roster.map((one) => (one === entry ? { ...one, address } : one));
  return next(current, { voters: current.voters, roster }, current.tieBreak);
}

function refuseUnknown(current: Configuration, replica: ReplicaId): ChangeResult {
  const members = current.roster.map((entry) => `${entry.replica} (${entry.address})`).join(", ");
  return { kind: "refused", text: `No member has the ReplicaId ${replica}: the members are ${members}.` };
}

type Parts = Pick<Configuration, "voters" | "roster"> & Partial<Pick<Configuration, "nextReplicaId">>;

function next(current: Configuration, parts: Parts, by: ReplicaId): ChangeResult {
  const nextReplicaId = parts.nextReplicaId ?? current.nextReplicaId;
  if (current.epoch + 1 >= EPOCHS_END || nextReplicaId >= REPLICA_IDS_END) {
    return {
      kind: "refused",
      text: "The cluster has used up the numbers of its members or changes: restore a backup of it as a new one.",
    };
  }
  const fallback = parts.voters.includes(current.tieBreak) ? current.tieBreak : parts.voters[0];
  const tieBreak = parts.voters.includes(by) ? by : fallback;
  assert(tieBreak !== undefined, "a configuration has a voter");
  const configuration: Configuration = {
    epoch: current.epoch + 1,
    prevEpoch: current.epoch,
    voters: parts.voters,
    tieBreak,
    roster: parts.roster,
    nextReplicaId,
  };
  return { kind: "next", configuration: atLevel(configuration, levelOf(current)) };
}
