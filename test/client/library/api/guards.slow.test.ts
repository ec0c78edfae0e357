/** The views of locks and terms, on Synod and on etcd: each way to write works while the lock is held, and is refused afterwards. */
import { deepEqual, equal, fail, notEqual, ok, rejects } from "node:assert/strict";
import { DELETE, json, type Store } from "../../../../src/client/index.ts";
import { eventually } from "../faults/cast.ts";
import { testCases } from "./cases.ts";

const LOST = { code: "lost", outcome: "not-applied" };

/** `free` is the same view without the guard. The key `k` exists. */
const WRITES: Record<string, (view: Store<string>, free: Store<string>) => Promise<unknown>> = {
  put: (view) => view.put("k", "new"),
  "put with a time": (view) => view.put("k", "new", { ttlSeconds: 100 }),
  create: (view) => view.create("new", ""),
  replace: async (view) => view.replace((await view.entry("k")) ?? fail(), "new"),
  update: (view) => view.update("k", () => "new"),
  "update that deletes": (view) => view.update("k", () => DELETE),
  delete: (view) => view.delete("k"),
  deleteRange: (view) => view.deleteRange({ prefix: "" }),
  "a view of it": (view) => view.namespace("n/").as(json<number>()).put("k", 1),
  transact: (view) => view.transact((tx) => tx.put("k", "new")),
  "transact into another view": (view, free) => view.transact((tx) => tx.in(free).put("k", "new")),
  "transact from another view": (view, free) => free.transact((tx) => tx.in(view).delete("k")),
  txn: (view) => view.txn((step) => ({ if: [], do: [step.put("k", "new")] })),
  "txn, else": (view) => view.txn((step) => ({ if: [step.absent("k")], do: [], else: [step.put("k", "new")] })),
  "txn from another view": (view, free) => free.txn((step) => ({ if: [], do: [step.in(view).delete("k")] })),
  add: (view) => view.queue("q").add(""),
  "tx.add": (view, free) => free.transact((tx) => tx.add(view.queue("q"), "")),
  announce: (view) => view.announce("a", ""),
  tryLock: (view) => view.tryLock("inner"),
  lock: (view) => view.lock("other"),
  elect: (view) => view.elect("election", "")[Symbol.asyncIterator]().next(),
};

testCases("guarded views", {
  async "every write is applied while the lock is held, and none after its key was deleted"(db, { client }) {
    for (const [name, write] of Object.entries(WRITES)) {
      for (const isHeld of [true, false]) {
        const data = db.namespace(`${name}, ${isHeld}/`);
        await data.put("k", "old");
        await using lock = await db.lock("lock");
        await (isHeld ? undefined : client.delete(lock.keyBytes));
        const before = await client.revision();
        const written = write(lock.guard(data), data);
        await (isHeld ? written : rejects(written, LOST, name));
        equal((await client.revision()) > before, isHeld, name);
      }
    }
  },

  async "a guarded call has the result that it would have had"(db) {
    await using lock = await db.lock("lock");
    const view = lock.guard(db.namespace("data/"));
    equal(await view.put("k", "1"), (await view.entry("k"))?.revision);
    deepEqual([await view.create("k", "2"), await view.delete("absent")], [undefined, false]);
    const read = await view.txn((step) => ({ if: [step.absent("k")], do: [step.put("k", "3")], else: [step.get("k")] }));
    deepEqual([read.succeeded, read.results[0]?.value], [false, "1"]);
    const done = await view.txn((step) => ({ if: [step.absent("k")], do: [], else: [step.get("k"), step.delete("k")] }));
    deepEqual([done.succeeded, done.results[0]?.value, done.results[1]], [false, "1", 1]);
    await view.transact((tx) => Array.from({ length: 128 }, (_, at) => tx.in(lock.guard(view)).put(`${at}`, "")));
    equal(await view.deleteRange({ prefix: "" }), 128);
  },

  async "work that has lost its lock cannot overwrite the next holder, but can read and report"(db, { client }) {
    const work = db.lock("lock", async (lock) => {
      await client.delete(lock.keyBytes);
      await db.lock("lock", (next) => next.guard(db).put("k", "second"));
      await rejects(lock.guard(db).put("k", "first"), LOST);
      await db.put("report", `lost, and found ${await lock.guard(db).get("k")}`);
    });
    await rejects(work, { code: "lost" });
    equal(await db.get("report"), "lost, and found second");
  },

  async "the view of a term ends with it, and two guards both count"(db) {
    let earlier: Store<string> | undefined;
    for await (const term of db.elect("election", "")) {
      ok(await term.guard(db).put("k", ""));
      if (earlier !== undefined) {
        await rejects(earlier.put("k", ""), LOST);
        await rejects(term.guard(earlier).put("k", ""), LOST);
        break;
      }
      earlier = term.guard(db);
    }
  },

  async "an announcement is not put again, and no worker starts, once the lock is lost"(db, { events }) {
    const lock = await db.lock("lock");
    await lock.guard(db).announce("a", "");
    notEqual(await db.get("a"), undefined);
    await lock.release();
    await db.delete("a");
    await eventually("the report", () => events.some((event) => event.kind === "background-error" && event.error.code === "lost"));
    await rejects(
      lock
        .guard(db)
        .queue("q")
        .work(() => fail()),
      LOST,
    );
    equal(await db.count(), 0);
  },
});
