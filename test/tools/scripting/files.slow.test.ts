/** Commands that write files or change many keys, in the order of events that could lose data. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { readPages } from "../../../src/client/store/reads.ts";
import { prefixSpan } from "../../../src/client/wire/keys.ts";
import { User } from "../commands/user.ts";
import { Script } from "./script.ts";

const user = await User.create();
const { db } = user;
await user.fill({ "app/a": "1", "app/z": "z".repeat(500_000) });
const AMID_FILE = 250_000;

test("of two backups to one name, the later to end is refused, and removes only its draft", async () => {
  const script = new Script(user);
  await script.output("echo mine >monday.tmp");
  using first = await script.startHeld("exec synod backup monday", AMID_FILE);
  const sums = await script.output("synod backup monday >&2; cksum monday monday.tmp");
  first.resume();
  equal(await first.status(), 1);
  await first.prints(/exists already/);
  equal(await script.output("cksum *"), sums);
});

test("snapshot save never gives its name to the draft of another run", async () => {
  const script = new Script(user);
  using first = await script.startHeld("exec synodctl snapshot save '~/latest.db'", AMID_FILE);
  using second = await script.startHeld("exec synodctl snapshot save latest.db");
  first.resume();
  deepEqual([await first.status(), await second.status("SIGTERM")], [0, 5]);
  equal(await script.output("synod snapshot status '~/latest.db' >&2; ls"), "latest.db\n");
});

test("backup names a wrong path, and takes the longest name and a descriptor", { skip: ONLY_IN_FULL }, async () => {
  const script = new Script(user);
  await script.output(`synod backup ${"n".repeat(255)}; synod backup /dev/fd/3 3>file; synod backup --verify file`);
  equal(await script.output("echo mine >log; synod backup /dev/fd/7 7>>log; head -1 log"), "mine\n");
  match((await script.run("synod backup none/f")).stderr, /none\/f cannot be written: there is no such directory/);
  match((await script.run("synod backup file/f")).stderr, /file\/f cannot be written: .* a file, not a directory/);
});

test("export exits with 6 if only the end of its output does not fit", async () => {
  equal((await new Script(user).run("ulimit -f 64; synodctl export app/ >f")).status, 6);
});

test("import says how far it came when its reader leaves", async () => {
  const keys = 'seq -f \'"%g": ""\' 300';
  const { status, stderr } = await new Script(user).run(`mkfifo p; exec 3<>p >p 3<&-; ${keys} | synodctl import $N`);
  match(stderr, /^Error: the import stopped after 128 of 300 keys/);
  equal(status, 6);
});

test("contexts that are added at once are all saved", async () => {
  const add = "for n in $(seq 8); do synodctl context add c$n --endpoints localhost:1 >&2 & done; wait";
  equal(await new Script(user).output(`${add}; synodctl context list | grep -c localhost`), "8\n");
});

test("revert neither brings a released lock back, nor deletes a held one", async () => {
  await db.put("locks/setting", "old");
  const revision = await db.lock("locks/released", async ({ fence }) => fence);
  await using _held = await db.lock("locks/held");
  await user.fill({ "locks/setting": "new", "locks/added": "" });
  const { status, stderr } = await user.run(`revert locks/ --prefix --rev ${revision}`);
  match(stderr, /^Left alone, with a lease then or now: locks\/held\/\w+\nLeft alone.* locks\/released\/\w+\n2 keys changed/);
  deepEqual([status, await db.get("locks/setting"), await db.count({ prefix: "locks/" })], [0, "old", 2]);
  equal(await db.tryLock("locks/held"), undefined);
});

test("revert refuses one key with a lease, and import leaves it alone", async () => {
  await db.put("leased/k", "keep");
  await Promise.all(["k", "same"].map((key) => db.put(`leased/${key}`, "oops", { ttlSeconds: 600 })));
  const refused = await user.run("revert leased/k");
  equal(refused.status, 1);
  equal(await user.shell(`unset ETCDCTL_ENDPOINTS; ${/try: (.*)/.exec(refused.stderr)?.[1]}`), "leased/k\nkeep\n");
  const { stderr } = await user.run("import leased/", { input: '{"k": "new", "same": "oops"}' });
  match(stderr, /^Left alone, with a lease: leased\/k\n0 keys written, 1 unchanged\. Left out 1 key/);
});

test("role list and role get show an escape as text on a terminal", { skip: process.platform !== "linux" }, async () => {
  using shown = user.inTerminal(`R=$(printf 'a\\033[8mb'); synodctl role add $R; synodctl role list; synodctl role get $R; echo end`);
  await shown.prints(/(a\\x1b\[8mb.*){3}end/s);
  equal(shown.output.includes("\x1b[8m"), false);
});

test("export, import, diff and a dry run need no heap for a folder whose values grow", async () => {
  await Promise.all(Array.from({ length: 200 }, (_, at) => db.put(`grows/a${at}`, "")));
  for (let at = 0; at < 60; at++) {
    await db.put(`grows/b${at}`, "x".repeat(1_000_000));
  }
  const lines = [
    "export NODE_OPTIONS=--max-old-space-size=48",
    "synodctl export grows/ | wc -l",
    `synodctl import grows/ <<<'{"a": "", "z": ""}' | wc -l`,
    ...(ONLY_IN_FULL
      ? []
      : [`synodctl diff grows/ --rev ${await db.revision()} | wc -l`, "synodctl del grows/ --prefix --dry-run | wc -l"]),
  ];
  const counts = (await new Script(user).output(lines.join(";"))).match(/\d+/g);
  deepEqual(counts, ["262", "2", "2", "262"].slice(0, lines.length - 1));
  await using caller = new Caller(user.cluster.endpoints, { timeoutMs: 60_000 });
  for await (const { pairs } of readPages(caller, prefixSpan(Buffer.from("grows/")), {})) {
    ok(pairs.reduce((sum, { value }) => sum + value.length, 0) <= 16 * 2 ** 20, "a page of the library has 16 MiB at most");
  }
});

test("import refuses YAML whose export was cut short by a compaction", { skip: ONLY_IN_FULL }, async () => {
  const script = new Script(user);
  await Promise.all(Array.from({ length: 300 }, (_, at) => db.put(`cut/${at}`, "x".repeat(100_000))));
  using exporter = await script.startHeld("exec synodctl export cut/ -o yaml >f", 50_000);
  await script.output(`synodctl compaction ${await user.fill({ later: "" })}`);
  exporter.resume();
  equal(await exporter.status(), 1);
  equal((await script.run("grep -q xxx f; synodctl import $N f")).status, 3);
});

test("edit keeps the recovery file of an editor that has failed", { skip: ONLY_IN_FULL }, async () => {
  const edit = `echo 'echo typed >"$1.swp"; false' >editor; ! TMPDIR=$PWD VISUAL='sh editor' synodctl edit app/a; cat */*.swp`;
  equal(await new Script(user).output(edit), "typed\n");
});
