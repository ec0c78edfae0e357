/**
 * The first records of a disk that starts with a state, after a forced recovery (PROTOCOL §4.7). It is the only voter, has an
 * unused ReplicaId, and has promised above every round seen, so that no earlier ballot can be mistaken for its own. Forged rounds are
 * ignored, since none might be left above them; the new lineage already keeps old messages out. Pure: the caller supplies the randomness.
 */
import { assert } from "../../base/assert.ts";
import { ballot, ROUND_ELECTED_MAX } from "../../paxos/terms/ballot.ts";
import type { Batch } from "../../paxos/terms/batch.ts";
import { type Configuration, isVoter } from "../../paxos/terms/configuration.ts";
import {
  type Address,
  type ClusterId,
  type DiskId,
  type Lineage,
  type ReplicaId,
  replicaId,
  SLOT_ZERO,
  type Slot,
  slotAfter,
} from "../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import type { WalRecord } from "../../paxos/terms/record.ts";

export type NewLife = {
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  readonly diskId: DiskId;
  readonly replica: ReplicaId;
  /** The state to begin with, already on the new disk; null for none, and then the log begins at slot 1. */
  readonly snapshot: SnapshotMeta | null;
  /** Governs the slot after the snapshot. */
  readonly baseConfiguration: Configuration;
  /** The decided values of the slots after the snapshot; at their end `replica` is the only voter. */
  readonly entries: readonly Batch[];
  /** The highest round ever seen. */
  readonly round: number;
};

/** The records, in order. */
export function recordsOfNewLife(life: NewLife): readonly WalRecord[] {
  const { clusterId, lineage, diskId, replica, snapshot, baseConfiguration, entries } = life;
  const records: WalRecord[] = [
    { kind: "boot", diskId, boot: 1, start: 0 },
    { kind: "identity", clusterId, lineage, replica, configuration: baseConfiguration },
    { kind: "promise", ballot: ballot(life.round > ROUND_ELECTED_MAX ? 1 : life.round + 1, replica) },
  ];
  if (snapshot !== null) {
    records.push({ kind: "snapshotInstalled", meta: snapshot });
  }
  let last: Slot = snapshot?.index ?? SLOT_ZERO;
  for (const batch of entries) {
    last = slotAfter(last);
    records.push({ kind: "learn", slot: last, batch });
  }
  records.push({ kind: "decided", slot: last });
  return records;
}

/**
 * Makes the new server the only voter. Former members, except one at its address, stay as observers, and former voters are electable.
 * A server that returns with an empty disk thus joins and votes automatically. The old disks belong to another lineage and never count.
 */
export function onlyVoter(before: Configuration, address: Address, diskId: DiskId): Configuration {
  const replica = before.nextReplicaId;
  const others = before.roster.filter((entry) => entry.address !== address);
  const roster = others.map((entry) => ({ ...entry, electable: entry.electable || isVoter(before, entry.replica) }));
  assert(!roster.some((entry) => entry.replica === replica), "an id that nobody had");
  const { origin: _, ...lasting } = before;
  return {
    ...lasting,
    epoch: before.epoch + 1,
    prevEpoch: before.epoch,
    voters: [replica],
    tieBreak: replica,
    roster: [...roster, { replica, address, diskId, electable: true }],
    nextReplicaId: replicaId(replica + 1),
  };
}
