/**
 * `npm run bench -- delete`: one command deletes very many small keys on three servers, Synod's and then etcd's. Meanwhile one client
 * writes, one renews a short lease, and one asks `/readyz`. The exit status is 1 if Synod held an election, lost the lease or was unready.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { fill, TINY } from "../test/support/fill.js";
import { flagsOf } from "../test/support/flags.js";
import type { Servers } from "../test/support/stores.js";
import { etcdIfAny, type System, start, synodAt } from "./systems.js";

const USAGE = "npm run bench -- delete [--keys 100000,1000000] [--only synod]";
const TTL_SECONDS = 3;
const PAUSE_MS = 20;
/** Snapshots of the fill may end in this time, and work that the delete puts off may begin. */
const SETTLE_MS = 5000;

type Waits = { longestMs: number; failures: number };

/** Waits as long as the server does. */
async function call(servers: Servers, index: number, path: string, request?: object): Promise<boolean> {
  const body = request === undefined ? {} : { method: "POST", body: JSON.stringify(request) };
  const answer = await fetch(`http://${servers.cluster.server(index).clientAddress}/${path}`, body);
  await answer.text();
  return answer.ok;
}

async function repeat(signal: AbortSignal, ask: () => Promise<boolean>): Promise<Waits> {
  const waits = { longestMs: 0, failures: 0 };
  for (; !signal.aborted; await sleep(PAUSE_MS)) {
    const from = performance.now();
    waits.failures += (await ask().catch(() => false)) ? 0 : 1;
    waits.longestMs = Math.max(waits.longestMs, performance.now() - from);
  }
  return waits;
}

async function measure(system: System, keys: number): Promise<boolean> {
  const servers = await start(system, 3);
  try {
    const leader = await servers.leader();
    const other = (leader + 1) % 3;
    const termOf = async (): Promise<string> => (await servers.ask<{ raftTerm: string }>(leader, "maintenance/status")).raftTerm;
    await fill(servers.cluster.server(leader).clientAddress, TINY, { most: keys });
    await sleep(SETTLE_MS);
    const term = await termOf();
    const { ID } = await servers.ask<{ ID: string }>(leader, "lease/grant", { TTL: TTL_SECONDS });
    const end = new AbortController();
    const clients = Promise.all([
      repeat(end.signal, () => call(servers, leader, "v3/kv/put", { key: btoa("other") })),
      repeat(end.signal, () => call(servers, other, "v3/lease/keepalive", { ID })),
      repeat(end.signal, () => call(servers, other, "readyz")),
    ]);
    await sleep(1000); // the clients get under way
    const from = performance.now();
    await call(servers, leader, "v3/kv/deleterange", { key: btoa("k"), range_end: btoa("l") });
    while (!(await call(servers, leader, "v3/kv/put", { key: btoa("later") }))) {
      await sleep(PAUSE_MS); // the delete has outlasted its call
    }
    const millis = performance.now() - from;
    await sleep(SETTLE_MS);
    const isLeaseKept = await call(servers, leader, "v3/kv/put", { key: btoa("leased"), lease: ID });
    end.abort();
    const [writes, renewals, probes] = await clients;
    const { count = "0" } = await servers.ask<{ count?: string }>(leader, "kv/range", { key: btoa("k"), range_end: btoa("l"), limit: 1 });
    const hadElection = (await termOf()) !== term;
    const told = ({ longestMs, failures }: Waits): string => `${longestMs.toFixed(0)} ms (${failures} failed)`;
    console.log(
      `${system.name} ${system.version}, ${keys} keys: ${millis.toFixed(0)} ms, ${count} left. Longest write ${told(writes)}, ` +
        `renewal ${told(renewals)}, probe ${told(probes)}. ${hadElection ? "An" : "No"} election. Lease ${isLeaseKept ? "kept" : "lost"}.`,
    );
    return count === "0" && !hadElection && isLeaseKept && probes.failures === 0;
  } finally {
    await servers.close();
  }
}

const options = { keys: { type: "string", default: "100000,1000000" }, only: { type: "string" } } as const;
const flags = flagsOf(() => parseArgs({ options }).values, USAGE);
for (const keys of flags.keys.split(",").map(Number)) {
  process.exitCode = (await measure(synodAt(fileURLToPath(new URL("../..", import.meta.url))), keys)) ? process.exitCode : 1;
  for (const etcd of flags.only === undefined ? etcdIfAny() : []) {
    await measure(etcd, keys);
  }
}
