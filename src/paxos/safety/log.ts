/**
 * This replica's view of the log: the values, the decided prefix, the configuration of each slot, and trimming.
 * It never decides a slot itself: callers pass in slots that are already decided.
 *
 * Trimming drops old entries that a snapshot covers. Eviction drops decided batches from memory only.
 * The header of acceptor.ts defines "decided slot", "chain" and the other terms.
 */
import { lastOf } from "../../base/arrays.ts";
import { assert, present } from "../../base/assert.ts";
import { chainHash, type Hash64 } from "../../base/hash64.ts";
import { type Batch, batchBytes, configurationAfter } from "../terms/batch.ts";
import { type Configuration, FOUNDING_EPOCH } from "../terms/configuration.ts";
import { type Slot, slotAfter } from "../terms/ids.ts";
import type { InformPart, PromiseEntry, SnapshotMeta } from "../terms/message.ts";
import { type Outbox, persist } from "../terms/outbox.ts";
import { durableDecided, evict, heldValue, lastStored } from "../terms/record.ts";
import type { ReplicaState } from "../terms/state.ts";

/** The most payload bytes of decided batches that stay in memory once they are on disk. */
const RECENT_BYTES_MAX = 1024 * 1024;

/** The value in memory for a slot: the learned one if there is one, otherwise the accepted one. */
export function valueAt(state: ReplicaState, slot: Slot): Batch | undefined {
  return heldValue(state.durable, slot);
}

/** The digest of a slot's decided batch, evicted or not. Undefined if the slot is trimmed or not yet decided here. */
export function decidedDigest(state: ReplicaState, slot: Slot): Hash64 | undefined {
  return state.prefix.get(slot)?.digest;
}

/** The payload bytes of the decided slots from `slot` on, for trimmed < slot. */
export function bytesFrom({ prefix, decidedBytes }: ReplicaState, slot: Slot): number {
  return decidedBytes - (prefix.get(slot)?.bytesBefore ?? decidedBytes);
}

/** The hash chain up to `slot`, for trimmed <= slot <= decided. */
export function chainAt(state: ReplicaState, slot: Slot): Hash64 {
  return slot === state.durable.trimmed ? state.durable.trimmedChain : present(state.prefix.get(slot), `chain(${slot}) is held`).chain;
}

/** Whether a log with this chain at `slot` has diverged from ours. False if the slot is trimmed or not yet decided here. */
export function differsAt(state: ReplicaState, slot: Slot, chain: Hash64): boolean {
  return slot > state.durable.trimmed && slot <= state.decided && chainAt(state, slot) !== chain;
}

/** The configuration that governs `slot`, as set by the decided entries below it. Above decided + 1 the answer may still change. */
export function configurationAt(state: ReplicaState, slot: Slot): Configuration {
  for (let i = state.configurations.length - 1; i >= 0; i--) {
    const entry = state.configurations[i];
    if (entry !== undefined && entry.from <= slot) {
      return entry.configuration;
    }
  }
  assert(false, `a configuration governs slot ${slot}`);
}

/** The configuration that governs the first undecided slot. */
export function currentConfiguration(state: ReplicaState): Configuration {
  return present(lastOf(state.configurations), "a replica with an identity has a configuration").configuration;
}

/** The chain and configuration to store in a snapshot taken after `slot`, for trimmed <= slot <= decided. */
export function snapshotBase(state: ReplicaState, slot: Slot): Pick<SnapshotMeta, "chain" | "configuration"> {
  return { chain: chainAt(state, slot), configuration: configurationAt(state, slotAfter(slot)) };
}

/** Marks the next slot as decided and passes its batch to the state machine. The log must already hold the batch. */
export function advance(state: ReplicaState, out: Outbox, batch: Batch): void {
  const slot = extend(state, batch);
  out.push({ kind: "apply", slot, batch });
}

/** Marks the next slot as decided without applying it. After a restart, slots that the state machine has already need only this. */
function extend(state: ReplicaState, batch: Batch): Slot {
  const slot = slotAfter(state.decided);
  assert(valueAt(state, slot)?.digest === batch.digest, "invariant 12: the decided value of a slot is held before D covers it");
  state.decided = slot;
  state.chain = chainHash(state.chain, batch.digest);
  state.prefix.set(slot, { digest: batch.digest, chain: state.chain, bytesBefore: state.decidedBytes });
  state.decidedBytes += batchBytes(batch);
  if (batch.kind === "configuration") {
    adoptConfiguration(state, slot, batch);
  }
  return slot;
}

/** A configuration entry takes effect at the next slot, but only if it was derived from the current configuration (PROTOCOL §1.2). */
function adoptConfiguration(state: ReplicaState, slot: Slot, batch: Batch): void {
  const current = currentConfiguration(state);
  const configuration = configurationAfter(current, batch);
  if (configuration !== current) {
    assert(configuration.epoch === current.epoch + 1, "invariant 13: epochs rise by exactly one");
    state.configurations.push({ from: slotAfter(slot), configuration });
  }
}

/**
 * Rebuilds the in-memory log after a restart (PROTOCOL §1.8). The disk holds a record of the decided slot, and may hold a snapshot.
 * All slots up to the higher of the two are decided, and so are the learned slots that directly follow.
 */
export function recoverLog(state: ReplicaState, out: Outbox): void {
  const { durable } = state;
  resetLog(state);
  const stored = lastStored(durable);
  const applied = Math.max(stored, durable.snapshot?.index ?? durable.trimmed);
  const known = durableDecided(durable);
  for (let next = slotAfter(state.decided); next <= known || durable.learned.has(next); next = slotAfter(next)) {
    const batch = present(valueAt(state, next), `the log holds the decided slot ${next}`);
    if (next <= applied) {
      extend(state, batch);
    } else {
      advance(state, out, batch);
    }
    if (next <= stored) {
      evict(durable, next);
      state.evicted = next;
    }
    if (next === durable.snapshot?.index) {
      assert(state.chain === durable.snapshot.chain, "the snapshot belongs to this log: its chain is ours");
    }
  }
}

/** Resets the in-memory log to the trim point: at the start of recovery, or after a peer's snapshot was installed. */
export function resetLog(state: ReplicaState): void {
  const { durable } = state;
  state.decided = durable.trimmed;
  state.chain = durable.trimmedChain;
  state.prefix.clear();
  state.evicted = durable.trimmed;
  state.configurations =
    durable.trimmedConfiguration === null ? [] : [{ from: slotAfter(durable.trimmed), configuration: durable.trimmedConfiguration }];
}

/** Evicts batches up to `synced`, a decided slot that is on disk. The newest window stays, for a replica that missed a few Proposes. */
export function evictBatches(state: ReplicaState, synced: Slot): void {
  for (let next = slotAfter(state.evicted); next <= Math.min(synced, state.decided); next = slotAfter(next)) {
    const isRecent = state.decided - next < state.options.windowSlots && bytesFrom(state, next) <= RECENT_BYTES_MAX;
    if (isRecent && next > state.durable.trimmed) {
      return;
    }
    evict(state.durable, next);
    state.evicted = next;
  }
}

/**
 * Drops entries that a durable snapshot covers. The newest ones stay for lagging replicas, within the limits keepSlots and keepBytes.
 * If no peer lags, at most a window of bytes stays, because each start reads all that is kept.
 * It never waits for a dead voter: a replica that falls further behind gets the snapshot. The slots above `lastMax` stay in any case.
 */
export function trimLog(state: ReplicaState, out: Outbox, keepSlots = state.options.keepSlots, lastMax: number = state.decided): void {
  const { durable, options } = state;
  const index = durable.snapshot?.index ?? durable.trimmed;
  const someoneLags = [...state.peers.values()].some(({ decided }) => decided < index);
  const keepBytes = someoneLags ? options.keepBytes : Math.min(options.keepBytes, options.windowBytes);
  let last = durable.trimmed;
  while (last < Math.min(index, lastMax) && (state.decided - last > keepSlots || bytesFrom(state, slotAfter(last)) > keepBytes)) {
    last = slotAfter(last);
  }
  // A trim would make a skipped snapshot look installed.
  if (last === durable.trimmed || needsSnapshot(state)) {
    return;
  }
  const base = snapshotBase(state, last);
  for (let dropped = slotAfter(durable.trimmed); dropped <= last; dropped = slotAfter(dropped)) {
    state.prefix.delete(dropped);
  }
  persist(state, out, [{ kind: "trim", slot: last, ...base }], []);
  const governing = state.configurations.findLastIndex((entry) => entry.from <= last + 1);
  state.configurations.splice(0, governing);
  out.push({ kind: "trim", slot: last });
}

/** Whether the state machine is loading a snapshot. */
export function isLoading(state: ReplicaState): boolean {
  return state.catchUp.receiving?.loading === true;
}

/** Whether this replica joined an existing cluster and has installed no snapshot yet. It lacks the state and configuration before slot 1. */
export function needsSnapshot({ durable }: Pick<ReplicaState, "durable">): boolean {
  return durable.trimmed === 0 && durable.trimmedConfiguration !== null && durable.trimmedConfiguration.epoch > FOUNDING_EPOCH;
}

/** Whether only a peer's snapshot may move the decided slot now. Such a replica learns no entry, and does not coordinate. */
export function awaitsSnapshot(state: ReplicaState): boolean {
  return isLoading(state) || needsSnapshot(state);
}

/** Whether this disk has decided slots, but never got its first snapshot. The log is right, but the state may not be (PROTOCOL §4.7). */
export function hasSkippedSnapshot(state: Pick<ReplicaState, "durable">): boolean {
  return needsSnapshot(state) && durableDecided(state.durable) > 0;
}

/** Every value accepted or learned above our decided slot, in slot order. A Promise must report all of them (invariant 34). */
export function knownEntries(state: ReplicaState): PromiseEntry[] {
  const { accepted, learned } = state.durable;
  const slots = new Set<Slot>();
  for (const held of [...accepted.keys(), ...learned.keys()]) {
    if (held > state.decided) {
      slots.add(held);
    }
  }
  return [...slots]
    .sort((a, b) => a - b)
    .map((slot) => {
      const decided = learned.get(slot);
      if (decided !== undefined) {
        return { slot, acceptedAt: "decided", batch: decided };
      }
      const entry = accepted.get(slot);
      assert(entry !== undefined, "a slot above D is accepted or learned");
      return { slot, acceptedAt: entry.ballot, batch: entry.batch };
    });
}

/** The coordinator's announcement of its decided prefix. */
export function informPart(state: ReplicaState): InformPart {
  const coordinator = present(state.coordinator, "only a coordinator informs");
  return { ballot: coordinator.ballot, decided: state.decided, chain: state.chain };
}
