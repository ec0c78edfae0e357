/**
 * `npm run bench -- waits`: a restart with a long log beside one from a snapshot of the same state, and the restore of a snapshot of etcd
 * beside etcd's own. It prints a table. `--size` scales the data, which is about 1 GB.
 */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { splitAddress } from "../../src/base/address.ts";
import { ApiClient } from "../../test/support/api-client.ts";
import { etcdToCompare } from "../../test/support/etcd.ts";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { measuredSynod } from "../../test/support/measured.ts";
import { tableOf } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import { restoring, runTool, toolOf } from "../../test/support/snapshots.ts";
import { type Kind, Servers } from "../../test/support/stores.ts";
import { eachOf, until } from "../../test/support/wait.ts";
import { Keys } from "../common/keys.ts";
import { spread } from "../common/statistics.ts";
import { numberText } from "../common/text.ts";

const ROUNDS = 3;
const START_MS_MAX = 600_000;
const PUTS_PER_CALL = 100;
const QUOTA = `--quota-backend-bytes=${8 * 2 ** 30}`;
/** No snapshot is due, so the whole state is in the log: no log is longer for its state. */
const NO_SNAPSHOT = [`--snapshot-every-bytes=${2 ** 40}`, `--snapshot-every-slots=${10 ** 9}`];
const RESTART = { keys: 250_000, valueBytes: 4000 };
const RESTORE = { keys: 750_000, valueBytes: 1024 };

const flags = flagsOf(() => parseArgs({ options: { size: { type: "string", default: "1" } } }).values, "npm run bench -- waits --size 0.1");
const size = numberOf("size", flags.size, { min: 0.001, max: 4, isWhole: false });
const etcd = etcdToCompare()?.program ?? fail("this benchmark needs etcd");
const { program } = measuredSynod(ROOT);
const synod = program.slice(0, -1);
const open: Servers[] = [];

const scaled = (keys: number): number => Math.ceil((keys * size) / PUTS_PER_CALL) * PUTS_PER_CALL;

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const from = performance.now();
  await work();
  return (performance.now() - from) / 1000;
}

/** Measures both in turns. */
async function rowOf(title: string, first: () => Promise<number>, second: () => Promise<number>): Promise<string[]> {
  const pairs: (readonly [number, number])[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    pairs.push([await first(), await second()]);
    console.error(`${title}: ${pairs.at(-1)?.map(numberText).join(" / ")} s`);
  }
  const seconds = [spread(pairs.map(([one]) => one)), spread(pairs.map(([, other]) => other))];
  const { median, min, max } = spread(pairs.map(([one, other]) => one / other));
  return [title, seconds.map((side) => numberText(side.median)).join(" / "), median.toFixed(2), `${min.toFixed(2)} to ${max.toFixed(2)}`];
}

function keysAt(servers: Servers): Keys {
  return new Keys(splitAddress(servers.endpoint(0)).port, scaled(RESTART.keys), RESTART.valueBytes);
}

/** From the start of a killed server to its first linearizable read. */
async function startOf(servers: Servers): Promise<number> {
  const keys = keysAt(servers);
  const seconds = await secondsOf(() => {
    servers.restart(0);
    return until("the first read", () => keys.readLast(), START_MS_MAX);
  });
  await servers.kill(0);
  return seconds;
}

async function restarts(): Promise<string[]> {
  const logged = await Servers.start("Synod", { program, byEtcdFlags: true, etcdFlags: [QUOTA, ...NO_SNAPSHOT] });
  open.push(logged);
  await keysAt(logged).write(scaled(RESTART.keys));
  assert.equal((await logged.cluster.awaitStatus(0, "an answer", () => true)).snapshotSlot, 0n);
  const file = join(logged.cluster.folder, "backup");
  await runTool([...synod, "backup", file, `--endpoints=${logged.endpoint(0)}`]);
  await logged.kill(0);
  const { servers: restored, command } = await restoring("Synod", file, etcd, { program, etcdFlags: [QUOTA] });
  open.push(restored);
  await runTool([...synod, ...command.slice(1)]);
  const title = `restart at ${numberText(statSync(file).size / 1e6)} MB: all in the log / all in a snapshot`;
  return await rowOf(
    title,
    () => startOf(logged),
    () => startOf(restored),
  );
}

/** Keys are not written in their order. */
async function fillEtcd(client: ApiClient): Promise<void> {
  const value = randomBytes(RESTORE.valueBytes);
  const keyOf = (index: number): Uint8Array => Buffer.from(`/key/${createHash("md5").update(`${index}`).digest("hex")}`);
  const starts = Array.from({ length: scaled(RESTORE.keys) / PUTS_PER_CALL }, (_, call) => call * PUTS_PER_CALL);
  await eachOf(starts, 8, async (from) => {
    const puts = Array.from({ length: PUTS_PER_CALL }, (_, i) => ({ key: keyOf(from + i), value }));
    await client.call(KV.method.txn, { success: puts.map((put) => ({ request: { case: "requestPut", value: put } }) as const) });
  });
}

async function restoreOf(kind: Kind, file: string): Promise<number> {
  const { servers, command } = await restoring(kind, file, etcd);
  return await secondsOf(() => runTool(kind === "etcd" ? command : [...synod, ...command.slice(1)])).finally(() => servers.close());
}

async function restores(): Promise<string[]> {
  const source = await Servers.start("etcd", { program: [etcd], etcdFlags: [QUOTA] });
  open.push(source);
  const client = new ApiClient(source.endpoint(0));
  await fillEtcd(client).finally(() => client.close());
  const file = join(source.cluster.folder, "snapshot.db");
  await runTool([toolOf(etcd, "etcdctl"), `--endpoints=${source.endpoint(0)}`, "snapshot", "save", file]);
  await source.kill(0);
  rmSync(source.cluster.server(0).dataDir, { recursive: true });
  const title = `restoring etcd's snapshot of ${numberText(statSync(file).size / 1e6)} MB: Synod / etcd`;
  return await rowOf(
    title,
    () => restoreOf("Synod", file),
    () => restoreOf("etcd", file),
  );
}

const rows: string[][] = [];
for (const measure of [restarts, restores]) {
  rows.push(await measure().finally(() => Promise.all(open.splice(0).map((servers) => servers.close()))));
}
console.log(tableOf(["wait", "s", "ratio", "range"], rows));
