// Only in a full run.
/** The commands that etcdctl does not have, run as a user runs them against a real server. Each test has its own keys. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { bytes } from "../../../src/client/index.ts";
import { until } from "../../support/wait.ts";
import { User } from "./user.ts";

const user = await User.create();
const { db } = user;

async function refused(words: string, status: number, message: RegExp, options = {}): Promise<string> {
  const run = await user.run(words, options);
  match(run.stderr, message);
  equal(run.status, status);
  return run.stderr;
}

test("ls and tree show keys as folders, without control characters", async () => {
  await user.fill({ "app/db/host": "10.0.0.7", "app/db/pool": "50", "app/log-level": "a\n\u001b[2J" });
  equal(await user.output("ls app/"), "db/        2 keys\nlog-level\n");
  equal(await user.output("tree app/"), "app/\n├─ db/\n│  ├─ host = 10.0.0.7\n│  └─ pool = 50\n└─ log-level = a\\n\\x1b[2J\n3 keys\n");
});

test("ls counts across pages", async () => {
  const numbered = (prefix: string): string[] => Array.from({ length: 600 }, (_, at) => `${prefix}${1000 + at}`);
  await Promise.all([...numbered("wide/a/"), ...numbered("wide/b"), "wide/c/1"].map((key) => db.put(key, "")));
  const expected = [{ prefix: "wide/a/", count: 600 }, ...numbered("wide/b").map((key) => ({ key })), { prefix: "wide/c/", count: 1 }];
  deepEqual(JSON.parse(await user.output("ls wide/ -w json")), expected);
});

test("history has the times on a terminal and in JSON, and only a bound for what is older than the server", async () => {
  const versions = async () => JSON.parse(await user.output("history timed -w json"));
  await db.put("timed", "old");
  await user.cluster.server(0).stop();
  user.cluster.start();
  await until("the server's first note", async () => {
    await db.put("probe", "");
    return JSON.parse(await user.output("history probe --limit 1 -w json"))[0].writtenAfter;
  });
  const from = Date.now();
  await db.put("timed", "new");
  const [end, [young, old]] = [Date.now(), await versions()];
  deepEqual(Object.keys(young), ["revision", "version", "value", "writtenAfter", "writtenBefore"]);
  ok(Date.parse(young.writtenAfter) <= end && from <= Date.parse(young.writtenBefore));
  deepEqual([old.writtenAfter, Date.parse(old.writtenBefore) <= from], [null, true]);
  const shown = /v2 +(before )?[-\d]+T[:\d]+Z {2}new\r?\n.* v1 +before [-\d]+T[:\d]+Z {2}old/;
  match(await user.output("history timed -w table"), shown);
  using terminal = user.inTerminal("synodctl history timed");
  await terminal.prints(shown);

  await Promise.all(Array.from({ length: 120 }, () => db.put("timed", "")));
  equal((await versions()).filter(({ writtenBefore }: typeof old) => writtenBefore !== null).length, 122);
});

test("history, diff and revert reach back to the compaction", async () => {
  const start = await user.fill({ "past/beta": "off", "past/pool": "20" });
  await user.fill({ "past/pool": "50", "past/new": "1" });
  await db.delete("past/beta");
  match(await user.output("history past/pool"), new RegExp(`^ +${start + 1}  v2    50\n +${start}  v1    20\n$`));
  equal(await user.output(`diff past/ --rev ${start}`), "- past/beta = off\n+ past/new = 1\n~ past/pool = 20 → 50\n");
  equal(await user.output("revert past/pool"), "~ past/pool = 50 → 20\n");
  await refused("revert past/beta", 1, /does not exist\ntry: --rev/);
  await user.output(`revert past/ --prefix --rev ${start}`);
  deepEqual(await user.stored("past/"), { beta: "off", pool: "20" });
  await user.output(`compact ${start + 1}`);
  equal((await user.run("history past/pool")).stderr, "Older versions were compacted.\n");
  await refused(`diff past/ --rev ${start}`, 1, /compacted\ntry: a later revision/);
  await refused(`revert past/ --prefix --rev ${start}`, 1, /compacted\ntry: a later revision, or 'archive revert' of the program synod,/);
  const before = await db.revision();
  await user.output("import many/", { input: JSON.stringify({ ...Array(129).fill("v") }) });
  const unasked = await user.run(`revert many/ --prefix --rev ${before}`);
  match(unasked.stderr, /nothing was written: confirmation needs a terminal\ntry: --yes/);
  match(
    await user.output(`revert many/ --prefix --rev ${before} --yes`),
    /^129 keys to delete, created since:\n( {2}- many\/\d+\n){5} {2}and 124 more/,
  );
  deepEqual(await user.stored("many/"), {});
});

test("--dry-run shows the changes and writes nothing", async () => {
  await using lease = await db.lease({ ttlSeconds: 600 });
  await db.put("dry-plain", "1");
  const revision = await db.put("dry/a", "1", { lease });
  for (const [words, expected] of Object.entries({
    "del dry/ --prefix": "- dry/a = 1\n",
    "revert dry-plain": "- dry-plain = 1\n",
    "edit dry/a": "~ dry/a = 1 → 3\n",
    "import dry/ --with-leased": "~ dry/a = 1 → 2\n",
    [`lease revoke ${lease.lease}`]: "- dry/a\n",
    [`make-mirror ${user.cluster.endpoints} --prefix dry/ --no-dest-prefix --with-leased`]: "+ a = 1\n",
  })) {
    equal(await user.output(`${words} --dry-run`, { input: '{"a": "2"}', env: { VISUAL: "echo 3 >" } }), expected);
  }
  equal(await db.revision(), revision);
});

test("edit writes all changes in one revision, and keeps leases", async () => {
  await using lease = await db.lease({ ttlSeconds: 600 });
  await db.put("ed/a", "1", { lease });
  const before = await user.fill({ "ed/b": "2", "ed/c": "3" });
  equal(
    await user.output("edit ed/", { env: { VISUAL: `sed -i.old 's/"1"/"9"/; s/"b"/"d"/'` } }),
    "~ ed/a = 1 → 9\n- ed/b = 2\n+ ed/d = 2\n",
  );
  deepEqual(await user.stored("ed/"), { a: "9", c: "3", d: "2" });
  deepEqual([await db.revision(), (await db.entry("ed/a"))?.lease], [before + 1, lease.lease]);
});

test("edit does not overwrite another client's change, and keeps the user's text", async () => {
  await db.put("race", "old");
  const stderr = await refused("edit race", 1, /another client has changed/, { env: { VISUAL: "synodctl put race theirs; echo mine >" } });
  equal(readFileSync(/kept in (.*)/.exec(stderr)?.[1] ?? "", "utf8"), "mine\n");
  await refused("edit race", 1, /the editor ended with status 1/, { env: { VISUAL: 'echo mine > "$1"; false' } });
  equal(await db.get("race"), "theirs");
});

test("a cancelled edit deletes no key, and leaves no value on disk", async () => {
  await db.put("vault/a", "secret");
  for (const cancel of [": >", "false"]) {
    const { status, stdout: path } = await user.run("edit vault/", { env: { VISUAL: `printf %s "$1"; ${cancel}` } });
    deepEqual(await user.stored("vault/"), { a: "secret" });
    match(path, /keys\.yaml$/);
    deepEqual([status, existsSync(path)], [cancel === "false" ? 1 : 0, false]);
  }
});

test("export and import carry any bytes, beyond the size of one transaction", async () => {
  const source = db.namespace("from/").as(bytes);
  await Promise.all(Array.from({ length: 256 }, (_, byte) => source.put(Uint8Array.of(byte), Uint8Array.of(0xc3, byte))));
  await Promise.all(["__proto__", "__1", "__2"].map((key) => source.put(key, Buffer.alloc(600_000, key))));
  const content = async (prefix: string) =>
    (await db.namespace(prefix).as(bytes).list().toArray()).map(({ keyBytes, value }) => [keyBytes.at(-1), Buffer.from(value)]);
  for (const format of ["json", "yaml"]) {
    await user.output(`import ${format}/`, { input: await user.output(`export from/ -o ${format}`) });
    deepEqual(await content(`${format}/`), await content("from/"));
  }
  equal(await user.output("export nothing/"), "{\n}\n");
  match(await user.output("export"), /^ {2}"from\/a": /m);
});

test("import leaves other keys alone, and writes nothing if a line is wrong", async () => {
  await user.fill({ "in/same": "1", "in/other": "2" });
  await refused("import in/", 3, /^Error: line 2: this is not valid YAML/, { input: '"a": "1"\nb: c: 2\n' });
  await refused("import in/", 3, /line 1: the value of 'b' is a list/, { input: '{"a": "1", "b": [2]}' });
  equal(await user.output("import in/", { input: '{"same": "1", "new": "3"}' }), "+ in/new = 3\n");
  deepEqual(await user.stored("in/"), { new: "3", other: "2", same: "1" });
});

test("-c wins over variables, and variables win over the current context", async () => {
  await db.put("where", "here");
  const [elsewhere, unset] = [{ env: { ETCDCTL_ENDPOINTS: "127.0.0.1:1" } }, { env: { ETCDCTL_ENDPOINTS: "" } }];
  await refused("context add prod --endpoints a:1 --user ann:secret", 128, /does not store a password/);
  await user.output(`context add prod --endpoints ${user.cluster.endpoints}`);
  equal(await user.output("-c prod get where", { env: { ...elsewhere.env, ETCDCTL_CACERT: "/no/file" } }), "where\nhere\n");
  await user.output("context use prod");
  match(await user.output("context list"), /^\* prod +127\.0\.0\.1:\d+$/m);
  equal(await user.output("get where", unset), "where\nhere\n");
  await refused("get where --command-timeout 1s", 2, /no connection to 127\.0\.0\.1:1 /, elsewhere);
  await user.output("context remove prod");
  await refused("-c prod get where", 128, /^Error: there is no context 'prod'\ntry: synodctl context list\n$/);
});

test("endpoints may stand on lines of their own, and a web server among them is called that", async (t) => {
  const web = createServer((socket) =>
    socket
      .on("error", () => {})
      .resume()
      .write("HTTP/1.1 400 Bad Request\r\n\r\n"),
  );
  await once(web.listen(0, "127.0.0.1"), "listening");
  t.after(() => web.close());
  const other = `127.0.0.1:${(web.address() as AddressInfo).port}`;
  await refused(`get a --endpoints ${other} --command-timeout 3s`, 2, /it is not Synod or etcd/);
  equal(await user.output("put lines yes", { env: { ETCDCTL_ENDPOINTS: `${other}\n${user.cluster.endpoints}\n` } }), "OK\n");
});

test("bench and check perf count their writes, and clean up only their own keys", async () => {
  const [revision, keys] = [await db.put("taken/a", "1"), await db.count()];
  const output = await user.output("bench --total 200 --clients 8 --size 10");
  match(output, /^200 puts of 10 bytes, 8 at a time: \d+\/s, 0 failed\nmedian [\d.]+ ms {3}p99 /);
  equal(
    [...output.matchAll(/█ (\d+)/g)].reduce((sum, [, count]) => sum + Number(count), 0),
    200,
  );
  equal(JSON.parse(await user.output("bench --total 50 --reads -w json")).gets, 50);
  equal(await db.revision(), revision + 200 + 2 * 2, "each run adds one first put and one delete");
  const { stdout, status } = await user.run("check perf --duration 500ms");
  match(stdout, new RegExp(`Throughput .*\n.*Slowest request .*\n.*Stddev .*\n${status === 0 ? "PASS" : "FAIL"}\n$`));
  await refused("bench --prefix taken/", 3, /has keys, which the clean-up would delete/);
  equal(await db.count(), keys);
});

test("a value is not cut short by reading a password from the same pipe", async () => {
  const input = `sesame\n${"x".repeat(1_000_000)}`;
  await refused("put cut --user ann", 128, /stdin cannot carry both the password and the value/, { input });
  await refused("txn --user ann", 128, /the password and the transaction/, { input: 'value("cut") = "1"\n\nput cut 2\n\n\n' });
  equal(await db.count({ prefix: "cut" }), 0);
});

test("a context takes ETCDCTL_PASSWORD, unless that belongs to ETCDCTL_USER", async () => {
  await user.output(`context add test --endpoints ${user.cluster.endpoints} --user ann`);
  const env = { ETCDCTL_PASSWORD: "sesame" };
  await user.output("-c test get a", { env });
  await refused("-c test get a", 128, /no password was given/, { input: "", env: { ...env, ETCDCTL_USER: "root" } });
});

test("del keeps to a range whose end is not UTF-8", { skip: process.platform !== "linux" && "needs /proc" }, async () => {
  await user.fill({ "raw/a": "1", "raw/é": "2" });
  equal(await user.shell(String.raw`synodctl del raw/ "$(printf 'raw/\200')"`), "1\n");
  deepEqual(await user.stored("raw/"), { é: "2" });
  equal(await user.shell(String.raw`synodctl export "$(printf 'raw/\303')" -o yaml`), '"\\udca9": "2"\n');
});

test("a completion for bash does not combine with the typed text into a command", async () => {
  await user.fill({ "tab/;id": "", "tab/$(id)": "" });
  equal(await user.output(["__complete", "synodctl get tab/\\", "tab/\\"]), "tab/\\$\\(id\\) \ntab/\\;id \n");
  equal(await user.output(["__complete", 'synodctl get "tab/$', "tab/$"]), "");
});

test("an error reaches a slow reader to its end", async () => {
  const output = await user.shell(`synodctl get a --rev ${"x".repeat(100_000)} 2>&1 | (read -n 1; sleep 0.5; tail -n 1)`);
  equal(output.slice(0, 100), "try: --rev 1\n");
});

test("commands that are not there yet say so", async () => {
  await refused("snapshot restore file --data-dir d", 4, /^Error: etcdctl's command 'restore' is not supported\ntry: /);
});

test("a user that does not exist has a remedy", async () => {
  await refused("user get nobody", 1, /try: synodctl user list/);
});
