/**
 * `npm run release -- torn`: lets 0.2.0 serve clients with large replies until it has written a backup and a snapshot with torn sessions
 * (src/core/kv/torn-sessions.ts), and packs both as a sample.
 */
import assert from "node:assert/strict";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../src/base/testing/temporary-folder.ts";
import { Caller } from "../../src/client/calls/caller.ts";
import { KV } from "../../src/client/wire/etcd.ts";
import { freePorts, runProgram } from "../support/processes.ts";
import { buildOf, RELEASES } from "../support/release.ts";
import { OldCluster, populate } from "./old-cluster.ts";
import { bytesOf, packed, TORN_SAMPLE, type Write, type Written } from "./sample.ts";

const CLIENTS = 6;
const WRITES_A_ROUND = 12;
/** Together they make a reply of more than half a chunk. */
const LARGE_KEYS = 19;
const LARGE_VALUE = "x".repeat(30_000);

const { program, lack } = await buildOf(RELEASES[2]);
assert.ok(program !== undefined, lack);
const folder = temporaryFolder();
const options = { cwd: folder, env: { HOME: temporaryFolder() } };
const cluster = new OldCluster({ program, options }, await freePorts(2));
await cluster.start(["stopped"], { keep_slots: 20, snapshot_every_bytes: 65_536 });
const first = await populate(cluster);
const writes: Write[] = [...first.writes];
const callers = Array.from({ length: CLIENTS }, () => new Caller([cluster.caller.endpoint], { timeoutMs: 60_000 }));

async function write(caller: Caller, key: string, value: string): Promise<void> {
  const success = [
    { requestRange: { key: bytesOf("large/"), rangeEnd: bytesOf("large0") } },
    { requestPut: { key: bytesOf(key), value: bytesOf(value) } },
  ];
  const { header } = await caller.write(KV.txn, { success });
  writes.push({ revision: header?.revision ?? assert.fail(), key, value });
}

async function load(isDone: (count: number) => boolean): Promise<void> {
  await Promise.all(
    callers.map(async (caller, client) => {
      for (let count = 0; !isDone(count); count++) {
        await write(caller, `client/${client}`, String(writes.length));
      }
    }),
  );
}

/** A snapshot has the format of a backup. */
async function isTorn(path: string): Promise<boolean> {
  const { stderr } = await runProgram(process.execPath, [program ?? "", "backup", "--verify", path], options);
  return stderr.includes("state hash");
}

for (let key = 0; key < LARGE_KEYS; key++) {
  await write(callers[0] ?? assert.fail(), `large/${key}`, LARGE_VALUE);
}
do {
  rmSync(join(folder, "backup"), { force: true });
  let isSaved = false;
  await Promise.all([load(() => isSaved), cluster.command("backup", "backup").then(() => (isSaved = true))]);
} while (!(await isTorn("backup")));
const newest = (): string =>
  readdirSync(join(folder, "stopped"))
    .filter((name) => name.endsWith(".snap"))
    .sort()
    .at(-1) ?? "";
do {
  await load((count) => count === WRITES_A_ROUND);
} while (!(await isTorn(join("stopped", newest()))));
await cluster.end("SIGTERM");
assert.ok(await isTorn(join("stopped", newest())), "a sound snapshot has followed: run this again");
await Promise.all([cluster.caller, ...callers].map((caller) => caller.close()));
const sample: Written = { ...first, writes: writes.sort((a, b) => a.revision - b.revision), burst: [] };
writeFileSync(TORN_SAMPLE, packed(sample, folder));
