/** The launcher: how it is called, the flags that it gives Node, and what must outlast its second start. It also runs on the executable. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { Service } from "../../client/etcd/start/service.ts";
import { freePorts, ROOT, runProgram, SYNOD, SYNOD_SCRIPT, SYNODCTL } from "../../support/processes.ts";

const ON_LINUX = { skip: process.platform !== "linux" && "only Linux starts a command twice" };
const SMALL = { SYNOD_MAX_MEMORY_BYTES: `${320 * 2 ** 20}` };
const FLAGS = ["--initial-old-space-size=21", "--max-semi-space-size=8"];

/** A folder with the launcher under each of its other names. */
function withNames(): string {
  const folder = temporaryFolder();
  for (const name of ["synodctl", "etcd", "etcdctl", "etcdutl"]) {
    symlinkSync(SYNOD, join(folder, name));
  }
  return folder;
}

/** Starts a server by `command`, and tells how its process runs in the end. */
async function serve(t: TestContext, command: readonly string[], env = {}) {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  const server = new Service([...command, ...flags], { cwd: temporaryFolder(), env: { ...SMALL, ...env } });
  t.after(() => server.child.kill("SIGKILL"));
  await server.prints(/"code":"caught-up"/);
  const itemsOf = (name: string) => readFileSync(`/proc/${server.child.pid}/${name}`, "utf8").split("\0");
  const words = itemsOf("cmdline");
  return {
    server,
    endpoints: `--endpoints=${client}`,
    nodeFlags: words.slice(0, words.indexOf("server")).filter((word) => word.startsWith("--")),
    arenas: itemsOf("environ").find((item) => item.startsWith("MALLOC_ARENA_MAX=")),
  };
}

test("it finds its package through links and spaces, and hints name the path that was called", async () => {
  const cwd = temporaryFolder();
  cpSync(join(ROOT, "bin"), join(cwd, "my prefix/lib/synod/bin"), { recursive: true });
  const unbuilt = await runProgram("my prefix/lib/synod/bin/synod", ["get"], { cwd });
  assert.match(unbuilt.stderr, /^Error: synod is not built yet\ntry: npm start/);
  symlinkSync(join(ROOT, "dist"), join(cwd, "my prefix/lib/synod/dist"));
  mkdirSync(join(cwd, "my prefix/bin"));
  symlinkSync("../lib/synod/bin/synod", join(cwd, "my prefix/bin/synod"));
  // Seen from this link to the folder, ".." leads elsewhere.
  symlinkSync("my prefix/bin", join(cwd, "tools"));
  symlinkSync("tools/synod", join(cwd, "synod"));

  const typedPaths = {
    "my prefix/lib/synod/bin/synod": "'my prefix/lib/synod/bin/synod'",
    "tools/synod": "tools/synod",
    "./synod": "./synod",
  };
  for (const [path, typed] of Object.entries(typedPaths)) {
    // The second command starts twice.
    for (const command of ["get", "check-history"]) {
      const { stderr } = await runProgram(path, [command, "--no-such-flag"], { cwd });
      assert.equal(/^try: .*/m.exec(stderr)?.[0], `try: ${typed} ${command} --help`);
    }
  }
});

test("a server keeps its pid, and gets a heap that fits the memory and one arena of malloc", ON_LINUX, async (t) => {
  const { nodeFlags, arenas, server } = await serve(t, [SYNOD, "server"]);
  assert.deepEqual([nodeFlags, arenas], [FLAGS, "MALLOC_ARENA_MAX=1"]);
  assert.doesNotMatch(server.output, /Warning/);
  assert.equal((await serve(t, [SYNOD, "server"], { MALLOC_ARENA_MAX: "8" })).arenas, "MALLOC_ARENA_MAX=8");
});

test("Node starts twice only for a command that needs flags, and has none", ON_LINUX, async () => {
  const counter = join(temporaryFolder(), "count.cjs");
  writeFileSync(counter, 'require("node:fs").writeSync(2, "boot\\n")');
  const bootsOf = async (program: string, ...words: string[]) =>
    (await runProgram(program, [...words, "--help"], { env: { NODE_OPTIONS: `--require=${counter}` } })).stderr.split("boot\n").length - 1;
  const boots = await Promise.all([
    bootsOf(SYNOD, "server"),
    bootsOf(SYNOD, "get"),
    bootsOf(process.execPath, "--max-semi-space-size=16", join(ROOT, "bin/synod"), "server"),
    bootsOf(process.execPath, SYNOD_SCRIPT, "server"),
  ]);
  assert.deepEqual(boots, [2, 1, 1, 1]);
});

test("the files and the bytes that a shell gives a command outlast its second start", ON_LINUX, async (t) => {
  const { endpoints } = await serve(t, [SYNOD, "server"]);
  const cwd = temporaryFolder();
  const shell = (line: string) => runProgram("bash", ["-ec", line, SYNOD, endpoints], { cwd });
  const { stdout, stderr } = await shell(`
    "$0" import $1 "" <(echo '{"a": "1"}') &>/dev/null
    "$0" import $1 "" /dev/fd/3 3< <(echo '{"b": "2"}') &>/dev/null
    "$0" import $1 "" /dev/fd/11 11< <(echo '{"c": "3"}') &>/dev/null
    "$0" import $1 $'d\\xff' <(echo '{"": "4"}') &>/dev/null
    for key in a b c $'d\\xff'; do "$0" get $1 "$key" --print-value-only; done
    "$0" snapshot save $1 /dev/fd/4 4>&1 >/dev/null 2>&1 | cat >copy
    "$0" snapshot status copy >/dev/null`);
  assert.deepEqual([stdout, stderr], ["1\n2\n3\n4\n", ""]);
});

test("a command runs if its second start is forbidden, and a debugger can listen after one", ON_LINUX, async (t) => {
  const forbidden = await runProgram(SYNOD, ["server", "--help"], { env: { NODE_OPTIONS: "--permission --allow-fs-read=*" } });
  assert.deepEqual([forbidden.status, forbidden.stdout.startsWith("Usage:")], [0, true], forbidden.stderr);
  const [port] = await freePorts(1);
  const { nodeFlags } = await serve(t, [SYNOD, "server"], { NODE_OPTIONS: `--inspect=127.0.0.1:${port}` });
  assert.deepEqual(nodeFlags, FLAGS);
  assert.equal((await fetch(`http://127.0.0.1:${port}/json/version`, { signal: AbortSignal.timeout(30_000) })).status, 200);
});

test("no argument is taken for a flag of Node", ON_LINUX, async (t) => {
  const { endpoints } = await serve(t, [SYNOD, "server"]);
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "planted.cjs"), 'require("node:fs").writeFileSync("has-run", "")');
  for (const text of ["--node-options=--require=./planted.cjs", "--require=./planted.cjs"]) {
    await runProgram(SYNOD, ["put", endpoints, "--", "key", text], { cwd });
    assert.equal((await runProgram(SYNOD, ["get", endpoints, "key", "--print-value-only"])).stdout, `${text}\n`);
    assert.match((await runProgram(SYNOD, ["snapshot", "status", "--", text], { cwd })).stderr, /planted\.cjs/);
  }
  assert.equal(existsSync(join(cwd, "has-run")), false);
});

test("under etcd's names it is a server, etcdctl and etcdutl", ON_LINUX, async (t) => {
  const cwd = withNames();
  const { nodeFlags, endpoints } = await serve(t, [join(cwd, "etcd")]);
  assert.deepEqual(nodeFlags, FLAGS);
  const printedBy = async (name: string, ...words: string[]) => (await runProgram(join(cwd, name), words, { cwd })).stdout;
  assert.match(await printedBy("etcdctl", "version"), /^etcdctl version: 3/);
  assert.equal(await printedBy("synodctl", "version"), (await runProgram(SYNODCTL, ["version"])).stdout);
  assert.equal(await printedBy("etcdctl", endpoints, "put", "snapshot", "status"), "OK\n");
  await printedBy("etcdctl", endpoints, "snapshot", "save", "copy");
  const status = await printedBy("etcdutl", "snapshot", "status", "copy", "-w", "json");
  assert.match(status, /"totalKey":/);
  assert.equal(await printedBy("etcdctl", "-w", "json", "snapshot", "status", "copy"), status);
  assert.equal(await printedBy("etcdctl", "snapshot", "-w", "json", "status", "copy"), status);
});

test("an older Node gets one sentence, from the commands and from the libraries", async () => {
  const onNode = (version: string, ...words: string[]) =>
    runProgram(process.execPath, [
      `--import=data:text/javascript,Object.defineProperty(process.versions,"node",{value:"${version}"})`,
      ...words,
    ]);
  const [synod, synodctl] = [join(ROOT, "bin/synod"), join(ROOT, "packages/client/bin/synodctl")];
  for (const [version, program, least] of [
    ["24.20.0", synod, "26.9"],
    ["26.8.2", synod, "26.9"],
    ["25.9.0", synodctl, "26"],
  ] as const) {
    const { status, stderr } = await onNode(version, program, "--version");
    assert.deepEqual([status, stderr], [1, `Error: Synod needs Node.js ${least} or newer, but this is ${version}.\n`]);
  }
  for (const [version, program] of [
    ["26.10.0", synod],
    ["27.0.0", synod],
    ["26.0.0", synodctl],
  ] as const) {
    assert.equal((await onNode(version, program, "--version")).status, 0, version);
  }
  for (const folder of [ROOT, join(ROOT, "packages/client")]) {
    assert.match((await onNode("24.20.0", "-e", `require(${JSON.stringify(folder)})`)).stderr, /^Error: Synod needs Node\.js 26/m);
  }
});
