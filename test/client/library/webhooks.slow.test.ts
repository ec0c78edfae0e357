// Only in a full run.
/** The webhook service of docs/develop/queue.md runs as three processes, while they and the servers are killed. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { json } from "../../../src/client/index.ts";
import { ending, freePorts, startProgram } from "../../support/processes.ts";
import { testOnBoth } from "../../support/stores.ts";
import { pause, until, within } from "../../support/wait.ts";
import { Examples } from "./examples.ts";
import { eventually, patient } from "./faults/cast.ts";
import { THREE } from "./faults/outage.ts";

const LIMIT = 10;
/** What the receiver answers to the first call for an event, by the event's number. 410 is its answer to all. */
const FIRST_ANSWERS = [200, 200, 503, 200, 429, 200, 410];

const examples = new Examples();
const path = examples.pathOf("A webhook service");
after(() => examples.remove());

/** While `holds` is set, it answers no call. `open` has the calls whose sockets are open. */
async function startReceiver() {
  const state = { holds: false, open: new Set<object>(), openMax: 0, called: new Set<number>(), delivered: [] as number[] };
  const server = createServer((request, response) => {
    const event = Number(request.headers["idempotency-key"]);
    const first = FIRST_ANSWERS[event % FIRST_ANSWERS.length] ?? 200;
    const status = state.called.has(event) && first !== 410 ? 200 : first;
    state.openMax = Math.max(state.openMax, state.open.add(response).size);
    response.on("close", () => state.open.delete(response));
    if (!state.holds) {
      state.called.add(event);
      state.delivered.push(...(status === 200 ? [event] : []));
      response.writeHead(status, { "retry-after": "1" }).end();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return Object.assign(state, { url, [Symbol.dispose]: () => server.close().closeAllConnections() });
}

test("the webhook service has at most 60 lines", () => {
  assert.ok(readFileSync(path, "utf8").split("\n").length <= 60);
});

testOnBoth("the webhook service delivers each event, while its processes and the servers are killed", THREE, async (servers, t) => {
  await using db = patient(servers.endpoints);
  using receiver = await startReceiver();
  const [ports, queue] = [await freePorts(3), db.as(json<{ id: string }>()).queue("webhooks")];
  const startAll = (): ChildProcess[] =>
    ports.map((port) => {
      const child = startProgram(process.execPath, [path, `${port}`, receiver.url], { SYNOD_ENDPOINTS: servers.endpoints.join() });
      child.stderr.resume();
      t.after(() => child.kill("SIGKILL"));
      return child;
    });
  const post = (event: number, copy: number) =>
    until(`event ${event} to be accepted`, async () => {
      const request = { method: "POST", body: "hello", headers: { "idempotency-key": `${event}` } };
      assert.equal((await fetch(`http://127.0.0.1:${ports[(event + copy) % ports.length]}/`, request)).status, 202);
    });
  let sent = 0;
  /** Sends each of 21 events twice, to different processes. */
  const send = () => Promise.all(Array.from({ length: 21 }, () => sent++).flatMap((event) => [post(event, 0), post(event, 1)]));
  const settles = () => eventually("the jobs to end", () => queue.count().then(({ waiting, running }) => waiting + running === 0));
  const hang = async (): Promise<void> => {
    receiver.holds = true;
    await send();
    await eventually("calls that hang", () => receiver.open.size >= LIMIT);
    await pause(300); // for a call above the limit
  };

  let children = startAll();
  await send();
  await settles();
  assert.equal(new Set(receiver.delivered).size, receiver.delivered.length, "without a fault, no event is delivered twice");

  await hang();
  await Promise.all(children.map((child) => child.kill("SIGKILL") && ending(child)));
  receiver.holds = false;
  children = startAll();
  const coordinator = await servers.leader();
  await Promise.all([send(), servers.kill(coordinator)]);
  await settles();
  servers.restart(coordinator);
  await servers.leader();

  await hang();
  const stopped = await Promise.all(children.map((child) => child.kill("SIGTERM") && within("a service to end", ending(child))));
  assert.deepEqual(stopped, Array(3).fill({ status: 0, signal: null }));
  assert.deepEqual(await queue.count().then(({ waiting, running }) => [waiting, running]), [21, 0]);
  receiver.holds = false;
  startAll();
  await settles();

  const events = Array.from({ length: sent }, (_, event) => event);
  const isGone = (event: number) => FIRST_ANSWERS[event % FIRST_ANSWERS.length] === 410;
  const failed = (await queue.failed().toArray()).map(({ value, tries, error }) => `${value?.id} ${tries} ${error}`);
  assert.deepEqual(new Set(receiver.delivered), new Set(events.filter((event) => !isGone(event))));
  assert.deepEqual(failed.sort(), events.flatMap((event) => (isGone(event) ? `${event} 1 the receiver is gone` : [])).sort());
  assert.equal(receiver.openMax, LIMIT);
});
