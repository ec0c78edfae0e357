/** The rows of the benchmark: what each measures, and by which figure it is judged. Data only. */
import type { Fault, Job } from "./load/job.js";

/** The figure that a row compares. */
export type Judged = {
  readonly figure: "perSecond" | "p50Ms" | "gapMs" | "cpuPercent";
  readonly unit: string;
  readonly better: "higher" | "lower";
};

const RATE: Judged = { figure: "perSecond", unit: "/s", better: "higher" };
const LATENCY: Judged = { figure: "p50Ms", unit: " ms", better: "lower" };
const GAP: Judged = { figure: "gapMs", unit: " ms", better: "lower" };
const IDLE: Judged = { figure: "cpuPercent", unit: " % CPU", better: "lower" };

type Load = Pick<Job, "connections" | "streams" | "keys" | "valueBytes" | "putShare" | "everyMs" | "work">;

export type Row = {
  readonly name: string;
  /**
   * `load`: both clusters run, and are loaded in turns. `idle`: both clusters run, and nobody uses them. Else a new cluster for each turn,
   * whose coordinator gets this signal under writes to all servers.
   */
  readonly kind: "load" | "idle" | Fault;
  readonly judged: Judged;
  readonly servers: number;
  readonly load: Load;
  /** Whether a follower gets the calls, in place of the coordinator. */
  readonly toFollower: boolean;
  /** Whether `--quick` measures it. */
  readonly isQuick: boolean;
};

const PLAIN: Load = { connections: 16, streams: 16, keys: 1, valueBytes: 256, putShare: 1 };

/** Each key has a watcher, and a thousand puts a second go to any of them. */
const WATCHED = { work: "watches", everyMs: 1, judged: LATENCY } as const;

type Details = Partial<Load> & Partial<Omit<Row, "name" | "load">>;

function row(name: string, details: Details = {}): Row {
  const { kind = "load", judged = RATE, servers = 3, toFollower = false, isQuick = false, ...load } = details;
  return { name, kind, judged, servers, toFollower, isQuick, load: { ...PLAIN, ...load } };
}

export const ROWS: readonly Row[] = [
  row("put 1x1", { connections: 1, streams: 1, isQuick: true }),
  row("put 8x8", { connections: 8, streams: 8 }),
  row("put 16x16", { isQuick: true }),
  row("put 32x32", { connections: 32, streams: 32 }),
  row("get 1x1", { putShare: 0, connections: 1, streams: 1 }),
  row("get 8x8", { putShare: 0, connections: 8, streams: 8 }),
  row("get 16x16", { putShare: 0, isQuick: true }),
  row("get 32x32", { putShare: 0, connections: 32, streams: 32 }),
  row("put 100k keys", { keys: 100_000 }),
  row("get 100k keys", { keys: 100_000, putShare: 0 }),
  row("put 10 KB", { valueBytes: 10_000, connections: 4, streams: 4 }),
  row("put 100 KB", { valueBytes: 100_000, connections: 4, streams: 4, isQuick: true }),
  row("get 100 KB", { valueBytes: 100_000, connections: 4, streams: 4, putShare: 0 }),
  row("put 1x1 at a follower", { toFollower: true, connections: 1, streams: 1 }),
  row("put 16x16 at a follower", { toFollower: true }),
  row("get 16x16 at a follower", { toFollower: true, putShare: 0 }),
  row("put 256x1", { connections: 256, streams: 1 }),
  row("one put every 20 ms", { connections: 1, everyMs: 20, judged: LATENCY }),
  row("Kubernetes' txn put 16x16", { work: "txn-puts", keys: 256, isQuick: true }),
  row("range of 10k keys 4x1", { work: "ranges", keys: 10_000, putShare: 0, connections: 4, streams: 1 }),
  row("event for 1 watcher", { ...WATCHED, keys: 1 }),
  row("event for one of 10k watchers", { ...WATCHED, keys: 10_000 }),
  row("keep-alive 16x16", { work: "keep-alives" }),
  row("idle with five servers", { kind: "idle", servers: 5, judged: IDLE }),
  row("coordinator killed", { kind: "SIGKILL", judged: GAP, connections: 3, everyMs: 10, isQuick: true }),
  row("coordinator hangs", { kind: "SIGSTOP", judged: GAP, connections: 3, everyMs: 10 }),
];

/** Whether the row can be measured by Synod's own API and by etcd's. */
export function hasEitherApi({ kind, load }: Row): boolean {
  return kind === "load" && load.work === undefined;
}

/** The rows that `picked` names, separated by commas: whole names or parts of names. By default all rows, or those of `--quick`. */
export function pickRows(picked: string | undefined, quick: boolean): Row[] {
  if (picked === undefined) {
    return ROWS.filter((each) => each.isQuick || !quick);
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
