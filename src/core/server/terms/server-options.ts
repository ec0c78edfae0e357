/** The options of a server: settings, clock, network and disk, the recovered state, and callbacks for its end. Types only. */

import type { Durable } from "../../../paxos/terms/record.ts";
import type { Jump } from "../../../paxos/terms/state.ts";
import type { KvStore, Restore } from "../../kv/kv-store.ts";
import type { LeaseTiming } from "../../kv/leases/beats.ts";
import type { Clock } from "../../ports/clock.ts";
import type { MemoryLimit } from "../../ports/memory-limit.ts";
import type { PeerNetwork } from "../../ports/peer-network.ts";
import type { Random } from "../../ports/random.ts";
import type { Trace } from "../../ports/trace.ts";
import type { ServerConfig } from "./config.ts";
import type { Logger, MessageLine } from "./logger.ts";
import type { Buffers } from "./memory.ts";
import type { ServerStorage } from "./storage-port.ts";

export type ServerOptions = {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: PeerNetwork;
  readonly storage: ServerStorage;
  readonly log: Logger;
  readonly trace: Trace | null;
  /** At the log level `trace`: gets each request that this server sends, each answer to one, and what `fail_rate` drops. */
  readonly onMessageLine?: ((line: MessageLine) => void) | undefined;
  /** It runs inside another program, whose tests stop servers to lose a quorum. So its stop takes no vote away. */
  readonly isEmbedded?: boolean;
  /** The most work applied in one turn of the event loop. The simulator lowers it, since its logs are short. Default: TURN_UNITS. */
  readonly turnUnits?: number;
  /** The same for one slice of watch events, or of freeing history. */
  readonly sliceUnits?: number;
  /** The memory for buffers, which the server shares with its links and its ports. */
  readonly buffers: Buffers;
  /** Without it, the memory stays at `config.maxMemoryBytes`. */
  readonly memoryLimit?: MemoryLimit | undefined;
  /** The simulator scales it, for all servers alike. Default: LEASE_TIMING. */
  readonly leaseTiming?: LeaseTiming | undefined;
  /** If this server founds a cluster, it begins with users enabled and this hash for root (PROTOCOL §4.8). Otherwise it is ignored. */
  readonly rootPasswordHash?: Uint8Array | undefined;
  /** Set for a restored disk whose revisions jump at the founding. */
  readonly jump?: Jump | undefined;
  /** The state that recovery read from the log, with its boot raised and synced. */
  readonly durable: Durable;
  /** The state of the newest snapshot, or an empty one. */
  readonly store: KvStore;
  /** A fresh state machine to be filled from a snapshot. */
  readonly restore: () => Restore;
  /** The server was removed from the cluster and ends soon: clients should turn to others. Called at most once. */
  readonly onLeaving: () => void;
  /** Whether the draining client port has calls that may not have reached the server's queues yet. */
  readonly awaitsCalls?: () => boolean;
  /** The replica is in quarantine, and requests are refused. Called at most once. */
  readonly onQuarantined?: () => void;
  /** The disk hangs on close, so the process must be killed. Called at most once. */
  readonly onStuck: () => void;
  /** The server has ended by itself, with this exit status. Called once. */
  readonly onFatal: (status: number) => void;
};
