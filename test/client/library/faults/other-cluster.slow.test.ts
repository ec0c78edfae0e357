/**
 * Another cluster takes the address of a client's store, and is already beyond the revision that the client has reached: as after a wipe
 * and a refill, or after a move, which keeps the history.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { Client } from "../../../../src/client/index.ts";
import { SYNOD, SYNODCTL, spawnProgram } from "../../../support/processes.ts";
import type { Relay } from "../../../support/relay.ts";
import { Running } from "../../../support/running.ts";
import { restoring, runTool } from "../../../support/snapshots.ts";
import { type Servers, testOnBoth, withServers } from "../../../support/stores.ts";
import { CallProxy } from "./call-proxy.ts";
import { eventually, patient, Reader } from "./cast.ts";

/** No renewal tells a holder of the change while a test runs. */
const LONG = { ttlSeconds: 3600 };

async function switchTo(servers: Servers, relay: Relay, old: Client): Promise<void> {
  await using db = patient(servers.endpoints);
  const revision = await old.revision();
  while ((await db.put("filler", "")) <= revision) {}
  relay.address = servers.endpoint(0);
  relay.reset();
}

testOnBoth("a store that was wiped and refilled", {}, (lost, t) =>
  withServers(lost.kind, {}, async (refilled) => {
    await using old = patient(lost.endpoints);
    await using fresh = patient(refilled.endpoints);
    /** What `fresh` has written so far lies before every revision that a client of the old store waits for. */
    const scene = (title: string, body: (db: Client, wipe: () => Promise<void>, relay: Relay) => Promise<void>) =>
      t.test(title, async () => {
        const revision = await fresh.revision();
        while ((await old.put("filler", "")) <= revision + 5) {}
        const relay = await lost.relay();
        await using db = patient(relay.endpoint, { observe: () => {} });
        await body(db, () => switchTo(refilled, relay, old), relay);
      });

    await scene("a live map reads again", async (db, wipe) => {
      await old.put("map/old", "1");
      await fresh.put("map/new", "2");
      const live = await db.namespace("map/").live();
      await wipe();
      await fresh.put("map/last", "3");
      await eventually("the map to follow", () => live.has("last") && live.isCurrent);
      assert.deepEqual(Object.fromEntries(live), { new: "2", last: "3" });
    });

    await scene("catchUp notices it before the watch does", async (_, wipe) => {
      await old.put("setting", "old");
      await fresh.put("setting", "new");
      using proxy = await CallProxy.to(lost.endpoint(0));
      await using db = patient(proxy.endpoint, { silenceMs: 1000 });
      const live = await db.live({ prefix: "setting" });
      await wipe();
      proxy.route = () => refilled.endpoint(0);
      await live.catchUp();
      assert.equal(live.get("setting"), "new");
    });

    await scene("a watch throws", async (db, wipe) => {
      const reader = new Reader(db.watch({ prefix: "watched/" }));
      await db.put("watched/a", "old");
      await reader.sees("the put", ({ value }) => value === "old");
      await fresh.put("watched/skipped", "new");
      await wipe();
      await fresh.put("watched/last", "new");
      await assert.rejects(
        reader.sees("the last put", ({ key }) => key === "watched/last"),
        (error: Error) => Object(error.cause).code === "compacted",
      );
    });

    await scene("the image's etcdctl ends its watch with the reason", async (_, wipe, relay) => {
      const from = `--rev=${await old.put("shown", "old")}`;
      using watch = new Running(spawnProgram(SYNODCTL, ["--as-etcdctl", "watch", "shown", from, `--endpoints=${relay.endpoint}`], {}));
      await watch.prints(/old/);
      await wipe();
      await watch.prints(/belongs to another cluster now/);
    });

    await scene("a list does not go on with the pages of the new store", async (db, wipe) => {
      const fill = (client: Client) => Promise.all(Array.from({ length: 130 }, (_, index) => client.put(`list/${index}`, "")));
      await Promise.all([fill(old), fill(fresh)]);
      const items = db.list({ prefix: "list/" })[Symbol.asyncIterator]();
      await items.next();
      await wipe();
      await assert.rejects(new Reader({ [Symbol.asyncIterator]: () => items }).ended, { code: "compacted" });
    });

    await scene("a transaction does not mix the keys of both stores", async (db, wipe) => {
      await Promise.all(["tx/a", "tx/b"].flatMap((key) => [old.put(key, "old"), fresh.put(key, "new")]));
      let wiped: Promise<void> | undefined;
      const values = await db.transact(async (tx) => {
        const first = await tx.get("tx/a");
        wiped ??= wipe();
        await wiped;
        return [first, await tx.get("tx/b")];
      });
      assert.deepEqual(values, ["new", "new"]);
    });

    await scene("edit does not overwrite another value that has the same revision", async (_, wipe, relay) => {
      const revision = await old.put("edited", "old");
      while ((await fresh.put("edited", "new")) < revision) {}
      const env = { VISUAL: "echo editing; read line; echo mine >", TMPDIR: lost.cluster.folder };
      using edit = new Running(spawnProgram(SYNOD, ["edit", "edited", `--endpoints=${relay.endpoint}`], { env }));
      await edit.prints(/editing/);
      await wipe();
      edit.child.stdin.end("\n");
      assert.deepEqual([await edit.status(), await fresh.get("edited")], [1, "new"]);
      await edit.prints(/has changed one of these keys/);
    });

    await scene("a lock is lost, and a waiter does not wait for its old holder", async (db, wipe) => {
      const held = await db.lock("lock", LONG);
      const next = db.lock("lock", LONG);
      await eventually("the waiter", async () => (await db.count({ prefix: "lock/" })) === 2);
      await wipe();
      await eventually("the loss", () => held.signal.aborted);
      await next;
      assert.equal(await fresh.count({ prefix: "lock/" }), 1);
    });

    await scene("an announcement comes back, and leaders names the new leader", async (db, wipe) => {
      await using _here = await db.announce("here", "yes", LONG);
      await old.elect("chief", "old", LONG)[Symbol.asyncIterator]().next();
      await fresh.elect("chief", "new", LONG)[Symbol.asyncIterator]().next();
      const leaders = new Reader(db.leaders("chief"));
      await leaders.sees("the old leader", (name) => name === "old");
      await wipe();
      await leaders.sees("the new leader", (name) => name === "new");
      await eventually("the announcement", async () => (await fresh.get("here")) === "yes");
    });

    await scene("an idle worker finds the jobs of the new store", async (db, wipe) => {
      await fresh.queue("jobs").add("new");
      await old.queue("jobs").add("old");
      const done: string[] = [];
      void db.queue("jobs").work(({ value }) => void done.push(value), LONG);
      await eventually("the old job", async () => done.length === 1 && (await old.queue("jobs").count()).running === 0);
      await wipe();
      await eventually("the new job", () => done.includes("new"));
    });

    for (const side of ["source", "destination"]) {
      await scene(`make-mirror stops if that is its ${side}`, async (_, wipe, relay) => {
        const [source, destination] = side === "source" ? [relay.endpoint, lost.endpoint(0)] : [lost.endpoint(0), relay.endpoint];
        await old.put(`${side}/a`, "1");
        const words = ["make-mirror", destination, `--endpoints=${source}`, `--prefix=${side}/`, `--dest-prefix=copy/${side}/`];
        using mirror = new Running(spawnProgram(SYNOD, words, {}));
        await eventually("the first copy", async () => (await old.get(`copy/${side}/a`)) === "1");
        await wipe();
        await (side === "source" ? fresh : old).put(`${side}/b`, "2");
        await mirror.prints(new RegExp(`the ${side} is another cluster now`));
      });
    }

    await scene("make-mirror does not advise a later revision of another history", async (_, wipe, relay) => {
      const from = `--rev=${await old.put("from/a", "1")}`;
      const words = ["make-mirror", lost.endpoint(0), `--endpoints=${relay.endpoint}`, "--prefix=from/", "--dest-prefix=to/", from];
      using mirror = new Running(spawnProgram(SYNOD, words, {}));
      await eventually("the copy", async () => (await old.get("to/a")) === "1");
      await wipe();
      await mirror.prints(/another cluster now.*\ntry: deleting the copied keys/);
    });
  }),
);

test("watches go on at a store that has the same history, and make-mirror says how to", (t) =>
  withServers("Synod", {}, async (source) => {
    const relay = await source.relay();
    await using db = patient(relay.endpoint);
    const [busy, quiet] = [new Reader(db.watch({ prefix: "busy/" })), new Reader(db.watch("quiet"))];
    await db.put("busy/a", "1");
    await db.put("busy/b", "2");
    await db.delete("busy/b");
    await using held = await db.lock("lock", LONG);
    await busy.sees("the deletion", ({ type }) => type === "delete");
    await using copy = patient(source.endpoints);
    const words = ["make-mirror", source.endpoint(0), `--endpoints=${relay.endpoint}`, "--prefix=busy/", "--dest-prefix=copy/"];
    using mirror = new Running(spawnProgram(SYNOD, words, {}));
    await eventually("the first copy", async () => (await copy.get("copy/a")) === "1");
    const file = join(source.cluster.folder, "saved.db");
    await runTool([SYNOD, "snapshot", "save", file, `--endpoints=${source.endpoint(0)}`]);
    const { servers: target, command } = await restoring("Synod", file, "etcd");
    t.after(() => target.close());
    await runTool([...command, "--bump-revision=0"]);
    target.restart(0);
    await target.leader();
    await using moved = patient(target.endpoints);
    await moved.put("busy/a", "3");
    await moved.put("quiet", "4");
    relay.address = target.endpoint(0);
    relay.reset();
    await quiet.sees("its first change", ({ value }) => value === "4");
    await busy.sees("the next change", ({ value }) => value === "3");
    assert.deepEqual([busy.items.map(({ value }) => value), held.signal.aborted], [["1", "2", undefined, "3"], false]);
    const [, revision] = await mirror.prints(/go on with --rev (\d+)/);
    using _resumed = new Running(spawnProgram(SYNOD, [...words, `--rev=${revision}`], {}));
    await eventually("the change after the move", async () => (await copy.get("copy/a")) === "3");
  }));
