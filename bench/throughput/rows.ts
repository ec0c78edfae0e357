/** The rows of the benchmark: what each measures, and by which figure it is judged. Data only. */
import type { Job } from "../common/load/job.ts";
import type { Figures } from "./figures.ts";

/** The figure that a row compares. */
export type Judged = {
  readonly figure: keyof Figures;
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
   * `load`: all clusters run, and are loaded in turns. `idle`: they are set up as in production, and nobody uses them.
   * `api-server`: new clusters as in production for each round, each under a kube-apiserver, which must be on the PATH.
   * `restart`: a lone server with the row's keys is killed and started, in turns. `kill`: a new cluster for each turn, whose coordinator
   * is killed under writes to all servers.
   */
  readonly kind: "production" | "api-server" | "load" | "idle" | "restart" | "kill";
  readonly judged: Judged;
  /** More lines of the table from the same measurement. */
  readonly also: ReadonlyArray<{ readonly name: string; readonly title: string; readonly judged: Judged }>;
  /** Times the usual number of rounds: more where they are noisy, fewer where they are long. */
  readonly roundsFactor: number;
  readonly servers: number;
  readonly load: Load;
  /** Whether `--quick` measures it. */
  readonly isQuick: boolean;
  /** Whether only `--rows` measures it, to keep the usual run short. */
  readonly isExtra: boolean;
};

const PLAIN: Load = { connections: 16, streams: 16, keys: 1, valueBytes: 256, putShare: 1 };

/** One call at a time: its time depends on which core each server happens to wake on. */
const LONE = { connections: 1, streams: 1, roundsFactor: 1.8 } as const;
const LARGE = { valueBytes: 100_000, connections: 4, streams: 4 } as const;
const TXN = { work: "txn-puts", keys: 256, hasDeadlines: true } as const;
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
  const { kind = "load", judged = RATE, servers = 3, isQuick = false, ...rest } = details;
  const { title = name, also = [], roundsFactor = 1, isExtra = false, ...load } = rest;
  return { name, title, kind, judged, also, roundsFactor, servers, isQuick, isExtra, load: { ...PLAIN, ...load } };
}

const memory = (name: string, judged = MEMORY): Row["also"][number] => ({ name, title: name, judged });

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
    underApiServer("warm cluster: CPU time while an API server starts", { ...START_CPU, figure: "warmStartCpuMs" }),
    underApiServer("warm cluster: CPU time for an object that it creates", { ...CALL_CPU, figure: "warmClusterMicros" }),
  ],
});

export const ROWS: readonly Row[] = [
  API_SERVER,
  production(100),
  production(600),
  row("production at saturation", { ...PRODUCTION, streams: 64, title: "saturation: calls a second" }),
  row("put 1x1", { ...LONE, isQuick: true, title: "rate of writes from one client" }),
  row("one put every 20 ms", { connections: 1, everyMs: 20, judged: LATENCY, title: "time of a write, at one every 20 ms" }),
  row("put 16x16", { isQuick: true, title: "rate of small writes, 256 at once" }),
  row("put 32x32", { connections: 32, streams: 32, title: "rate of small writes, 1,024 at once" }),
  row("put 100 KB", { ...LARGE, isQuick: true, title: "rate of writes of 100 KB" }),
  row("Kubernetes' txn 2 KB", { ...TXN, valueBytes: 2048, title: "rate of guarded updates of 2 KB, 256 at once" }),
  row("get 16x16", { putShare: 0, isQuick: true, title: "rate of reads, 256 at once" }),
  row("keep-alive 16x16", { work: "keep-alives", title: "rate of lease renewals" }),
  row("idle", {
    kind: "idle",
    judged: CPU,
    title: "CPU time of an idle server",
    also: [memory("memory of an empty server"), memory("private memory of an empty server", { ...MEMORY, figure: "privateMiB" })],
  }),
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
  row("coordinator killed", { ...FAULT, kind: "kill", isQuick: true, title: "pause of writes when the leader is killed" }),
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
