/**
 * `npm run bench -- memory`: three servers, each in a cgroup with a memory limit, are filled to their quota and emptied by one command.
 * It prints the largest resident memory of any server in each step, as a share of the limit. The exit status is 1 if a server was killed,
 * or a share reached 90 %.
 */
import { existsSync, mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { messageOf } from "../src/base/errors.js";
import { type Cluster, withCluster } from "../test/support/cluster.js";
import { fail, flagsOf } from "../test/support/flags.js";

const MIB = 1024 * 1024;
const SHARE_MAX = 0.9;
const SERVERS = [0, 1, 2];
const WAIT_MS = 600_000;
const WRITERS = 8;
const LEASE = 1;
const ALL = { key: btoa("k"), range_end: btoa("l") };

type Shape = { readonly keyBytes: number; readonly valueBytes: number; readonly putsAtOnce: number };

const LARGE: Shape = { keyBytes: 11, valueBytes: 100_000, putsAtOnce: 2 };
const SHAPES: Readonly<Record<string, Shape>> = {
  tiny: { keyBytes: 11, valueBytes: 4, putsAtOnce: 128 },
  "long-keys": { keyBytes: 2000, valueBytes: 4, putsAtOnce: 100 },
  large: LARGE,
};

const DELETES: Readonly<Record<string, readonly [path: string, request: object]>> = {
  range: ["kv/deleterange", ALL],
  prev_kv: ["kv/deleterange", { ...ALL, prev_kv: true }],
  txn: ["kv/txn", { success: [{ request_range: ALL }, { request_delete_range: { ...ALL, prev_kv: true } }] }],
  lease: ["lease/revoke", { ID: LEASE }],
};

const USAGE = `npm run bench -- memory [--mib 256,1024,2048] [--shapes ${Object.keys(SHAPES)}] [--deletes ${Object.keys(DELETES)}]`;

/** Reads the answer without keeping it. False if the store is full. */
async function ask(cluster: Cluster, path: string, request: object): Promise<boolean> {
  const answer = await fetch(`http://${cluster.server(0).clientAddress}/v3/${path}`, { method: "POST", body: JSON.stringify(request) });
  if (answer.ok) {
    await answer.body?.pipeTo(new WritableStream());
    return true;
  }
  const text = await answer.text();
  return text.includes("database space exceeded") ? false : Promise.reject(new Error(text));
}

/** Writes keys in a scattered order, until there are `most` or the store is full. Returns about how many. */
async function fill(cluster: Cluster, { keyBytes, valueBytes, putsAtOnce }: Shape, lease: number, most: number): Promise<number> {
  const value = btoa("v".repeat(valueBytes));
  const keyOf = (i: number): string => btoa(`k${(Math.imul(i, 0x9e3779b1) >>> 0).toString().padStart(10, "0")}`.padEnd(keyBytes, "k"));
  let count = 0;
  const write = async (): Promise<void> => {
    for (let hasRoom = true; hasRoom && count < most; ) {
      const success = Array.from({ length: putsAtOnce }, () => ({ request_put: { key: keyOf(count++), value, lease } }));
      hasRoom = await ask(cluster, "kv/txn", { success });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  return count;
}

async function awaitAll(cluster: Cluster): Promise<void> {
  const { decidedSlot } = await cluster.awaitVoters(SERVERS, WAIT_MS);
  for (const index of SERVERS) {
    await cluster.awaitStatus(index, "to apply the log", ({ appliedSlot }) => appliedSlot >= decidedSlot, WAIT_MS);
  }
}

async function restart(cluster: Cluster, indices: readonly number[], isWiped = false): Promise<void> {
  for (const server of indices.map((index) => cluster.server(index))) {
    await server.kill();
    if (isWiped) {
      rmSync(server.dataDir, { recursive: true });
    }
  }
  cluster.start(...indices);
}

function stepsOf(cluster: Cluster, shape: Shape, kind: string): Readonly<Record<string, () => Promise<unknown>>> {
  const lease = kind === "lease" ? LEASE : 0;
  const [path, request] = DELETES[kind] ?? fail(USAGE);
  return {
    async fill() {
      await ask(cluster, "lease/grant", { ID: LEASE, TTL: 100_000 });
      await fill(cluster, shape, lease, (await fill(cluster, shape, lease, Number.POSITIVE_INFINITY)) / 3);
    },
    restart: () => restart(cluster, SERVERS),
    replace: () => restart(cluster, [2], true),
    delete: () => ask(cluster, path, request),
    replay: () => restart(cluster, SERVERS),
    async compact() {
      await ask(cluster, "kv/put", { key: btoa("later") });
      await ask(cluster, "kv/compaction", { revision: String((await cluster.statusOf(0)).revision) });
    },
    "fill with large values": () => fill(cluster, LARGE, 0, Number.POSITIVE_INFINITY),
  };
}

/** The most since the last call, or the server's start. */
function takePeakBytes(pid: number | undefined): number {
  const bytes = 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  return bytes;
}

async function measure(mib: number, shapeName: string, kind: string): Promise<boolean> {
  const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  const cgroups = SERVERS.map((index) => `/sys/fs/cgroup/memory${own}/synod-${process.pid}-${index}`);
  const commandOf = ([, ...command]: readonly string[], index: number): readonly string[] =>
    ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec sh "$@"', cgroups[index] ?? ""].concat(command);
  const cells: string[] = [];
  let fits = true;
  for (const path of cgroups) {
    mkdirSync(path);
    writeFileSync(`${path}/memory.limit_in_bytes`, String(mib * MIB));
  }
  try {
    await withCluster(
      { size: SERVERS.length, settings: { quorum: "majority", request_timeout_ms: WAIT_MS }, commandOf },
      async (cluster) => {
        for (const [name, step] of Object.entries(stepsOf(cluster, SHAPES[shapeName] ?? fail(USAGE), kind))) {
          const from = performance.now();
          await step();
          await awaitAll(cluster);
          const share = Math.max(...cluster.servers.map(({ pid }) => takePeakBytes(pid))) / (mib * MIB);
          cells.push(`${name} ${Math.round(100 * share)} % (${Math.round((performance.now() - from) / 1000)} s)`);
          fits &&= share < SHARE_MAX;
        }
      },
    );
  } catch (error) {
    cells.push(`FAILED: ${messageOf(error).split("\n")[0]}`);
    fits = false;
  } finally {
    for (const path of cgroups) {
      rmdirSync(path);
    }
  }
  console.log(`${mib} MiB, ${shapeName}, ${kind}: ${cells.join(", ")}`);
  return fits;
}

const list = (usual: readonly unknown[]) => ({ type: "string", default: usual.join() }) as const;
const options = { mib: list([256, 1024, 2048]), shapes: list(Object.keys(SHAPES)), deletes: list(Object.keys(DELETES)) };
const flags = flagsOf(() => parseArgs({ options }).values, USAGE);
if (process.getuid?.() !== 0 || !existsSync("/sys/fs/cgroup/memory/tasks")) {
  fail("To set the limits, this needs root on Linux, and cgroups of version 1.");
}
for (const mib of flags.mib.split(",").map(Number)) {
  for (const shape of flags.shapes.split(",")) {
    for (const kind of flags.deletes.split(",")) {
      process.exitCode = (await measure(mib, shape, kind)) ? process.exitCode : 1;
    }
  }
}
