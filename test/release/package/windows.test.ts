/** What people on Windows are told. Node is made to name that system, so this shows the messages and nothing of Windows itself. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { ROOT, runProgram } from "../../support/processes.ts";

const AS_WINDOWS = ["--import", 'data:text/javascript,Object.defineProperty(process, "platform", { value: "win32" })'];
const onWindows = (path: string, args: readonly string[], env = {}) =>
  runProgram(process.execPath, [...AS_WINDOWS, join(ROOT, path), ...args], { env });

test("on Windows, npm start, npm test and servers name WSL, and a client's command works", async () => {
  const refused = await Promise.all([
    onWindows("scripts/prepare.js", [], { npm_lifecycle_event: "prestart" }),
    onWindows("scripts/prepare.js", ["--all"], { npm_lifecycle_event: "pretest" }),
    onWindows("bin/synod.cjs", ["up"]),
    onWindows("bin/synod.cjs", ["server"]),
    onWindows("bin/synod.cjs", ["snapshot", "restore", "none"]),
  ]);
  for (const { status, stderr } of refused) {
    assert.equal(status, 1);
    assert.match(stderr, /^Error: .*not on Windows.*\ntry: .*WSL/);
  }
  assert.equal((await onWindows("bin/synod.cjs", ["get", "--help"])).status, 0);
});

test("on Windows, startServer refuses a dataDir before it writes", async () => {
  const cwd = temporaryFolder();
  const start = `require(${JSON.stringify(ROOT)}).startServer({ dataDir: "data" }).then((server) => server.stop())`;
  assert.match((await runProgram(process.execPath, [...AS_WINDOWS, "-e", start], { cwd })).stderr, /not on Windows; .*inMemory.*WSL/);
  assert.deepEqual(readdirSync(cwd), []);
});

test("git checks bin/synod out with LF, also with core.autocrlf=true", {
  skip: !existsSync(join(ROOT, ".git")) && "no clone",
}, async () => {
  const { stdout } = await runProgram("git", ["-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:bin/synod"], { cwd: ROOT });
  assert.match(stdout, /^#!\/usr\/bin\/env node\n/);
});
