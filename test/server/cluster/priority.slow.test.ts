// Only in a full run.
/** `coordinator_priority` with real servers: the move, what an operator sees of it, and an operator's own choice. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";

test("the coordinator moves to the preferred server under load, and an operator may move it away", async () => {
  // The timeouts are long, so that a busy machine causes no election.
  await withCluster({ size: 3, settings: { quorum: "majority", grant_ms: 10_000, suspect_ms: 10_000 } }, async (cluster) => {
    const first = cluster.server(await cluster.awaitCoordinator());
    const preferred = cluster.server((first.index + 1) % 3);
    await preferred.stop();
    const load = cluster.load({ writers: 2, name: "move", through: [first.index] });
    preferred.start({ coordinator_priority: 7 });
    await cluster.awaitStatus(first.index, "the move", ({ coordinator }) => coordinator === preferred.paxosAddress, 180_000);
    await load.awaitAcknowledged(10);
    await load.stop();
    assert.equal(load.refused.size, 0, "the move refuses no write");

    const endpoints = ["--endpoints", cluster.endpoints.join()];
    assert.match((await synod(["status", ...endpoints], { withinMs: 60_000 })).stdout, /coordinator_priority 7 at server \d/);
    assert.match(cluster.servers.map(({ log }) => log).join(), /Handing over to \S+ its coordinator_priority is 7/);

    const moved = await synod(["handover", first.paxosAddress, ...endpoints], { withinMs: 60_000 });
    assert.match(moved.stderr, /lower coordinator_priority\. It stays for 5 minutes/);
    assert.equal(moved.stdout, `${first.paxosAddress} coordinates\n`);
  });
});
