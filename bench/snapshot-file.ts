/**
 * `npm run bench -- snapshot`: moves a large store from etcd into Synod and back, as a snapshot file, and checks that the pairs are the same.
 * `--keys` and `--value-bytes` set its size; `--write` puts the result into bench/results/.
 */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { KV } from "../src/api/gen/etcd/rpc_pb.js";
import { ApiClient } from "../test/support/api-client.js";
import { etcdToCompare } from "../test/support/etcd.js";
import { fail, flagsOf, numberOf } from "../test/support/flags.js";
import { measuredSynod } from "../test/support/measured.js";
import { MACHINE_TEXT, tableOf, writeResult } from "../test/support/page.js";
import { ending, ROOT, spawnProgram } from "../test/support/processes.js";
import { restoring, runTool, toolOf } from "../test/support/snapshots.js";
import { type Kind, Servers } from "../test/support/stores.js";
import { cpuMicros, residentBytes } from "../test/support/usage.js";
import { eachOf, until } from "../test/support/wait.js";
import { politelyBeside } from "./large/polite.js";
import { numberText } from "./report.js";

const ETCD_FLAGS = { etcdFlags: ["--quota-backend-bytes", `${8 * 2 ** 30}`] };
const TXN_BYTES = 1_000_000;
const TXN_PUTS_MAX = 128;
const SAMPLE_MS = 20;
const START_MS_MAX = 600_000;
/** The comparison reads this many pairs, spread over all keys. */
const PAIRS_COMPARED = 2000;

const options = {
  keys: { type: "string", default: "750000" },
  "value-bytes": { type: "string", default: "1024" },
  write: { type: "boolean" },
} as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- snapshot --keys 10000 --value-bytes 100");
const keys = numberOf("keys", flags.keys, { min: 1, max: 50_000_000, isWhole: true });
const valueBytes = numberOf("value-bytes", flags["value-bytes"], { min: 0, max: TXN_BYTES, isWhole: true });
const etcd = etcdToCompare() ?? fail("this benchmark needs etcd");
const rows: string[][] = [];
const started: Servers[] = [];

/** Keys are not written in their order. */
const keyOf = (index: number): Uint8Array => Buffer.from(`/key/${createHash("md5").update(`${index}`).digest("hex")}`);

async function withClient<T>(servers: Servers, work: (client: ApiClient) => Promise<T>): Promise<T> {
  const client = new ApiClient(servers.endpoint(0));
  return await work(client).finally(() => client.close());
}

async function fill(client: ApiClient): Promise<void> {
  const value = randomBytes(valueBytes);
  const step = Math.min(TXN_PUTS_MAX, Math.floor(TXN_BYTES / valueBytes));
  const starts = Array.from({ length: Math.ceil(keys / step) }, (_, i) => i * step);
  await eachOf(starts, 8, async (from) => {
    const puts = Array.from({ length: Math.min(step, keys - from) }, (_, i) => ({ key: keyOf(from + i), value }));
    await client.call(KV.method.txn, { success: puts.map((put) => ({ request: { case: "requestPut", value: put } }) as const) });
  });
}

async function sampleOf(client: ApiClient): Promise<unknown> {
  const { count } = await client.call(KV.method.range, { key: Buffer.from("/key/"), rangeEnd: Buffer.from("/key0"), countOnly: true });
  const indexes = Array.from({ length: PAIRS_COMPARED }, (_, i) => Math.floor((i * keys) / PAIRS_COMPARED));
  return [count, await Promise.all(indexes.map(async (index) => (await client.call(KV.method.range, { key: keyOf(index) })).kvs))];
}

/** Adds a row with what the process `pid` uses during `work`. */
async function measure(step: string, pid: number | undefined, work: () => Promise<string>): Promise<void> {
  assert.ok(pid !== undefined);
  const from = { ms: performance.now(), micros: cpuMicros(pid) };
  const most = { micros: from.micros, bytes: 0 };
  const timer = setInterval(() => {
    try {
      Object.assign(most, { micros: cpuMicros(pid), bytes: Math.max(most.bytes, residentBytes(pid)) });
    } catch {
      clearInterval(timer); // the process has ended
    }
  }, SAMPLE_MS);
  const remark = await work().finally(() => clearInterval(timer));
  rows.push([step, ...[(performance.now() - from.ms) / 1e3, (most.micros - from.micros) / 1e6, most.bytes / 1e6].map(numberText), remark]);
  console.error(rows.at(-1)?.join(" | "));
}

/** Saves a snapshot of `source`, and starts a server of `kind` from it. */
async function move(source: Servers, kind: Kind): Promise<Servers> {
  const file = join(source.cluster.folder, "snapshot.db");
  await measure(`${source.kind} sends a snapshot`, source.cluster.server(0).pid, async () => {
    const save = () => runTool([toolOf(etcd.program, "etcdctl"), `--endpoints=${source.endpoint(0)}`, "snapshot", "save", file]);
    const [{ p99Ms, failures }] = await politelyBeside(source.endpoint(0), save);
    return `${numberText(statSync(file).size / 1e6)} MB; other calls: p99 ${numberText(p99Ms)} ms, ${failures} failed`;
  });
  await source.stop(0);
  const { servers, command } = await restoring(kind, file, etcd.program, ETCD_FLAGS);
  started.push(servers);
  const tool = spawnProgram(command[0] ?? "", command.slice(1), {});
  const errors = tool.stderr.toArray();
  await measure(`${kind} restores it`, tool.pid, async () =>
    (await ending(tool)).status === 0 ? "" : assert.fail((await errors).join("")),
  );
  rmSync(file);
  servers.cluster.start();
  await measure(`${kind} starts`, servers.cluster.server(0).pid, () =>
    withClient(servers, (client) => until("a read", () => client.call(KV.method.range, { key: keyOf(0) }).then(() => ""), START_MS_MAX)),
  );
  return servers;
}

try {
  let servers = await Servers.start("etcd", { ...ETCD_FLAGS, program: [etcd.program] });
  started.push(servers);
  await withClient(servers, fill);
  const sample = await withClient(servers, sampleOf);
  for (const kind of ["Synod", "etcd"] as const) {
    servers = await move(servers, kind);
    assert.deepEqual(await withClient(servers, sampleOf), sample);
  }
} finally {
  await Promise.all(started.map((servers) => servers.close()));
}
const table = tableOf(["step", "s", "CPU s", "peak MB", ""], rows);
const text = `Synod ${measuredSynod(ROOT).commit}, etcd ${etcd.version}, ${numberText(keys)} values of ${valueBytes} bytes. ${MACHINE_TEXT}\n\n${table}`;
console.log(text);
if (flags.write) {
  writeResult("snapshot.md", text);
}
