// Only in a full run.
/** The scheduler of docs/develop/queue.md runs as three processes, while they and the servers are killed. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { json } from "../../../src/client/index.ts";
import { ending, startProgram } from "../../support/processes.ts";
import { testOnBoth } from "../../support/stores.ts";
import { pause, until, within } from "../../support/wait.ts";
import { Examples } from "./examples.ts";
import { eventually, patient } from "./faults/cast.ts";
import { THREE } from "./faults/outage.ts";

const EVERY_MS = 250;

const examples = new Examples();
const path = examples.pathOf("A scheduler");
after(() => examples.remove());

/** What the scheduler calls. It refuses the first call of every third job, and while `holds` is set it answers none. */
async function startTarget() {
  const calls = new Map<string, number>();
  const state = { holds: false, held: new Set<string>(), refused: new Set<string>() };
  const server = createServer((request, response) => {
    const id = `${request.headers["idempotency-key"]}`;
    calls.set(id, (calls.get(id) ?? 0) + 1);
    if (state.holds) {
      state.held.add(id);
    } else if (calls.get(id) === 1 && calls.size % 3 === 0) {
      state.refused.add(id);
      response.writeHead(503).end();
    } else {
      response.end(id);
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return Object.assign(state, { url, [Symbol.dispose]: () => server.close().closeAllConnections() });
}

test("the scheduler has at most 60 lines", () => {
  assert.ok(readFileSync(path.replace(/mjs$/, "mts"), "utf8").split("\n").length <= 60);
});

testOnBoth("the scheduler completes each run once, while its processes and the servers are killed", THREE, async (servers, t) => {
  await using client = patient(servers.endpoints);
  using target = await startTarget();
  const db = client.namespace("scheduler/");
  const start = (): ChildProcess => {
    const child = startProgram(process.execPath, [path], { SYNOD_ENDPOINTS: servers.endpoints.join() });
    child.stderr.resume();
    t.after(() => child.kill("SIGKILL"));
    return child;
  };
  const goesOn = async (): Promise<void> => {
    const before = await until("a count", () => db.count({ prefix: "results/" }));
    await eventually("further results", async () => (await db.count({ prefix: "results/" })) >= before + 3);
  };
  await db.put("tasks/report", JSON.stringify({ everyMs: EVERY_MS, url: target.url }));
  const first: ChildProcess[] = [];
  for await (const _term of db.elect("clock", "the test")) {
    first.push(start(), start(), start());
    await eventually("three workers", async () => (await db.count({ prefix: "runs/workers/" })) === 3);
    await eventually("three more candidates", async () => (await db.count({ prefix: "clock/" })) === 4);
    await pause(2 * EVERY_MS);
    assert.equal(await db.get("next/report"), undefined, "only the leader keeps the time");
    break;
  }
  await goesOn();

  // The leader dies with the others, and in the middle of jobs.
  target.holds = true;
  await eventually("jobs that hang", () => target.held.size >= 3);
  await Promise.all(first.map((child) => child.kill("SIGKILL") && ending(child)));
  target.holds = false;
  const second = [start(), start(), start()];
  const coordinator = await servers.leader();
  await servers.kill(coordinator);
  await goesOn();
  servers.restart(coordinator);
  await goesOn();

  await until("the task to be deleted", () => db.delete("tasks/report"));
  const counts = () => db.queue("runs").count();
  await eventually("the queue to be empty", async () => Object.values(await counts()).every((count) => count === 0));
  for (const child of second) {
    child.kill("SIGTERM");
    assert.equal((await within("a scheduler to end", ending(child))).status, 0);
  }
  const results = await db.namespace("results/report/").list().toArray();
  const { waiting, running, failed } = await counts(); // a run that was added as the task went
  const firstAt = Number(results[0]?.key);
  assert.deepEqual(
    results.map(({ key, version }) => [Number(key), version]),
    results.map((_, run) => [firstAt + run * EVERY_MS, 1]),
  );
  assert.deepEqual([await db.as(json()).get("next/report"), failed], [firstAt + (results.length + waiting + running) * EVERY_MS, 0]);
  const completed = new Set(results.map(({ value }) => value));
  assert.ok(target.refused.size > 0);
  assert.ok([...target.held, ...target.refused].filter((id) => !completed.has(id)).length <= waiting + running);
});
