/** Commands on more keys than fit into one page of a read or one piece of output, against what was stored. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { Caller } from "../../../src/client/calls/caller.js";
import { readLevel } from "../../../src/tools/keys/browse.js";
import { User } from "./user.js";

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
