/** `up`, `down` and embedded servers among the other things on a developer's machine. */
import { equal, match, rejects } from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { startCluster, startServer } from "../../../src/main/embedded/index.ts";
import { processToken } from "../../../src/terminal/process-record.ts";
import { refuseForeign } from "../../../src/tools/up/state.ts";
import { ending, runProgram, spawnSynod, synod } from "../../support/processes.ts";
import { Up } from "../../support/up.ts";

test("a cluster of up outlasts SIGHUP, a second up, and down --wipe of a copy or without up.json", async (t) => {
  const up = await Up.start(1);
  t.after(() => up.stop());
  const run = (words: string) => synod(words.split(" "), { cwd: up.folder });
  const data = join(up.folder, "synod-data");
  process.kill(JSON.parse(readFileSync(join(data, "up.json"), "utf8")).up.pid, "SIGHUP");
  match((await run("up")).stderr, /already running/);
  cpSync(data, join(up.folder, "copy"), { recursive: true, filter: (path) => !/lock\.\d/.test(path) });
  match((await run("down --wipe --data-dir copy")).stdout, /^No server is running in copy.\nDeleted/);
  rmSync(join(data, "up.json"));
  match((await run("down --wipe")).stderr, /is in use by process \d+; nothing was deleted/);
  equal((await run("put k v")).status, 0);
});

test("down --wipe deletes the data even if nobody reads its output", async (t) => {
  const up = await Up.start(1);
  t.after(() => up.stop());
  const down = spawnSynod(["down", "--wipe"], { cwd: up.folder });
  down.stdout.destroy();
  equal((await ending(down)).status, 6);
  equal(existsSync(join(up.folder, "synod-data")), false);
});

test("on macOS, processToken is the same in every time zone", (t) => {
  const { platform, env } = process;
  t.after(() => Object.defineProperties(process, { platform: { value: platform }, env: { value: env } }));
  const tokenIn = (TZ: string) => {
    Object.defineProperties(process, { platform: { value: "darwin" }, env: { value: { ...env, TZ } } });
    return processToken(process.pid);
  };
  equal(tokenIn("UTC0") ?? "ps gives none", tokenIn("CET-1"));
});

test("a .DS_Store stops neither up nor a server; startCluster and startServer refuse each other's data", async () => {
  const dataDir = temporaryFolder();
  writeFileSync(join(dataDir, ".DS_Store"), "");
  refuseForeign(dataDir, "data");
  await (await startServer({ dataDir })).stop();
  await rejects(startCluster(1, { dataDir }), /holds the data of startServer/);
  await (await startServer({ dataDir })).stop();
  const other = { dataDir: temporaryFolder() };
  await (await startCluster(1, other)).stop();
  await rejects(startServer(other), /holds the data of startCluster/);
});

test("without /proc, a deep directory is locked also with a long TMPDIR", async () => {
  const deep = join(temporaryFolder(), "d".repeat(70));
  mkdirSync(deep);
  const hideProc = 'const fs = require("fs"), { existsSync } = fs; fs.existsSync = (path) => !/^.proc/.test(path) && existsSync(path);';
  const lock = "import(process.argv[1]).then(({ lockDirectory }) => lockDirectory(process.env.TMPDIR)).then((held) => held.release())";
  const module = import.meta.resolve("../../../src/main/adapters/node-directory-lock.ts");
  const { status, stderr } = await runProgram(process.execPath, ["-e", hideProc + lock, module], { env: { TMPDIR: deep } });
  equal(status, 0, stderr);
});
