// Only in a full run.
/** Text on its way through the prompt, `txn`, `import` and the JSON gateway into a real server, and out to a pipe or terminal. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fc } from "../../../src/base/testing/fast-check.ts";
import { bytes } from "../../../src/client/index.ts";
import { bytesOf, quote, textOf } from "../../../src/terminal/output/text.ts";
import { quoteWord } from "../../../src/tools/prompt/parse.ts";
import { SYNOD } from "../../support/processes.ts";
import { User } from "./user.ts";

const user = await User.create();
const { folder, endpoints } = user.cluster;
const skip = spawnSync("script", ["--version"]).status !== 0 && "script is not installed";

function file(content: string | Uint8Array): string {
  writeFileSync(join(folder, "input"), content);
  return join(folder, "input");
}

const post = (path: string, body: string) => fetch(`http://${endpoints[0]}/v3/${path}`, { method: "POST", body });
const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString("base64");

test("property: any value survives txn, the gateway, export and import, and any text the prompt", async () => {
  const part = fc.oneof(
    fc.uint8Array({ maxLength: 3 }),
    fc.oneof(fc.constantFrom(..."'\"\\# \t\r\n-{}:\ufeff"), fc.string({ unit: "binary" })).map((text) => Buffer.from(text)),
  );
  const values = (await fc.sample(fc.array(part), { seed: 1, numRuns: 100 })).map((parts) => Buffer.concat(parts));
  const script = (line: (key: number, text: string) => string): string =>
    values.map((value, at) => `${line(100 + at, textOf(value))}\n`).join("");
  const asText = (text: string): string => text.replace(/[\0\udc80-\udcff]/gu, "?");
  await user.shell(`${SYNOD} client < ${file(script((key, text) => `PUT prompt/${key} ${quoteWord(asText(text))}`))}`);
  await user.output("txn", { input: `\n${script((key, text) => `put -- txn/${key} ${quote(text)}`)}\n\n` });
  const success = values.map((value, at) => ({ request_put: { key: `${base64(`gateway/${100 + at}`)}\n`, value: `${base64(value)}\n` } }));
  equal((await post("kv/txn", JSON.stringify({ success }))).status, 200);
  await user.shell("synodctl export txn/ | synodctl import json/; synodctl export txn/ -o yaml | synodctl import yaml/");
  for (const prefix of ["prompt/", "txn/", "gateway/", "json/", "yaml/"]) {
    const stored = await user.db.namespace(prefix).as(bytes).getAll();
    deepEqual(
      Array.from(stored.values(), (value) => Buffer.from(value)),
      prefix === "prompt/" ? values.map((value) => bytesOf(asText(textOf(value)))) : values,
      prefix,
    );
  }
});

test("a value from stdin or an editor is never decoded", async () => {
  const [marked, latin1] = [Buffer.from("\ufeffé\r\n", "utf16le"), Buffer.from("caf\xe9", "latin1")];
  await user.shell(`synodctl put raw/b < ${file(latin1)}`);
  await user.shell(`synodctl put raw/c < ${file(marked)}; VISUAL='cp ${file(marked)}' synodctl edit raw/d`);
  const stored = await user.db.namespace("raw/").as(bytes).getAll();
  deepEqual(
    Array.from(stored.values(), (value) => Buffer.from(value)),
    [latin1, marked, marked],
  );
  equal(await user.shell(`echo GET raw/b | ${SYNOD} client | base64`), `${base64(Buffer.from("caf\xe9\n", "latin1"))}\n`);
});

test("no line of a long script runs if its last one is not UTF-8", async () => {
  const script = Buffer.from(`PUT long/a 1\n${"# a comment\n".repeat(20_000)}PUT long/b caf\xe9\n`, "latin1");
  match(
    await user.shell(`${SYNOD} client 2>&1 < ${file(script)}`),
    /^Error: line 20002 of stdin cannot be read: the text is not valid UTF-8/,
  );
  deepEqual(await user.stored("long/"), {});
});

test("import reads a named file, and fails after an export that has failed", async () => {
  equal(await user.output(["import", "i/", file("db: {host: x}\n")]), "+ i/db/host = x\n");
  for (const format of ["json", "yaml"]) {
    const copy = (flags: string) => user.shell(`synodctl export -o ${format} ${flags} | synodctl import copy/; echo $?`);
    deepEqual([await copy("i/ --rev 999999999"), await copy("nothing/")], ["3\n", "0\n"]);
  }
  match((await user.run("import i/ /no/file")).stderr, /could not be read from '\/no\/file': ENOENT/);
});

test("the prompt lists and watches keys", async () => {
  const script = "LS w/\nWATCH w/\nPUT w/a/b 1\nPUT other 1\nDELETE w/a/b\nUNWATCH\nPUT w/a/c 1\nPUT 'w/t ' 1\nls w/\n";
  equal(
    (await user.shell(`${SYNOD} client < ${file(script)}`)).replace(/^\d\d:\d\d:\d\d +\d+ +/gm, ""),
    "No keys.\nWatching the keys that begin with w/. UNWATCH ends it.\n+ w/a/b = 1\nOK\nOK\n- w/a/b = 1\nOK\nOK\nOK\nOK\na/     1 key\nt\\x20\n",
  );
});

test("stored data sends no command to a terminal, and reaches a pipe unchanged", { skip }, async () => {
  const title = "\u001b]2;TITLE\u0007";
  await user.db.put("title", title);
  equal(await user.output("get title --print-value-only"), `${title}\n`);
  using terminal = user.inTerminal(`synodctl get title; echo GET title | ${SYNOD} client; ${SYNOD} client`);
  await terminal.prints(/synod> /);
  terminal.child.stdin.write("GET title\rWATCH title\r");
  await terminal.prints(/Watching/);
  await user.db.delete("title");
  await terminal.prints(/(\\x1b\]2;TITLE\\a\r\n.*){4}/s);
  doesNotMatch(terminal.output, /[^b]\]2;/);
});

test("the gateway takes several requests of a stream in one body, but only one of a plain call", async () => {
  const { body } = await post("watch", '{"create_request":{"key":"dw==","watch_id":7}}\n{"cancel_request":{"watch_id":7}}');
  let text = "";
  for await (const piece of body ?? []) {
    text += Buffer.from(piece);
    if (text.includes("canceled")) {
      break;
    }
  }
  match(text, /"watch_id":"7","created":true.*\n.*"watch_id":"7","canceled":true/);
  equal((await post("kv/deleterange", '{"key":"YQ=="}{"key":"Yg=="}')).status, 400);
  equal((await post("kv/range", '\ufeff{"key":"YQ=="}')).status, 200);
});

test("a watch says that a value is too long for the variable of its program", { skip: process.platform !== "linux" }, async () => {
  const revision = await user.fill({ "watched/long": "x".repeat(200_000) });
  const { status, stderr } = await user.run(`watch watched/long --rev ${revision} -- echo ran`);
  equal(status, 1);
  match(stderr, /a value of 195 KiB is too long for the variable ETCD_WATCH_VALUE \(E2BIG\)\ntry: the command without a program/);
});
