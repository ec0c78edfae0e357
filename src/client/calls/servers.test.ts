/**
 * Tests the client against fake servers on real sockets: answers, errors with their outcome, and failover.
 * A write must reach a second server only when the first provably did nothing; each test looks at what the fakes were asked.
 */
import assert from "node:assert/strict";
import { createServer } from "node:net";
import { after, test } from "node:test";
import { status } from "@grpc/grpc-js";
import { StoreClient } from "../client.ts";
import { StoreError } from "../error.ts";
import { failure } from "../testing/failure.ts";
import { type FakeBehaviour, FakeFailure, type FakeServer, freePort, startFakeServer } from "../testing/fake-server.ts";
import { Caller } from "./caller.ts";
import { Servers } from "./servers.ts";
import { settingsOf } from "./settings.ts";

const cleanups: Array<() => void> = [];
after(() => {
  for (const cleanup of cleanups) {
    cleanup();
  }
});

async function fake(behaviour?: FakeBehaviour, port?: number): Promise<FakeServer> {
  const server = await startFakeServer(behaviour, port);
  cleanups.push(() => server.kill());
  return server;
}

function client(endpoints: readonly string[], timeoutMs = 5000, dialTimeoutMs = 2000): StoreClient {
  const made = new StoreClient(new Caller(endpoints, { timeoutMs, dialTimeoutMs }));
  cleanups.push(() => made.close());
  return made;
}

const silence = (): Promise<void> => new Promise(() => undefined);

test("put, get, delete and an absent key", async () => {
  const server = await fake();
  const store = client([server.endpoint]);
  await store.put("a", "1");
  assert.equal(await store.get("a"), "1");
  await store.put("empty", "");
  assert.equal(await store.get("empty"), "");
  await store.delete("a");
  assert.equal(await store.get("a"), undefined);
  await store.delete("a");
  assert.deepEqual(server.calls, ["put a=1", "get a", "put empty=", "get empty", "delete a", "get a", "delete a"]);
});

test("a value of several megabytes and one of many scripts pass unchanged", async () => {
  const server = await fake();
  const store = client([server.endpoint]);
  const big = "0123456789abcdef".repeat(80_000);
  await store.put("big", big);
  assert.equal(await store.get("big"), big);
  await store.put("schlüssel", "値 🗝️ \u0000 end");
  assert.equal(await store.get("schlüssel"), "値 🗝️ \u0000 end");
});

test("endpoints: 0.0.0.0 and localhost are loopback, repetitions are one, wrong ones are named", async () => {
  const store = client(["0.0.0.0:8000", "localhost:8000", "http://127.0.0.1:8000", "[::1]:8000"]);
  assert.deepEqual(store.core.caller.endpoints, ["127.0.0.1:8000", "[::1]:8000"]);
  assert.throws(() => client([]), /expected at least one address/);
  assert.throws(() => client(["nowhere"]), /the endpoint 'nowhere' has no port; expected host:port/);
});

test("nobody listens: connection, not applied, and the endpoint is named", async () => {
  const port = await freePort();
  const error = await failure(client([`127.0.0.1:${port}`]).put("a", "1"));
  assert.equal(error.code, "connection");
  assert.equal(error.outcome, "not-applied");
  assert.equal(error.message, `no connection to 127.0.0.1:${port} (connection refused)`);
});

test("a refused connection: writes and reads go on to the next server, and stay there", async () => {
  const server = await fake();
  const store = client([`127.0.0.1:${await freePort()}`, server.endpoint]);
  await store.put("a", "1");
  assert.equal(store.core.caller.endpoint, server.endpoint);
  assert.equal(await store.get("a"), "1");
});

test("a server that comes back is dialled anew at once", async () => {
  const port = await freePort();
  const store = client([`127.0.0.1:${port}`]);
  assert.equal((await failure(store.get("a"))).code, "connection");
  const server = await fake({}, port);
  server.store.set("a", "1");
  assert.equal(await store.get("a"), "1");
  server.kill();
  const broken = await failure(store.get("a"));
  assert.equal(broken.code, "connection");
  const again = await fake({}, port);
  again.store.set("a", "2");
  assert.equal(await store.get("a"), "2");
});

test("UNAVAILABLE: a read asks the next server", async () => {
  const refusing = await fake({
    beforeGet: () => {
      throw new FakeFailure(status.UNAVAILABLE, "no coordinator");
    },
  });
  const good = await fake();
  good.store.set("a", "1");
  assert.equal(await client([refusing.endpoint, good.endpoint]).get("a"), "1");
});

test("UNAVAILABLE: a write asks the next server only where the server says that it was not executed", async () => {
  const good = await fake();
  const answer = (outcome?: string, text = "no coordinator"): FakeBehaviour => ({
    beforePut: () => {
      throw new FakeFailure(status.UNAVAILABLE, text, outcome);
    },
  });
  const definite = await fake(answer("not-applied"));
  await client([definite.endpoint, good.endpoint]).put("a", "1");
  const inText = await fake(answer(undefined, "No server coordinates. Nothing was written."));
  await client([inText.endpoint, good.endpoint]).put("b", "1");
  assert.deepEqual(good.calls, ["put a=1", "put b=1"]);
  for (const unclear of [await fake(answer()), await fake(answer("unknown"))]) {
    const error = await failure(client([unclear.endpoint, good.endpoint]).put("c", "1"));
    assert.deepEqual([error.code, error.outcome, error.endpoint], ["unavailable", "unknown", unclear.endpoint]);
    assert.equal(error.message, `${unclear.endpoint}: no coordinator`);
  }
  assert.deepEqual(good.calls, ["put a=1", "put b=1"]);
});

test("a server that dies during the call: a read goes on, a write is unknown and goes nowhere else", async () => {
  const dying: FakeServer = await fake({
    beforeGet: () => {
      setImmediate(() => dying.kill());
      return silence();
    },
  });
  const good = await fake();
  good.store.set("a", "1");
  assert.equal(await client([dying.endpoint, good.endpoint]).get("a"), "1");

  const dyingToo: FakeServer = await fake({
    beforePut: () => {
      setImmediate(() => dyingToo.kill());
      return silence();
    },
  });
  const error = await failure(client([dyingToo.endpoint, good.endpoint]).put("a", "2"));
  assert.deepEqual([error.code, error.outcome], ["connection", "unknown"]);
  assert.match(error.message, /^the connection to 127\.0\.0\.1:\d+ broke/);
  assert.deepEqual(good.calls, ["get a"]);
});

test("a silent server: a write times out as unknown; a read leaves time for the next server", async () => {
  const silent = await fake({ beforePut: silence, beforeGet: silence });
  const good = await fake();
  good.store.set("a", "1");
  const error = await failure(client([silent.endpoint, good.endpoint], 1000).put("a", "2"));
  assert.deepEqual([error.code, error.outcome], ["timeout", "unknown"]);
  assert.equal(await client([silent.endpoint, good.endpoint], 2000).get("a"), "1");
});

test("a port that accepts and never speaks is given up after the dial timeout", async () => {
  const mute = createServer((socket) => {
    cleanups.push(() => socket.destroy());
  });
  await new Promise<void>((resolve) => mute.listen(0, "127.0.0.1", resolve));
  cleanups.push(() => mute.close());
  const address = mute.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const good = await fake();
  await client([`127.0.0.1:${port}`, good.endpoint], 10_000, 1000).put("a", "1");
  assert.deepEqual(good.calls, ["put a=1"]);
  const error = await failure(client([`127.0.0.1:${port}`], 5000, 50).put("a", "1"));
  assert.deepEqual([error.code, error.outcome], ["connection", "not-applied"]);
  assert.match(error.message, /no answer within 50 ms/);
});

const REFUSALS: ReadonlyArray<readonly [code: status, expected: string, outcome: string]> = [
  [status.INVALID_ARGUMENT, "invalid-argument", "not-applied"],
  [status.RESOURCE_EXHAUSTED, "busy", "unknown"],
  [status.UNIMPLEMENTED, "unsupported", "not-applied"],
  [status.INTERNAL, "internal", "unknown"],
  [status.UNKNOWN, "internal", "unknown"],
];

for (const [code, expected, outcome] of REFUSALS) {
  test(`a write answered ${status[code]} is ${expected}, ${outcome}, and is not repeated`, async () => {
    const refusing = await fake({
      beforePut: () => {
        throw new FakeFailure(code, "no");
      },
    });
    const other = await fake();
    const error = await failure(client([refusing.endpoint, other.endpoint]).put("a", "1"));
    assert.deepEqual([error.code, error.outcome], [expected, outcome]);
    assert.deepEqual(other.calls, []);
  });
}

test("all servers fail: the telling error comes first, the others behind it", async () => {
  const port = await freePort();
  const refusing = await fake({
    beforeGet: () => {
      throw new FakeFailure(status.UNAVAILABLE, "needs 2 of 3 servers");
    },
  });
  const error = await failure(client([refusing.endpoint, `127.0.0.1:${port}`], 1000).get("a"));
  assert.deepEqual([error.code, error.outcome], ["unavailable", "not-applied"], "a read has no effect, however it fails");
  assert.equal(error.message, `${refusing.endpoint}: needs 2 of 3 servers`);
});

test("an aborted request rejects with the reason of its signal", async () => {
  const controller = new AbortController();
  const silent = await fake({
    beforePut: () => {
      controller.abort();
      return silence();
    },
  });
  const pending = client([silent.endpoint]).put("a", "1", { signal: controller.signal });
  await assert.rejects(pending, (error) => error === controller.signal.reason);
});

test("a closed client refuses requests", async () => {
  const server = await fake();
  const store = client([server.endpoint]);
  await store.put("a", "1");
  await store.close();
  await assert.rejects(store.get("a"), { code: "cancelled", outcome: "not-applied", message: "the client is closed" });
});

test("a write that etcd refuses before it proposes it goes on to the next server; a full store proves nothing", async () => {
  const saying = (code: status, text: string) => fake({ beforePut: () => Promise.reject(new FakeFailure(code, `etcdserver: ${text}`)) });
  const servers = [
    await saying(status.UNAVAILABLE, "no leader"),
    await saying(status.RESOURCE_EXHAUSTED, "too many requests"),
    await fake(),
  ];
  await client(servers.map(({ endpoint }) => endpoint)).put("a", "1");
  assert.deepEqual(
    servers.map(({ calls }) => calls.length),
    [1, 1, 1],
  );
  const full = await saying(status.RESOURCE_EXHAUSTED, "mvcc: database space exceeded");
  await assert.rejects(client([full.endpoint]).put("a", "1"), { code: "no-space", outcome: "unknown" });
});

test("a read waits for the end of an election", async () => {
  let refusals = 3;
  const server = await fake({
    beforeGet: () => (refusals-- > 0 ? Promise.reject(new FakeFailure(status.UNAVAILABLE, "no leader")) : undefined),
  });
  await client([server.endpoint]).get("a");
  assert.equal(server.calls.length, 4);
});

test("a write that its server refuses just before the deadline is not sent again, so its outcome stays known", async (t) => {
  const [start, real] = [performance.now(), performance.now.bind(performance)];
  let attempts = 0;
  t.mock.method(performance, "now", () => real() + (attempts > 0 ? 4900 : 0));
  const attempt = () =>
    Promise.reject(new StoreError("late", { code: "unavailable", outcome: attempts++ === 0 ? "not-applied" : "unknown" }));
  const servers = new Servers(settingsOf((await fake()).endpoint, {}));
  cleanups.push(() => servers.close());
  await assert.rejects(servers.ask("once", attempt, { endsAt: start + 5000 }), { outcome: "not-applied" });
});
