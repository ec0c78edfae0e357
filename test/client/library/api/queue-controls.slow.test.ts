// Only in a full run.
/** The controls of the work queue, and what a failure costs a job, on Synod and on etcd. */
import { deepEqual, equal, fail, match, ok, rejects, throws } from "node:assert/strict";
import { once } from "node:events";
import { connect as dial } from "node:net";
import { type Job, json } from "../../../../src/client/index.ts";
import { ending, startProgram } from "../../../support/processes.ts";
import { pause } from "../../../support/wait.ts";
import { eventually, patient, program } from "../faults/cast.ts";
import { atOnce, testCases } from "./cases.ts";
import { EMPTY, gate, numbers, reports, settles, worker } from "./workers.ts";

const LIBRARY = new URL("../../../../src/client/index.ts", import.meta.url).href;

testCases("the controls of the work queue", {
  async "a job is added once by its id, also after it has ended, until the id is forgotten"(db) {
    const queue = db.queue("q");
    const ids = await atOnce(10, (at) => queue.add(`${at}`, { id: "event/1", rememberSeconds: 3 }));
    const addedAt = Date.now();
    deepEqual([new Set(ids).size, await queue.count()], [1, { ...EMPTY, waiting: 1 }]);
    const seen: string[] = [];
    await using _ = worker(queue, ({ id }) => seen.push(id));
    await eventually("the id to be forgotten", async () => (await queue.add("again", { id: "event/1" })) !== ids[0]);
    ok(Date.now() - addedAt >= 2500);
    await settles(queue);
    deepEqual([seen.length, seen[0]], [2, ids[0]]);
  },

  async "a transaction adds once by id too, and still makes its other writes"(db) {
    const queue = db.queue("q");
    const first = await queue.add("", { id: "a" });
    const results = await atOnce(5, (at) =>
      db.transact((tx) => {
        tx.put(`other/${at}`, "");
        return ["a", "b", "b"].map((id) => tx.add(queue, "", { id }));
      }),
    );
    const second = await queue.add("", { id: "b" });
    deepEqual(results, Array(5).fill([first, second, second]));
    deepEqual([await queue.count(), await db.count({ prefix: "other/" })], [{ ...EMPTY, waiting: 2 }, 5]);
  },

  async "no more than `limit` jobs run in all workers together, and so many do"(_, { client, servers }) {
    const queue = client.queue("limited");
    await atOnce(150, () => queue.add(""));
    const [full, counts] = [gate(), { running: 0, most: 0 }];
    const handler = async (job: Job<string>) => {
      counts.most = Math.max(counts.most, ++counts.running);
      await full.opened;
      await pause(Math.random() * 10);
      counts.running--;
      await (Math.random() < 0.5 ? job.complete() : undefined);
    };
    const clients = numbers(5).map(() => patient(servers.endpoints));
    const ended = clients.map((one) => one.queue("limited").work(handler, { concurrency: 3, limit: 7 }));
    await eventually("seven jobs to run", () => counts.running >= 7);
    full.open();
    await settles(queue);
    await Promise.all([...clients.map((one) => one.close()), ...ended]);
    equal(counts.most, 7);
  },

  async "a handler can give up at once"(db, { events }) {
    const queue = db.queue("q");
    await queue.add("");
    const handler = async (job: Job<string>) => {
      job.fail("410 Gone");
      throws(() => job.postpone(1), { code: "invalid-argument" });
      await rejects(job.complete(), { code: "invalid-argument" });
    };
    await using _ = worker(queue, handler);
    await settles(queue, 1);
    const [job] = await queue.failed().toArray();
    deepEqual([job?.tries, job?.error], [1, "410 Gone"]);
    match(reports(events, "job-failed").join("\n"), /^the job '.*' gave up: 410 Gone$/);
  },

  async "a job that is postponed waits, and keeps its tries"(db, { events }) {
    const queue = db.queue("q");
    await queue.add("");
    const seen: Array<{ tries: number; at: number }> = [];
    const handler = (job: Job<string>) => {
      throws(() => job.postpone(Number.NaN), /the delay is NaN/);
      throws(() => job.postpone(undefined as never), /the delay is undefined/);
      return seen.push({ tries: job.tries, at: Date.now() }) <= 3 && job.postpone(150.5);
    };
    await using _ = worker(queue, handler, { tries: 1 });
    await settles(queue);
    deepEqual([seen.map(({ tries }) => tries), reports(events, "job-failed")], [[1, 1, 1, 1], []]);
    ok(seen.slice(1).every(({ at }, before) => at - (seen[before]?.at ?? 0) >= 150));
  },

  async "a handler that throws or hangs after it has postponed its job has failed"(db) {
    const queue = db.as(json<boolean>()).queue("q");
    await db.transact((tx) => [true, false].map((hangs) => tx.add(queue, hangs)));
    const handler = (job: Job<boolean>) => {
      job.postpone(1);
      return job.value ? new Promise(() => {}) : fail();
    };
    await using _ = worker(queue, handler, { tries: 1, timeoutMs: 100 });
    await settles(queue, 2);
  },

  async "a job whose handler returns as the client closes is complete"(_, { client, servers }) {
    const [other, handled] = [patient(servers.endpoints), gate()];
    await client.queue("closing").add("");
    const ended = other.queue("closing").work(async () => handled.open());
    await handled.opened;
    await Promise.all([other.close(), ended]);
    deepEqual(await client.queue("closing").count(), EMPTY);
  },

  async "the job of a worker that is gone can be discarded"(db) {
    const queue = db.queue("q");
    const id = await queue.add("");
    await db.delete(`q/waiting/now/${id}`);
    await db.put(`q/running/00000000000000ab/${id}`, "1");
    deepEqual([await queue.discard(id), await db.count()], [true, 0]);
  },

  async "a job that crashes a program which then closes its client still fails"(_, { client, servers }) {
    await client.queue("crashing").add("");
    const body = `process.on("uncaughtException", () => db.close());
      await db.queue("crashing").work(() => new Promise(() => setTimeout(() => { throw new Error(); })), { tries: 1 });`;
    for (const _crash of numbers(3)) {
      await program(servers.endpoint(0), body);
    }
    await using last = worker(client.queue("crashing"), () => {}, { tries: 1 });
    await settles(client.queue("crashing"), 1);
    void last;
  },

  async "jobs that run alone do not run beside each other in one client"(db) {
    const counts = { running: 0, most: 0 };
    const handler = async () => {
      counts.most = Math.max(counts.most, ++counts.running);
      await pause(300);
      counts.running--;
    };
    for (const name of ["a", "b"]) {
      await db.put(`${name}/waiting/now/${await db.queue(name).add("")}`, "0,2");
    }
    await using _a = worker(db.queue("a"), handler);
    await using _b = worker(db.queue("b"), handler);
    await Promise.all([settles(db.queue("a")), settles(db.queue("b"))]);
    equal(counts.most, 1);
  },

  async "a backlog goes on when the job that it waited for is discarded"(db) {
    const [queue, finish, seen] = [db.queue("q"), gate(), [] as string[]];
    await queue.add("long");
    const suspect = await queue.add("");
    await db.put(`q/waiting/now/${suspect}`, "0,2");
    await atOnce(10, () => db.transact((tx) => numbers(60).map(() => tx.add(queue, ""))));
    await using _ = worker(queue, ({ value }) => seen.push(value) && value === "long" && finish.opened, { concurrency: 10 });
    await eventually("the long job", () => seen.length === 1);
    await pause(200);
    await queue.discard(suspect);
    await eventually("the backlog", () => seen.length === 601).finally(finish.open);
  },

  async "a handler that runs too long fails its try, frees its seat, and cannot complete"(db) {
    const queue = db.queue("q");
    await db.transact((tx) => ["hangs", "fine"].map((value) => tx.add(queue, value)));
    const seen: Array<Job<string>> = [];
    const handler = (job: Job<string>) => seen.push(job) && job.value === "hangs" && new Promise(() => {});
    await using _ = worker(queue, handler, { timeoutMs: 100, tries: 2, retryMs: 0 });
    await settles(queue, 1);
    deepEqual(
      seen.map(({ value, signal }) => `${value} ${signal.reason.code}`),
      ["hangs timeout", "fine lost", "hangs timeout"],
    );
    await rejects(seen[0]?.complete() ?? fail(), { code: "invalid-argument" });
    match((await queue.failed().toArray())[0]?.error ?? "", /longer than timeoutMs, 100 ms/);
  },

  async "a job can be discarded wherever it waits, but not while it runs"(db) {
    const queue = db.queue("q");
    const [putOff, runs] = [await queue.add("put off"), await queue.add("runs")];
    const [begun, finish] = [[] as string[], gate()];
    const handler = (job: Job<string>) => (begun.push(job.value) === 1 ? job.postpone(3_600_000) : finish.opened);
    await using _ = worker(queue, handler);
    await eventually("the second job", () => begun.length === 2);
    await atOnce(5, () => db.transact((tx) => numbers(60).map(() => tx.add(queue, "", { delayMs: 600_000 }))));
    const ids = [putOff, await queue.add(""), await queue.add("", { delayMs: 60_000 }), runs, putOff, "no id", ""];
    const results = [];
    for (const id of ids) {
      results.push(await queue.discard(id));
    }
    deepEqual(results, [true, true, true, false, false, false, false]);
    equal(await queue.discardAll("waiting"), 300);
    deepEqual([await queue.count(), await db.count({ prefix: "q/values/" })], [{ ...EMPTY, running: 1 }, 1]);
    finish.open();
  },

  async "all failed jobs are retried once, though they fail again meanwhile"(db) {
    const queue = db.queue("q");
    await atOnce(40, () => db.transact((tx) => numbers(60).map(() => tx.add(queue, ""))));
    let begun = 0;
    await using _ = worker(queue, (job) => job.fail(`${++begun}`), { concurrency: 100 });
    await settles(queue, 2400);
    equal(await queue.retryAll(), 2400);
    await settles(queue, 2400);
    deepEqual([begun, await queue.discardAll("failed"), await db.count({ prefix: "q/values/" })], [4800, 2400, 0]);
  },

  async "a failed job keeps the causes of its error"(db, { servers }) {
    const relay = await servers.relay();
    const port = Number(relay.endpoint.split(":")[1]);
    relay.close();
    const addresses = ["127.0.0.1", "127.0.0.2"].map((address) => ({ address, family: 4 }));
    const cycle = new Error("round");
    const failures: Record<string, () => Promise<unknown>> = {
      fetch: () => fetch(`http://127.0.0.1:${port}/`),
      socket: () => once(dial({ host: "two.invalid", port, lookup: (_name, _options, done) => done(null, addresses) }), "connect"),
      cycle: () => Promise.reject(Object.assign(cycle, { cause: new Error("and round", { cause: cycle }) })),
    };
    const queue = db.queue("q");
    await db.transact((tx) => Object.keys(failures).map((name) => tx.add(queue, name)));
    await using _ = worker(queue, ({ value }) => failures[value]?.(), { tries: 1 });
    await settles(queue, 3);
    deepEqual(
      (await queue.failed().toArray()).map(({ error }) => error),
      [
        `fetch failed: connect ECONNREFUSED 127.0.0.1:${port}`,
        `connect ECONNREFUSED 127.0.0.1:${port}: connect ECONNREFUSED 127.0.0.2:${port}`,
        "round: and round",
      ],
    );
  },

  async "a job that kills its process fails alone"(_, { client, servers }) {
    const queue = client.queue("poisoned");
    await client.transact((tx) => ["a", "b", "poison", "c", "d"].map((value) => tx.add(queue, value)));
    const source = `import { connect } from "${LIBRARY}";
      const sleep = (ms) => new Promise((wake) => setTimeout(wake, ms));
      const handler = ({ value }) => (value === "poison" ? sleep(100).then(() => process.kill(process.pid, "SIGKILL")) : sleep(500));
      await connect("${servers.endpoints}").queue("poisoned").work(handler, { concurrency: 5, tries: 2, retryMs: 0, ttlSeconds: 600 });`;
    for (const _crash of numbers(4)) {
      await ending(startProgram(process.execPath, ["--input-type=module", "--eval", source]));
      await client.deleteRange({ prefix: "poisoned/workers/" }); // as its lease would
    }
    await using last = worker(queue, ({ value }) => ok(value !== "poison"), { tries: 2 });
    await settles(queue, 1);
    const [{ value, tries, error } = fail()] = await queue.failed().toArray();
    deepEqual([value, tries, error], ["poison", 2, "its worker died or lost its claim"]);
    void last;
  },

  async "a job that has lost two claims waits for an idle worker, and nothing runs beside it"(db) {
    const queue = db.queue("q");
    const id = await queue.add("suspect", { delayMs: 300 });
    const [key = fail()] = (await db.getAll({ prefix: "q/waiting/" })).keys();
    await db.put(key, "0,2");
    const [running, beside] = [new Set<string>(), [] as number[]];
    const handler = async (job: Job<string>) => {
      running.add(job.id);
      await (beside.length === 0 ? queue.add("") : undefined); // the worker never runs dry
      await pause(10 + Math.random() * 40);
      beside.push(...(job.id === id ? [running.size - 1] : []));
      running.delete(job.id);
    };
    await atOnce(6, () => queue.add(""));
    await using _ = worker(queue, handler, { concurrency: 4 });
    await settles(queue);
    deepEqual(beside, [0]);
  },

  async "a handler that blocks the event loop is told that it has lost its claim, and how to keep it"(_, { client, servers }) {
    await client.queue("blocking").add("");
    const output = await program(
      servers.endpoint(0),
      `process.removeAllListeners("warning").on("warning", ({ message }) => (console.log(message), db.close()));
       await db.queue("blocking").work(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2500), { ttlSeconds: 2 });`,
    );
    match(output, /^the job 'blocking\/values\/.*' has lost its claim.* could not be renewed in time.* yield, or raise ttlSeconds$/);
  },
});
