/**
 * A configuration names the voters of a slot and the roster of all members.
 * Configurations are log entries, so the decided prefix below a slot determines its configuration.
 * Quorums are counted only here, and always over the logged voters, never over the servers that happen to answer.
 */
import { assert } from "../../base/assert.ts";
import { type ByteReader, ByteWriter, MalformedBytes } from "../../base/bytes.ts";
import { isKnownLevel, LEVEL_MAX, LEVEL_MIN } from "../../base/levels.ts";
import {
  type Address,
  type DiskId,
  dialledAddress,
  diskId,
  EPOCHS_END,
  isDiskId,
  REPLICA_IDS_END,
  type ReplicaId,
  replicaId,
  UNASSIGNED,
} from "./ids.ts";
import { type Label, readLabel, writeLabel } from "./label.ts";

/** A member: `electable` ones may be made voters without an operator. */
export type RosterEntry = {
  readonly replica: ReplicaId;
  readonly address: Address;
  /** Null while the id is only reserved: the first disk that joins at `address` claims it. Such a member never votes. */
  readonly diskId: DiskId | null;
  readonly electable: boolean;
  /** Absent until the proposer of an entry has heard this member. */
  readonly label?: Label;
};

export type Configuration = {
  /** Rises by one with each change that takes effect. */
  readonly epoch: number;
  /** The epoch this one was made from; an entry whose prevEpoch is not the current epoch changes nothing. */
  readonly prevEpoch: number;
  /** Ascending. */
  readonly voters: readonly ReplicaId[];
  /** Weighs 3 where the other voters weigh 2, so that exactly one of two halves is a quorum. */
  readonly tieBreak: ReplicaId;
  readonly roster: readonly RosterEntry[];
  /** Ids below it that the roster lacks are removed for good. */
  readonly nextReplicaId: ReplicaId;
  /** The cluster's level (PROTOCOL §4.10); absent at the lowest. It never falls. */
  readonly level?: number;
  /** What the state machine holds before slot 1, if not nothing (PROTOCOL §4.8). Only in the first configuration; opaque here. */
  readonly origin?: Uint8Array;
};

export function levelOf({ level = LEVEL_MIN }: Configuration): number {
  return level;
}

/** `configuration`, raised to `level`. */
export function atLevel(configuration: Configuration, level: number): Configuration {
  return level > levelOf(configuration) ? { ...configuration, level } : configuration;
}

/**
 * Which quorums a server uses. Every majority is a quorum under both policies, so the servers of one cluster may differ (PROTOCOL §1.2).
 * - `majority`: more than half of the voters, and a dead voter keeps its vote.
 * - `shrinking`: also exactly half with the tie-break, and a dead voter loses its vote. Both only above `min_voters`.
 */
export type QuorumPolicy = "majority" | "shrinking";

/** Largest number of members a configuration may list; bounds what a decoder allocates. */
export const MEMBERS_MAX = 64;

/** The bits of a roster entry's flags. Formats before 6 have only the first. */
const ELECTABLE = 1;
const LABELLED = 2;

/** In place of the epoch, which is never 0: the level and the epoch follow. Level 9 has no such mark. */
const LEVELLED = 0;
/** In place of the level, which is never 0: the origin and the level follow. */
const WITH_ORIGIN = 0;
/** Bounds what a decoder allocates. */
const ORIGIN_BYTES_MAX = 1024;

const VOTER_WEIGHT = 2;
const TIE_BREAK_WEIGHT = 3;

/**
 * Whether the replicas for which `isIn` holds are a quorum: more than half of the total weight 2n + 1. Odd n: the plain
 * majority; even n: a majority, or half with the tie-break. Any two quorums of one configuration share a voter.
 */
export function isQuorum(configuration: Configuration, isIn: (replica: ReplicaId) => boolean): boolean {
  let weight = 0;
  for (const voter of configuration.voters) {
    if (isIn(voter)) {
      weight += voter === configuration.tieBreak ? TIE_BREAK_WEIGHT : VOTER_WEIGHT;
    }
  }
  return 2 * weight > VOTER_WEIGHT * configuration.voters.length + 1;
}

/** Whether the replicas for which `isIn` holds are more than half of the voters. Every such set is a quorum. */
export function isMajority({ voters }: Configuration, isIn: (replica: ReplicaId) => boolean): boolean {
  let count = 0;
  for (const voter of voters) {
    count += isIn(voter) ? 1 : 0;
  }
  return 2 * count > voters.length;
}

export function isVoter(configuration: Configuration, replica: ReplicaId): boolean {
  return configuration.voters.includes(replica);
}

export function rosterEntry(configuration: Configuration, replica: ReplicaId): RosterEntry | undefined {
  // Hot path: called several times per message.
  for (const entry of configuration.roster) {
    if (entry.replica === replica) {
      return entry;
    }
  }
  return undefined;
}

/** The first configuration: all listed servers vote, ids follow the order of their addresses, the lowest breaks ties (PROTOCOL §4.8). */
export function genesisConfiguration(members: ReadonlyArray<{ readonly address: Address; readonly diskId: DiskId }>): Configuration {
  assert(members.length > 0 && members.length <= MEMBERS_MAX, "a cluster has 1 to MEMBERS_MAX members");
  const sorted = [...members].sort((a, b) => (a.address < b.address ? -1 : a.address > b.address ? 1 : 0));
  const roster = sorted.map((member, i) => ({
    replica: replicaId(i + 1),
    address: member.address,
    diskId: member.diskId,
    electable: true,
  }));
  return {
    epoch: 1,
    prevEpoch: 0,
    voters: roster.map((entry) => entry.replica),
    tieBreak: replicaId(1),
    roster,
    nextReplicaId: replicaId(roster.length + 1),
  };
}

export function writeConfiguration(writer: ByteWriter, configuration: Configuration): void {
  if (configuration.level !== undefined) {
    writer.varint(LEVELLED);
    if (configuration.origin !== undefined) {
      writer.varint(WITH_ORIGIN).bytes(configuration.origin);
    }
    writer.varint(configuration.level);
  }
  writer.varint(configuration.epoch).varint(configuration.prevEpoch).varint(configuration.voters.length);
  for (const voter of configuration.voters) {
    writer.varint(voter);
  }
  writer.varint(configuration.tieBreak).varint(configuration.roster.length);
  for (const entry of configuration.roster) {
    writeRosterEntry(writer, entry);
  }
  writer.varint(configuration.nextReplicaId);
}

export function readConfiguration(reader: ByteReader): Configuration {
  const first = reader.below(EPOCHS_END, "an epoch");
  const { level, ...origin } = first === LEVELLED ? readLevelled(reader) : { level: LEVEL_MIN };
  const epoch = first === LEVELLED ? reader.below(EPOCHS_END, "an epoch") : first;
  const prevEpoch = reader.varint();
  const voters = Array.from({ length: readCount(reader) }, () => readReplicaId(reader));
  const tieBreak = readReplicaId(reader);
  const roster = Array.from({ length: readCount(reader) }, () => readRosterEntry(reader));
  const nextReplicaId = readReplicaId(reader);
  const configuration = { epoch, prevEpoch, voters, tieBreak, roster, nextReplicaId, ...origin };
  if (!isSound(configuration)) {
    throw new MalformedBytes(`configuration of epoch ${epoch} that contradicts itself`);
  }
  return atLevel(configuration, level);
}

function readLevelled(reader: ByteReader): { readonly level: number; readonly origin?: Uint8Array } {
  const first = reader.varint();
  return first === WITH_ORIGIN ? { origin: readOrigin(reader), level: readLevel(reader) } : { level: checkLevel(first) };
}

export function readOrigin(reader: ByteReader): Uint8Array {
  return new Uint8Array(reader.raw(reader.below(ORIGIN_BYTES_MAX + 1, "the length of an origin")));
}

/** A level above the lowest, which is never written. */
export function readLevel(reader: ByteReader): number {
  return checkLevel(reader.varint());
}

function checkLevel(level: number): number {
  if (level === LEVEL_MIN || !isKnownLevel(level)) {
    throw new MalformedBytes(`level ${level}, this server knows ${LEVEL_MIN} to ${LEVEL_MAX}`);
  }
  return level;
}

/** Whether a configuration is consistent: its epoch follows prevEpoch, its ids are unique, and its voters are members with disks. */
function isSound({ epoch, prevEpoch, voters, tieBreak, roster, nextReplicaId }: Configuration): boolean {
  const ids = new Set(roster.map(({ replica }) => replica));
  return (
    epoch === prevEpoch + 1 &&
    ids.size === roster.length &&
    roster.every(({ replica }) => replica !== UNASSIGNED && replica < nextReplicaId) &&
    voters.every((voter, i) => ids.has(voter) && voter > (voters[i - 1] ?? UNASSIGNED)) &&
    roster.every((entry) => entry.diskId !== null || !voters.includes(entry.replica)) &&
    voters.includes(tieBreak)
  );
}

export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const writer = new ByteWriter();
  writeConfiguration(writer, configuration);
  return writer.finish();
}

export function readReplicaId(reader: ByteReader): ReplicaId {
  return replicaId(reader.below(REPLICA_IDS_END, "a ReplicaId"));
}

function readCount(reader: ByteReader): number {
  const count = reader.varint();
  if (count > MEMBERS_MAX) {
    throw new MalformedBytes(`${count} members, at most ${MEMBERS_MAX} are allowed`);
  }
  return count;
}

function writeRosterEntry(writer: ByteWriter, { replica, address, diskId, electable, label }: RosterEntry): void {
  writer.varint(replica).text(address);
  writer.text(diskId ?? "").u8((electable ? ELECTABLE : 0) | (label === undefined ? 0 : LABELLED));
  if (label !== undefined) {
    writeLabel(writer, label);
  }
}

function readRosterEntry(reader: ByteReader): RosterEntry {
  const member = { replica: readReplicaId(reader), address: dialledAddress(reader.text()), diskId: readRosterDiskId(reader) };
  const flags = reader.u8();
  if (flags > (ELECTABLE | LABELLED)) {
    throw new MalformedBytes(`member with the unknown flags ${flags}`);
  }
  const entry = { ...member, electable: (flags & ELECTABLE) !== 0 };
  return (flags & LABELLED) === 0 ? entry : { ...entry, label: readLabel(reader) };
}

function readRosterDiskId(reader: ByteReader): DiskId | null {
  const text = reader.text();
  if (text === "") {
    return null;
  }
  if (!isDiskId(text)) {
    throw new MalformedBytes("disk id of a member that is not 32 hexadecimal digits");
  }
  return diskId(text);
}

/** The epoch of the configuration that Genesis names. */
export const FOUNDING_EPOCH = 1;
