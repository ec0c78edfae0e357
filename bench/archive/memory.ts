/**
 * `npm run bench -- archive-memory`: the peak memory of `synod archive` where the data is small and its history is not. 500 values of
 * 4 KB are updated `--gigabytes` long, and the archive is then given `--days` of earlier parts. Another server loses `--keys` to one delete.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { openBucket } from "../../src/archive/bucket/open.ts";
import { readCatalog } from "../../src/archive/format/catalog.ts";
import { partName } from "../../src/archive/format/names.ts";
import { encodeObject } from "../../src/archive/format/object.ts";
import { ApiClient } from "../../test/support/api-client.ts";
import { ArchiverProcess } from "../../test/support/archiver.ts";
import { fill } from "../../test/support/fill.ts";
import { flagsOf, numberOf } from "../../test/support/flags.ts";
import { measuredSynod } from "../../test/support/measured.ts";
import { MACHINE_TEXT, tableOf } from "../../test/support/page.ts";
import { launchSynod, ROOT } from "../../test/support/processes.ts";
import { type Servers, withServers } from "../../test/support/stores.ts";
import { eachOf, pause, until } from "../../test/support/wait.ts";
import { numberText } from "../common/text.ts";
import { longListing } from "./long-listing.ts";

const KEYS = 500;
const VALUE_BYTES = 4000;
const TXN_PUTS = 20;
/** The load waits for the archiver this often, since the server keeps only so much history. */
const ROUND_BYTES = 20e6;
const PART_MS = 10_000;
const DELETING_MS = 20_000;
const WAIT_MS = 1_800_000;
/** Makes a process print its peak memory, in KiB, as its last line. */
const REPORT_PEAK = `--import=data:text/javascript,${encodeURIComponent('process.on("exit",()=>console.error(process.resourceUsage().maxRSS))')}`;

const options = {
  gigabytes: { type: "string", default: "1,10" },
  days: { type: "string", default: "30,300" },
  keys: { type: "string", default: "500000,5000000" },
} as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- archive-memory --gigabytes 1 --days 30 --keys 100000");
const sizes = flags.gigabytes.split(",").map((text) => numberOf("gigabytes", text, { min: 0.02, max: 100, isWhole: false }));
const ages = flags.days.split(",").map((text) => numberOf("days", text, { min: 1, max: 3650, isWhole: true }));
const deletes = flags.keys.split(",").map((text) => numberOf("keys", text, { min: 1, max: 1e8, isWhole: true }));
const rows: string[][] = [];

function report(what: string, kibibytes: number): void {
  rows.push([what, numberText((1024 * kibibytes) / 1e6)]);
  console.error(rows.at(-1)?.join(": "));
}

async function peakOf(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<number> {
  const child = launchSynod(["archive", ...args], { env: { ...env, NODE_OPTIONS: REPORT_PEAK } });
  child.stdout.resume();
  const [text, status] = await Promise.all([child.stderr.toArray(), new Promise((resolve) => child.on("close", resolve))]);
  assert.equal(status, 0, text.join(""));
  return Number(text.join("").trim().split("\n").at(-1));
}

function peakNow({ pid }: ArchiverProcess): number {
  return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

/** The values are much alike, as the objects of a controller are. */
async function update(client: ApiClient, bytes: number, archiver: ArchiverProcess): Promise<void> {
  let count = 0;
  const putOf = () => {
    const value = Buffer.from(JSON.stringify({ count: ++count, status: "ready ".repeat(VALUE_BYTES / 6) }));
    return { request: { case: "requestPut", value: { key: Buffer.from(`/app/${count % KEYS}`), value } } } as const;
  };
  for (let left = bytes; left > 0; left -= ROUND_BYTES) {
    await eachOf(Array.from({ length: ROUND_BYTES / VALUE_BYTES / TXN_PUTS }), 8, async () => {
      await client.call(KV.method.txn, { success: Array.from({ length: TXN_PUTS }, putOf) });
    });
    await archiver.caughtUp(WAIT_MS);
  }
}

/** From the first base, as when the later ones are damaged, or as 0.3.0 would have left it. */
async function measureExtract(url: string, gigabytes: number): Promise<void> {
  const [timeline = assert.fail()] = (await readCatalog(await openBucket(url))).timelines;
  const folder = join(url, timeline.name, "base");
  const extract = (file: string) => peakOf(["extract", url, `${url}.${gigabytes}.${file}`]);
  report(`\`extract\` after ${gigabytes} GB of updates`, await extract("newest"));
  for (const name of readdirSync(folder).sort().slice(1)) {
    rmSync(join(folder, name), { recursive: true });
  }
  report("the same, with only the first base", await extract("first"));
}

/** The newest base loses the field that spares the archiver most of the listing, as in an archive of 0.3.0. */
async function measureAge(servers: Servers, url: string, days: number): Promise<void> {
  const args = [`--endpoints=${servers.endpoint(0)}`, "--every=100ms"];
  const first = (await ArchiverProcess.create([url, ...args])).start();
  await first.caughtUp(WAIT_MS).finally(() => first.end("SIGKILL"));
  const [{ name: timeline, bases, log } = assert.fail()] = (await readCatalog(await openBucket(url))).timelines;
  const [{ manifest, header = assert.fail(), timeMs } = assert.fail()] = bases;
  writeFileSync(join(url, manifest), (await encodeObject(manifest, { ...header, partBefore: undefined })).bytes);
  const count = (days * 86_400_000) / PART_MS;
  const revisionAt = (at: number): number => 1 + Math.floor((at * ((log.first ?? 2) - 2)) / count);
  const nameAt = (at: number): string =>
    partName({
      timeline,
      first: revisionAt(at) + 1,
      last: revisionAt(at + 1),
      timeMs: timeMs - (count - at) * PART_MS,
      writer: "00000000",
    });
  await using s3 = await longListing(await openBucket(url), { count, nameAt });
  const what = `with ${numberText(count)} parts`;
  const archiver = await ArchiverProcess.create([s3.url, ...args], s3.env);
  try {
    await archiver.start("--keep=forever").caughtUp(WAIT_MS);
    await pause(DELETING_MS);
    report(`the archiver, resuming ${what}`, peakNow(archiver));
    await archiver.end("SIGKILL");
    report(`\`list\` ${what}`, await peakOf(["list", s3.url, "--stale-after=forever"], s3.env));
    report(`\`extract\` ${what}`, await peakOf(["extract", s3.url, `${url}.old`], s3.env));
    archiver.start("--keep=1s");
    await until("retention", () => s3.deletions() > 0 || null, WAIT_MS);
    await pause(DELETING_MS);
    report("the archiver, while it deletes them", peakNow(archiver));
  } finally {
    await archiver.end("SIGKILL");
  }
}

/** The archiver takes the base of the full store, and then the delete. */
async function measureDelete(servers: Servers, keys: number): Promise<void> {
  const url = join(servers.cluster.folder, "archive");
  const client = new ApiClient(servers.endpoint(0));
  await fill(servers.endpoint(0), { keyBytes: 58, valueBytes: 4, putsAtOnce: 125 }, { most: keys });
  const archiver = (await ArchiverProcess.create([url, `--endpoints=${servers.endpoint(0)}`, "--every=100ms", "--keep=forever"])).start();
  const what = `one delete of ${numberText(keys)} keys`;
  try {
    await archiver.caughtUp(WAIT_MS);
    await client.call(KV.method.deleteRange, { key: Buffer.from("k"), rangeEnd: Buffer.from("l") }, WAIT_MS);
    await archiver.caughtUp(WAIT_MS);
    assert.doesNotMatch(archiver.log, /Warning/);
    report(`the archiver, through ${what}`, peakNow(archiver));
  } finally {
    client.close();
    await archiver.end("SIGKILL");
  }
  report(`\`verify\` after ${what}`, await peakOf(["verify", url]));
}

await withServers("Synod", { size: 1, settings: { history_max_bytes: 8 * ROUND_BYTES } }, async (servers) => {
  const client = new ApiClient(servers.endpoint(0));
  for (const gigabytes of sizes) {
    const url = join(servers.cluster.folder, `archive-${gigabytes}`);
    const archiver = (await ArchiverProcess.create([url, `--endpoints=${servers.endpoint(0)}`, "--every=100ms"])).start();
    try {
      await archiver.caughtUp(WAIT_MS);
      await update(client, gigabytes * 1e9, archiver);
      assert.equal(await archiver.metric("timeline"), 1, archiver.log);
    } finally {
      await archiver.end("SIGTERM");
    }
    await measureExtract(url, gigabytes);
  }
  client.close();
  for (const days of ages) {
    await measureAge(servers, join(servers.cluster.folder, `old-${days}`), days);
  }
});
for (const keys of deletes) {
  await withServers("Synod", { size: 1 }, (servers) => measureDelete(servers, keys));
}
console.log(`${tableOf(["", "peak memory, MB"], rows)}\n\nSynod ${measuredSynod(ROOT).commit}. ${MACHINE_TEXT}`);
