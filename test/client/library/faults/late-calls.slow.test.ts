/** Calls that reach their server late or never, while the client's other calls go on. A proxy decides the order, and not a timer. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../../src/base/testing/run-settings.ts";
import type { Client } from "../../../../src/client/index.ts";
import { askHttp } from "../../../support/http-ask.ts";
import { Relay } from "../../../support/relay.ts";
import { withServers } from "../../../support/stores.ts";
import { PATIENCE_MS, pause, within } from "../../../support/wait.ts";
import { CallProxy } from "./call-proxy.ts";
import { patient } from "./cast.ts";

/** A put of `key` times out. The result delivers it to the server after all. */
async function giveUpPut(db: Client, proxy: CallProxy, key: string) {
  const held = proxy.holdNext("Put");
  await assert.rejects(db.put(key, "given up", { timeoutMs: 400 }), { code: "timeout", outcome: "unknown" });
  return await held;
}

type Scene = (
  title: string,
  body: (db: Client, proxy: CallProxy, other: Client) => Promise<void>,
  skip?: string | boolean,
) => Promise<void>;

function testScenes(title: string, options: { readonly skip?: string | boolean }, body: (scene: Scene) => Promise<void>): void {
  test(title, options, (t) =>
    withServers("Synod", {}, (servers) =>
      body((name, play, skip = false) =>
        t.test(name, { skip, timeout: PATIENCE_MS }, async () => {
          using proxy = await CallProxy.to(servers.endpoint(0));
          await using db = patient(proxy.endpoint);
          await using other = patient(servers.endpoints);
          await db.put("opens the session", "");
          await play(db, proxy, other);
        }),
      ),
    ),
  );
}

testScenes("a put that timed out", {}, async (scene) => {
  await scene("does not overwrite a later one, while an older one still waits", async (db, proxy, other) => {
    const held = proxy.holdNext("Put");
    const older = db.put("other", "");
    const deliverOlder = await held;
    const deliverLate = await giveUpPut(db, proxy, "k");
    const later = db.put("k", "acknowledged");
    await Promise.race([later, pause(200)]); // it may wait for the older one
    await Promise.all([deliverOlder(), older, later]);
    await deliverLate();
    assert.equal(await other.get("k"), "acknowledged");
  });

  for (const way of ["release", "close"]) {
    await scene(`does not overwrite that of a lock's next holder, after ${way}()`, async (db, proxy, other) => {
      const lock = await db.lock(way);
      const deliverLate = await giveUpPut(db, proxy, way);
      proxy.swallows = () => proxy.calls.includes("LeaseRevoke"); // whatever follows the release is too late
      const released = way === "close" ? db.close() : lock.release();
      await other.lock(way, () => other.put(way, "next holder"));
      await deliverLate();
      proxy.swallows = () => false;
      await released;
      assert.equal(await other.get(way), "next holder");
    });
  }

  await scene("or was aborted does not overwrite one from a listener of its signal", async (db, proxy, other) => {
    const controller = new AbortController();
    const { signal } = controller;
    const later = new Promise((resolve) => signal.addEventListener("abort", () => resolve(db.put("state", "stopped"))));
    const held = proxy.holdNext("Put");
    const aborted = assert.rejects(db.put("state", "running", { signal }));
    const deliverLate = await held;
    await db.get("state"); // the proxy has the whole request by now
    controller.abort();
    await Promise.all([aborted, later]);
    await deliverLate();
    assert.equal(await other.get("state"), "stopped");
  });

  await scene("or still waits for its session comes before a release", async (_, proxy, other) => {
    await using db = patient(proxy.endpoint);
    const lock = await db.lock("first write");
    const held = proxy.holdNext("Put");
    const left = Promise.all([db.put("owner", "old"), lock.release()]);
    const next = other.lock("first write", () => other.put("owner", "next holder"));
    await Promise.race([next, pause(300)]);
    await Promise.all([(await held)(), left, next]);
    assert.equal(await other.get("owner"), "next holder");
  });

  await scene(
    "does not hold up close() at a silent server",
    async (db, proxy) => {
      await db.lock("silent");
      await giveUpPut(db, proxy, "silent");
      proxy.swallows = () => true;
      await within("close()", db.close(), 1900);
    },
    ONLY_IN_FULL,
  );
});

testScenes("leases", { skip: ONLY_IN_FULL }, async (scene) => {
  await scene("lock(name, work) rejects if a rival got the lock, and no watch told of it", async (db, proxy, other) => {
    proxy.swallows = (method) => method === "Watch";
    const worked = db.lock("taken", async ({ lease }) => {
      await askHttp(proxy.address, "/v3/lease/revoke", JSON.stringify({ ID: String(BigInt(`0x${lease}`)) }));
      await other.lock("taken");
    });
    await assert.rejects(worked, { code: "lost" });
  });

  await scene("a key lives for its ttlSeconds after a slow failover", async (_, proxy, other) => {
    await using db = patient([proxy.endpoint, proxy.address], { timeoutMs: 8000 });
    await db.put("first", "", { ttlSeconds: 5 });
    proxy.swallows = () => true;
    const failsOverAt = performance.now() + 4000;
    const after = await db.put("second", "", { ttlSeconds: 5 });
    for await (const _deletion of other.watch("second", { after })) {
      break;
    }
    const livedMs = performance.now() - failsOverAt;
    assert.ok(livedMs >= 5000, `it lived ${livedMs} ms`);
  });

  await scene("a put with ttlSeconds and its grant share the client's timeout", async (_, proxy) => {
    await using db = patient(proxy.endpoint, { timeoutMs: 4000 });
    proxy.swallows = (method) => method === "Put";
    const granted = proxy.holdNext("LeaseGrant").then((deliver) => pause(3000).then(deliver));
    await assert.rejects(within("the put", db.put("slow", "", { ttlSeconds: 60 }), 6500), { code: "timeout" });
    await granted;
  });
});

/** The first call of `method` is answered after 3 s of the client's 4, and no later call at all. */
async function assertOneTimeout(proxy: CallProxy, method: string, call: () => Promise<unknown>): Promise<void> {
  proxy.swallows = () => true;
  const answered = proxy.holdNext(method).then((deliver) => pause(3000).then(deliver));
  await assert.rejects(within("the call", call(), 6500), { code: "timeout" });
  await answered;
  proxy.swallows = () => false;
}

testScenes("a second request shares the timeout of its call", { skip: ONLY_IN_FULL }, async (scene) => {
  await scene("a put with ttlSeconds whose shared lease was revoked", async (_, proxy) => {
    await using db = patient(proxy.endpoint, { timeoutMs: 4000 });
    const put = () => db.put("k", "", { ttlSeconds: 600 });
    await put();
    await askHttp(proxy.address, "/v3/lease/revoke", JSON.stringify({ ID: String(BigInt(`0x${(await db.entry("k"))?.lease}`)) }));
    await assertOneTimeout(proxy, "Put", put);
  });

  await scene("a stale get at a revision that the server lacks", async (_, proxy) => {
    await using db = patient(proxy.endpoint, { timeoutMs: 4000 });
    await assertOneTimeout(proxy, "Range", () => db.get("k", { stale: true, at: 1000 }));
  });

  await scene("revision() of a user without rights", async (_, proxy) => {
    for (const name of ["root", "nobody"]) {
      await askHttp(proxy.address, "/v3/auth/user/add", JSON.stringify({ name, password: "secret" }));
    }
    await askHttp(proxy.address, "/v3/auth/user/grant", JSON.stringify({ user: "root", role: "root" }));
    await askHttp(proxy.address, "/v3/auth/enable", "{}");
    await using db = patient(proxy.endpoint, { timeoutMs: 4000, login: { user: "nobody", password: "secret" } });
    await db.revision();
    await assertOneTimeout(proxy, "Range", () => db.revision());
  });
});

testScenes("a write is not held up", { skip: ONLY_IN_FULL }, async (scene) => {
  await scene("by the start of a watch at a frozen server", async (db, proxy) => {
    const held = proxy.holdNext("Range");
    const changes = db.watch("watched");
    await held;
    const revision = await db.put("watched", "", { timeoutMs: 2000 });
    assert.equal((await changes[Symbol.asyncIterator]().next()).value?.revision, revision);
  });

  await scene("by a patient write at a frozen server that the next one refuses", async (db, proxy) => {
    const lease = await db.lease();
    await lease.release();
    const held = proxy.holdNext("Put");
    const refused = assert.rejects(db.put("leased", "", { lease }), { code: "lost" });
    await held;
    await giveUpPut(db, proxy, "k");
    await Promise.all([db.put("k", "later", { timeoutMs: 2000 }), refused]);
  });

  await scene("by a watch that waits for the store's start behind a burst", async (_, proxy, other) => {
    const absent = await Relay.to(proxy.address);
    const { endpoint } = absent;
    absent.close();
    await using db = patient(endpoint, { waitForStartMs: 20_000 });
    const calls = Promise.all([
      db.watch("burst/0")[Symbol.asyncIterator]().next(),
      ...Array.from({ length: 3000 }, (_, at) => db.put(`burst/${at}`, "")),
    ]);
    await pause(500);
    const relay = await Relay.to(proxy.address, Number(endpoint.split(":")[1]));
    await calls.finally(() => relay.close());
    assert.equal(await other.count({ prefix: "burst/" }), 3000);
  });
});

testScenes("a proxy that had no route at first", { skip: ONLY_IN_FULL }, (scene) =>
  scene("does not cost the client its session", async (_, proxy) => {
    await using db = patient(proxy.endpoint);
    proxy.hasRoute = false;
    await assert.rejects(db.put("k", ""), { code: "unsupported" });
    proxy.hasRoute = true;
    await db.put("k", "");
    const deliverLate = await giveUpPut(db, proxy, "k");
    await db.put("k", "acknowledged");
    await deliverLate();
    assert.equal(await db.get("k"), "acknowledged");
  }),
);
