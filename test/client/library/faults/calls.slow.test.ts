/** Calls whose answer never comes: a write is not applied twice, its error tells the truth, and an abort ends every kind of wait. */
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import type { Client, RequestOptions } from "../../../../src/client/index.ts";
import { testOnBoth } from "../../../support/stores.ts";
import { useDefaultTimeouts } from "../../../support/timeouts.ts";
import { pause, until, within } from "../../../support/wait.ts";
import { eventually, patient, queued, Reader, scenesOf } from "./cast.ts";

useDefaultTimeouts();

type Call = (db: Client, key: string, options?: RequestOptions) => Promise<unknown>;

const WRITES: Readonly<Record<string, Call>> = {
  put: (db, key, options) => db.put(key, "ours", options),
  create: (db, key, options) => db.create(key, "ours", options),
  txn: (db, key, options) => db.txn((step) => ({ if: [], do: [step.put(key, "ours")] }), options),
  transact: (db, key, options) => db.transact((tx) => tx.put(key, "ours") ?? true, options),
};
const WAITS: Readonly<Record<string, Call>> = {
  lock: (db, key, options) => db.lock(key, options),
  "lock with work": (db, key, options) => db.lock(key, async () => {}, options),
  elect: (db, key, options) => new Reader(db.elect(key, "", options)).ended,
  leaders: (db, key, options) => new Reader(db.leaders(key, options)).ended,
  watch: (db, key, options) => new Reader(db.watch(key, options)).ended,
};
const CALLS: Readonly<Record<string, Call>> = {
  ...WRITES,
  ...WAITS,
  "put with a time": (db, key, options) => db.put(key, "", { ...options, ttlSeconds: 60 }),
  replace: (db, key, options) => db.replace({ keyBytes: Buffer.from(key), revision: 1 }, "", options),
  update: (db, key, options) => db.update(key, () => "", options),
  "update in its queue": (db, key, options) => db.update(key, () => "", options),
  announce: (db, key, options) => db.announce(key, "", options),
  history: (db, key, options) => db.history(key, options).toArray(),
  ...each(["get", "entry", "delete", "tryLock", "leader"], (name) => (db, key, options) => db[name](key, options)),
  ...each(["getAll", "count", "deleteRange", "live"], (name) => (db, prefix, options) => db[name]({ prefix }, options)),
  ...each(["list", "keys"], (name) => (db, prefix, options) => db[name]({ prefix }, options).toArray()),
  ...each(["status", "revision", "lease"], (name) => (db, _, options) => db[name](options)),
};

function each<const Name extends string>(names: readonly Name[], callOf: (name: Name) => Call): Record<string, Call> {
  return Object.fromEntries(names.map((name) => [name, callOf(name)]));
}

/** Starts all `calls`, and aborts them once `ready` resolves, or beforehand without it. */
async function assertAborts(db: Client, calls: typeof CALLS, ready?: () => Promise<void>): Promise<void> {
  const controller = new AbortController();
  const reason = Symbol("the user's reason");
  const signal = ready === undefined ? AbortSignal.abort(reason) : controller.signal;
  const rejections = Object.entries(calls).map(([name, call]) =>
    assert.rejects(within(name, call(db, "aborted", { signal, timeoutMs: 3_600_000 })), (error) => error === reason, name),
  );
  await Promise.all([...rejections, ready?.().then(() => controller.abort(reason))]);
  assert.deepEqual(getEventListeners(signal, "abort"), []);
}

testOnBoth("calls without an answer", {}, async (servers, t) => {
  const scene = scenesOf(servers, t);
  const isSynod = servers.kind === "Synod";

  for (const [name, write] of Object.entries(WRITES)) {
    await scene(`${name} loses its answer: ${isSynod ? "it is answered again" : "its outcome is unknown"}`, async ({ relay, other }) => {
      await using db = patient([relay.endpoint, servers.endpoint(0)]);
      await db.put("connected", "");
      relay.lose("answers");
      const written = write(db, name);
      await eventually("the write to be applied", () => other.delete(name));
      relay.reset();
      await (isSynod ? written.then(assert.ok) : assert.rejects(written, { code: "connection", outcome: "unknown" }));
      assert.equal(await db.get(name), undefined, "the write was applied a second time");
    });
  }

  for (const ending of ["lock is released", "client is closed"]) {
    await scene(`a write under a lock's signal does not claim to be unapplied when the ${ending}`, async ({ db, relay, other }) => {
      const lock = await db.lock(ending);
      await db.put("connected", "");
      relay.lose("answers");
      const written = db.put(ending, "ours", { signal: lock.signal });
      await eventually("the write to be applied", () => other.delete(ending));
      void (ending === "lock is released" ? lock.release() : db.close());
      await assert.rejects(written, { outcome: "unknown" });
    });
  }

  await scene("requests leave a connection that died silently", async ({ db, relay }) => {
    await db.revision();
    relay.strand();
    await until("an answer", () => db.revision({ timeoutMs: 500 }));
  });

  await scene("a signal that has aborted already: every call rejects with its reason, and none dials", async ({ db, relay }) => {
    await assertAborts(db, CALLS);
    assert.equal(relay.accepted, 0);
  });

  for (const state of ["dials", "waits for answers"]) {
    await scene(`an abort while the client ${state}: every call rejects with the reason`, async ({ db, relay }) => {
      await (state === "dials" || db.put("connected", ""));
      relay.lose("everything");
      await assertAborts(db, CALLS, () => pause(50));
    });
  }

  await scene("an abort while others hold the lock: the waiters reject with the reason, and leave the queue", async ({ db, other }) => {
    await other.lock("aborted");
    await assertAborts(db, WAITS, () => queued(other, "aborted", 4));
    await queued(other, "aborted", 1);
  });

  await scene("an abort in the middle of a page ends the loop at once", async ({ db }) => {
    await Promise.all(["page/a", "page/b"].map((key) => db.put(key, "")));
    const controller = new AbortController();
    const keys = db.keys({ prefix: "page/" }, controller)[Symbol.asyncIterator]();
    await keys.next();
    controller.abort(new Error("enough"));
    await assert.rejects(keys.next(), /enough/);
  });

  await scene("close ends every call and loop of a client that is cut off", async ({ db, relay }) => {
    await db.lock("closed");
    relay.lose("everything");
    const endings = Object.entries(CALLS).map(([name, call]) =>
      call(db, "closed").then(
        () => assert.ok(["elect", "leaders", "watch", "status"].includes(name), `${name} resolved`),
        (error) => assert.equal(error.code, "cancelled", `${name}: ${error}`),
      ),
    );
    await Promise.all([...endings, pause(50).then(() => db.close())]);
    await eventually("the connection to be closed", () => relay.connections === 0);
  });
});
