/** The rows of the benchmark: what each measures, and by which figure it is judged. Data only. */
import type { Fault, Job } from "../common/load/job.js";

/** The figure that a row compares. */
export type Judged = {
  readonly figure: "perSecond" | "p50Ms" | "p99Ms" | "clusterMicros" | "gapMs" | "cpuPercent" | "startCpuMs" | "startMs" | "residentMiB";
  readonly unit: string;
  readonly better: "higher" | "lower";
};

const RATE: Judged = { figure: "perSecond", unit: "/s", better: "higher" };
const LATENCY: Judged = { figure: "p50Ms", unit: " ms", better: "lower" };
const TAIL: Judged = { figure: "p99Ms", unit: " ms", better: "lower" };
const CALL_CPU: Judged = { figure: "clusterMicros", unit: " µs CPU", better: "lower" };
const GAP: Judged = { figure: "gapMs", unit: " ms", better: "lower" };
const CPU: Judged = { figure: "cpuPercent", unit: " % CPU", better: "lower" };
const START_CPU: Judged = { figure: "startCpuMs", unit: " ms CPU", better: "lower" };
const START: Judged = { figure: "startMs", unit: " ms", better: "lower" };
const MEMORY: Judged = { figure: "residentMiB", unit: " MiB", better: "lower" };

type Load = Pick<Job, "connections" | "streams" | "keys" | "valueBytes" | "putShare" | "everyMs" | "work" | "hasDeadlines">;

export type Row = {
  readonly name: string;
  /** Its figure in plain words, for the manual. By default the name. */
  readonly title: string;
  /**
   * `production`: as `load`, but at all servers in turn, on clusters that are set up as in production and keep their keys.
   * `load`: all clusters run, and are loaded in turns. `light`: all are loaded at the same time, at each server. `idle`: nobody uses them.
   * `api-server`: new clusters as in production for each round, each under a kube-apiserver, which must be on the PATH.
   * `restart`: a lone server with the row's keys is killed and started, in turns. Else a new cluster for each turn, whose coordinator gets
   * this signal under writes to all servers; or, for `cold`, which is loaded at once.
   */
  readonly kind: "production" | "api-server" | "load" | "cold" | "light" | "idle" | "restart" | Fault;
  readonly judged: Judged;
  /** More lines of the table from the same measurement. */
  readonly also: ReadonlyArray<{ readonly name: string; readonly title: string; readonly judged: Judged }>;
  /** Times the usual number of rounds: more where they are noisy, fewer where they are long. */
  readonly roundsFactor: number;
  readonly servers: number;
  readonly load: Load;
  /** Whether a follower gets the calls, in place of the coordinator. */
  readonly toFollower: boolean;
  /** Whether `--quick` measures it. */
  readonly isQuick: boolean;
  /** Whether only `--rows` measures it, to keep the usual run short. */
  readonly isExtra: boolean;
};

const PLAIN: Load = { connections: 16, streams: 16, keys: 1, valueBytes: 256, putShare: 1 };

/** Each key has a watcher, and a thousand puts a second go to any of them. */
const WATCHED = { work: "watches", everyMs: 1, judged: LATENCY } as const;
/** One call at a time: its time depends on which core each server happens to wake on. */
const LONE = { connections: 1, streams: 1, roundsFactor: 1.8 } as const;
const LARGE = { valueBytes: 100_000, connections: 4, streams: 4 } as const;
const TXN = { work: "txn-puts", keys: 256, hasDeadlines: true } as const;
/** Half puts and half gets, under 300 watchers of which three see each put. */
const LIGHT = { work: "prefix-watches", everyMs: 10, connections: 3, keys: 100, valueBytes: 6000, putShare: 0.5 } as const;
const FAULT = { judged: GAP, connections: 3, everyMs: 10, roundsFactor: 0.6 } as const;

const PRODUCTION = {
  kind: "production",
  work: "production",
  keys: 30_000,
  valueBytes: 2048,
  putShare: 0.6,
  connections: 3,
  hasDeadlines: true,
  isQuick: true,
} as const;

type Details = Partial<Load> & Partial<Omit<Row, "name" | "load">>;

function row(name: string, details: Details = {}): Row {
  const { kind = "load", judged = RATE, servers = 3, toFollower = false, isQuick = false, ...rest } = details;
  const { title = name, also = [], roundsFactor = 1, isExtra = false, ...load } = rest;
  return { name, title, kind, judged, also, roundsFactor, servers, toFollower, isQuick, isExtra, load: { ...PLAIN, ...load } };
}

const memory = (name: string): Row["also"][number] => ({ name, title: name, judged: MEMORY });

function production(perSecond: number): Row {
  const name = `production at ${perSecond}/s`;
  const load = `${perSecond} calls a second`;
  const also = [
    { name: `${name}, p50`, title: `${load}: median time of an update`, judged: LATENCY },
    { name: `${name}, p99`, title: `${load}: p99 of updates`, judged: TAIL },
  ];
  return row(name, { ...PRODUCTION, everyMs: 1000 / perSecond, judged: CALL_CPU, title: `${load}: CPU time for a call`, also });
}

const underApiServer = (title: string, judged: Judged): Row["also"][number] => ({ name: title, title, judged });

export const API_SERVER: Row = row("API server", {
  kind: "api-server",
  keys: 2000,
  valueBytes: 2048,
  streams: 8,
  roundsFactor: 0.8,
  isExtra: true,
  title: "CPU time while an API server starts",
  judged: START_CPU,
  also: [
    underApiServer("CPU time of a server beside an API server at rest", CPU),
    underApiServer("CPU time for an object that an API server creates", CALL_CPU),
    underApiServer("memory of a server under an API server", MEMORY),
  ],
});

export const ROWS: readonly Row[] = [
  API_SERVER,
  production(100),
  production(600),
  row("production at saturation", { ...PRODUCTION, streams: 64, title: "saturation: calls a second" }),
  row("put 1x1", { ...LONE, isQuick: true, title: "rate of writes from one client" }),
  row("put 1x1 at a follower", { ...LONE, toFollower: true, isExtra: true }),
  row("one put every 20 ms", { connections: 1, everyMs: 20, judged: LATENCY, title: "time of a write, at one every 20 ms" }),
  row("put 8x8", { connections: 8, streams: 8, isExtra: true }),
  row("put 16x16", { isQuick: true, title: "rate of small writes, 256 at once" }),
  row("put 32x32", { connections: 32, streams: 32, title: "rate of small writes, 1,024 at once" }),
  row("put 256x1", { connections: 256, streams: 1, isExtra: true }),
  row("put 16x16 at a follower", { toFollower: true, keys: 100_000, isExtra: true }),
  row("put 100 KB", { ...LARGE, isQuick: true, title: "rate of writes of 100 KB" }),
  row("Kubernetes' txn 256 B", { ...TXN, isQuick: true, isExtra: true }),
  row("Kubernetes' txn 2 KB", { ...TXN, valueBytes: 2048, title: "rate of guarded updates of 2 KB, 256 at once" }),
  row("get 1x1", { putShare: 0, connections: 1, streams: 1, isExtra: true }),
  row("get 8x8", { putShare: 0, connections: 8, streams: 8, isExtra: true }),
  row("get 16x16", { putShare: 0, isQuick: true, title: "rate of reads, 256 at once" }),
  row("get 16x16 at a follower", { toFollower: true, putShare: 0, keys: 100_000, isExtra: true }),
  row("get 100 KB", { ...LARGE, putShare: 0, isExtra: true }),
  row("range of 10k keys 4x1", { work: "ranges", keys: 10_000, putShare: 0, connections: 4, streams: 1, isExtra: true }),
  row("event for 1 watcher", { ...WATCHED, keys: 1, roundsFactor: LONE.roundsFactor, isExtra: true }),
  row("event for one of 10k watchers", { ...WATCHED, keys: 10_000, isExtra: true }),
  row("keep-alive 16x16", { work: "keep-alives", title: "rate of lease renewals" }),
  row("first second of puts", { kind: "cold", roundsFactor: 0.6, isExtra: true }),
  row("light load", { ...LIGHT, kind: "light", judged: CPU, also: [memory("memory at light load")], isExtra: true }),
  row("idle", { kind: "idle", judged: CPU, title: "CPU time of an idle server", also: [memory("memory of an empty server")] }),
  row("start", { kind: "restart", servers: 1, keys: 100, judged: START_CPU, title: "CPU time to start a server" }),
  row("restart with 1 M keys", {
    kind: "restart",
    servers: 1,
    keys: 1_000_000,
    judged: START,
    title: "time to restart with a million keys",
    also: [memory("memory with a million keys")],
    roundsFactor: 0.6,
  }),
  row("coordinator killed", { ...FAULT, kind: "SIGKILL", isQuick: true, title: "pause of writes when the leader is killed" }),
  row("coordinator hangs", { ...FAULT, kind: "SIGSTOP", isExtra: true }),
];

/** Whether the row can be measured by Synod's own API and by etcd's. */
export function hasEitherApi({ kind, load }: Row): boolean {
  return kind === "load" && load.work === undefined;
}

/** The rows that `picked` names, separated by commas: whole names or parts of names. By default the usual rows, or those of `--quick`. */
export function pickRows(picked: string | undefined, quick: boolean): Row[] {
  if (picked === undefined) {
    return ROWS.filter((each) => (quick ? each.isQuick : !each.isExtra));
  }
  const found = picked.split(",").flatMap((word) => rowsNamed(word.trim()));
  return ROWS.filter((each) => found.includes(each));
}

function rowsNamed(word: string): Row[] {
  const exact = ROWS.filter((each) => each.name === word);
  const found = exact.length > 0 ? exact : ROWS.filter((each) => each.name.includes(word));
  if (found.length === 0) {
    throw new Error(`--rows: no row is called "${word}"; there are:\n  ${ROWS.map((each) => each.name).join("\n  ")}`);
  }
  return found;
}
