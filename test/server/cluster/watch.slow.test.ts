// Only in a full run.
/**
 * Nobody who watches loses an event or gets one twice: while the coordinator is killed with kill -9, while a server stops in good order and
 * comes back, and while the very server that is watched falls behind and gets its state from another one as a snapshot.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { Follower, followEach } from "../../support/follower.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";

useDefaultTimeouts();

const WRITES_BETWEEN = 200;
/** All those writes together are more than the connections to a stopped server hold. */
const LARGE_VALUE = "x".repeat(100_000);

/** Followers from `from` on, each beginning at another server. */
async function withFollowers(cluster: Cluster, from: number, body: (followers: readonly Follower[]) => Promise<void>): Promise<void> {
  const followers = followEach(cluster.endpoints, from);
  try {
    await body(followers);
  } finally {
    for (const follower of followers) {
      follower.close();
    }
  }
}

test("watches go on over kill -9 of the coordinator, and over a server that stops and comes back", async () => {
  await withCluster({ size: 3, settings: { remove_after_ms: 0 } }, async (cluster) => {
    const { revision: before } = await cluster.awaitEqual();
    await withFollowers(cluster, Number(before) + 1, async (followers) => {
      const load = cluster.load({ writers: 8, name: "watched" });
      await load.awaitAcknowledged(WRITES_BETWEEN);
      for (const end of ["kill", "stop"] as const) {
        const coordinator = await cluster.awaitCoordinator();
        await cluster.server(coordinator)[end]();
        await load.awaitAcknowledged(WRITES_BETWEEN);
        cluster.server(coordinator).start();
        await cluster.awaitCoordinator();
        await load.awaitAcknowledged(WRITES_BETWEEN);
      }
      await load.stop();
      const { revision } = await cluster.awaitEqual();
      for (const follower of followers) {
        await follower.demandAll(Number(revision));
        assert.equal(follower.heard, Number(revision - before));
      }
      assert.ok(
        followers.some(({ ends }) => ends.includes("etcdserver: server stopped")),
        "the server that stopped said so",
      );
    });
  });
});

test("a watch of a server that lags goes on over the snapshot that it installs", async () => {
  const settings = { snapshot_every_slots: 40, keep_slots: 0, keep_bytes: 0, segment_bytes: "4MiB", remove_after_ms: 0 };
  await withCluster({ size: 3, settings }, async (cluster) => {
    const coordinator = await cluster.awaitCoordinator();
    const { revision: before } = await cluster.awaitEqual();
    const lagging = (coordinator + 1) % 3;
    const others = cluster.others(lagging);
    const follower = new Follower([cluster.server(lagging).clientAddress], Number(before) + 1);
    try {
      const client = cluster.client({ endpoints: others.map(({ clientAddress }) => clientAddress) });
      await client.put("first", "seen");
      await follower.demandAll(Number(before) + 1);
      cluster.server(lagging).signal("SIGSTOP");
      const { decidedSlot } = await cluster.awaitEqual(others);
      for (let n = 0; n < WRITES_BETWEEN; n++) {
        await client.put(`key-${n}`, LARGE_VALUE);
      }
      for (const { index } of others) {
        await cluster.awaitStatus(index, "a snapshot newer than the stop", (status) => status.snapshotSlot > decidedSlot);
      }
      // Messages that still wait for it end with their processes; else it would need no snapshot.
      for (const server of others) {
        await server.kill();
        server.start();
      }
      await cluster.awaitCoordinator(others);
      cluster.server(lagging).signal("SIGCONT");
      const { revision } = await cluster.awaitEqual();
      await client.put("last", "seen");
      await follower.demandAll(Number(revision) + 1);
      assert.match(cluster.server(lagging).log, /snapshot-loaded/, "the state came from another server");
      assert.deepEqual(follower.ends, [], "it is one watch from the first event to the last");
    } finally {
      follower.close();
    }
  });
});
