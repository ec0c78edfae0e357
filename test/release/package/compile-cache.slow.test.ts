/**
 * The cache of compiled code, on a copy of the built loader with a program of one line. The program prints a word. A cache that is
 * forged to print another word shows whether it was run.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";
import { startServer } from "../../../src/main/embedded/index.ts";
import { Service } from "../../client/etcd/start/service.ts";
import { CACHE_HITS, COUNT_CACHE_HITS } from "../../support/cache-hits.ts";
import { freePorts, ROOT, runProgram, SYNOD, synod } from "../../support/processes.ts";

const STRANGER = 12_345;
const NEEDS_ROOT = {
  skip:
    spawnSync("test", ["-x", tmpdir()], { uid: STRANGER }).status !== 0 && "it needs root, and a temporary folder that others can enter",
};

function install(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "synod-cache-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  chmodSync(folder, 0o755);
  const [main, loader, cache] = [join(folder, "main.cjs"), join(folder, "loader.cjs"), join(folder, "compile-cache")];
  const write = (word: string): void => writeFileSync(main, `console.log("${word}");`);
  const entry = (): string => join(cache, readdirSync(cache)[0] ?? "");
  cpSync(join(ROOT, "packages/client/dist/loader.cjs"), loader);
  write("genuine");

  /** `first` is code that runs before the loader. */
  async function run(env = {}, first = ""): Promise<string> {
    const program = `${first}; const { load, keepCode } = require("./loader.cjs"); load("./main.cjs"); keepCode(process.env.USE)`;
    const usual = { USE: "first", HOME: "", NODE_COMPILE_CACHE: "", NODE_DISABLE_COMPILE_CACHE: "" };
    const { status, stdout, stderr } = await runProgram(process.execPath, ["-e", program], { cwd: folder, env: { ...usual, ...env } });
    assert.deepEqual([status, stderr], [0, ""]);
    return stdout.trim();
  }

  /** Leaves the code of another program in the cache, with the checksum of the genuine one. */
  async function forge(): Promise<void> {
    write("planted");
    await run();
    write("genuine");
    const bytes = readFileSync(entry());
    bytes.writeUInt32LE(crc32(bytes.subarray(0, -4), crc32(readFileSync(main), crc32(process.execPath))), bytes.length - 4);
    writeFileSync(entry(), bytes);
    assert.equal(await run(), "planted", "a cache that only its owner can write is run");
  }
  return { folder, loader, cache, entry, write, run, forge };
}

test("a cache that others may write is not run", async (t) => {
  const { cache, entry, run, forge } = install(t);
  await forge();
  chmodSync(cache, 0o775);
  assert.equal(await run(), "genuine");
  chmodSync(cache, 0o755);
  chmodSync(entry(), 0o646);
  assert.equal(await run(), "genuine");
  assert.equal(statSync(entry()).mode & 0o022, 0, "it is replaced");
});

test("a cache of another user is not run, unless that user owns the program", NEEDS_ROOT, async (t) => {
  const { loader, cache, entry, run, forge } = install(t);
  await forge();
  chownSync(cache, STRANGER, STRANGER);
  assert.equal(await run(), "genuine");
  chownSync(entry(), STRANGER, STRANGER);
  chownSync(loader, STRANGER, STRANGER);
  assert.equal(await run(), "planted");
  chownSync(loader, 0, 0);
  chownSync(cache, 0, 0);
  assert.equal(await run(), "genuine");
});

test("a user who may not write runs without a cache, and root leaves none in that user's installation", NEEDS_ROOT, async (t) => {
  const { loader, cache, run } = install(t);
  chownSync(loader, STRANGER, STRANGER);
  assert.equal(await run({}, `process.setuid(${STRANGER})`), "genuine");
  assert.equal(await run(), "genuine");
  assert.equal(existsSync(cache), false);
});

test("a stale, cut or damaged cache is replaced", async (t) => {
  const { entry, write, run } = install(t);
  write("earlier");
  await run();
  write("genuine"); // of the same length, which is all that V8 compares
  assert.equal(await run(), "genuine");
  const whole = readFileSync(entry());
  const changed = Buffer.from(whole.toString("latin1").replace("genuine", "damaged"), "latin1");
  for (const bytes of [Buffer.alloc(0), whole.subarray(0, whole.length / 2), changed]) {
    writeFileSync(entry(), bytes);
    assert.equal(await run(), "genuine");
    assert.notDeepEqual(readFileSync(entry()), bytes);
  }
});

test("commands may start together, and leave a cache that the next one keeps", async (t) => {
  const { entry, run } = install(t);
  assert.deepEqual(await Promise.all([run(), run(), run(), run()]), Array(4).fill("genuine"));
  const { mtimeMs } = statSync(entry());
  await run();
  assert.equal(statSync(entry()).mtimeMs, mtimeMs);
});

test("the cache has only the functions that have run, and each new use adds its own, once", async (t) => {
  const { folder, entry, run } = install(t);
  const uses = ["first", "second", "third"];
  const functions = uses.map((use) => `${use}() { console.log("${use} has run"); }`);
  writeFileSync(join(folder, "main.cjs"), `({ ${functions.join()} })[process.env.USE]();`);
  const cached = () => uses.filter((use) => readFileSync(entry()).includes(`${use} has run`));
  await run({ USE: "first" });
  assert.deepEqual(cached(), ["first"]);
  await run({ USE: "second" });
  assert.deepEqual(cached(), ["first", "second"]);
  const { mtimeMs } = statSync(entry());
  await run({ USE: "first" });
  await run({ USE: "second" });
  assert.equal(statSync(entry()).mtimeMs, mtimeMs);
});

test("help and a failure leave the cache open to the command's own code", async (t) => {
  const { folder } = install(t);
  const env = { NODE_COMPILE_CACHE: folder, NODE_DISABLE_COMPILE_CACHE: "" };
  const cachedBytes = (): number =>
    readdirSync(join(folder, "synod")).reduce((sum, name) => sum + statSync(join(folder, "synod", name)).size, 0);
  await using server = await startServer({ inMemory: true });
  await synod(["get", "--help"], { env });
  await synod(["get"], { env });
  const before = cachedBytes();
  assert.equal((await synod(["get", "key", "--endpoints", server.endpoint], { env })).status, 0);
  assert.ok(cachedBytes() > before * 1.1, `${before} bytes grew to ${cachedBytes()}`);
});

test("with the cache that the executable gets, a server finds code for each of its files, with any memory", async (t) => {
  const { folder } = install(t);
  const { fillCache } = await import(pathToFileURL(join(ROOT, "scripts/executable/fill-cache.js")).href);
  await fillCache(folder);
  const env = { NODE_COMPILE_CACHE: folder, NODE_DISABLE_COMPILE_CACHE: "" };
  const [client, peer] = await freePorts(2);
  const flags = [`--listen-client-urls=http://127.0.0.1:${client}`, `--listen-peer-urls=http://127.0.0.1:${peer}`];
  const counted = { ...env, NODE_OPTIONS: COUNT_CACHE_HITS, SYNOD_MAX_MEMORY_BYTES: String(2 ** 29) };
  const server = new Service([SYNOD, "server", ...flags], { cwd: folder, env: counted });
  t.after(() => server.child.kill("SIGKILL"));
  await server.prints(/"code":"caught-up"/);
  await server.stop();
  await server.prints(CACHE_HITS);
  const [, hits, misses] = CACHE_HITS.exec(server.output) ?? [];
  assert.deepEqual([Number(hits) > 0, misses], [true, "0"]);
});

test("Node's variables move the cache or turn it off", async (t) => {
  const { folder, cache, run } = install(t);
  assert.equal(await run({ NODE_DISABLE_COMPILE_CACHE: "1" }), "genuine");
  assert.equal(await run({ NODE_COMPILE_CACHE: join(folder, "main.cjs") }), "genuine");
  assert.equal(await run({ NODE_COMPILE_CACHE: join(folder, "elsewhere") }), "genuine");
  assert.equal(readdirSync(join(folder, "elsewhere/synod")).length, 1);
  assert.equal(existsSync(cache), false);
});

test("every file of both programs is CommonJS, also those that few commands load", () => {
  for (const folder of ["dist/synod", "packages/client/dist"].map((path) => join(ROOT, path))) {
    for (const name of readdirSync(folder).filter((one) => one.endsWith(".cjs"))) {
      const code = readFileSync(join(folder, name), "utf8");
      assert.doesNotThrow(() => new Script(`() => {${code}\n}`), name);
      assert.doesNotMatch(code, /\bimport\("/, name);
    }
  }
});

test("synod get loads neither the commands for servers nor their settings", async (t) => {
  const { folder } = install(t);
  /** The text of all files that the command has loaded, which are those that it has cached. */
  const loadedBy = async (command: string): Promise<string> => {
    const cache = join(folder, command);
    await synod([command, "--help"], { env: { NODE_COMPILE_CACHE: cache, NODE_DISABLE_COMPILE_CACHE: "" } });
    const names = readdirSync(join(cache, "synod")).map((name) => name.replace(/(?<=\.cjs)-.*/, ""));
    return names.map((name) => readFileSync(join(ROOT, "dist/synod", name), "utf8")).join();
  };
  const [get, server] = [await loadedBy("get"), await loadedBy("server")];
  for (const text of ["run one server", "the fewest voters"]) {
    assert.deepEqual([get.includes(text), server.includes(text)], [false, true], text);
  }
});

test("only an archive on S3 loads AWS's library", async (t) => {
  const { folder } = install(t);
  const loadsLibrary = async (name: string, ...args: readonly string[]): Promise<boolean> => {
    await synod(args, { env: { NODE_COMPILE_CACHE: join(folder, name), NODE_DISABLE_COMPILE_CACHE: "" } });
    return readdirSync(join(folder, name, "synod")).some((file) => file.startsWith("s3-libraries"));
  };
  assert.equal(await loadsLibrary("server", "server", "--help"), false);
  assert.equal(await loadsLibrary("directory", "archive", "list", join(folder, "none")), false);
  assert.equal(await loadsLibrary("s3", "archive", "list", "s3://"), true);
});

test("a server keeps its heap's sizes, and can still use the compiled code of Node's own modules", async () => {
  const report = `import v8 from "node:v8";
    process.on("exit", () => console.error(v8.cachedDataVersionTag(), v8.getHeapStatistics().heap_size_limit));`;
  const env = { NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(report)}` };
  const figuresOf = async (program: string, ...words: string[]) => (await runProgram(program, words, { env })).stderr.split(" ");
  const [plainTag] = await figuresOf("node", "-e", "0");
  const [, limit] = await figuresOf("node", "--max-semi-space-size=8", "-e", "0");
  assert.ok(Number(limit) > 0);
  assert.deepEqual(await figuresOf(join(ROOT, "bin/synod"), "server", "--help"), [plainTag, limit]);
});
