// Only in a full run.
/** The commands that keep running, under signals, a frozen server and a revoked lease. */
import { equal, match } from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { Relay } from "../../support/relay.ts";
import { until, within } from "../../support/wait.ts";
import { User } from "./user.ts";

const [user, other] = await Promise.all([User.create(), User.create()]);
const { db } = user;

test("lock passes the exit status on, and gives the lock back", async () => {
  equal((await user.run(["lock", "job", "--", "sh", "-c", "exit 3"])).status, 3);
  match((await user.run("lock job no-such-program")).stderr, /^Error: 'no-such-program' cannot be run: ENOENT/);
  equal(await db.count({ prefix: "job/" }), 0);
});

test("lock passes a signal on, and holds until the command has ended", async () => {
  using lock = user.start([
    "lock",
    "slow",
    "--ttl",
    "60",
    "--",
    "sh",
    "-c",
    "trap 'echo stopping; read x; exit 7' TERM; echo on; while :; do sleep 0.1; done",
  ]);
  await lock.prints(/on/);
  lock.child.kill("SIGTERM");
  await lock.prints(/stopping/);
  equal(await db.tryLock("slow"), undefined);
  lock.child.stdin.end("\n");
  equal(await lock.status(), 7);
  equal(await db.count({ prefix: "slow/" }), 0);
});

test("Ctrl-Z and Ctrl-\\ reach the command, and do not take its lock away", async () => {
  const script = "process.on('SIGTSTP', console.log).on('SIGQUIT', () => process.exit(9)).stdin.resume(); console.log('on')";
  using lock = user.start(["lock", "keys", "--", process.execPath, "-e", script]);
  await lock.prints(/on/);
  lock.child.kill("SIGTSTP");
  await lock.prints(/TSTP/);
  equal(await lock.status("SIGQUIT"), 9);
});

test("a lost lock ends the command and its children, even if they ignore SIGTERM", async (t) => {
  using lock = user.start(["lock", "lost", "--ttl", "3", "--", "sh", "-c", "trap '' TERM; sleep 100 & echo on; wait"]);
  const closed = once(lock.child, "close"); // only when `sleep` has let go of the pipes too
  await lock.prints(/on/);
  user.cluster.server(0).signal("SIGSTOP");
  t.after(() => user.cluster.server(0).signal("SIGCONT"));
  equal((await within("all processes to end", closed))[0], 1);
  match(lock.output, /Error: the lock 'lost' was lost: /);
});

test("lock does not report success if its key was deleted, and the news has not arrived", async (t) => {
  const relay = await Relay.to(user.cluster.endpoints[0] ?? "");
  t.after(() => relay.close());
  using lock = user.start(["lock", "unheard", "--ttl", "600", "--endpoints", relay.endpoint, "--", "sh", "-c", "echo on; read x"]);
  await lock.prints(/on/);
  relay.lose("everything");
  await db.deleteRange({ prefix: "unheard/" });
  lock.child.stdin.end("\n");
  equal(await lock.status(), 1);
  match(lock.output, /the lock 'unheard' could not be confirmed/);
});

test("a leader whose lease is revoked ends with an error", async () => {
  using leader = user.start("elect boss ann");
  const [, lease] = await leader.prints(/^boss\/(\w+)\nann\n/);
  await user.output(`lease revoke ${lease}`);
  await leader.prints(/Error: the leadership of 'boss' was lost/);
  equal(await leader.status(), 1);
});

test("watch -i starts a watch for each line", async () => {
  const revision = await user.fill({ w1: "1", w2: "2" });
  using watch = user.start("watch -i");
  watch.child.stdin.write(`watch w1 --rev ${revision - 1}\nwatch w2 --rev ${revision}\n`);
  await Promise.all([watch.prints(/PUT\nw1\n1\n/), watch.prints(/PUT\nw2\n2\n/)]);
  watch.child.stdin.end();
  equal(await watch.status(), 3);
});

test("make-mirror copies, then follows, also a revision that is larger than a transaction", async () => {
  await Promise.all(Array.from({ length: 300 }, (_, at) => db.put(`src/old/${at}`, `${at}`)));
  using _mirror = user.start(`make-mirror ${other.cluster.endpoints} --prefix src/ --dest-prefix dst/`);
  const caughtUp = () => until("the mirror", async () => isDeepStrictEqual(await other.stored("dst/"), await user.stored("src/")) || null);
  await caughtUp();
  await db.deleteRange({ prefix: "src/old/" });
  await Promise.all([db.put("outside", "1"), ...["1", "2", "3"].map((value) => db.put("src/new", value))]);
  await caughtUp();
  equal((await other.db.entry("dst/new"))?.version, 3);
  equal(await other.db.count(), 1);
});

test("make-mirror within one cluster refuses to copy its own copies", async () => {
  const mirror = `make-mirror ${user.cluster.endpoints.join().replace("127.0.0.1", "localhost")} --prefix own/`;
  const revision = await db.put("own/a", "1");
  for (const words of [mirror, `${mirror} --dest-prefix own/copy/`]) {
    match((await user.run(words)).stderr, /^Error: the destination is this cluster/);
  }
  equal((await db.entry("own/a"))?.revision, revision);
  using _beside = user.start(`${mirror} --dest-prefix beside/`);
  await until("the copy", async () => (await db.get("beside/a")) === "1" || null);
});
