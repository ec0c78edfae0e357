/**
 * Exactly once, on the side of the client, against fake servers on real sockets that share a store with sessions: which number each
 * try carries, which server it goes to, and what is known at the end. That real servers apply a number once is shown elsewhere.
 */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { after, test } from "node:test";
import { status } from "@grpc/grpc-js";
import { StoreClient } from "../client.ts";
import { failure } from "../testing/failure.ts";
import {
  FAKE_OUTSTANDING_MAX,
  type FakeBehaviour,
  FakeFailure,
  type FakeServer,
  FakeSessions,
  freePort,
  startFakeServer,
} from "../testing/fake-server.ts";
import { Caller } from "./caller.ts";
import { RENEWALS_MAX } from "./session.ts";
import type { CallerOptions } from "./settings.ts";

const cleanups: Array<() => void> = [];
after(() => {
  for (const cleanup of cleanups) {
    cleanup();
  }
});

async function fake(behaviour: FakeBehaviour): Promise<FakeServer> {
  const server = await startFakeServer(behaviour);
  cleanups.push(() => server.kill());
  return server;
}

function client(endpoints: readonly string[], options: CallerOptions = {}): StoreClient {
  const made = new StoreClient(new Caller(endpoints, options));
  cleanups.push(() => made.close());
  return made;
}

const silence = (): Promise<void> => new Promise(() => undefined);
const puts = ({ calls }: FakeServer): readonly string[] => calls.filter((call) => call.startsWith("put"));

/** A fake cannot log in, but a client offers a given token a second time, as it would a new one. */
const WITH_TOKEN = { login: { token: "t" } };
const EXPIRED = new FakeFailure(status.UNAUTHENTICATED, "etcdserver: invalid auth token");
const IN_DOUBT = new FakeFailure(status.UNAVAILABLE, "no quorum", "unknown");
/** Old releases of etcd refuse a token without a status that proves it. */
const EXPIRED_VAGUELY = new FakeFailure(status.UNKNOWN, "auth: invalid auth token");

/** A hook that fails its first calls with `failures`. */
function failing(...failures: Array<FakeFailure | undefined>): () => void {
  return () => {
    const next = failures.shift();
    if (next !== undefined) {
      throw next;
    }
  };
}

test("the first write registers, once for many at a time; each has a number of its own", async () => {
  const sessions = new FakeSessions();
  const server = await fake({ sessions });
  const store = client([server.endpoint]);
  await Promise.all(["a", "b", "c"].map((key) => store.put(key, "1")));
  await store.put("d", "1");
  equal(server.calls.filter((call) => call === "register").length, 1);
  deepEqual([...sessions.applied].sort(), ["1 put a=1", "2 put b=1", "3 put c=1", "4 put d=1"]);
});

test("a server that dies after it applied a put, before its answer: the next is asked under the same number", async () => {
  const sessions = new FakeSessions();
  const dying: FakeServer = await fake({
    sessions,
    afterPut: () => {
      setImmediate(() => dying.kill());
      return silence();
    },
  });
  const good = await fake({ sessions });
  const store = client([dying.endpoint, good.endpoint]);
  await store.put("a", "1");
  deepEqual(sessions.applied, ["1 put a=1"]);
  deepEqual([puts(dying), puts(good)], [["put a=1"], ["put a=1"]]);
  equal(store.core.caller.endpoint, good.endpoint);
});

test("a number that is still asked for is not called acknowledged by the writes that overtake it", async () => {
  const sessions = new FakeSessions();
  const { promise: others, resolve: overtaken } = Promise.withResolvers<void>();
  let refusals = 1;
  const server = await fake({
    sessions,
    beforePut: async (key) => {
      if (key === "slow" && refusals-- > 0) {
        await others;
        throw new FakeFailure(status.UNAVAILABLE, "no quorum", "unknown");
      }
    },
  });
  const store = client([server.endpoint]);
  const slow = store.put("slow", "1");
  await store.put("a", "1");
  await store.put("b", "1");
  overtaken();
  await slow;
  deepEqual(sessions.applied, ["2 put a=1", "3 put b=1", "1 put slow=1"]);
});

test("a write that waits for a patient one at a silent server repeats that one at the next, also after a login", async () => {
  const sessions = new FakeSessions();
  const [silent, good] = await Promise.all([fake({ sessions, beforePut: silence }), fake({ sessions, beforePut: failing(EXPIRED) })]);
  const store = client([silent.endpoint, good.endpoint], { ...WITH_TOKEN, timeoutMs: 600_000 });
  await store.delete("registered");
  const patient = store.put("patient", "1");
  await failure(store.put("given up", "1", { timeoutMs: 100 }));
  await Promise.all([patient, store.put("later", "1", { timeoutMs: 4000 })]);
  deepEqual(sessions.applied, ["2 put patient=1", "4 put later=1"]);
});

test("a write in the same turn as an abort shuts the aborted one out", async () => {
  const [sessions, stop, events] = [new FakeSessions(), new AbortController(), new EventEmitter()];
  const server = await fake({
    sessions,
    beforePut: async (key) => void (key === "aborted" && events.emit("arrived") && (await once(events, "go"))),
  });
  const store = client([server.endpoint], { timeoutMs: 60_000 });
  const aborted = store.put("aborted", "1", { signal: stop.signal }).catch(() => undefined);
  await once(events, "arrived");
  stop.abort();
  await Promise.all([store.put("later", "1"), aborted]);
  events.emit("go");
  await store.get("later");
  deepEqual(sessions.applied, ["2 put later=1"]);
});

test("a registration for a patient write does not keep another write at a silent server", async () => {
  let silences = 1;
  const server = await fake({ sessions: new FakeSessions(), beforeRegister: () => (silences-- > 0 ? silence() : undefined) });
  const store = client([server.endpoint]);
  store.put("patient", "1", { timeoutMs: 600_000 }).catch(() => undefined);
  await store.put("a", "1", { timeoutMs: 4000 });
  equal(server.store.get("a"), "1");
});

test("a silent server gets half of the time, and one that says unknown does not end it either", async () => {
  const sessions = new FakeSessions();
  const silent = await fake({ sessions, afterPut: silence });
  const unclear = await fake({
    sessions,
    beforePut: () => {
      throw new FakeFailure(status.UNAVAILABLE, "no quorum", "unknown");
    },
  });
  const good = await fake({ sessions });
  await client([silent.endpoint, unclear.endpoint, good.endpoint], { timeoutMs: 2000 }).put("a", "1");
  deepEqual(sessions.applied, ["1 put a=1"]);
  deepEqual(
    [puts(silent), puts(unclear), puts(good)].map(({ length }) => length),
    [1, 1, 1],
  );
});

test("a server that refuses ends the tries, and its word is not taken for the one that nobody answered", async () => {
  const sessions = new FakeSessions();
  const silent = await fake({ sessions, beforePut: silence });
  const refusing = await fake({
    sessions,
    beforePut: () => {
      throw new FakeFailure(status.INVALID_ARGUMENT, "Too large. Nothing was written.", "not-applied");
    },
  });
  const alone = await failure(client([refusing.endpoint, silent.endpoint]).put("a", "1"));
  deepEqual([alone.code, alone.outcome], ["invalid-argument", "not-applied"]);
  equal(alone.message, `${refusing.endpoint}: Too large. Nothing was written.`);
  const error = await failure(client([silent.endpoint, refusing.endpoint], { timeoutMs: 1000 }).put("a", "1"));
  deepEqual([error.code, error.outcome], ["invalid-argument", "unknown"]);
  match(error.message, /[^.]; an earlier attempt may have applied the write, or may apply it later$/);
  deepEqual([puts(silent).length, puts(refusing).length], [1, 2]);
});

test("all servers are asked again and again while there is time, and the outcome is unknown only when it is over", async () => {
  const sessions = new FakeSessions();
  let refusals = 6;
  const unclear: FakeBehaviour = {
    sessions,
    beforePut: () => {
      if (refusals-- > 0) {
        throw new FakeFailure(status.UNAVAILABLE, "no quorum", "unknown");
      }
    },
  };
  const servers = [await fake(unclear), await fake(unclear)];
  const store = client(servers.map(({ endpoint }) => endpoint));
  await store.put("a", "1");
  deepEqual(sessions.applied, ["1 put a=1"]);
  refusals = Number.POSITIVE_INFINITY;
  const error = await failure(store.put("a", "2", { timeoutMs: 300 }));
  deepEqual([error.code, error.outcome], ["unavailable", "unknown"]);
  ok(puts(servers[0] as FakeServer).length < 30, "not without pauses");
  refusals = 0;
  await store.put("a", "3");
  equal(sessions.applied.at(-1), "3 put a=3", "the number that was given up is not given again");
});

test("nobody listens: that is said at once, and that nothing was applied", async () => {
  const began = performance.now();
  const error = await failure(client([`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]).put("a", "1"));
  deepEqual([error.code, error.outcome], ["connection", "not-applied"]);
  ok(performance.now() - began < 3000);
});

test("a session that is gone: a new one where nothing can have been applied, else the outcome is unknown", async () => {
  const sessions = new FakeSessions();
  const server = await fake({ sessions });
  const store = client([server.endpoint]);
  await store.put("a", "1");
  sessions.open.clear();
  await store.put("a", "2");
  deepEqual(sessions.applied, ["1 put a=1", "1 put a=2"]);

  const thrashing = await fake({ sessions, beforePut: () => sessions.open.clear() });
  const tired = await failure(client([thrashing.endpoint]).put("a", "x"));
  deepEqual([tired.code, tired.outcome], ["session-expired", "not-applied"]);
  equal(puts(thrashing).length, 1 + RENEWALS_MAX);

  let forgets = 1;
  const forgetful = await fake({
    sessions,
    beforePut: () => {
      if (forgets-- > 0) {
        sessions.open.clear();
        throw new FakeFailure(status.UNAVAILABLE, "no quorum", "unknown");
      }
    },
  });
  const error = await failure(client([forgetful.endpoint, server.endpoint]).put("a", "3"));
  deepEqual([error.code, error.outcome], ["session-expired", "unknown"]);
  match(error.message, /SESSION_EXPIRED: gone/);
});

test("no more writes are out than the store allows; the others wait for their turn", async () => {
  const sessions = new FakeSessions();
  let most = 0;
  let out = 0;
  const server = await fake({
    sessions,
    beforePut: async () => {
      most = Math.max(most, ++out);
      await new Promise((resolve) => setTimeout(resolve, 20));
    },
    afterPut: () => {
      out--;
    },
  });
  const store = client([server.endpoint]);
  await Promise.all(Array.from({ length: 3 * FAKE_OUTSTANDING_MAX }, (_, at) => store.put(`k${at}`, "v")));
  equal(sessions.applied.length, 3 * FAKE_OUTSTANDING_MAX);
  equal(most, FAKE_OUTSTANDING_MAX);
});

test("a write that is aborted or runs out of time during the registration does not fail the others", async () => {
  const sessions = new FakeSessions();
  let silences = 1;
  const server = await fake({ sessions, beforeRegister: () => (silences-- > 0 ? silence() : undefined) });
  const store = client([server.endpoint], { timeoutMs: 60_000 });
  await store.get("connected");
  const bounds = [{ timeoutMs: 1000 }, { signal: AbortSignal.timeout(10) }, {}];
  const results = await Promise.allSettled(bounds.map((options) => store.put("a", "1", options)));
  deepEqual(
    results.map(({ status: how }) => how),
    ["rejected", "rejected", "fulfilled"],
  );
});

test("a server's doubt about the registration is none about the write, which was never sent", async () => {
  const server = await fake({
    sessions: new FakeSessions(),
    beforeRegister: () => {
      throw new FakeFailure(status.UNAVAILABLE, "There is no quorum. The write may still be applied.", "unknown");
    },
  });
  const { code, outcome, message } = await failure(client([server.endpoint]).put("a", "1"));
  deepEqual([code, outcome, puts(server)], ["unavailable", "not-applied", []]);
  equal(message, `${server.endpoint}: There is no quorum. Nothing was written.`);
});

test("a write whose token is refused gets a new number, unless it is in doubt", async () => {
  for (const [behaviour, applied] of [
    [{ beforePut: failing(EXPIRED) }, "2 put a=1"],
    [{ beforePut: failing(undefined, EXPIRED), afterPut: failing(IN_DOUBT) }, "1 put a=1"],
  ] as const) {
    const sessions = new FakeSessions();
    await client([(await fake({ sessions, ...behaviour })).endpoint], WITH_TOKEN).put("a", "1");
    deepEqual(sessions.applied, [applied]);
  }
});

test("a write stays in doubt when its new token is refused too", async () => {
  const server = await fake({ sessions: new FakeSessions(), beforePut: failing(IN_DOUBT, EXPIRED, EXPIRED) });
  const { code, outcome } = await failure(client([server.endpoint], WITH_TOKEN).put("a", "1"));
  deepEqual([code, outcome, puts(server).length], ["unauthenticated", "unknown", 3]);
});

test("without sessions a login repeats a read, and a write only if that provably had no effect", async () => {
  const server = await fake({ beforeGet: failing(EXPIRED_VAGUELY), beforePut: failing(EXPIRED, IN_DOUBT, EXPIRED_VAGUELY) });
  const store = client([server.endpoint], WITH_TOKEN);
  equal((await failure(store.put("a", "1"))).outcome, "unknown");
  equal((await failure(store.put("b", "1"))).outcome, "unknown");
  await store.get("a");
  deepEqual(server.calls, ["put a=1", "put a=1", "put b=1", "get a", "get a"]);
});

test("close ends the session, once; reads never open one", async () => {
  const sessions = new FakeSessions();
  const server = await fake({ sessions });
  const store = client([server.endpoint]);
  await store.put("a", "1");
  await store.close();
  equal(sessions.open.size, 0);
  await store.close();
  equal(server.calls.filter((call) => call === "close").length, 1);
  const plain = client([server.endpoint]);
  await plain.get("b");
  equal(sessions.open.size, 0);
  const down = client([`127.0.0.1:${await freePort()}`]);
  await down.close();
});
