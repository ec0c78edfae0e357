// Only in a full run.
/** The work queue in a store that is full. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Client, ClientEvent, Job } from "../../../../src/client/index.ts";
import { type Status, testOnBoth, withServers } from "../../../support/stores.ts";
import { within } from "../../../support/wait.ts";
import { atOnce } from "../api/cases.ts";
import { numbers, reports, settles, worker } from "../api/workers.ts";
import { eventually, patient } from "./cast.ts";

const TINY = { settings: { quota_bytes: 128 * 1024 } };
const SMALL = { settings: { quota_bytes: 2 ** 21 }, etcdFlags: [`--quota-backend-bytes=${2 ** 21}`] };

/** Whether the store had room for the write. */
function fits(write: Promise<unknown>): Promise<boolean> {
  return write.then(
    () => true,
    (error) => (error.code === "no-space" ? false : Promise.reject(error)),
  );
}

/** Leaves no room for any further key. */
async function fillUp(db: Client): Promise<void> {
  for (let size = 50_000, key = 0; size >= 1; key++) {
    size = (await fits(db.put(`filler/${key}`, "x".repeat(size)))) ? size : Math.floor(size / 10);
  }
}

test("a worker that starts in a full store drains it, though producers take all room that it frees", () =>
  withServers("Synod", TINY, async (servers) => {
    await using db = patient(servers.endpoints, { observe() {} });
    const queue = db.queue("q");
    let [added, completed] = [0, 0];
    const produce = async () => {
      const isAdded = await fits(queue.add("x".repeat(20 + ((added * 37) % 300))));
      added += isAdded ? 1 : 0;
      return isAdded;
    };
    while (await produce()) {}
    await fillUp(db);
    const backlog = added;
    const handler = (job: Job<string>) => ok(job.tries > 1 && ++completed);
    await using _ = worker(queue, handler, { concurrency: 5, retryMs: 0, limit: 4 });
    while (completed < 2 * backlog) {
      await produce();
    }
    await settles(queue);
    equal(completed, added);
  }));

test("in a full store, jobs fail even without room for their errors, and can be retried and discarded", () =>
  withServers("Synod", { settings: { quota_bytes: 2 ** 19 } }, async (servers) => {
    const events: ClientEvent[] = [];
    await using db = patient(servers.endpoints, { observe: (event) => events.push(event) });
    const queue = db.queue("q");
    await atOnce(1500, (at) => queue.add(`${at}`));
    await fillUp(db);
    const error = new Error("ü long story ".repeat(100));
    for (const tend of [() => queue.retryAll(), () => queue.discardAll("failed")]) {
      {
        await using _ = worker(queue, () => Promise.reject(error), { concurrency: 30, tries: 1 });
        await settles(queue, 1500);
      }
      const errors = new Set((await queue.failed().toArray()).map((job) => job.error));
      ok(errors.has("(store full)") && errors.isSubsetOf(new Set([error.message.slice(0, 1000), "(store full)"])));
      equal(await tend(), 1500);
    }
    ok(reports(events, "job-failed").every((message) => message.endsWith(error.message)));
    deepEqual([reports(events, "no-space"), await db.count({ prefix: "q/" })], [[], 0]);
  }));

test("a full store drains although some jobs leave large results", () =>
  withServers("Synod", TINY, async (servers) => {
    await using db = patient(servers.endpoints, { observe() {} });
    const queue = db.queue("q");
    let added = 0;
    const produce = () => fits(queue.add(`${added}`.padEnd(100)).then(() => added++));
    while (await produce()) {}
    const handler = (job: Job<string>) => job.complete((tx) => Number(job.value) % 10 === 0 && tx.put(job.id, "x".repeat(1000)));
    await using _ = worker(queue, handler, { concurrency: 5 });
    for (const _attempt of numbers(200)) {
      await produce();
    }
    await settles(queue);
  }));

test("a job whose own write finds no room keeps its tries, and runs when there is room", () =>
  withServers("Synod", TINY, async (servers) => {
    const events: ClientEvent[] = [];
    await using db = patient(servers.endpoints, { observe: (event) => events.push(event) });
    const queue = db.queue("q");
    await atOnce(5, () => queue.add(""));
    await fillUp(db);
    await using _ = worker(queue, (job) => job.guard(db).put(`begun/${job.id}`, ""), { tries: 1, retryMs: 0 });
    await eventually("each job to be refused twice", () => reports(events, "job-failed").length >= 10);
    await db.deleteRange({ prefix: "filler/" });
    await settles(queue);
    ok(reports(events, "job-failed").length <= 20, "the jobs are put off");
  }));

testOnBoth("a worker outlasts a store that other data has filled", SMALL, async (servers) => {
  let refusals = 0;
  const observe = (event: ClientEvent) => (refusals += event.kind === "request" && event.error?.code === "no-space" ? 1 : 0);
  await using db = patient(servers.endpoints);
  await using other = patient(servers.endpoints, { observe });
  await atOnce(3, () => db.queue("q").add(""));
  await fillUp(db);
  await using _ = worker(other.queue("q"), () => {});
  await eventually("refusals", () => servers.kind === "Synod" || refusals > 2);
  await db.deleteRange({ prefix: "filler/" });
  await servers.ask(0, "kv/compaction", { revision: await db.revision(), physical: true });
  await servers.ask(0, "maintenance/defragment");
  const { alarms = [] } = await servers.ask<{ alarms?: object[] }>(0, "maintenance/alarm", { action: "GET" });
  await Promise.all(alarms.map((alarm) => servers.ask(0, "maintenance/alarm", { ...alarm, action: "DEACTIVATE" })));
  await settles(db.queue("q"));
});

test("a worker that waits for room can be stopped", () =>
  withServers("Synod", {}, async (servers) => {
    let refusals = 0;
    const observe = (event: ClientEvent) => (refusals += event.kind === "request" && event.error?.code === "no-space" ? 1 : 0);
    await using db = patient(servers.endpoints, { observe });
    await db.queue("q").add("");
    const { header } = await servers.ask<Status>(0, "maintenance/status");
    const raiseAlarm = () => servers.ask(0, "maintenance/alarm", { action: "ACTIVATE", alarm: "NOSPACE", memberID: header.member_id });
    const one = worker(db.queue("q"), (job) => raiseAlarm().then(() => job.postpone(1)));
    await eventually("refusals", () => refusals > 2);
    await within("the worker to end", one[Symbol.asyncDispose]());
  }));
