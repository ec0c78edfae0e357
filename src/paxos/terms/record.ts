/**
 * The records of a replica's log, and the one function that changes durable state.
 * A running replica applies each record when it hands it to the disk, and recovery applies the records that it reads back.
 * Both use `applyRecord`, so a restart reaches the same state. Besides it, only `evict` and `leaveOnDisk` may write to `Durable`.
 */
import { assert, unreachable } from "../../base/assert.ts";
import { type Hash64, ZERO_HASH } from "../../base/hash64.ts";
import { LEVEL_MIN } from "../../base/levels.ts";
import { BALLOT_ZERO, type Ballot, compareBallots } from "./ballot.ts";
import { type Batch, storedBatch } from "./batch.ts";
import { type Configuration, levelOf } from "./configuration.ts";
import {
  type ClusterId,
  type DiskId,
  type Lineage,
  NO_CLUSTER,
  NO_LINEAGE,
  type ReplicaId,
  SLOT_ZERO,
  type Slot,
  slot as slotOf,
  UNASSIGNED,
} from "./ids.ts";
import type { SnapshotMeta } from "./message.ts";

export type WalRecord =
  /** The process started on this disk for the `boot`th time. The storage writes it before the core runs. `start`: see Durable. */
  | { readonly kind: "boot"; readonly diskId: DiskId; readonly boot: number; readonly start: number }
  /** The identity, given once in a disk's life, and the configuration that governs slot 1. */
  | {
      readonly kind: "identity";
      readonly clusterId: ClusterId;
      readonly lineage: Lineage;
      readonly replica: ReplicaId;
      readonly configuration: Configuration;
    }
  | { readonly kind: "promise"; readonly ballot: Ballot }
  /** Accepting at a ballot promises it too: one record does both. */
  | { readonly kind: "accept"; readonly ballot: Ballot; readonly slot: Slot; readonly batch: Batch }
  /** A decided value that this acceptor did not accept in the deciding ballot. */
  | { readonly kind: "learn"; readonly slot: Slot; readonly batch: Batch }
  /** All slots up to `slot` are decided with the values this log holds, at the latest once this record is synced. */
  | { readonly kind: "decided"; readonly slot: Slot }
  /** A snapshot of our own state is durable and verified. */
  | { readonly kind: "snapshot"; readonly meta: SnapshotMeta }
  /** A snapshot from a peer replaced the state: everything up to its index is gone from this log. */
  | { readonly kind: "snapshotInstalled"; readonly meta: SnapshotMeta }
  /** Entries up to `slot` are dropped; chain(slot) = chain, configuration governs slot + 1. */
  | { readonly kind: "trim"; readonly slot: Slot; readonly chain: Hash64; readonly configuration: Configuration }
  /** From now on, only builds that know `level` may open this disk. The storage sees to that (PROTOCOL §4.10). */
  | { readonly kind: "pin"; readonly level: number }
  /** The data on this disk after `slot` is wrong, and the disk must not be trusted again (PROTOCOL §6). */
  | { readonly kind: "quarantine"; readonly slot: Slot; readonly cause: QuarantineCause };

/** state, log: the state or the log differs from a majority's. past: the disk was rolled back, and lacks what it promised or accepted. */
export type QuarantineCause = "state" | "log" | "past";

/** The proposal that an acceptor has accepted for a slot. */
export type AcceptedEntry = { readonly ballot: Ballot; readonly batch: Batch };

/** Everything that survives a crash (PROTOCOL §1.2). Read it anywhere; change it only through this file. */
export type Durable = {
  diskId: DiskId;
  boot: number;
  /** The random number that names the newest start, and that of the start before; 0 where it is not known. */
  start: number;
  startBefore: number;
  clusterId: ClusterId;
  lineage: Lineage;
  /** UNASSIGNED until founded or joined. */
  replica: ReplicaId;
  promised: Ballot;
  readonly accepted: Map<Slot, AcceptedEntry>;
  /** Decided values obtained by catch-up; where both exist this is the value. */
  readonly learned: Map<Slot, Batch>;
  /** Lags the decided slot, unless our own sync decides (safety/learner.ts); the durable decided slot is max(hint, snapshot index). */
  hint: Slot;
  snapshot: SnapshotMeta | null;
  /** Entries above `trimmed` are held; chain(trimmed) and the configuration of trimmed + 1 are the base of what follows. */
  trimmed: Slot;
  trimmedChain: Hash64;
  /** Null until there is an identity. */
  trimmedConfiguration: Configuration | null;
  /** The slot after which this disk was found to be wrong, and the cause; 0 if it is not quarantined. Never reset. */
  quarantinedAt: Slot;
  quarantineCause: QuarantineCause;
};

/** The size of the batch that a record carries; 0 if it has none. */
export function payloadBytes(record: WalRecord): number {
  return record.kind === "accept" || record.kind === "learn" ? record.batch.payload.length : 0;
}

/** The level that a build must know to read all these records. Commands of a level come only after the configuration that has it. */
export function levelOfRecords(records: readonly WalRecord[]): number {
  return records.reduce((level, record) => Math.max(level, levelOfRecord(record)), LEVEL_MIN);
}

function levelOfRecord(record: WalRecord): number {
  const holder = "batch" in record ? record.batch : "meta" in record ? record.meta : record;
  return "configuration" in holder ? levelOf(holder.configuration) : "level" in holder ? holder.level : LEVEL_MIN;
}

/** The state of an empty disk. */
export function emptyDurable(diskId: DiskId): Durable {
  return {
    diskId,
    boot: 0,
    start: 0,
    startBefore: 0,
    clusterId: NO_CLUSTER,
    lineage: NO_LINEAGE,
    replica: UNASSIGNED,
    promised: BALLOT_ZERO,
    accepted: new Map(),
    learned: new Map(),
    hint: SLOT_ZERO,
    snapshot: null,
    trimmed: SLOT_ZERO,
    trimmedChain: ZERO_HASH,
    trimmedConfiguration: null,
    quarantinedAt: SLOT_ZERO,
    quarantineCause: "state",
  };
}

/** The slot up to which a restart knows everything to be decided. */
export function durableDecided(durable: Durable): Slot {
  const snapshot = durable.snapshot?.index ?? SLOT_ZERO;
  return durable.hint > snapshot ? durable.hint : snapshot;
}

/** The highest slot that a recovered disk holds a value for, or held one before it was trimmed. It never falls. */
export function highestHeld({ trimmed, accepted, learned }: Durable): Slot {
  let highest = trimmed;
  for (const held of [accepted, learned]) {
    for (const slot of held.keys()) {
      highest = slot > highest ? slot : highest;
    }
  }
  return highest;
}

/**
 * Applies one record. Records may come twice (the live tail is copied into a new segment), so every case is idempotent;
 * `promised` never falls (invariant 3) and no accept is below it (invariant 4).
 */
export function applyRecord(durable: Durable, record: WalRecord): void {
  switch (record.kind) {
    case "boot":
      assert(record.boot >= durable.boot, "the boot count never falls");
      durable.startBefore = record.boot === durable.boot ? durable.startBefore : durable.start;
      durable.diskId = record.diskId;
      durable.boot = record.boot;
      durable.start = record.start;
      return;
    case "identity":
      assert(durable.replica === UNASSIGNED || durable.replica === record.replica, "a disk takes an identity only once");
      durable.clusterId = record.clusterId;
      durable.lineage = record.lineage;
      durable.replica = record.replica;
      durable.trimmedConfiguration ??= record.configuration;
      return;
    case "promise":
      raisePromise(durable, record.ballot);
      return;
    case "accept":
      applyAccept(durable, record);
      return;
    case "learn":
      if (record.slot > durable.trimmed) {
        durable.learned.set(record.slot, record.batch);
      }
      return;
    case "decided":
      durable.hint = record.slot > durable.hint ? record.slot : durable.hint;
      return;
    case "snapshot":
      if (durable.snapshot === null || record.meta.index > durable.snapshot.index) {
        durable.snapshot = record.meta;
      }
      return;
    case "snapshotInstalled":
      if (durable.snapshot === null || record.meta.index >= durable.snapshot.index) {
        durable.snapshot = record.meta;
        dropUpTo(durable, record.meta.index, record.meta.chain, record.meta.configuration);
      }
      return;
    case "trim":
      dropUpTo(durable, record.slot, record.chain, record.configuration);
      return;
    case "pin":
      return;
    case "quarantine":
      durable.quarantinedAt = record.slot;
      durable.quarantineCause = record.cause;
      return;
    default:
      unreachable(record);
  }
}

function raisePromise(durable: Durable, ballot: Ballot): void {
  if (compareBallots(ballot, durable.promised) > 0) {
    durable.promised = ballot;
  }
}

function applyAccept(durable: Durable, record: Extract<WalRecord, { kind: "accept" }>): void {
  raisePromise(durable, record.ballot);
  if (record.slot <= durable.trimmed) {
    return;
  }
  const held = durable.accepted.get(record.slot);
  if (held === undefined || compareBallots(record.ballot, held.ballot) >= 0) {
    durable.accepted.set(record.slot, { ballot: record.ballot, batch: record.batch });
  }
}

function dropUpTo(durable: Durable, last: Slot, chain: Hash64, configuration: Configuration): void {
  if (last <= durable.trimmed) {
    return;
  }
  for (const entries of [durable.accepted, durable.learned]) {
    for (const held of entries.keys()) {
      if (held <= last) {
        entries.delete(held);
      }
    }
  }
  durable.trimmed = last;
  durable.trimmedChain = chain;
  durable.trimmedConfiguration = configuration;
}

/** Drops the batches of `slot` from memory. The disk keeps them, so a restart has them again. */
export function evict({ accepted, learned }: Durable, slot: Slot): void {
  accepted.delete(slot);
  learned.delete(slot);
}

/** Drops the commands of a decided slot from memory, but not their digest: for a start, whose log may be larger than the memory. */
export function leaveOnDisk({ accepted, learned }: Durable, slot: Slot): void {
  const [entry, value] = [accepted.get(slot), learned.get(slot)];
  if (entry !== undefined) {
    accepted.set(slot, { ballot: entry.ballot, batch: storedBatch(entry.batch) });
  }
  if (value !== undefined) {
    learned.set(slot, storedBatch(value));
  }
}

/** The value held for a slot: the learned one if there is one, otherwise the accepted one. */
export function heldValue({ accepted, learned }: Durable, slot: Slot): Batch | undefined {
  return learned.get(slot) ?? accepted.get(slot)?.batch;
}

/** The last slot whose commands were left on disk; 0 if none were. The state machine has applied it before the replica starts. */
export function lastStored(durable: Durable): Slot {
  let last = durable.hint;
  while (last > durable.trimmed && heldValue(durable, last)?.kind !== "stored") {
    last = slotOf(last - 1);
  }
  return last > durable.trimmed ? last : SLOT_ZERO;
}

/** Copies the state. The batches are immutable, and are shared. */
export function copyDurable(durable: Durable): Durable {
  return { ...durable, accepted: new Map(durable.accepted), learned: new Map(durable.learned) };
}
