/** What a real kube-apiserver costs its store: while it starts, at rest, and while it creates objects; then again, once the store is warm. */
import assert from "node:assert/strict";
import { MICROS_A_MILLI } from "../../src/base/time.ts";
import { ApiServer } from "../../test/support/api-server.ts";
import { pemPath } from "../../test/support/measured.ts";
import { freePorts } from "../../test/support/processes.ts";
import type { Servers } from "../../test/support/stores.ts";
import { cpuMeter, cpuSince, residentBytes } from "../../test/support/usage.ts";
import { eachOf, pause } from "../../test/support/wait.ts";
import type { Figures } from "./figures.ts";
import type { Row } from "./rows.ts";

const TLS_FLAGS = [`--etcd-cafile=${pemPath("ca")}`, `--etcd-certfile=${pemPath("client")}`, `--etcd-keyfile=${pemPath("client-key")}`];

type Side = { readonly servers: Servers; readonly api: ApiServer };

function start({ servers, api }: Side): Promise<void> {
  return api.start([`--etcd-servers=${servers.endpoints.map((address) => `https://${address}`).join()}`, ...TLS_FLAGS]);
}

async function restart(side: Side): Promise<void> {
  await side.api.kill();
  await start(side);
}

async function create({ api }: Side, { keys, streams, valueBytes }: Row["load"], prefix: string): Promise<void> {
  const events = await api.watch("configmaps");
  const data = { text: "v".repeat(valueBytes) };
  await eachOf(Array(keys).keys(), streams, (at) => api.call("POST", "configmaps", { metadata: { name: `${prefix}-${at}` }, data }).then());
  assert.ifError(events.find((event) => !event.startsWith("ADDED")));
}

/** The CPU time that `work` costs each side's store. */
async function inTurns(sides: readonly Side[], work: (side: Side) => Promise<void>): Promise<number[]> {
  const cpuMs: number[] = [];
  for (const side of sides) {
    const usedMicros = cpuSince(side.servers.pids);
    await work(side);
    cpuMs.push(usedMicros() / MICROS_A_MILLI);
  }
  return cpuMs;
}

/** One round on new clusters with mutual TLS. Each gets its own API server. They take turns in this order, but rest at the same time. */
export async function underApiServers({ load }: Row, clusters: readonly Servers[], restMs: number): Promise<Figures[]> {
  const ports = await freePorts(clusters.length);
  const sides = clusters.map((servers, at) => ({ servers, api: new ApiServer(servers.cluster.folder, ports[at] ?? 0) }));
  try {
    const startMs = await inTurns(sides, start);
    await pause(2 * restMs); // the first minute still has the work of the start
    const meters = clusters.map(({ pids }) => cpuMeter(pids));
    await pause(restMs);
    const restPercents = meters.map((percent) => percent());
    const createMs = await inTurns(sides, (side) => create(side, load, "first"));
    const residentMiB = clusters.map(({ pids }) => Math.max(...pids.map(residentBytes)) / 2 ** 20);
    await inTurns(sides, restart);
    const warmStartMs = await inTurns(sides, restart);
    const warmCreateMs = await inTurns(sides, (side) => create(side, load, "second"));
    return clusters.map(({ cluster, pids }, at) => {
      const own = (figures: readonly number[]): number => figures[at] ?? Number.NaN;
      cluster.assertNoCrash();
      return {
        startCpuMs: own(startMs),
        cpuPercent: own(restPercents) / pids.length,
        clusterMicros: (own(createMs) * MICROS_A_MILLI) / load.keys,
        residentMiB: own(residentMiB),
        warmStartCpuMs: own(warmStartMs),
        warmClusterMicros: (own(warmCreateMs) * MICROS_A_MILLI) / load.keys,
      };
    });
  } finally {
    await Promise.all(sides.map(({ api }) => api.kill()));
  }
}
