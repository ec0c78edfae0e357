/** Limits, cursors and expiry in listings and transactions, and the errors of size, on Synod and on etcd. */
import { deepEqual, equal, notEqual, ok, rejects } from "node:assert/strict";
import { z } from "zod";
import { json, type Store, type Transaction } from "../../../../src/client/index.ts";
import { eventually } from "../faults/cast.ts";
import { atOnce, testCases } from "./cases.ts";

const ALL = { prefix: "" };
const fill = (db: Store<string>, keys: string) => Promise.all([...keys].map((key) => db.put(key, key)));

/** Whether a transaction that reads by `read` runs again after `meanwhile`. */
async function conflicts(db: Store<string>, read: (tx: Transaction<string>) => Promise<unknown>, meanwhile: () => Promise<unknown>) {
  let runs = 0;
  await db.transact(async (tx) => {
    await read(tx);
    await (runs++ === 0 ? meanwhile() : undefined);
    tx.in(db.namespace("~")).delete("nothing");
  });
  return runs > 1;
}

testCases("limits, cursors and expiry", {
  async "a transaction takes the first of 1,000 keys, and says why it cannot read them all"(db) {
    await atOnce(1000, (at) => db.put(`${1000 + at}`, ""));
    const takeFirst = (options = {}) =>
      db.transact(async (tx) => {
        const [first = ""] = (await tx.getAll(ALL, options)).keys();
        tx.delete(first);
        return first;
      });
    const message = /1001 conditions.*128 of each by default \(--max-txn-ops\).*keys read: 1000, ranges read: 1, keys written: 1.*limit/;
    await rejects(takeFirst(), { code: "too-large", outcome: "not-applied", message });
    deepEqual((await atOnce(5, () => takeFirst({ limit: 1 }))).sort(), ["1000", "1001", "1002", "1003", "1004"]);
    equal(await takeFirst({ limit: 1, reverse: true }), "1999");
  },

  async "a limited read is guarded as far as it has seen"(db) {
    const cases = [
      [{ limit: 2 }, "put", "a", true],
      [{ limit: 2 }, "put", "c", true],
      [{ limit: 2 }, "put", "d", true],
      [{ limit: 2 }, "delete", "d", true],
      [{ limit: 2 }, "put", "d\0", false],
      [{ limit: 2 }, "delete", "f", false],
      [{ limit: 4 }, "put", "z", true],
      [{ limit: 0 }, "put", "a", false],
      [{ limit: 1, reverse: true }, "put", "z", true],
      [{ limit: 1, reverse: true }, "delete", "f", true],
      [{ limit: 1, reverse: true }, "put", "e", false],
      [{ limit: 1, after: "b" }, "put", "b", false],
      [{ limit: 1, after: "b" }, "put", "c", true],
    ] as const;
    for (const [options, action, key, expected] of cases) {
      await db.deleteRange(ALL);
      await fill(db, "bdf");
      const meanwhile = () => (action === "put" ? db.put(key, "new") : db.delete(key));
      equal(await conflicts(db, (tx) => tx.getAll(ALL, options), meanwhile), expected, JSON.stringify([options, action, key]));
    }
  },

  async "a limited read sees the transaction's own writes"(db) {
    await fill(db, "bdfh");
    await db.transact(async (tx) => {
      tx.delete("b");
      tx.delete("d");
      tx.put("a", "own");
      tx.put("z", "own");
      deepEqual([...(await tx.getAll(ALL, { limit: 3 })).keys()], ["a", "f", "h"]);
      deepEqual([...(await tx.getAll(ALL, { limit: 2, reverse: true })).keys()], ["z", "h"]);
    });
  },

  async "a listing goes on after any key, in either direction, and stays in its range"(db) {
    await fill(db, "abcde");
    const range = { from: "b", to: "e" };
    for (const reverse of [false, true]) {
      for (const after of ["", "a", "b", "bb", "d", "e", "z"]) {
        const wanted = (reverse ? ["d", "c", "b"] : ["b", "c", "d"]).filter((key) => (reverse ? key < after : key > after)).slice(0, 2);
        const options = { after, reverse, limit: 2 };
        const { results } = await db.txn((step) => ({ if: [], do: [step.getAll(range, options)] }));
        const found = [
          await db.keys(range, options).toArray(),
          (await db.list(range, options).toArray()).map(({ key }) => key),
          [...(await db.getAll(range, options)).keys()],
          [...(await db.transact((tx) => tx.getAll(range, options))).keys()],
          results[0]?.map(({ key }) => key),
        ];
        deepEqual(found, Array(5).fill(wanted), JSON.stringify(options));
      }
    }
  },

  async "puts of a transaction expire, each after its own time"(db) {
    await db.transact((tx) => {
      tx.put("short", "", { ttlSeconds: 1 });
      tx.put("long", "", { ttlSeconds: 100 });
      tx.put("permanent", "");
    });
    await db.txn((step) => ({ if: [step.absent("long")], do: [], else: [step.put("planned", "", { ttlSeconds: 1 })] }));
    const [long, permanent, planned, short] = await db.list().toArray();
    ok(long?.lease && short?.lease && planned?.lease && permanent?.lease === undefined);
    notEqual(long.lease, short.lease);
    await eventually("two keys to expire", async () => (await db.count()) === 2);
    deepEqual(await db.keys().toArray(), ["long", "permanent"]);
  },

  async "a transaction gets a new lease if the shared one was revoked"(db, { servers }) {
    const write = () => db.transact((tx) => tx.put("k", "", { ttlSeconds: 200 }));
    await write();
    await servers.ask(0, "lease/revoke", { ID: `${BigInt(`0x${(await db.entry("k"))?.lease}`)}` });
    await write();
    ok((await db.entry("k"))?.lease);
  },

  async "a put keeps what its schema strips, whichever view has read the key"(db) {
    const view = () => db.as(json(z.object({ n: z.number() })));
    await db.put("k", '{"n":1,"new":2}');
    await db.transact(async (tx) => tx.in(view()).put("k", { n: ((await tx.in(view()).get("k"))?.n ?? 0) + 1 }));
    equal(await db.get("k"), '{"n":2,"new":2}');
  },

  async "an error of size names the limit and what counted"(db) {
    const puts = db.txn((step) => ({ if: [], do: Array.from({ length: 129 }, (_, at) => step.put(`${at}`, "")) }));
    await rejects(puts, { code: "too-large", message: /0 conditions and 129 operations; servers allow 128/ });
    for (const size of [1_600_000, 5_000_000]) {
      const message = new RegExp(`${size / 100}\\d\\d.*(1\\.5 MiB|at most \\d+)`);
      await rejects(db.put("k", "x".repeat(size)), { code: "too-large", outcome: "not-applied", message });
    }
  },
});
