// Only in a full run.
/** Commands on more keys than fit into one page of a read or one piece of output, against what was stored. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Caller } from "../../../src/client/calls/caller.ts";
import type { RangeResponse } from "../../../src/client/wire/etcd.ts";
import { readLevel } from "../../../src/tools/keys/browse.ts";
import { User } from "./user.ts";

const user = await User.create();
const { db } = user;

/** Large folders come first and last, and between them some that are not worth skipping. */
const FOLDERS = { a: 2500, b: 150, c: 1, d: 900, e: 128, f: 2500 };
const keys = Object.entries(FOLDERS).flatMap(([name, count]) => [
  name,
  ...Array.from({ length: count }, (_, at) => `${name}/${String(at).padStart(4, "0")}`),
]);
const values = Object.fromEntries(keys.map((key) => [key, `value of ${key}`]));
const store = (prefix: string, object: object) => user.run(`import ${prefix}`, { input: JSON.stringify(object) });
await store("many/", values);

test("ls counts each folder, whether it reads or skips it", async () => {
  const expected = Object.entries(FOLDERS).flatMap(([name, count]) => [{ key: `many/${name}` }, { prefix: `many/${name}/`, count }]);
  deepEqual(JSON.parse((await user.run("ls many/ -w json")).stdout), expected);
});

test("ls makes few calls for many folders that are not worth skipping", async () => {
  await store("small/", Object.fromEntries(Array.from({ length: 20 * 130 }, (_, at) => [`${at % 20}/${at}`, ""])));
  const kinds: string[] = [];
  await using caller = new Caller(user.cluster.endpoints, { observe: ({ kind }) => void kinds.push(kind) });
  deepEqual([...(await readLevel(caller, "small/", {})).values()], Array(20).fill(130));
  const calls = kinds.filter((kind) => kind === "request").length;
  ok(calls <= 6, `${calls} calls`);
});

test("ls skips a large folder, however many skips before it have not paid", async (t) => {
  const sizes = [150, 1500, 6000];
  const padding = "x".repeat(200); // for pages of about a thousand keys
  const pairs = sizes.flatMap((size, folder) => Array.from({ length: size }, (_, at) => [`${folder}/${at}${padding}`, ""]));
  await store("rising/", Object.fromEntries(pairs));
  await using caller = new Caller(user.cluster.endpoints, {});
  const read = t.mock.method(caller, "read");
  deepEqual([...(await readLevel(caller, "rising/", {})).values()], sizes);
  const answers = (await Promise.all(read.mock.calls.map(({ result }) => result))) as RangeResponse[];
  const keysRead = answers.reduce((sum, { kvs }) => sum + kvs.length, 0);
  ok(keysRead < 5500, `${keysRead} keys were read`);
});

test("get and export print every key once", async () => {
  const lines = keys.map((key) => `many/${key}\n${values[key]}\n`).join("");
  equal((await user.run("get many/ --prefix")).stdout, lines);
  equal((await user.run("get many/ --prefix --stream")).stdout, lines);
  equal((await user.run("export many/")).stdout, `${JSON.stringify(values, null, 2)}\n`);
});

test("diff pairs the keys of two revisions whose pages end at different keys", async () => {
  const revision = await db.revision();
  await db.deleteRange({ prefix: "many/b/" });
  await store("many/", { "a/0127": "new", "a/0127x": "", "f/2499": "new", g: "" });
  const expected = [
    { key: "many/a/0127", before: values["a/0127"], after: "new" },
    { key: "many/a/0127x", after: "" },
    ...keys.filter((key) => key.startsWith("b/")).map((key) => ({ key: `many/${key}`, before: values[key] })),
    { key: "many/f/2499", before: values["f/2499"], after: "new" },
    { key: "many/g", after: "" },
  ];
  deepEqual(JSON.parse((await user.run(`diff many/ --rev ${revision} -w json`)).stdout), expected);
});

test("import finds the stored keys whose bytes sort otherwise than their text", async () => {
  const unusual = { é: "", "\udc80": "", "😀": "", "\uff21": "" };
  match((await store("order/", unusual)).stderr, /^4 keys written/);
  match((await store("order/", unusual)).stderr, /^0 keys written, 4 unchanged/);
});

/** With keys or values of `LONG` characters, one copy of a document takes 24 MB. */
const LONG = 10_000;
const documentOf = (value: string): object => Object.fromEntries(Array.from({ length: 2400 }, (_, at) => [at, value]));

async function dryRun(prefix: string, object: object, heapMiB: number): Promise<string> {
  const env = { NODE_OPTIONS: `--max-old-space-size=${heapMiB}` };
  return (await user.run(`import ${prefix} --dry-run`, { input: JSON.stringify(object), env })).stderr;
}

test("import keeps one copy of the keys that are stored already", async () => {
  const prefix = "long/".padEnd(LONG, "k");
  await store(prefix, documentOf(""));
  match(await dryRun(prefix, documentOf(""), 40), /^Dry run: 0 keys/);
});

test("import keeps the new and the old values, but not the text of its file as well", async () => {
  await store("quoted/", documentOf('"'.padEnd(LONG, "a")));
  const changed = { ...documentOf('"'.padEnd(LONG, "b")), plain: "a value without escapes" };
  match(await dryRun("quoted/", changed, 72), /^Dry run: 2,?401 keys/);
});

test("import needs no heap for the values that it replaces", async () => {
  await store("replaced/", documentOf("a".repeat(2 * LONG)));
  match(await dryRun("replaced/", documentOf("b"), 32), /^Dry run: 2,?400 keys/);
});

test("the long responses of two watches do not mix", async () => {
  await store("gone/", values);
  await db.deleteRange({ prefix: "gone/" });
  const line = `watch gone/ --prefix --prev-kv --rev ${await db.revision()}\n`;
  using watch = user.start("watch -i -w json");
  watch.child.stdin.write(line + line);
  await watch.prints(/^.*\n.*\n/);
  const responses = watch.output.split("\n", 2).map((text) => JSON.parse(text));
  deepEqual(
    responses.map(({ Events }) => Events.length),
    [keys.length, keys.length],
  );
});

test("watch finishes a long response when its stdin ends while the reader is slow", async () => {
  await store("ended/", values);
  await db.deleteRange({ prefix: "ended/" });
  using watch = user.start("watch -i -w json");
  const { stdin, stdout } = watch.child;
  stdin.write(`watch ended/ --prefix --prev-kv --rev ${await db.revision()}\n`);
  await once(stdout, "data");
  stdout.pause();
  stdin.end("last\n");
  await watch.prints(/'last' is ignored/);
  stdout.resume();
  await once(watch.child, "close");
  match(watch.output, /stdin has ended/);
  equal(watch.output.match(/"prev_kv"/g)?.length, keys.length);
});
