// Only in a full run.
/** A folder that is kept equal to a file, by `synodctl import` and `export` on real servers of both stores. */
import { deepEqual, equal, match } from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, json } from "../../../src/client/index.ts";
import { runProgram, SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { testOnBoth } from "../../support/stores.ts";

const numbered = (count: number, value = ""): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [String(at).padStart(4, "0"), value]));

testOnBoth("configuration from a file", {}, async (servers, t) => {
  await using db = connect(servers.endpoints, { timeoutMs: 30_000 });
  const env = { ETCDCTL_ENDPOINTS: servers.endpoint(0), ETCDCTL_COMMAND_TIMEOUT: "30s" };
  const run = async (line: string, input: string | object = "", status = 0) => {
    const result = await runProgram(SYNODCTL, line.split(" "), { env, input: typeof input === "string" ? input : JSON.stringify(input) });
    equal(result.status, status, `${line}\n${result.stderr}`);
    return result;
  };
  const stored = async (prefix: string) => Object.fromEntries(await db.namespace(prefix).getAll());

  await t.test("--prune deletes what the file lacks, but no leased key and nothing beside the folder", async () => {
    await run("import a", { pp: "1", "pp2/k": "1", pp0: "1", "pp/a": "old", "pp/m": "same", "pp/z/deep": "old", "pp/\udcff": "old" });
    await db.put("app/session", "1", { ttlSeconds: 600 });
    const { stdout, stderr } = await run("import app/ --prune --with-leased", "m: same\nn: new\n");
    equal(stdout, "+ app/n = new\n- app/a = old\n- app/z/deep = old\n- app/\\xff = old\n");
    equal(stderr, "Not pruned: 1 key with a lease.\n1 key written, 3 deleted, 1 unchanged.\n");
    deepEqual(await stored("app"), { "": "1", "2/k": "1", 0: "1", "/m": "same", "/n": "new", "/session": "1" });
  });

  await t.test("--prune refuses a prefix that is no folder, and input that may be incomplete", async () => {
    await run("import safe/", { a: "1", b: "2" });
    const revision = await db.revision();
    for (const prefix of ["safe", "", "/"]) {
      match((await run(`import ${prefix} --prune`, { a: "1" }, 128)).stderr, /--prune needs a folder/);
    }
    const inputs = { "": /is empty/, "{}": /has no keys/, "# a: 1\n": /has no keys/, '{"a": "1",\n': /not valid/, '"a": "1"': /cut off/ };
    for (const [input, message] of Object.entries(inputs)) {
      match((await run("import safe/ --prune", input, 3)).stderr, message);
    }
    await run("import nothing/ --prune", "{}");
    equal(await db.revision(), revision);
  });

  await t.test("--prune takes a typed file without a last line end, but no such export or pipe", async () => {
    const file = join(servers.cluster.folder, "typed.yaml");
    await run("import typed/", { old: "1" });
    writeFileSync(file, "a: 1\nb: 2");
    await run(`import typed/ ${file} --prune`);
    match((await run("import typed/ --prune", "a: 1", 3)).stderr, /cut off/);
    writeFileSync(file, '"a": "1"');
    match((await run(`import typed/ ${file} --prune`, "", 3)).stderr, /cut off/);
    deepEqual(await stored("typed/"), { a: "1", b: "2" });
  });

  await t.test("--prune takes more deletions than fit into a transaction, by number and by size", async () => {
    for (const prefix of ["many/", `${"long".repeat(2500)}/`]) {
      await run(`import ${prefix}`, numbered(300));
      match((await run(`import ${prefix} --prune`, { kept: "1" })).stderr, /^1 key written, 300 deleted/);
      deepEqual(await stored(prefix), { kept: "1" });
    }
  });

  /** The lines of the first transaction overfill the pipe, so the import stands between its read and its last deletion. */
  const pruneAround = async (prefix: string, meanwhile: (lastKey: string) => Promise<unknown>) => {
    await run(`import ${prefix}`, numbered(130, "x".repeat(20_000)));
    using running = new Running(spawnProgram(SYNODCTL, ["import", prefix, "--prune"], { env }));
    const { stdin, stdout } = running.child;
    stdin.end("kept: 1\n");
    await once(stdout, "data");
    stdout.pause();
    await meanwhile(`${prefix}0129`);
    stdout.resume();
    const [status] = await once(running.child, "close");
    return { status, output: running.output, keys: Object.keys(await stored(prefix)) };
  };

  await t.test("--prune stops at a key that was written or leased after its read, but not at one that was deleted", async () => {
    const written = await pruneAround("written/", (key) => db.put(key, "new"));
    const leased = await pruneAround("leased/", (key) => db.put(key, "x".repeat(20_000), { ttlSeconds: 600 }));
    for (const { status, output, keys } of [written, leased]) {
      deepEqual([status, keys], [1, ["0127", "0128", "0129", "kept"]]);
      match(output, /stopped after 128 of 131 keys, because another client has written/);
    }
    await run("import leased/ --prune", "kept: 1\n");
    deepEqual(Object.keys(await stored("leased/")), ["0129", "kept"]);
    const { status, keys } = await pruneAround("deleted/", (key) => db.delete(key));
    deepEqual([status, keys], [0, ["kept"]]);
  });

  await t.test("--exit-code tells whether the store differs, and writes nothing", async () => {
    await run("import drift/", { a: "1", b: "2" });
    await db.put("drift/session", "1", { ttlSeconds: 600 });
    const revision = await db.revision();
    const check = "import drift/ --dry-run --exit-code";
    await run(`${check} --prune`, { a: "1", b: "2" });
    await run(check, { a: "1" });
    equal((await run(`${check} --prune`, { a: "1" }, 8)).stdout, "- drift/b = 2\n");
    await run(check, { a: "other" }, 8);
    match((await run(check, { session: "other" }, 8)).stderr, /Left alone, with a lease/);
    await run("import drift/ --dry-run", { a: "other" });
    match((await run("import drift/ --exit-code", { a: "other" }, 128)).stderr, /needs --dry-run/);
    equal(await db.revision(), revision);
  });

  await t.test("--json-values feeds a json() view, and leaves a value alone that only looks different", async () => {
    const file = "acme:\n  paused: true\n  regions: [eu, us]\nmotto: hello\n";
    const view = db.namespace("tenants/").as(json());
    await db.put("tenants/motto", "hello");
    await run("import tenants/ --json-values", file);
    deepEqual(Object.fromEntries(await view.getAll()), { acme: { paused: true, regions: ["eu", "us"] }, motto: "hello" });
    await db.put("tenants/acme", '{ "regions": ["eu", "\\u0075s"],\n "paused": true }');
    await run("import tenants/ --json-values --dry-run --exit-code", file);
    await view.put("acme", { paused: true, regions: ["us", "eu"] });
    await run("import tenants/ --json-values --dry-run --exit-code", file, 8);
  });

  await t.test("export --json-values is the reverse, digit for digit", async () => {
    await run("import source/", { id: "12345678901234567890", list: '[ 1.10,\n {"a b": "\u202e"} ]', text: '"1"' });
    const { stdout } = await run("export source/ --json-values");
    equal(stdout, '{\n  "id": 12345678901234567890,\n  "list": [1.10,{"a b":"\\u202e"}],\n  "text": "1"\n}\n');
    for (const format of ["json", "yaml"]) {
      const file = (await run(`export source/ --json-values -o ${format}`)).stdout;
      await run("import source/ --json-values --prune --dry-run --exit-code", file);
      await run(`import ${format}/ --json-values`, file);
      equal((await run(`export ${format}/ --json-values`)).stdout, stdout);
    }
  });

  await t.test("export --json-values fails at a value that is not JSON, and what it has printed cannot be imported", async () => {
    await run("import mixed/", { ...numbered(200, "1"), word: "hello" });
    for (const format of ["json", "yaml"]) {
      const { stdout, stderr } = await run(`export mixed/ --json-values -o ${format}`, "", 1);
      match(stderr, /the value of 'mixed\/word' is not JSON/);
      match(stdout, /"0000": 1/);
      await run("import mixed/ --json-values --prune", stdout, 3);
    }
  });
});
