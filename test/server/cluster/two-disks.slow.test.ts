/** With the default quorum no write is acknowledged by one disk, and `min_voters: 1` is named only where it ends a block. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";

useDefaultTimeouts();

/** A write through this server alone must fail. Returns why the server is blocked. */
async function blockOf(cluster: Cluster, index: number): Promise<string> {
  await assert.rejects(cluster.clientOf(index).put("alone", "on one disk", { timeoutMs: 1500 }));
  const { blocked } = await cluster.awaitStatus(index, "whom to start", (status) =>
    status.blocked.includes("too few for a quorum: bring back"),
  );
  return blocked;
}

test("two of three stop in turn: the last acknowledges nothing, and its lost disk loses nothing", async () => {
  await withCluster({ size: 3 }, async (cluster) => {
    const last = cluster.server(await cluster.awaitCoordinator());
    const others = cluster.others(last.index);
    for (const server of others) {
      await cluster.clientOf(last.index).put(`before ${server.index}`, "kept");
      await server.stop();
    }
    assert.doesNotMatch(await blockOf(cluster, last.index), /min_voters/);

    await last.kill();
    rmSync(last.dataDir, { recursive: true });
    cluster.start(0, 1, 2);
    await cluster.awaitVoters([0, 1, 2]);
    for (const { index } of others) {
      assert.equal(await cluster.clientOf(last.index).get(`before ${index}`), "kept");
    }
  });
});

test("of two servers, the one that could go on alone says how, and that works", async () => {
  await withCluster({ size: 2 }, async (cluster) => {
    await cluster.client().put("both", "kept");
    const { configuration, replicaId } = await cluster.statusOf(0);
    const [breaker, other] = configuration?.tieBreak === replicaId ? [0, 1] : [1, 0];
    await cluster.server(other).kill();
    await blockOf(cluster, breaker);
    const advice = `restart ${cluster.server(breaker).paxosAddress} with \`min_voters: 1\``;
    await cluster.awaitStatus(breaker, "the way to go on alone", ({ blocked }) => blocked.includes(advice));

    await cluster.server(breaker).stop();
    cluster.server(breaker).start({ min_voters: 1 });
    await cluster.awaitCoordinator();
    await cluster.clientOf(breaker).put("now alone", "written");
    assert.equal(await cluster.clientOf(breaker).get("both"), "kept");
  });
});

for (const how of ["kill", "stop"] as const) {
  test(`five serve down to two by ${how}, and keep three voters`, { skip: how === "kill" && ONLY_IN_FULL }, async () => {
    await withCluster({ size: 5, settings: { remove_after_ms: 1500 } }, async (cluster) => {
      const last = await cluster.awaitCoordinator();
      const others = cluster.others(last);
      for (const [turn, server] of others.slice(0, 3).entries()) {
        await server[how]();
        if (how === "kill" && turn < 2) {
          await cluster.awaitVoters(cluster.servers.filter(({ running }) => running).map(({ index }) => index));
        }
        await cluster.clientOf(last).put(`without ${turn + 1}`, "written");
      }
      await cluster.awaitStatus(last, "three voters", ({ voters }) => voters.length === 3);
      await others[3]?.[how]();
      assert.doesNotMatch(await blockOf(cluster, last), /min_voters/);
      assert.equal((await cluster.statusOf(last)).voters.length, 3);
    });
  });
}
