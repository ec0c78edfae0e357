// Only in a full run.
/** The work queue on Synod and on etcd. The client's seeds run it under faults, and the cookbook's scheduler while processes are killed. */
import { deepEqual, equal, fail, match, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import { type ClientEvent, connect, type Job, json } from "../../../../src/client/index.ts";

import { PATIENCE_MS, pause } from "../../../support/wait.ts";
import { eventually, patient } from "../faults/cast.ts";
import { atOnce, testCases } from "./cases.ts";
import { EMPTY, gate, numbers, reports, settles, worker } from "./workers.ts";

const isWrite = (event: ClientEvent) => event.kind === "request" && ["Put", "Txn", "DeleteRange"].includes(event.method);

testCases("the work queue", {
  async "jobs are taken in order, and leave no key"(db) {
    const queue = db.as(json<number>()).queue("q");
    const ids = await atOnce(50, (at) => queue.add(at));
    await db.transact((tx) => [50, 51].map((value) => tx.add(queue, value)));
    await rejects(db.transact((tx) => Promise.reject(new Error(tx.add(queue, -1)))));
    deepEqual(await queue.count(), { ...EMPTY, waiting: 52 });
    const seen: Array<Job<number>> = [];
    {
      await using _ = worker(queue, (job) => seen.push(job));
      await settles(queue);
      await queue.add(52);
      await settles(queue);
    }
    deepEqual(
      seen.map(({ value }) => value),
      numbers(53),
    );
    deepEqual(
      seen.slice(0, 50).map(({ id, tries }) => [id, tries]),
      ids.map((id) => [id, 1]),
    );
    equal(await db.count(), 0);
  },

  async "a long backlog with a gap is taken in order, beside a long one of delayed jobs"(db) {
    const queue = db.as(json<number>()).queue("q");
    for (const batch of numbers(50)) {
      await db.transact((tx) => numbers(50).map((at) => tx.add(queue, 50 * batch + at)));
      await db.transact((tx) => numbers(25).map(() => tx.add(queue, -1, { delayMs: 3_600_000 })));
      await pause(batch === 0 ? 1100 : 0);
    }
    const seen: number[] = [];
    await using _ = worker(queue, ({ value }) => seen.push(value), { concurrency: 32 });
    await eventually("all jobs that are due", () => seen.length === 2500);
    ok(
      seen.every((value, at) => value < at + 32),
      "a job overtakes only those that run with it",
    );
    await queue.add(2500, { delayMs: 100 });
    await eventually("the job with the shortest delay", () => seen[2500] === 2500);
  },

  async "a job that is put back before a long backlog is taken soon"(db) {
    const queue = db.queue("q");
    const old = await queue.add("old");
    await atOnce(50, () => db.transact((tx) => numbers(60).map(() => tx.add(queue, ""))));
    const seen: string[] = [];
    const handler = async ({ value }: Job<string>) => {
      if (seen.push(value) === 1500) {
        await queue.retry(old);
      }
      ok(seen.length > 1);
      await (seen.length > 1500 && seen.lastIndexOf("old") === 0 ? pause(400) : undefined);
    };
    await using _ = worker(queue, handler, { tries: 1, concurrency: 20 });
    await settles(queue);
    ok(seen.lastIndexOf("old") >= 1500 && seen.lastIndexOf("old") < 2500, `it came as job ${seen.lastIndexOf("old")}`);
    equal(seen.length, 3002);
  },

  async "a backlog of delayed jobs is taken whole and in order, and the worker reads nothing afterwards"(db, { events }) {
    const queue = db.as(json<number>()).queue("q");
    for (const batch of numbers(200)) {
      await db.transact((tx) => numbers(60).map((at) => tx.add(queue, 60 * batch + at, { delayMs: 1 })));
    }
    await atOnce(20, () => db.transact((tx) => numbers(60).map(() => tx.add(queue, -1, { delayMs: 3_600_000 }))));
    const seen: number[] = [];
    await using _ = worker(queue, ({ value }) => seen.push(value), { concurrency: 100, ttlSeconds: 600 });
    await eventually("all jobs that are due", () => seen.length >= 12_000);
    deepEqual(seen, numbers(12_000));
    await eventually("a second and a half without a call", async () => {
      const before = events.length;
      await pause(1500);
      return events.length === before;
    });
  },

  async "a backlog that grows while the worker is busy is taken whole and in order"(db) {
    const queue = db.as(json<number>()).queue("q");
    const [filled, seen] = [gate(), [] as number[]];
    await using _ = worker(queue, ({ value }) => seen.push(value) && filled.opened, { concurrency: 50 });
    for (const batch of numbers(80)) {
      await db.transact((tx) => numbers(60).map((at) => tx.add(queue, 60 * batch + at)));
    }
    filled.open();
    await settles(queue);
    deepEqual(seen, numbers(4800));
  },

  async "an idle worker takes delayed jobs that lay behind those that it has read"(db) {
    const queue = db.queue("q");
    await atOnce(20, () => db.transact((tx) => numbers(60).map(() => tx.add(queue, "", { delayMs: 3500 }))));
    await queue.add("", { delayMs: 400 });
    await using _ = worker(queue, () => {}, { concurrency: 32 });
    await settles(queue);
  },

  async "a job that fails holds no other up, even without a pause"(db) {
    const queue = db.queue("q");
    await db.transact((tx) => ["bad", "good"].map((value) => tx.add(queue, value)));
    const seen: string[] = [];
    await using _ = worker(queue, ({ value }) => ok(seen.push(value) && value === "good"), { tries: 2, retryMs: 0 });
    await settles(queue, 1);
    deepEqual(seen, ["bad", "good", "bad"]);
  },

  async "the jobs of a guarded queue write nothing once its lock is lost"(db) {
    const lock = await db.lock("lock");
    await db.queue("q").add("");
    const outcomes: unknown[] = [];
    const handler = async (job: Job<string>) => {
      await lock.release();
      outcomes.push(
        await job
          .guard(db)
          .put("result", "late")
          .catch(({ code }) => code),
      );
    };
    await rejects(lock.guard(db).queue("q").work(handler), { code: "lost" });
    deepEqual([outcomes, await db.get("result")], [["lost"], undefined]);
  },

  async "complete waits through an outage that the claim outlasts"(_, { client, servers }) {
    const relay = await servers.relay();
    let failures = 0;
    const observe = (event: ClientEvent) => {
      void (event.kind === "request" && event.error !== undefined && ++failures === 2 && relay.reset());
    };
    await using cut = connect(relay.endpoint, { timeoutMs: 1000, observe });
    await client.queue("outage").add("");
    const handler = (job: Job<string>) => {
      relay.lose("everything");
      return job.complete((tx) => tx.put("outage-result", `try ${job.tries}`));
    };
    await using one = worker(cut.queue("outage"), handler, { tries: 1, ttlSeconds: 600 });
    await settles(client.queue("outage"));
    equal(await client.get("outage-result"), "try 1");
    void one;
  },

  async "complete does not wait for another store that its body uses"(db, { servers }) {
    const relay = await servers.relay();
    await using other = connect(relay.endpoint);
    relay.close();
    const queue = db.queue("q");
    await queue.add("");
    await using _ = worker(queue, (job) => job.complete(() => other.get("k")), { tries: 1 });
    await settles(queue, 1);
  },

  async "a delayed job waits for its time, and holds no other up"(db) {
    const queue = db.queue("q");
    const addedAt = Date.now();
    await atOnce(40, () => queue.add("in an hour", { delayMs: 3_600_000 }));
    await queue.add("at once");
    await queue.add("second", { delayMs: 1400 });
    const seen: Array<[string, number]> = [];
    await using _ = worker(queue, ({ value }) => seen.push([value, Date.now() - addedAt]));
    await eventually("a job", () => seen.length > 0);
    await queue.add("third", { delayMs: 1500 });
    await eventually("three jobs", () => seen.length === 3);
    deepEqual(
      seen.map(([value, ms]) => [value, value === "at once" || ms >= 1400]),
      [
        ["at once", true],
        ["second", true],
        ["third", true],
      ],
    );
  },

  async "a job that fails is tried again after growing pauses, then kept, and can be put back"(db, { events }) {
    const queue = db.queue("q");
    const [id, other] = [await queue.add("flaky"), await queue.add("hopeless")];
    const triedAt: number[] = [];
    let isMended = false;
    const handler = ({ value, tries }: Job<string>) => {
      triedAt.push(...(value === "flaky" ? [Date.now()] : []));
      ok(isMended, `${value} in try ${tries}`);
    };
    await using _ = worker(queue, handler, { tries: 3, retryMs: 100 });
    await settles(queue, 2);
    const [first = 0, second = 0, third = 0] = triedAt;
    ok(triedAt.length === 3 && second - first >= 100 && third - second >= 200, `${triedAt}`);
    const [kept, ...more] = await queue.failed({ limit: 1 }).toArray();
    deepEqual([{ ...kept, failedAt: 0 }, more], [{ id, value: "flaky", tries: 3, error: "flaky in try 3", failedAt: 0 }, []]);
    ok(Number(kept?.failedAt) >= third && Number(kept?.failedAt) <= Date.now());
    deepEqual(
      (await queue.failed({ after: id }).toArray()).map((job) => job.id),
      [other],
    );
    equal(events.filter((event) => event.kind === "background-error" && event.error.code === "job-failed").length, 6);
    isMended = true;
    deepEqual(
      [await queue.retry(id), await queue.retry(id), await queue.discard(id), await queue.discard(other)],
      [true, false, false, true],
    );
    await settles(queue);
    deepEqual([triedAt.length, await db.count({ prefix: "q/values/" })], [4, 0]);
  },

  async "a value that the codec refuses fails its job, and not the worker or the listing"(db) {
    const id = await db.queue("q").add("not JSON");
    const queue = db.as(json()).queue("q");
    await using _ = worker(queue, () => {}, { tries: 1 });
    await settles(queue, 1);
    const [job] = await queue.failed().toArray();
    deepEqual([job?.id, job?.value], [id, undefined]);
    match(job?.error ?? "", /cannot be read/);
  },

  async "a try whose completion fails has failed, even if the handler catches that or does not wait"(db) {
    const queue = db.queue("q");
    await queue.add("");
    const handler = (job: Job<string>) => {
      const completion = job.complete((tx) => (job.tries < 3 ? fail("no result") : tx.put("result", `try ${job.tries}`)));
      return job.tries === 1 ? completion.catch(() => {}) : undefined;
    };
    await using _ = worker(queue, handler, { retryMs: 0 });
    await settles(queue);
    equal(await db.get("result"), "try 3");
  },

  async "a worker that has lost its claim is told, and can write nothing; the job is given out again"(db, { events }) {
    const queue = db.queue("q");
    await queue.add("");
    const isOver = gate();
    let begun = 0;
    const handler = async (job: Job<string>) => {
      if (++begun === 1) {
        const aborted = once(job.signal, "abort");
        await db.deleteRange({ prefix: "q/workers/" });
        await rejects(
          job.complete((tx) => tx.put("result", "stale")),
          { code: "lost" },
        );
        await rejects(job.guard(db).put("result", "stale"), { code: "lost" });
        await aborted;
        isOver.open();
      } else {
        await isOver.opened;
        await job.complete(async (tx) => tx.put("result", `${await tx.get("result")}, try ${job.tries}`));
      }
    };
    await using _ = worker(queue, handler, { concurrency: 2 });
    await settles(queue);
    equal(await db.get("result"), "undefined, try 1");
    match(reports(events, "lost").join(), /^the job '.*' has lost its claim, and may run again: .*its key was deleted/);
  },

  async "close hands the jobs back at no cost, also those whose handlers return at the abort or never"(_, { client, servers }) {
    const queue = client.queue("closed");
    await atOnce(2, (at) => queue.add(`${at}`));
    for (const _rollout of numbers(4)) {
      const [other, running] = [patient(servers.endpoints), [] as Array<Job<string>>];
      const handler = (job: Job<string>) => (running.push(job) === 1 ? once(job.signal, "abort") : new Promise(() => {}));
      const ended = other.queue("closed").work(handler, { tries: 1, concurrency: 2 });
      await eventually("both jobs to run together", () => running.length === 2);
      void other.close();
      await ended;
      deepEqual(
        running.map(({ tries, signal }) => `${tries} ${signal.aborted}`),
        ["1 true", "1 true"],
      );
      deepEqual(await queue.count(), { ...EMPTY, waiting: 2 });
    }
  },

  async "a handler that throws to leave a worker that stops hands its job back"(db, { events }) {
    const queue = db.queue("q");
    await queue.add("");
    for (const thrown of [(signal: AbortSignal) => signal.reason, () => new Error("shutting down")]) {
      const stop = new AbortController();
      const handler = ({ tries }: Job<string>) => {
        stop.abort();
        throw tries === 1 ? thrown(stop.signal) : new Error("a try was counted");
      };
      await rejects(queue.work(handler, { tries: 1, signal: stop.signal }), { name: "AbortError" });
      deepEqual(await queue.count(), { ...EMPTY, waiting: 1 });
    }
    match(reports(events, "job-failed").join("\n"), /^the job '.*' threw while its worker stopped, and waits again: shutting down$/);
  },

  async "an abort lets running jobs finish, and no more than `concurrency` run"(db) {
    const queue = db.queue("q");
    await atOnce(50, () => queue.add(""));
    const [finish, running] = [gate(), [] as Array<Job<string>>];
    const one = worker(queue, (job) => running.push(job) && finish.opened, { concurrency: 40 });
    await eventually("40 jobs", () => running.length === 40);
    const ended = one[Symbol.asyncDispose]();
    deepEqual([await queue.count(), running.some(({ signal }) => signal.aborted)], [{ waiting: 10, running: 40, failed: 0 }, false]);
    finish.open();
    await ended;
    deepEqual(await queue.count(), { ...EMPTY, waiting: 10 });
  },

  async "a claim whose answer is lost is found again"(_, { client, servers }) {
    const relay = await servers.relay();
    const [queue, seen] = [client.queue("cut"), [] as number[]];
    const counts = { failed: 0 };
    const observe = (event: ClientEvent) => (counts.failed += event.kind === "request" && event.error !== undefined ? 1 : 0);
    await using cut = connect(relay.endpoint, { timeoutMs: 2000, observe });
    await queue.add("", { delayMs: 1500 });
    await using one = worker(cut.queue("cut"), ({ tries }) => seen.push(tries), { ttlSeconds: 600 });
    await eventually("the worker to join", async () => (await client.count({ prefix: "cut/workers/" })) === 1);
    await pause(700); // it reads the job
    relay.lose("answers");
    await eventually("the claim to time out", () => counts.failed > 0);
    deepEqual([await queue.count(), seen], [{ ...EMPTY, running: 1 }, []]);
    relay.reset();
    await settles(queue);
    deepEqual(seen, [1]);
    void one;
  },

  async "20 workers share a backlog with few collisions, are silent while idle, and do not all answer a new job"(_, { client, servers }) {
    const [queue, events, seen] = [client.as(json<number>()).queue("crowd"), [] as ClientEvent[], [] as number[]];
    await atOnce(400, (at) => queue.add(at));
    const options = { silenceMs: 600_000, observe: (event: ClientEvent) => events.push(event) };
    const clients = numbers(20).map(() => patient(servers.endpoints, options));
    const handler = (job: Job<number>) => seen.push(job.value);
    const ended = clients.map((one) => one.as(json<number>()).queue("crowd").work(handler, { ttlSeconds: 600 }));
    try {
      await settles(queue);
      deepEqual(
        seen.toSorted((a, b) => a - b),
        numbers(400),
      );
      const calls = events.filter(isWrite).length;
      ok(calls < 400 * 7, `${calls} transactions, those that only read included`);
      await eventually("half a second without a call", async () => {
        events.length = 0;
        await pause(500);
        return events.length === 0;
      });
      const before = await client.revision();
      for (const value of numbers(5)) {
        await queue.add(400 + value);
        await settles(queue);
      }
      equal((await client.revision()) - before, 5 * 3, "a job is added, claimed and completed");
      // A claim that fails raises no revision. One worker needs four transactions for a job, and all together more than 40.
      ok(events.filter(isWrite).length < 5 * 20, `${events.filter(isWrite).length} transactions for five jobs`);
    } finally {
      await Promise.all([...clients.map((one) => one.close()), ...ended]);
    }
  },

  async "whatever a handler throws is kept as text, and a throw after the completion undoes nothing"(db, { events }) {
    const queue = db.as(json<number>()).queue("q");
    const thrown = [undefined, "text", Object.create(null), { status: 503 }, Object.assign(new Error(), { message: { code: 7 } })];
    await atOnce(thrown.length + 1, (at) => queue.add(at));
    const ended: Array<Job<number>> = [];
    const handler = async (job: Job<number>) => {
      ended.push(job);
      await (job.value === thrown.length ? job.complete() : undefined);
      throw thrown[job.value];
    };
    await using _ = worker(queue, handler, { tries: 1 });
    await settles(queue, thrown.length);
    const errors = (await queue.failed({ reverse: true }).toArray()).map(({ error }) => error).reverse();
    deepEqual(errors.slice(0, 4), ["undefined", "text", "[Object: null prototype] {}", "{ status: 503 }"]);
    await eventually("the report", () =>
      events.some((event) => event.kind === "background-error" && /after it was completed/.test(event.error.message)),
    );
    await rejects(ended[0]?.complete() ?? fail(), { message: /await complete inside its handler/ });
  },

  async "a worker skips somebody's data under its name, says so once, and leaves it as it is"(db, { events }) {
    const queue = db.queue("q");
    const folders = ["running/", "running/host/", "waiting/", "waiting/now/", "waiting/later/", "failed/", "workers/"];
    await Promise.all(folders.map((folder) => db.put(`q/${folder}42`, "7")));
    await atOnce(20, () => db.transact((tx) => numbers(100).map(() => tx.put(`q/waiting/now/0${Math.random()}`, ""))));
    const strays = await db.getAll();
    await atOnce(3, () => queue.add(""));
    {
      let seen = 0;
      await using _ = worker(queue, () => seen++, { limit: 1 });
      await eventually("the jobs", () => seen === 3);
    }
    deepEqual([await queue.failed().toArray(), await queue.retryAll(), await queue.discardAll("waiting")], [[], 0, 0]);
    deepEqual(await db.getAll(), strays);
    match(reports(events, "bad-value").join("\n"), /^the key '.*' is no job.*$/);
  },

  async "a handler that locks a name with data under it fails, and is not put off for ever"(db) {
    const queue = db.queue("q");
    await db.put("orders/1", "data");
    await queue.add("");
    await using _ = worker(queue, () => db.lock("orders"), { tries: 1 });
    await eventually("the failure", async () => (await queue.count()).failed === 1);
    match((await queue.failed().toArray())[0]?.error ?? "", /would hold this lock for ever/);
  },

  async "a worker that is stopped during an outage begins no further job"(_, { client, servers }) {
    const relay = await servers.relay();
    await using cut = connect(relay.endpoint, { timeoutMs: PATIENCE_MS });
    const [queue, stop] = [client.queue("stopped"), new AbortController()];
    await atOnce(2, () => queue.add(""));
    let hasBegun = false;
    const handler = async (job: Job<string>) => {
      await job.complete();
      relay.delayMs = 300;
      hasBegun = true;
    };
    const ended = rejects(cut.queue("stopped").work(handler, { signal: stop.signal }), { name: "AbortError" });
    await eventually("the first job", () => hasBegun);
    stop.abort();
    await ended;
    deepEqual(await queue.count(), { ...EMPTY, waiting: 1 });
  },

  async "a worker fails at once if no server listens"(_, { servers }) {
    const relay = await servers.relay();
    await using nowhere = connect(relay.endpoint);
    relay.close();
    await rejects(
      nowhere.queue("q").work(() => fail()),
      { code: "connection" },
    );
  },
});
