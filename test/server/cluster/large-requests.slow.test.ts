// Only in a full run.
/** Requests far above the defaults, on three real servers whose flags allow them: by every door, and through every way of recovery. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "../../../src/client/index.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";

const { LARGE_VALUE_MIB = "10" } = process.env;
const VALUE = randomBytes(Number(LARGE_VALUE_MIB) * 512 * 1024 - 100).toString("hex");
const settings = {
  max_request_bytes: VALUE.length + 200,
  max_txn_ops: 20_000,
  snapshot_every_bytes: 3 * VALUE.length,
  keep_bytes: 0,
  history_max_bytes: 0,
  quorum: "majority",
};
const base64 = (text: string): string => Buffer.from(text).toString("base64");

async function post(address: string, call: string, body: object): Promise<string> {
  const response = await fetch(`http://${address}/v3/kv/${call}`, { method: "POST", body: JSON.stringify(body) });
  const text = await response.text();
  assert.equal(response.status, 200, text.slice(0, 500));
  return text;
}

async function assertHeld(cluster: Cluster, index: number, key: string): Promise<void> {
  await using db = connect(cluster.server(index).clientAddress);
  assert.ok((await db.get(key)) === VALUE, `server ${index} has ${key}`);
}

test("requests follow max_request_bytes and max_txn_ops", async (t) => {
  await withCluster({ size: 3, settings }, async (cluster) => {
    const first = await cluster.awaitCoordinator();
    const [follower, third] = [(first + 1) % 3, (first + 2) % 3];
    const { clientAddress } = cluster.server(follower);
    await using db = connect(clientAddress, { timeoutMs: 60_000 });

    await cluster.step(t, "through a follower, by the client, JSON and the commands, to a watcher, without an election", async () => {
      const elections = (): number => new Set(cluster.server(third).log.match(/"round":\d+/g)).size;
      await db.put("small", "1");
      await cluster.awaitEqual();
      const before = elections();
      const watching = db.watch("client", { after: await db.put("small", "2") })[Symbol.asyncIterator]();
      const [{ value: event }] = await Promise.all([watching.next(), db.put("client", VALUE)]);
      assert.ok(event.type === "put" && event.value === VALUE);
      await watching.return?.();
      await post(clientAddress, "put", { key: base64("client"), value: base64(VALUE) });
      const put = await synod(["put", "client", "--endpoints", clientAddress], { input: VALUE });
      assert.equal(put.status, 0, put.stderr);
      assert.ok((await post(clientAddress, "range", { key: base64("client") })).includes(base64(VALUE)));
      assert.ok((await synod(["get", "client", "--endpoints", clientAddress])).stdout.includes(VALUE));
      await assert.rejects(db.put("client", VALUE + "x".repeat(300)), { code: "too-large" });
      assert.equal(elections(), before);
    });

    await cluster.step(t, "a transaction of 20,000 operations, and a key of a megabyte", async () => {
      const keys = Array.from({ length: 20_000 }, (_, i) => `many/${i}`);
      await db.txn((step) => ({ if: [], do: keys.map((key, i) => (i % 2 === 0 ? step.put(key, "") : step.delete(key))) }));
      await post(clientAddress, "txn", { success: keys.slice(0, 5000).map((key) => ({ request_delete_range: { key: base64(key) } })) });
      assert.equal(await db.count({ prefix: "many/" }), 7500);
      await db.put("k".repeat(1_100_000), VALUE.slice(0, 10));
    });

    await cluster.step(t, "catch-up, a snapshot from a peer, a restart, a backup", async () => {
      const snapshots = (): number => Math.min(...cluster.others(third).map(({ log }) => log.split("snapshot-taken").length));
      for (const key of ["logged", "snapped"]) {
        await cluster.server(third).kill();
        const before = snapshots();
        do {
          await db.put(key, VALUE);
        } while (key === "snapped" && snapshots() === before);
        cluster.start(third);
        await cluster.awaitEqual();
        await assertHeld(cluster, third, key);
      }
      assert.match(cluster.server(third).log, /snapshot-loaded/);
      await Promise.all(cluster.servers.map((server) => server.kill()));
      cluster.start();
      await cluster.awaitCoordinator();
      await assertHeld(cluster, first, "client");
      assert.equal(await db.get("k".repeat(1_100_000)), VALUE.slice(0, 10));
      const file = join(cluster.folder, "large.snap");
      assert.equal((await synod(["backup", file, "--endpoints", clientAddress])).status, 0);
      assert.equal((await synod(["backup", "--verify", file])).status, 0);
    });
  });
});
