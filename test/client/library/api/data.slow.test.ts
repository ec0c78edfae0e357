/** Keys, ranges and transactions of the npm client, on Synod and on etcd. */
import { deepEqual, equal, fail, notEqual, ok, rejects, throws } from "node:assert/strict";
import { getEventListeners } from "node:events";
import { bytes, connect, DELETE, json } from "../../../../src/client/index.ts";
import { PATIENCE_MS, until } from "../../../support/wait.ts";
import { atOnce, take, testCases } from "./cases.ts";

testCases("keys, ranges and transactions", {
  async "put, get, entry, delete"(db, { client }) {
    const first = await db.put("schlüssel", "");
    const second = await db.put("schlüssel", "\ufeff値");
    const keyBytes = new TextEncoder().encode("0/schlüssel");
    deepEqual(await db.entry("schlüssel"), {
      key: "schlüssel",
      value: "\ufeff値",
      revision: second,
      createRevision: first,
      version: 2,
      keyBytes,
    });
    deepEqual([await db.get("schlüssel", { at: first }), await client.get(keyBytes, { stale: true })], ["", "\ufeff値"]);
    equal(await client.revision(), second);
    deepEqual([await db.delete("schlüssel"), await db.delete("schlüssel"), await db.get("schlüssel")], [true, false, undefined]);
  },

  async "bytes are copied at the call, and are not taken for text"(db) {
    const value = Uint8Array.of(0xff, 0);
    const put = db.as(bytes).put("k", value, { ttlSeconds: 100 });
    value.fill(1);
    await put;
    deepEqual(await db.as(bytes).get("k"), Uint8Array.of(0xff, 0));
    await rejects(db.get("k"), { code: "bad-value", message: /'1\/k' cannot be read: .*db.as\(bytes\)/ });
  },

  async "create and replace write only if nobody was faster"(db) {
    ok(await db.create("k", "1"));
    equal(await db.create("k", "2"), undefined);
    const entry = (await db.entry("k")) ?? fail();
    ok(await db.replace(entry, "3"));
    deepEqual([await db.replace(entry, "4"), await db.get("k")], [undefined, "3"]);
  },

  async "updates of two clients lose no count, and keep the key's lease"(_, { client, servers }) {
    await using other = connect(servers.endpoints, { timeoutMs: 60_000 });
    await client.put("hits", "0", { ttlSeconds: 100 });
    const { lease } = (await client.entry("hits")) ?? fail();
    const counts = await atOnce(40, (at) =>
      (at % 2 ? client : other).as(json<number>()).update("hits", (n = 0) => n + 1, { ttlSeconds: 5 }),
    );
    deepEqual([new Set(counts).size, await client.get("hits"), (await client.entry("hits"))?.lease], [40, "40", lease]);
    deepEqual([await client.update("hits", () => DELETE), await client.get("hits")], [undefined, undefined]);
  },

  async "an update function that returns nothing changes nothing"(db) {
    await db.put("k", "1");
    for (const key of ["k", "absent"]) {
      await rejects(
        db.update(key, () => undefined as never),
        { code: "invalid-argument", message: /is undefined; expected the new value, or .*DELETE/ },
      );
    }
    deepEqual(await db.getAll(), new Map([["k", "1"]]));
  },

  async "40 clients that update one key all finish on a slow line"(_, { client, servers }) {
    const relay = await servers.relay();
    relay.delayMs = 10;
    await atOnce(40, async () => {
      await using one = connect(relay.endpoint, { timeoutMs: PATIENCE_MS, dialTimeoutMs: PATIENCE_MS });
      await one.as(json<number>()).update("crowd", (n = 0) => n + 1);
    });
    equal(await client.get("crowd"), "40");
  },

  async "the key of a lock is no value of a view with JSON"(db, { events }) {
    const numbers = db.as(json<number>());
    const changes = take(numbers.watch(), 1);
    await using early = await numbers.live();
    await (await numbers.lock("a")).release();
    await using _ = await numbers.lock("b");
    await numbers.put("n", 1);
    await using late = await numbers.live();
    await early.catchUp();
    const inside = await numbers.transact((tx) => tx.getAll({ prefix: "" }));
    for (const map of [early, late, inside, await numbers.getAll(), await numbers.getAll(undefined, { limit: 1 })]) {
      deepEqual([...map], [["n", 1]]);
    }
    equal((await changes)[0]?.key, "n");
    deepEqual(
      events.filter(({ kind }) => kind === "background-error"),
      [],
    );
  },

  async "keys with ttlSeconds share a lease, get a new one if it is revoked, and go away"(db, { servers }) {
    await atOnce(5, (at) => db.put(`k${at}`, "", { ttlSeconds: 1000 }));
    const leases = new Set((await db.list().toArray()).map(({ lease }) => lease));
    equal(leases.size, 1);
    const ID = String(BigInt(`0x${[...leases][0]}`));
    equal((await servers.ask<{ grantedTTL: string }>(0, "lease/timetolive", { ID })).grantedTTL, "1100");
    await servers.ask(0, "lease/revoke", { ID });
    await db.put("long", "", { ttlSeconds: 1000 });
    await db.put("short", "", { ttlSeconds: 1 });
    await until("the key to go", async () => ((await db.keys().toArray()).join() === "long" ? true : null));
  },

  async "ranges stay in their namespace, and an empty one deletes nothing"(db, { client }) {
    await Promise.all(["in/a", "in/b", "in/c", "in0", "in."].map((key) => db.put(key, key)));
    const inside = db.namespace("in/");
    deepEqual(await inside.keys({ from: "b" }).toArray(), ["b", "c"]);
    deepEqual(await inside.getAll({ from: "", to: "b" }), new Map([["a", "in/a"]]));
    deepEqual(await inside.keys(undefined, { limit: 0 }).toArray(), []);
    await client.put("!", "");
    deepEqual(await Promise.all(["", "\0", "!"].map((to) => client.deleteRange({ from: "!", to }))), [0, 0, 0]);
    deepEqual([await inside.deleteRange({ prefix: "" }), await db.count()], [3, 2]);
  },

  async "a burst shares one signal, and its pages show one revision in both directions"(db, { events }) {
    const { signal } = new AbortController();
    const keys = Array.from({ length: 1500 }, (_, at) => String(at).padStart(4, "0"));
    const puts = Promise.all(keys.map((key) => db.put(key, "x".repeat(1000), { signal })));
    equal(getEventListeners(signal, "abort").length, 1);
    await puts;
    equal(getEventListeners(signal, "abort").length, 0);
    deepEqual(await db.keys(undefined, { reverse: true, limit: 200 }).toArray(), keys.toReversed().slice(0, 200));
    const seen: string[] = [];
    for await (const { key } of db.list()) {
      await (seen.push(key) === 1 && db.deleteRange({ prefix: "" }));
    }
    deepEqual(seen, keys);
    equal(events.filter((event) => event.kind === "request" && event.method === "Range").length, 2 + 3);
  },

  async "history ends at the creation or the compaction"(db, { compact }) {
    const valuesOf = async (options = {}) => (await db.history("k", options).toArray()).map(({ value }) => value).join("");
    const at = await db.put("k", "0");
    await db.delete("k");
    for (const value of "123") {
      await db.put("k", value);
    }
    deepEqual(await Promise.all([{}, { limit: 2 }, { reverse: true, limit: 2 }, { at }].map(valuesOf)), ["321", "32", "12", "0"]);
    await compact();
    await db.put("k", "4");
    equal(await valuesOf(), "43");
    await rejects(db.get("k", { at }), { code: "compacted" });
  },

  async "txn runs one branch, across views"(db) {
    const numbers = db.namespace("n/").as(json<number>());
    const run = () =>
      db.txn((step) => ({
        if: [step.absent("k")],
        do: [step.put("k", "v"), step.in(numbers).put("one", 1), step.in(numbers).get("one")],
        else: [step.getAll({ prefix: "" }), step.delete({ prefix: "n/" })],
      }));
    const [first, second] = [await run(), await run()];
    ok(first.succeeded && !second.succeeded);
    deepEqual([first.results[2]?.value, second.results[0].map(({ key }) => key), second.results[1]], [1, ["k", "n/one"], 1]);
    const entry = (await db.entry("k")) ?? fail();
    const holding = () =>
      atOnce(3, async (at) => {
        const done = await db.txn((step) => ({
          if: [step.exists("k"), step.has("k", "v"), step.unchanged(entry)].slice(at, at + 1),
          do: [],
        }));
        return done.succeeded;
      });
    deepEqual(await holding(), [true, true, true]);
    await db.delete("k");
    deepEqual(await holding(), [false, false, false]);
  },

  async "a txn that wrote does not say not-applied if its result cannot be read"(db) {
    await db.put("broken", "{");
    const done = db.as(json()).txn((step) => ({ if: [], do: [step.put("k", 1), step.get("broken")] }));
    await rejects(done, { code: "bad-value", outcome: "unknown" });
  },

  async "twelve transactions each take the next free number"(db) {
    await atOnce(12, () => db.transact(async (tx) => tx.put(`${(await tx.getAll({ prefix: "" })).size}`, "")));
    equal(await db.count(), 12);
  },

  async "a transaction reads one revision, and runs again after a deletion, a write or a compaction"(db, { compact }) {
    await db.put("r/a", "");
    const disturbances = [() => db.delete("r/a"), () => db.put("k", "new"), compact];
    const seen: unknown[] = [];
    await db.transact(async (tx) => {
      const { size } = await tx.getAll({ prefix: "r/" });
      await disturbances.shift()?.();
      seen.push(`${size} ${await tx.get("k")}`);
      tx.put("out", "");
    });
    deepEqual(seen, ["1 undefined", "0 undefined", "0 new"]);
  },

  async "a transaction sees its own writes, and applies none if it throws"(db) {
    await db.put("b", "old");
    const done = db.transact(async (tx) => {
      tx.in(db.as(json())).put("c", [1]);
      tx.put("a", "");
      tx.delete("b");
      throw JSON.stringify([await tx.get("a"), await tx.get("b"), ...(await tx.getAll({ prefix: "" }))]);
    });
    equal(await done.catch(String), '["",null,["a",""],["c","[1]"]]');
    deepEqual(await db.keys().toArray(), ["b"]);
    const over = await db.transact((tx) => tx);
    throws(() => over.put("late", ""), /the transaction is over/);
  },

  async "limits have their codes"(db) {
    const refused = { code: "too-large", outcome: "not-applied" };
    await rejects(db.put("k", "x".repeat(1_700_000)), refused);
    await rejects(db.put("k", "x".repeat(3_000_000)), refused);
    await rejects(
      db.transact((tx) => atOnce(129, async (at) => tx.put(`${at}`, ""))),
      refused,
    );
    await rejects(db.put("k", "", { lease: "ffffffffffffffff" }), { code: "lost", outcome: "not-applied" });
  },

  async "status tells of each endpoint, and discover adds the members"(_, { servers }) {
    const relay = await servers.relay();
    await using client = connect(`127.0.0.1:1,http://${relay.endpoint}`, { discover: true });
    const revision = await client.revision();
    const [down, , found] = await until("a third server", () => client.status().then((all) => (all.length === 3 ? all : null)));
    ok(down?.isUp === false && found?.isUp === true);
    deepEqual([down.error.code, found.endpoint, found.isLeader, found.revision], ["connection", servers.endpoint(0), true, revision]);
    notEqual(found.sizeBytes, 0);
    relay.close();
    equal(await client.revision(), revision);
  },
});
