/** The shell script bin/synod, called in the ways in which package managers and people install it, by each shell of this machine. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { ROOT, runProgram, SYNOD } from "../../support/processes.ts";

const SHELLS = [["sh"], ["bash", "--posix"], ["busybox", "sh"], ["zsh", "--emulate", "sh"]].filter(
  ([shell = "", ...flags]) => spawnSync(shell, [...flags, "-c", "true"]).status === 0,
);

test("it finds its package through links and spaces, and hints name the path that was called", async () => {
  const cwd = temporaryFolder();
  cpSync(join(ROOT, "bin"), join(cwd, "my prefix/lib/synod/bin"), { recursive: true });
  symlinkSync(join(ROOT, "dist"), join(cwd, "my prefix/lib/synod/dist"));
  mkdirSync(join(cwd, "my prefix/bin"));
  symlinkSync("../lib/synod/bin/synod", join(cwd, "my prefix/bin/synod"));
  // Seen from this link to the folder, ".." leads elsewhere.
  symlinkSync("my prefix/bin", join(cwd, "tools"));
  symlinkSync("tools/synod", join(cwd, "synod"));

  const typedPaths = { "my prefix/lib/synod/bin/synod": "'my prefix/lib/synod/bin/synod'", "tools/synod": "tools/synod", synod: "./synod" };
  for (const [path, typed] of Object.entries(typedPaths)) {
    const { stderr } = await runProgram("sh", [path, "get"], { cwd });
    assert.equal(stderr, `Error: missing required argument 'key'\ntry: ${typed} get --help\n`);
  }
});

test("in each shell, node gets the arguments as they are, and a heap that fits the memory", async () => {
  const report = "console.log(JSON.stringify([...process.execArgv, ...process.argv.slice(4)])); process.exit()";
  const env = { NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(report)}`, SYNOD_MAX_MEMORY_BYTES: `${160 * 2 ** 20}` };
  const words = ["server", "a  b", "", "*", "$HOME"];
  for (const [shell = "", ...flags] of SHELLS) {
    const { stdout, stderr } = await runProgram(shell, [...flags, SYNOD, ...words], { env });
    assert.equal(stderr, "", shell);
    assert.deepEqual(JSON.parse(stdout), ["--initial-old-space-size=11", "--max-semi-space-size=8", ...words], shell);
  }
});

test("only servers get one arena of malloc, unless the user has chosen a number", async () => {
  const report = "console.log(process.env.MALLOC_ARENA_MAX); process.exit()";
  const NODE_OPTIONS = `--import data:text/javascript,${encodeURIComponent(report)}`;
  const arenasOf = async (command: string, MALLOC_ARENA_MAX = "") =>
    (await runProgram(SYNOD, [command], { env: { NODE_OPTIONS, MALLOC_ARENA_MAX } })).stdout.trim();
  assert.deepEqual(await Promise.all([arenasOf("server"), arenasOf("server", "8"), arenasOf("lock")]), ["1", "8", ""]);
});

test("node refuses it with a line that names the right file", async () => {
  const { status, stderr } = await runProgram(process.execPath, [SYNOD, "version"]);
  assert.equal(status, 1);
  assert.match(stderr, /The file for node is synod\.cjs/);
});
