/** Endpoints with host names, and a resolver that answers when the test says so. test/tools/commands/slow-dns.slow.test.ts has the system's own. */
import { deepEqual, equal } from "node:assert/strict";
import dns, { type LookupOptions } from "node:dns";
import { EventEmitter, once } from "node:events";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { failure } from "../testing/failure.ts";
import { startFakeServer } from "../testing/fake-server.ts";
import { KV } from "../wire/etcd.ts";
import { Caller } from "./caller.ts";
import type { CallerOptions } from "./settings.ts";

const DIAL_MS = 200;
const KEY = { key: Uint8Array.of(97) };
const realLookup = dns.lookup;

/** Holds the lookups of names below `.test`. `answer` ends them, with loopback or with the code of a failure. */
function resolver(t: TestContext) {
  const asked: string[] = [];
  const held: Array<(code?: string) => void> = [];
  t.mock.method(dns, "lookup", (host: string, options: LookupOptions, found: (error: Error | null) => void) => {
    if (!host.endsWith(".test")) {
      return realLookup(host, options, found);
    }
    asked.push(host);
    held.push((code) => (code === undefined ? realLookup("127.0.0.1", options, found) : found(Object.assign(new Error(code), { code }))));
  });
  return { asked, answer: (code?: string) => held.splice(0).map((end) => end(code)) };
}

async function scene(t: TestContext, endpointsOf: (port: number) => string, options: CallerOptions = {}) {
  const server = await startFakeServer();
  const caller = new Caller(endpointsOf(server.port), { dialTimeoutMs: DIAL_MS, timeoutMs: 30_000, ...options });
  t.after(() => caller.close().then(() => server.kill()));
  return { caller, ...resolver(t) };
}

test("a call waits for a lookup that outlasts the dial timeout, however it chooses its server", async (t) => {
  for (const failsFast of [false, true]) {
    const { caller, asked, answer } = await scene(t, (port) => `slow.test:${port}`, { failsFast });
    const calls = Promise.all([caller.read(KV.range, KEY), caller.write(KV.put, KEY), caller.at(caller.endpoint, KV.range, KEY)]);
    await Promise.all([calls, delay(2 * DIAL_MS).then(() => answer())]);
    deepEqual(asked, ["slow.test"]);
  }
});

test("a lookup outlives the call that began it, whose error names DNS", async (t) => {
  const events = new EventEmitter();
  const { caller, asked, answer } = await scene(t, (port) => `slow.test:${port}`, { observe: ({ kind }) => events.emit(kind) });
  const { code, outcome, message } = await failure(caller.write(KV.put, KEY, { timeoutMs: 50 }));
  deepEqual([code, outcome, message], ["connection", "not-applied", `no connection to ${caller.endpoint} (DNS has not answered yet)`]);
  answer();
  await once(events, "connected");
  await caller.write(KV.put, KEY);
  deepEqual(asked, ["slow.test"]);
});

test("a name without an answer does not keep a write from the next server", async (t) => {
  const { caller } = await scene(t, (port) => `dead.test:${port},127.0.0.1:${port}`);
  await caller.writeOnce(KV.put, KEY);
});

test("an unknown name is told from a name server that fails", async (t) => {
  const { caller, answer } = await scene(t, () => "nowhere.test:8000");
  for (const [code, reason] of Object.entries({ ENOTFOUND: "the host name is not known", EAI_AGAIN: "the DNS lookup failed" })) {
    const failed = failure(caller.write(KV.put, KEY));
    while (answer(code).length === 0) {
      await delay(1);
    }
    const error = await failed;
    deepEqual([error.code, error.outcome], ["connection", "not-applied"]);
    equal(error.message, `no connection to nowhere.test:8000 (${reason})`);
  }
});
