/**
 * `npm run bench -- archive`: records a store of each size in `--megabytes` into a directory, under a steady load and at full speed, and
 * extracts it. `--encrypt` adds a key of age; `--write` puts the result into bench/results/.
 */
import { fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { splitAddress } from "../../src/base/address.ts";
import { ApiClient } from "../../test/support/api-client.ts";
import { ArchiverProcess } from "../../test/support/archiver.ts";
import { flagsOf, numberOf } from "../../test/support/flags.ts";
import { measuredSynod } from "../../test/support/measured.ts";
import { MACHINE_TEXT, tableOf, writeResult } from "../../test/support/page.ts";
import { ROOT, SYNOD } from "../../test/support/processes.ts";
import { runTool } from "../../test/support/snapshots.ts";
import { type Servers, withServers } from "../../test/support/stores.ts";
import { eachOf, pause } from "../../test/support/wait.ts";
import { type Job, type Order, outcomeOf, type Reply } from "../common/load/job.ts";
import { numberText } from "../common/text.ts";

const VALUE_BYTES = 1000;
const TXN_PUTS = 100;
const PUTS_A_SECOND = 5000;
const SAMPLE_MS = 100;
const BASE_MS_MAX = 600_000;
const LOAD = { api: "etcd", isEncrypted: false, connections: 8, streams: 32, keys: 10_000, valueBytes: 256, putShare: 1 } as const;

const options = {
  megabytes: { type: "string", default: "100,1000" },
  seconds: { type: "string", default: "22" },
  servers: { type: "string", default: "1" },
  encrypt: { type: "boolean" },
  write: { type: "boolean" },
} as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- archive --megabytes 10,100 --seconds 30");
const sizes = flags.megabytes.split(",").map((text) => numberOf("megabytes", text, { min: 1, max: 4000, isWhole: true }));
const steadyMs = 1000 * numberOf("seconds", flags.seconds, { min: 1, max: 3600, isWhole: true });
const size = numberOf("servers", flags.servers, { min: 1, max: 5, isWhole: true });
const generator = fork(join(import.meta.dirname, "../common/load/generator.ts"));

/** Puts a second, at full speed unless `everyMs` sets the pace. */
async function load(servers: Servers, timing: Pick<Job, "warmUpMs" | "measureMs" | "everyMs">): Promise<number> {
  const ports = [splitAddress(servers.endpoint(await servers.leader())).port];
  generator.send({ id: 0, jobs: [{ ...LOAD, ports, pids: [], ...timing }] } satisfies Order);
  const [reply] = (await once(generator, "message")) as [Reply];
  const { calls, seconds } = outcomeOf(reply);
  return calls / seconds;
}

/** The values compress to about half. */
async function fill(servers: Servers, megabytes: number): Promise<void> {
  const client = new ApiClient(servers.endpoint(0));
  const putOf = () => ({
    key: Buffer.from(`/data/${randomBytes(8).toString("hex")}`),
    value: Buffer.from(randomBytes(VALUE_BYTES / 2).toString("hex")),
  });
  await eachOf(Array.from({ length: (megabytes * 1e6) / VALUE_BYTES / TXN_PUTS }), 8, async () => {
    const success = Array.from({ length: TXN_PUTS }, () => ({ request: { case: "requestPut", value: putOf() } }) as const);
    await client.call(KV.method.txn, { success });
  }).finally(() => client.close());
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const fromMs = performance.now();
  await work();
  return (performance.now() - fromMs) / 1000;
}

/** Repeats `step` until `work` is done. */
async function beside<T>(work: Promise<T>, step: () => Promise<unknown>): Promise<T> {
  let isDone = false;
  const repeat = async (): Promise<void> => {
    while (!isDone) {
      await step();
    }
  };
  const [result] = await Promise.all([work.finally(() => (isDone = true)), repeat()]);
  return result;
}

async function withLag(archiver: ArchiverProcess, loading: Promise<number>): Promise<{ readonly rate: number; readonly lag: number }> {
  let lag = 0;
  const rate = await beside(loading, async () => {
    lag = Math.max(lag, await archiver.metric("lag_seconds"));
    await pause(SAMPLE_MS);
  });
  return { rate, lag };
}

function peakMegabytes(pid: number): number {
  return (1024 * Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1])) / 1e6;
}

async function measure(servers: Servers, megabytes: number): Promise<Record<string, number>> {
  const [url = "", file = "", keyFile = ""] = ["archive", "extract.db", "key"].map((name) => join(servers.cluster.folder, name));
  const identity = await generateIdentity();
  writeFileSync(keyFile, identity);
  const encryption = flags.encrypt ? [`--recipient=${await identityToRecipient(identity)}`] : [];
  const steadily = (measureMs: number) => load(servers, { warmUpMs: 0, measureMs, everyMs: 1000 / PUTS_A_SECOND });
  const atFullSpeed = () => load(servers, { warmUpMs: 1000, measureMs: steadyMs / 2 });
  await fill(servers, megabytes);
  const archiver = (await ArchiverProcess.create([url, `--endpoints=${servers.endpoints}`, ...encryption])).start();
  try {
    const base = await beside(
      seconds(() => archiver.caughtUp(BASE_MS_MAX)),
      () => steadily(1000),
    );
    const steady = await withLag(archiver, steadily(steadyMs));
    const [peak, revision] = [peakMegabytes(archiver.pid), await archiver.metric("revision")];
    const full = await withLag(archiver, atFullSpeed());
    const [fullPeak, timelines] = [peakMegabytes(archiver.pid), await archiver.metric("timelines_total")];
    await archiver.end("SIGKILL");
    const alone = await atFullSpeed();
    await Promise.all(servers.endpoints.map((_, index) => servers.kill(index)));
    const extract = await seconds(() => runTool([SYNOD, "archive", "extract", url, file, `--rev=${revision}`, `--identity=${keyFile}`]));
    return {
      "first base under the steady load, s": base,
      "steady load, puts/s": steady.rate,
      "highest lag under it, s": steady.lag,
      "peak memory of the archiver so far, MB": peak,
      "`extract`, s": extract,
      "full speed without the archiver, puts/s": alone,
      "full speed with it, puts/s": full.rate,
      "highest lag at full speed, s": full.lag,
      "peak memory at full speed, MB": fullPeak,
      gaps: timelines - 1,
    };
  } finally {
    console.error(archiver.log);
    await archiver.end("SIGKILL");
  }
}

const results: Record<string, number>[] = [];
try {
  for (const megabytes of sizes) {
    await withServers("Synod", { size, settings: { quota_bytes: 2 ** 33, quorum: "majority" } }, async (servers) => {
      results.push(await measure(servers, megabytes));
    });
  }
} finally {
  generator.disconnect();
}
const rows = Object.keys(results[0] ?? {}).map((name) => [name, ...results.map((result) => numberText(result[name] ?? 0))]);
const table = tableOf(["", ...sizes.map((megabytes) => `${numberText(megabytes)} MB`)], rows);
const setup = `${size} ${size === 1 ? "server" : "servers"}, ${flags.encrypt ? "encrypted " : ""}into a directory`;
const text = `Synod ${measuredSynod(ROOT).commit}, ${setup}. ${MACHINE_TEXT}\n\n${table}`;
console.log(text);
if (flags.write) {
  writeResult("archive.md", text);
}
