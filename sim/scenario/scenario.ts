/**
 * The complete description of a run: the same scenario gives the same run. It must hold only plain values, so that it can be saved as JSON.
 */
import { TEST_LEVEL } from "../../src/base/levels.ts";
import type { LeaseTiming } from "../../src/core/kv/leases/beats.ts";
import type { QuorumPolicy } from "../../src/paxos/terms/configuration.ts";
import type { CrashPlan } from "../engine/host.ts";
import type { Fault } from "./faults.ts";

/**
 * The servers' settings, as in `ServerConfig`. Storage limits are tiny, so that new segments, snapshots and trimming happen all the time.
 */
export type Settings = {
  readonly pingMs: number;
  readonly grantMs: number;
  readonly suspectMs: number;
  readonly failRate: number;
  readonly windowSlots: number;
  readonly batchMaxCommands: number;
  readonly keepSlots: number;
  readonly snapshotEverySlots: number;
  readonly snapshotEveryBytes: number;
  readonly historyMaxAgeMs: number;
  readonly historyMaxBytes: number;
  readonly quotaBytes: number;
  readonly watchProgressMs?: number;
  /** Bytes of a segment of the log, at least 32 Ki. */
  readonly segmentBytes: number;
  /** The store's limit on sessions. It affects what the log means, so all servers share it. */
  readonly sessionsMax: number;
  /** The autopilot: when a voter loses its vote (0: never), when it gets it back, and how many voters stay at least. Milliseconds. */
  readonly removeAfterMs: number;
  readonly stableMs: number;
  readonly minVoters: number;
};

/** Latencies without faults, in microseconds, uniform in [min, max]. */
export type Speeds = {
  readonly linkMin: number;
  readonly linkMax: number;
  readonly diskMin: number;
  readonly diskMax: number;
};

/** Weights of the kinds of operations; how many clients, how fast each, on how many keys. */
export type Workload = {
  readonly clients: number;
  /** Mean pause of one client between an answer and its next request. Milliseconds. */
  readonly pauseMs: number;
  readonly keys: number;
  readonly valueBytes: number;
  /**
   * How long one try may take, and how often an operation of unknown outcome that may be repeated is tried again, through another server.
   */
  readonly timeoutMs: number;
  readonly retries: number;
  readonly weights: { readonly get: number; readonly put: number; readonly delete: number; readonly cas: number };
  /** The chance that a client stays with the server it has; else it takes a random one for each try. */
  readonly loyalty: number;
  /** The chance that a request is abandoned: its client does not wait for the answer, whose outcome stays unknown. */
  readonly abandon: number;
  /** Additional clients that hold leases and locks. */
  readonly holders: number;
  /** They bypass the API, which grants no lease that is shorter than an election. */
  readonly hasShortLeases?: boolean;
  /** Clients have sessions of their own, and repeat writes of unknown outcome under their numbers. */
  readonly sessions: boolean;
  /** Seeds the shape that most requests of each kind have. Default: most name one key, and the others all differ. */
  readonly shape?: number;
  /** The mean pause of clients like Kubernetes' (workload/kubernetes.ts). Default: there are none. */
  readonly kubernetesPauseMs?: number;
  /** The same for the client that makes all other calls (workload/explorer.ts). */
  readonly explorerPauseMs?: number;
  /** The same for the client that sets quotas of prefixes (workload/quotas.ts). An operator then has a full prefix instead. */
  readonly quotasPauseMs?: number;
};

/** Limits and slices so small that a few clients meet them. `ServerOptions` and `WatchOptions` explain them. */
export type TinyLimits = {
  readonly server: { readonly waitingBytesMax: number; readonly turnUnits: number; readonly sliceUnits: number };
  readonly fragmentBytesMax: number;
  /** Some turns of the event loop take up to this long, so that requests arrive between two slices. */
  readonly turnMs: number;
  /** The memory of each machine, if it is tiny. Buffers, data and history all follow it. */
  readonly memoryBytes?: readonly number[];
};

/** A server's setting `quorum`. */
export type Policy = QuorumPolicy;

/** By machine, then by life. The last entry of each list holds for all that follow. The healing restarts a server into its last one. */
export type Policies = readonly (readonly Policy[])[];

/**
 * Slowness of `servers` that begins at `at` and is never healed. Milliseconds.
 * - sync: each sync and each durable write takes `ms` longer.
 * - link: each message from or to them takes `ms` longer.
 * - thin: their links take `ms` for 100 KB.
 * - pause: their processes are paused for up to `ms`, run for a tenth of that, and are paused again.
 */
export type Slowness = {
  readonly kind: "sync" | "link" | "thin" | "pause";
  readonly at: number;
  readonly ms: number;
  readonly servers: readonly number[];
  /** Of `thin`: the links are so only in dips of this length, with breaks as long. */
  readonly dipMs?: number | undefined;
};

/** The level of a configuration that names none. */
export const OLDEST_LEVEL = 9;
/** The levels that only old slots of a log have. */
export const OLD_LEVELS: readonly number[] = [OLDEST_LEVEL, 10, 11, 12];
/** The lowest level at which this build serves. Old logs rise to it, and upgrades begin there. New clusters have the newest. */
export const THIS_LEVEL = 13;
/** A level that only tests know. It differs from the newest in its number and its format. */
export const NEXT_LEVEL = TEST_LEVEL;

/** A rolling upgrade. The healing upgrades every server. */
export type Upgrade = {
  /** By machine, then by life: the level that its build knows. Later lives, and those on a pinned disk, know NEXT_LEVEL. */
  readonly builds: readonly (readonly number[])[];
  /** When an operator tries to raise the cluster's level. Milliseconds. */
  readonly finishesAt: readonly number[];
};

/** The steps of the rise: a coordinator is elected, each server writes the new format, and the entry is accepted and decided. */
export const RISE_MOMENTS = ["election", "format", "proposal", "decision"] as const;
export type RiseMoment = (typeof RISE_MOMENTS)[number];

/** The server crashes, loses power or is cut off, or all servers lose power. */
export const STRIKE_KINDS = ["crash", "power", "partition", "blackout"] as const;

/** A fault for the next server that reaches a moment of the rise. `plan` places a crash, and a blackout comes `plan.count` ms later. */
export type Strike = {
  readonly moment: RiseMoment;
  readonly kind: (typeof STRIKE_KINDS)[number];
  readonly plan: CrashPlan;
  readonly forMs: number;
};

/** A release that knows only `level` founds the cluster, and runs until `stopsAt`. The healing upgrades every server. Milliseconds. */
export type OldLog = {
  readonly level: number;
  readonly stopsAt: number;
  /** By machine: when it changes from 0.8.0 to this build, or back. Each list has an odd length, and begins at `stopsAt` or later. */
  readonly switchesAt: readonly (readonly number[])[];
  readonly strikes: readonly Strike[];
};

/** Tenants work while their rights change, and servers keep audit logs. The other clients are operators. */
export type UsersScenario = {
  /** The machines that are given a root password. */
  readonly withPassword: readonly number[];
  /** Whether logins get signed tokens, as with `jwt_method`. */
  readonly isSigned: boolean;
  readonly tokenTtlMs: number;
  /** See `Workload`. */
  readonly shape?: number;
};

/** The preferred server, which the scenario's faults hit from `at` on. `isNeverFit`: it is not well for `stableMs` at any time. */
export type Sickness = { readonly server: number; readonly at: number; readonly isNeverFit: boolean };

/** The servers' setting `coordinator_priority`. */
export type Priorities = { readonly byMachine: readonly number[]; readonly sick?: Sickness };

/** What an operator may do to a cluster that has grown. sim/operator/runbooks.ts has the steps. */
export const RUNBOOKS = ["wipe", "replace", "move", "restore", "force", "alarm", "fence"] as const;
export type Runbook = (typeof RUNBOOKS)[number];

/** The runbooks in their order, the time before which none begins, and the probe that the operator trusts. */
export type OperatorPlan = { readonly runbooks: readonly Runbook[]; readonly beginMs: number; readonly probe: "/readyz" | "/health" };

/** Drawn from a seed, written by hand, or read from a replay file. */
export type Scenario = {
  /** "swarm", or the name of a schedule. */
  readonly name: string;
  /** Seeds all random streams of the run. */
  readonly seed: number;
  readonly servers: number;
  /** Extra machines, numbered after the servers, for servers that are added. */
  readonly spares: number;
  /** How long faults go on. Milliseconds of virtual time; the healing after it comes on top. */
  readonly durationMs: number;
  readonly settings: Settings;
  readonly speeds: Speeds;
  readonly workload: Workload;
  /** In order of `at`. */
  readonly faults: readonly Fault[];
  /** Faults that begin at their time and last to the end of the run, the healing included. */
  readonly held: readonly Fault[];
  /**
   * With held faults, the servers that must become healthy; otherwise the healing takes all intact members. If this is empty and `left` is
   * not, the run must end without a quorum.
   */
  readonly core: readonly number[];
  /** The servers that the healing leaves behind. cluster/survivors.ts adjusts the list to the voters of that time. */
  readonly left: readonly number[];
  /** Whether those are simply dead. Otherwise the healing draws how each is useless. */
  readonly isLeftDead?: boolean;
  /** Whether the cluster must bear the loss of a disk whenever it comes. Otherwise a loss that would leave no quorum is left out. */
  readonly mustBearLoss?: boolean;
  /** Default: `shrinking` everywhere. */
  readonly policies?: Policies;
  readonly slowness?: readonly Slowness[];
  /** Default: every server runs this build. */
  readonly upgrade?: Upgrade;
  readonly oldLog?: OldLog;
  /** An operator works amid the faults, in place of the workload and the healing (sim/operator/run.ts). */
  readonly operator?: OperatorPlan;
  readonly users?: UsersScenario;
  readonly priorities?: Priorities;
  readonly limits?: TinyLimits;
  /** Scaled down, so that holders take long leases. Default: that of production, and they take none. */
  readonly leaseTiming?: LeaseTiming;
};
