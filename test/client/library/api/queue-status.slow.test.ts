// Only in a full run.
/** `Queue.status` and `Store.queues`, on Synod and on etcd. */
import { deepEqual, equal } from "node:assert/strict";
import type { Store } from "../../../../src/client/index.ts";
import { eventually } from "../faults/cast.ts";
import { atOnce, testCases } from "./cases.ts";
import { EMPTY, gate, numbers, settles, worker } from "./workers.ts";

const UNUSED = { ...EMPTY, due: 0, workers: 0, oldestDueAt: undefined };
/** In 2023. */
const PAST_MS = 1_700_000_000_000;

const timeAt = (ms: number): string => `${PAST_MS + ms}000`;
const idAt = (ms: number): string => `${timeAt(ms)}-a`;

async function fill(db: Store<string>, hundreds: number, keyAt: (at: number) => string): Promise<void> {
  await atOnce(hundreds, (batch) => db.txn((step) => ({ if: [], do: numbers(100).map((at) => step.put(keyAt(100 * batch + at), "0")) })));
}

testCases("the status of queues", {
  async "status counts each state, and the workers"(db) {
    const [queue, { open, opened }] = [db.queue("q"), gate()];
    deepEqual(await queue.status(), UNUSED);
    await queue.add("fails");
    await queue.add("runs");
    await using _ = worker(queue, (job) => (job.value === "fails" ? job.fail("no") : opened));
    await eventually("the second job", async () => JSON.stringify(await queue.count()) === '{"waiting":0,"running":1,"failed":1}');
    await queue.add("delayed", { delayMs: 3_600_000 });
    deepEqual(await queue.status(), { ...UNUSED, waiting: 1, running: 1, failed: 1, workers: 1 });
    const id = await queue.add("due");
    const status = await queue.status().finally(open);
    deepEqual(status, { waiting: 2, due: 1, running: 1, failed: 1, workers: 1, oldestDueAt: new Date(Number(id.slice(0, 13))) });
  },

  async "a delayed job is as old as its due time, which in 0.9.0 is not that of its id"(db) {
    const queue = db.queue("q");
    await db.put(`q/waiting/later/${timeAt(20)}/${idAt(0)}`, "0");
    await db.put(`q/waiting/now/${idAt(30)}`, "0");
    deepEqual(await queue.status(), { ...UNUSED, waiting: 2, due: 2, oldestDueAt: new Date(PAST_MS + 20) });
    await db.put(`q/waiting/now/${idAt(10)}`, "0");
    deepEqual((await queue.status()).oldestDueAt, new Date(PAST_MS + 10));
  },

  async "stray keys hide no job"(db) {
    const queue = db.queue("q");
    await Promise.all(["waiting", "waiting/now", "waiting/later", "running", "failed", "workers"].map((at) => db.put(`q/${at}/notes`, "")));
    deepEqual([await queue.status(), await db.queues()], [UNUSED, []]);
    await fill(db, 2, (at) => `q/waiting/now/0${at}`);
    equal((await queue.status()).oldestDueAt, undefined);
    await db.put(`q/waiting/now/${idAt(0)}`, "0");
    deepEqual((await queue.status()).oldestDueAt, new Date(PAST_MS));
  },

  async "queues are found by a job or a worker, whatever their names"(db) {
    const names = ["a", "a/b", "a/values", "line\nend", "slash/", "é"];
    await Promise.all(names.map((name) => db.queue(name).add("")));
    await db.put(Buffer.from(`\xff/values/${idAt(0)}`, "latin1"), "");
    await Promise.all([`values/${idAt(0)}`, "app/values/7", "app/workers/ada"].map((key) => db.put(key, "")));
    deepEqual([await db.queues(), await db.namespace("a/").queues()], [names, ["b", "values"]]);
    {
      await using _ = worker(db.queue("a"), () => {});
      await settles(db.queue("a"));
      deepEqual(await db.queues(), names);
    }
    deepEqual(await db.queues(), names.slice(1));
  },

  async "a backlog is skipped, and hides no other queue"(db) {
    for (const folder of ["failed", "values"]) {
      await fill(db, 100, (at) => `q/${folder}/${idAt(at)}`);
      await db.queue(`q/${folder}/z`).add("found only if the folder is read to its end");
    }
    await Promise.all(["q/x", "r"].map((name) => db.queue(name).add("")));
    deepEqual(await db.queues(), ["q", "q/x", "r"]);
  },

  async "a large folder that only has the name of a queue's is searched"(db) {
    await fill(db, 100, (at) => `app/values/${at}`);
    await Promise.all(["app/values/z", "b"].map((name) => db.queue(name).add("")));
    deepEqual(await db.queues(), ["app/values/z", "b"]);
    deepEqual(await db.namespace("app/").queues(), ["values/z"]);
  },
});
