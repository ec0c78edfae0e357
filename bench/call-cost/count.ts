/** Counts what one row costs each server of a new cluster. */
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { splitAddress } from "../../src/base/address.ts";
import { connect } from "../../src/grpc/client.ts";
import { pemPath } from "../../test/support/measured.ts";
import { ending, ROOT, scriptOf, startProgram } from "../../test/support/processes.ts";
import { Servers } from "../../test/support/stores.ts";
import { until } from "../../test/support/wait.ts";
import { PRODUCTION_ACCESS } from "../common/systems.ts";
import { Lockstep, SteppedServer } from "./lockstep.ts";
import { type Row, rest } from "./rows.ts";

export type Counts = Partial<Record<"heap" | "malloc" | "copied" | "system calls" | "instructions", number>>;

export type CountOptions = {
  /** A built checkout. */
  readonly root: string;
  /** An empty folder for the tools' files. */
  readonly folder: string;
  /** Valgrind and the heap profiler change the other counts, so each needs a run of its own. */
  readonly tool: "strace" | "valgrind" | "profiler";
};

/** The reason why nothing can be counted here, or false. */
export const LACKS_TOOLS =
  ["cc", "strace", "valgrind"].some((tool) => spawnSync(tool, ["--version"]).status !== 0) &&
  "counting needs Linux with GCC 16 as cc, strace and valgrind";

/** V8 compiles and collects on the main thread, at points that do not depend on time or chance. */
const V8_FLAGS = ["--single-threaded", "--predictable-gc-schedule", "--no-memory-reducer", "--random-seed=1", "--hash-seed=1"];
/** As bin/synod starts a server. */
const HEAP_FLAG = "--initial-old-space-size=256";
/** Those of lockstep.c, and the threads' waits for each other. */
const UNCOUNTED_CALLS = "ppoll,preadv2,pwritev2,futex,restart_syscall";
/** After 36 minutes V8 no longer holds a time in microseconds as a small integer. Most servers are older. */
const AGE_MS = 3_600_000;
/** Until the servers have stopped recording their election. */
const FOUNDING_SECONDS = 15;
const START_MS = 600_000;

function programOf({ root, folder, tool }: CountOptions): string[] {
  const library = join(folder, "lockstep.so");
  execFileSync("cc", [
    "-std=c23",
    "-O2",
    "-shared",
    "-fPIC",
    "-fno-builtin",
    "-o",
    library,
    join(ROOT, "bench", "call-cost", "lockstep.c"),
  ]);
  return [
    ...["env", "-u", "NODE_EXTRA_CA_CERTS", `LD_PRELOAD=${library}`, `COUNTS_FOLDER=${folder}`, `COUNTS_PROFILE=${tool === "profiler"}`],
    ...(tool === "valgrind" ? ["valgrind", "--tool=callgrind", "--instr-atstart=no", `--callgrind-out-file=${folder}/%p.callgrind`] : []),
    ...[process.execPath, ...V8_FLAGS, HEAP_FLAG, "--import", new URL("heap-probe.ts", import.meta.url).href],
    ...[scriptOf(root), "server"],
  ];
}

/** Starts to count, and returns the function that stops. */
async function meter(server: SteppedServer, { folder, tool }: CountOptions): Promise<() => Promise<Counts>> {
  const stem = join(folder, `${server.pid}`);
  const read = (extension: string, number: RegExp): number => Number(number.exec(readFileSync(`${stem}.${extension}`, "utf8"))?.[1]);
  if (tool === "valgrind") {
    server.order("start");
    return async () => {
      server.order("stop");
      return { instructions: read("callgrind.1", /^totals: (\d+)/m) };
    };
  }
  const strace = startProgram("strace", [
    "-fc",
    "-U",
    "calls,name",
    "-e",
    `!${UNCOUNTED_CALLS}`,
    "-o",
    `${stem}.strace`,
    "-p",
    `${server.pid}`,
  ]);
  const [said] = await once(strace.stderr, "data");
  if (!`${said}`.includes("attached")) {
    throw new Error(`${said}try: as root`);
  }
  const before = server.totals;
  return async () => {
    const { malloc, copied } = server.totals;
    strace.kill("SIGINT");
    await ending(strace);
    return { malloc: malloc - before.malloc, copied: copied - before.copied, "system calls": read("strace", /(\d+) total/) };
  };
}

async function countWork(all: readonly SteppedServer[], work: () => Promise<unknown>, options: CountOptions): Promise<Counts[]> {
  const { folder, tool } = options;
  await Promise.all(all.map((server) => server.signal("SIGUSR2")));
  const stops = await Promise.all(all.map((server) => meter(server, options)));
  await work();
  const counts = await Promise.all(stops.map((stop) => stop()));
  await Promise.all(all.map((server) => server.signal("SIGUSR2")));
  return all.map(({ pid }, i) => {
    if (tool === "profiler") {
      renameSync(`${folder}/${pid}.heapprofile`, `${folder}/${i === 0 ? "coordinator" : `follower-${i}`}.heapprofile`);
    }
    return { ...counts[i], ...(tool === "strace" && { heap: Number(readFileSync(`${folder}/${pid}.heap`, "utf8")) }) };
  });
}

/** The counts of all `row.counted` units, for the coordinator and then for each follower. */
export async function count(row: Row, options: CountOptions): Promise<Counts[]> {
  const tls = row.isEncrypted ? { cert: pemPath("server"), key: pemPath("server-key"), client_ca: pemPath("ca") } : {};
  const access = row.isEncrypted ? PRODUCTION_ACCESS : undefined;
  const settings = { quorum: "majority", ...tls };
  const servers = await Servers.start("Synod", { size: 3, program: programOf(options), settings, ...access, waits: false });
  const lockstep = new Lockstep();
  try {
    lockstep.servers = await Promise.all(servers.cluster.servers.map(({ pid = 0 }) => SteppedServer.attach(options.folder, pid)));
    await lockstep.pass(AGE_MS);
    await rest(lockstep, FOUNDING_SECONDS);
    const first = await lockstep.run(until("a coordinator", () => servers.leader(), START_MS));
    const all = [...lockstep.servers.slice(first), ...lockstep.servers.slice(0, first)];
    const events = { onConnected: () => {}, onRefused: () => {}, onClosed: () => {} }; // the calls fail too
    const how = { connectTimeoutMs: START_MS, security: access && { kind: "certificate" as const, ...access } };
    const channel = (i: number) => connect({ ...splitAddress(servers.endpoint((first + i) % 3)), ...how }, events);
    const stage = { lockstep, channels: [channel(0), channel(1), channel(2)] as const, dial: () => channel(0) };
    lockstep.servers = all;
    const work = await row.setUp(stage);
    await work.prepare?.(row.warmUp);
    lockstep.isExact = work.prepare !== undefined;
    await work.run(row.warmUp);
    lockstep.isExact = true;
    await work.prepare?.(row.counted);
    return await countWork(all, () => work.run(row.counted), options);
  } catch (error) {
    servers.cluster.showLogs();
    throw error;
  } finally {
    await servers.close();
    for (const server of lockstep.servers) {
      server.close();
    }
  }
}
