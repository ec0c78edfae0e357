/** Counts what the servers of a cluster do. A busy machine changes these counts much less than it changes times. */
import { execFileSync } from "node:child_process";
import { readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { splitAddress } from "../../src/base/address.ts";
import { askHttp } from "../../test/support/http-ask.ts";
import type { Servers } from "../../test/support/stores.ts";
import { wakeUps } from "../../test/support/usage.ts";
import { until } from "../../test/support/wait.ts";
import { PRODUCTION_ACCESS, type System } from "../common/systems.ts";

/** Of all servers together. */
export type Counts = {
  /** TCP segments with data between servers. Messages that leave in one write count once. */
  readonly messages: number;
  /** Of the log. etcd also syncs its database. */
  readonly syncs: number;
  /** The times that a thread has slept. */
  readonly wakeUps: number;
  /** The timers that have fired. Those of etcd cannot be seen. */
  readonly timers: number | undefined;
};

const TIMERS_FILE = join(tmpdir(), `synod-timers-${process.pid}`);
const PROBE = ["env", `NODE_OPTIONS=--require "${join(import.meta.dirname, "timer-probe.cjs")}"`, `TIMERS_FILE=${TIMERS_FILE}`];

/** The system, with servers that `count` can ask for their timers. */
export function countable(system: System): System {
  const { kind, options } = system;
  return kind === "etcd" ? system : { ...system, options: { ...options, program: [...PROBE, ...(options.program ?? [])] } };
}

/**
 * The counts during `work`, divided by what it returns, such as its number of calls. The servers must be `countable` and `inProduction`.
 * Asking them wakes them, so that is done outside the count of wake-ups.
 */
export async function count(servers: Servers, work: () => Promise<number>): Promise<Counts> {
  const before = { syncs: await syncsOf(servers), timers: await timersOf(servers), ...seenByKernel(servers) };
  const units = await work();
  const after = { ...seenByKernel(servers), timers: await timersOf(servers), syncs: await syncsOf(servers) };
  const rate = (name: keyof Counts): number => (after[name] - before[name]) / units;
  return {
    messages: rate("messages"),
    syncs: rate("syncs"),
    wakeUps: rate("wakeUps"),
    timers: servers.kind === "etcd" ? undefined : rate("timers"),
  };
}

function seenByKernel({ cluster, pids }: Servers): Pick<Counts, "messages" | "wakeUps"> {
  const ports = cluster.servers.map(({ paxosAddress }) => splitAddress(paxosAddress).port);
  const filter = ports.map((port) => `sport = :${port} or dport = :${port}`).join(" or ");
  const sockets = execFileSync("ss", ["--tcp", "--info", "--numeric", filter], { encoding: "utf8" });
  return { messages: sumOfMatches(sockets, /\bdata_segs_out:(\d+)/g), wakeUps: sum(pids.map(wakeUps)) };
}

async function syncsOf({ endpoints }: Servers): Promise<number> {
  const pages = await Promise.all(endpoints.map((address) => askHttp(address, "/metrics", "", { method: "GET", ...PRODUCTION_ACCESS })));
  return sum(pages.map(({ text }) => sumOfMatches(text, /^etcd_disk_wal_fsync_duration_seconds_count (\S+)$/gm)));
}

async function timersOf({ kind, pids }: Servers): Promise<number> {
  const ask = async (pid: number): Promise<number> => {
    const file = `${TIMERS_FILE}.${pid}`;
    process.kill(pid, "SIGUSR2");
    const line = await until("a count of timers", async () => /^\d+\n/.exec(await readFile(file, "utf8"))?.[0] ?? null);
    await rm(file);
    return Number(line);
  };
  return kind === "etcd" ? 0 : sum(await Promise.all(pids.map(ask)));
}

function sumOfMatches(text: string, pattern: RegExp): number {
  const figures = [...text.matchAll(pattern)].map(([, figure]) => Number(figure));
  if (figures.length === 0) {
    throw new Error(`nothing to count: no match of ${pattern}`);
  }
  return sum(figures);
}

const sum = (figures: readonly number[]): number => figures.reduce((total, figure) => total + figure, 0);
