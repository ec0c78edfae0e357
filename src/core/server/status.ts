/** The view that a server has of itself and of the cluster, as a plain value for `synod status`. It comes from memory, also while nothing can be decided. */

import type { ReplicaStatus } from "../../paxos/replica.js";
import type { KvStats, KvStore } from "../kv/kv-store.js";
import type { RequestTotals } from "./meters/request-meter.js";
import type { WorkCounts } from "./meters/work-meter.js";
import type { Buffers } from "./terms/memory.js";
import type { WatchCounts } from "./watch/watcher.js";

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
