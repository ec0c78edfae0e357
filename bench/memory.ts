/**
 * `npm run bench -- memory`: three servers, each in a cgroup with a memory limit, are filled to their quota and emptied by one command.
 * It prints the largest resident memory of any server in each step, as a share of the limit. The exit status is 1 if a server was killed,
 * or a share reached 90 %.
 */

import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { parseArgs } from "node:util";
import { type DescMethod, fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { KV, Lease } from "../src/api/gen/etcd/rpc_pb.js";
import { messageOf } from "../src/base/errors.js";
import { type Cluster, withCluster } from "../test/support/cluster.js";
import { fill, type Shape, TINY } from "../test/support/fill.js";
import { fail, flagsOf } from "../test/support/flags.js";
import { LACKS_MEMORY_LIMITS, withMemoryLimit } from "../test/support/memory-limit.js";
import { grpcMessage } from "./load/protobuf.js";

const MIB = 1024 * 1024;
const SHARE_MAX = 0.9;
const SERVERS = [0, 1, 2];
const WAIT_MS = 600_000;
const LEASE = 1;
const ALL = { key: btoa("k"), range_end: btoa("l") };

const LARGE: Shape = { keyBytes: 11, valueBytes: 100_000, putsAtOnce: 2 };
const SHAPES: Readonly<Record<string, Shape>> = {
  tiny: TINY,
  "long-keys": { keyBytes: 2000, valueBytes: 4, putsAtOnce: 100 },
  large: LARGE,
};

const DELETES: Readonly<Record<string, readonly [DescMethod, JsonObject]>> = {
  range: [KV.method.deleteRange, ALL],
  prev_kv: [KV.method.deleteRange, { ...ALL, prev_kv: true }],
  txn: [KV.method.txn, { success: [{ request_range: ALL }, { request_delete_range: { ...ALL, prev_kv: true } }] }],
  lease: [Lease.method.leaseRevoke, { ID: LEASE }],
};

const USAGE = `npm run bench -- memory [--mib 256,1024,2048] [--shapes ${Object.keys(SHAPES)}] [--deletes ${Object.keys(DELETES)}]`;

/** Reads the answer, of any size, without keeping it. */
async function ask(cluster: Cluster, { parent, name, input }: DescMethod, request: JsonObject): Promise<void> {
  const session = connect(`http://${cluster.server(0).clientAddress}`).on("error", () => {}); // its stream fails too
  const stream = session.request({ ":method": "POST", ":path": `/${parent.typeName}/${name}`, "content-type": "application/grpc" });
  const told: IncomingHttpHeaders = {};
  for (const event of ["response", "trailers"]) {
    stream.on(event, (headers) => Object.assign(told, headers));
  }
  stream.end(grpcMessage(toBinary(input, fromJson(input, request)))).resume();
  await once(stream, "close").finally(() => session.close());
  if (told["grpc-status"] !== "0") {
    throw new Error(`${name}: ${told["grpc-message"] ?? "no answer"}`);
  }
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
  const address = cluster.server(0).clientAddress;
  const [method, request] = DELETES[kind] ?? fail(USAGE);
  return {
    async fill() {
      await ask(cluster, Lease.method.leaseGrant, { ID: LEASE, TTL: 100_000 });
      await fill(address, shape, { lease, most: (await fill(address, shape, { lease })) / 3 });
    },
    restart: () => restart(cluster, SERVERS),
    replace: () => restart(cluster, [2], true),
    delete: () => ask(cluster, method, request),
    replay: () => restart(cluster, SERVERS),
    async compact() {
      await ask(cluster, KV.method.put, { key: btoa("later") });
      await ask(cluster, KV.method.compact, { revision: String((await cluster.statusOf(0)).revision) }).catch((error: unknown) => {
        // A large delete exceeds history_max_bytes, so the servers may have compacted it themselves.
        if (!messageOf(error).includes("has been compacted")) {
          throw error;
        }
      });
    },
    "fill with large values": () => fill(address, LARGE, {}),
  };
}

/** The most since the last call, or the server's start. */
function takePeakBytes(pid: number | undefined): number {
  const bytes = 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  return bytes;
}

async function measure(mib: number, shapeName: string, kind: string): Promise<boolean> {
  const cells: string[] = [];
  let fits = true;
  const run = async (cluster: Cluster): Promise<void> => {
    for (const [name, step] of Object.entries(stepsOf(cluster, SHAPES[shapeName] ?? fail(USAGE), kind))) {
      const from = performance.now();
      await step();
      await awaitAll(cluster);
      const share = Math.max(...cluster.servers.map(({ pid }) => takePeakBytes(pid))) / (mib * MIB);
      cells.push(`${name} ${Math.round(100 * share)} % (${Math.round((performance.now() - from) / 1000)} s)`);
      fits &&= share < SHARE_MAX;
    }
  };
  try {
    await withMemoryLimit({ bytes: mib * MIB, servers: SERVERS.length }, (commandOf) =>
      withCluster({ size: SERVERS.length, settings: { quorum: "majority", request_timeout_ms: WAIT_MS }, commandOf }, run),
    );
  } catch (error) {
    cells.push(`FAILED: ${messageOf(error).split("\n")[0]}`);
    fits = false;
  }
  console.log(`${mib} MiB, ${shapeName}, ${kind}: ${cells.join(", ")}`);
  return fits;
}

const list = (usual: readonly unknown[]) => ({ type: "string", default: usual.join() }) as const;
const options = { mib: list([256, 1024, 2048]), shapes: list(Object.keys(SHAPES)), deletes: list(Object.keys(DELETES)) };
const flags = flagsOf(() => parseArgs({ options }).values, USAGE);
if (LACKS_MEMORY_LIMITS !== false) {
  fail(`This cannot run here: ${LACKS_MEMORY_LIMITS}.`);
}
for (const mib of flags.mib.split(",").map(Number)) {
  for (const shape of flags.shapes.split(",")) {
    for (const kind of flags.deletes.split(",")) {
      process.exitCode = (await measure(mib, shape, kind)) ? process.exitCode : 1;
    }
  }
}
