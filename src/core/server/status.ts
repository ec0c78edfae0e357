/** The view that a server has of itself and of the cluster, as a plain value for `synod status`. It comes from memory, also while nothing can be decided. */

import { MICROS_A_MILLI } from "../../base/time.ts";
import { type ReplicaStatus, statusOf } from "../../paxos/replica.ts";
import type { KvStats, KvStore } from "../kv/kv-store.ts";
import type { Chore } from "./chores.ts";
import type { RequestTotals } from "./meters/request-meter.ts";
import type { WorkCounts } from "./meters/work-meter.ts";
import type { Parts } from "./parts.ts";
import type { Buffers } from "./terms/memory.ts";
import type { WatchCounts } from "./watch/watcher.ts";

/** A server's counters since its start, and its current backlog, for monitoring. */
export type ServerCounts = RequestTotals & {
  readonly work: WorkCounts;
  readonly watches: WatchCounts;
  readonly leases: number;
  readonly done: KvStore["done"];
  /** The most data that the memory of the smallest server holds. */
  readonly dataBytesMax: number;
  /** Compactions by this server that cut a retention short. */
  readonly retentionCuts: number;
  readonly buffers: ReturnType<Buffers["usage"]>;
  /** Messages that `fail_rate` refused or ignored. */
  readonly failures: number;
  /** Writes without an answer. */
  readonly waiting: number;
  /** For how long a write has waited and none was answered. */
  readonly waitingMs: number;
};

export type ServerStatus = {
  readonly version: string;
  readonly clientAddress: string;
  readonly paxosAddress: string;
  readonly dataDir: string;
  readonly failRate: number;
  /** How long a silent voter keeps its vote; 0: for ever. */
  readonly removeAfterMs: number;
  /** A member that lacks more slots gets no vote. */
  readonly windowSlots: number;
  readonly replica: ReplicaStatus;
  readonly applied: number;
  readonly store: KvStats;
  /** Whether writes that add data are refused for lack of memory, whatever the quota allows. */
  readonly isMemoryFull: boolean;
  /** Hash of the state at `applied`; null while a batch is half applied. */
  readonly stateHash: string | null;
  /** Bytes below the data directory, as last counted. */
  readonly diskBytes: number;
  readonly uptimeMs: number;
  /** Why nothing can be written now; null when all is well. */
  readonly blocked: string | null;
  readonly warnings: readonly string[];
};

/** A call may come before the first tick after a stall or a suspension. What the replica knew before is no ground for advice. */
export function replicaStatusOf({ replica, pulse }: Pick<Parts, "replica" | "pulse">): ReplicaStatus {
  return statusOf(pulse.isOverdue ? { ...replica, wokeAt: replica.now } : replica);
}

/** `unreadable` says why the server applies nothing more, if it does not. */
export function serverStatusOf(parts: Parts, chores: readonly Chore[], unreadable: string | null): ServerStatus {
  const { config, storage } = parts;
  const { version, clientAddress, dataDir, failRate, windowSlots } = config;
  const removeAfterMs = config.quorum === "majority" ? 0 : config.removeAfterMs;
  const replica = replicaStatusOf(parts);
  return {
    version,
    clientAddress,
    paxosAddress: parts.replica.options.address,
    dataDir,
    failRate,
    removeAfterMs,
    windowSlots,
    replica,
    applied: parts.applier.applied,
    store: parts.applier.store.stats(),
    isMemoryFull: parts.memory.isFull,
    stateHash: parts.applier.store.busy || parts.applier.isDropped ? null : parts.applier.store.stateHash(),
    diskBytes: storage.diskBytes(),
    uptimeMs: Math.floor((parts.clock.nowMicros() - parts.startedAt) / MICROS_A_MILLI),
    blocked: unreadable ?? parts.knowledge.lackOf("own-log") ?? (parts.storage.isGone() ? parts.disk.refusal : null) ?? replica.blocked,
    warnings: [config, storage, replica, ...chores].flatMap(({ warnings = [] }) => warnings),
  };
}

export function countsOf(parts: Parts): ServerCounts {
  const { meter, work } = parts;
  const waiting = { waiting: parts.writes.waiting, waitingMs: meter.waitingMs };
  const limits = { dataBytesMax: parts.memory.dataBytesMax, retentionCuts: parts.retention.cuts, buffers: parts.buffers.usage() };
  const { leases, done } = parts.applier.store;
  const { failures } = parts.failRate;
  return { ...meter.totals(), ...waiting, ...limits, work, watches: parts.watches.counts(), leases: leases.size, done, failures };
}

export function inUseOf(parts: Parts): Readonly<Record<string, number>> {
  const calls = { reads: parts.reads.count, earlyCalls: parts.knowledge.count, rightsListeners: parts.rights.listeners };
  // The audit log follows lost writes for ever.
  const buffers = parts.buffers
    .usage()
    .flatMap(({ name, usedBytes }) => (name === "audited_writes" ? [] : [[`buffer ${name}`, usedBytes] as const]));
  return {
    ...Object.fromEntries(buffers),
    ...calls,
    leaseCalls: parts.leases.waitingCalls,
    ...parts.writes.inUse(),
    ...parts.watches.inUse(),
    ...parts.applier.store.inUse(),
  };
}
