/**
 * A server whose data directory was wiped has forgotten its promises: it must not vote as if it were still the old one. It joins
 * again by itself, under a new id, as an observer; the lost id loses its vote at the latest when the new one gets one.
 */
import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { synod } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";

useDefaultTimeouts();

/** Ends `server` by kill -9 and starts it again without its data. */
async function wipe(server: ServerProcess): Promise<void> {
  await server.kill();
  rmSync(server.dataDir, { recursive: true });
  server.start();
}

async function twoOthers(cluster: Cluster): Promise<readonly [number, ServerProcess, ServerProcess]> {
  const coordinator = await cluster.awaitCoordinator();
  const [wiped, other] = cluster.others(coordinator);
  assert.ok(wiped !== undefined && other !== undefined, "three servers");
  return [coordinator, wiped, other];
}

test("a wiped server does not vote under its old identity", { skip: ONLY_IN_FULL }, async () => {
  // The autopilot is off, so the lost id keeps the vote that nobody can cast any more.
  await withCluster({ size: 3, settings: { remove_after_ms: 0 } }, async (cluster) => {
    const [coordinator, wiped, other] = await twoOthers(cluster);
    const client = cluster.client({ endpoints: [cluster.server(coordinator).clientAddress, other.clientAddress] });
    await client.put("kept", "value");
    await wipe(wiped);

    await cluster.awaitStatus(wiped.index, "an observer under a new id", ({ role, replicaId }) => role === "observer" && replicaId === 4n);
    assert.match(wiped.log, /does not vote under the lost identity/);
    assert.match(wiped.log, /Joined the cluster of .* as replica 4/);
    assert.equal(await cluster.clientOf(wiped.index).get("kept"), "value", "it answers reads with what the others have");

    for (const server of [cluster.server(coordinator), other]) {
      const seen = await cluster.awaitStatus(server.index, "the lost id is not a live voter", (one) =>
        one.voters.some((voter) => voter.paxosAddress === wiped.paxosAddress && !voter.live),
      );
      assert.equal(seen.blocked, "", "two of three are enough");
    }
    await client.put("kept", "newer");

    // With one real voter left and the wiped one running, a vote of the latter would make a quorum.
    await other.kill();
    const alone = new RawChannel(cluster.server(coordinator).clientAddress);
    const refused = await alone.put("alone", "never decided by one", 10_000);
    assert.equal(refused.code, "UNAVAILABLE", refused.details);
    assert.ok(refused.details.includes(other.paxosAddress), refused.details);
    alone.close();
    other.start();
    await cluster.awaitCoordinator([cluster.server(coordinator), other]);
    await client.put("kept", "newest");
    assert.equal(await client.get("kept"), "newest");
  });
});

test("a wiped server votes again by itself, under a new id, and is counted on", async () => {
  await withCluster({ size: 3, settings: { remove_after_ms: 1500, stable_ms: 500 } }, async (cluster) => {
    const [coordinator, wiped, other] = await twoOthers(cluster);
    const client = cluster.client({ endpoints: [cluster.server(coordinator).clientAddress, wiped.clientAddress] });
    await client.put("kept", "value");
    await wipe(wiped);

    await cluster.awaitStatus(coordinator, "the new id votes, the lost one is gone", ({ voters }) => {
      const ids = voters.filter(({ paxosAddress }) => paxosAddress === wiped.paxosAddress).map(({ replicaId }) => replicaId);
      return voters.length === 3 && ids.length === 1 && ids[0] === 4n;
    });
    await cluster.awaitEqual();
    await other.kill();
    await client.put("kept", "by the new voter");
    assert.equal(await cluster.clientOf(wiped.index).get("kept"), "by the new voter");
  });
});

test("two of three disks wiped at once: status says whose, where the data is, and the command that brings it back", {
  skip: ONLY_IN_FULL,
}, async () => {
  await withCluster({ size: 3 }, async (cluster) => {
    await cluster.client().put("kept", "value");
    await cluster.awaitEqual();
    const [holder, ...wiped] = cluster.servers;
    assert.ok(holder !== undefined, "three servers");
    await Promise.all(wiped.map((server) => server.kill()));
    for (const server of wiped) {
      rmSync(server.dataDir, { recursive: true });
      server.start();
    }
    const [first, second] = wiped.map(({ paxosAddress }) => paxosAddress);
    const verdict = `blocked: 3 of 3 servers answer; the disks of ${first}, ${second} are empty; the data is on ${holder.paxosAddress}`;
    const told = await until("the verdict", async () => {
      const result = await synod(["status", "--endpoints", cluster.endpoints.join()]);
      if (!result.stdout.includes(verdict)) {
        throw new Error(result.stdout);
      }
      return result;
    });
    assert.equal(told.status, 5);

    await Promise.all(cluster.servers.map((server) => server.stop()));
    const command = /synod (recover --from .*)/.exec(told.stdout)?.[1] ?? "";
    const recovered = await synod([...command.split(" "), "--yes"]);
    assert.equal(recovered.status, 0, recovered.stderr);
    holder.start({ data_dir: `${holder.dataDir}-recovered` });
    cluster.start(...wiped.map(({ index }) => index));
    await cluster.awaitStatus(holder.index, "all vote again", ({ voters }) => voters.length === 3);
    assert.equal(await cluster.client().get("kept"), "value");
  });
});

test("a data directory that is deleted under a running server is noticed: no write is taken, and the store can still be saved", {
  skip: ONLY_IN_FULL,
}, async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    await cluster.awaitCoordinator();
    const { dataDir, clientAddress, index } = cluster.server(0);
    await cluster.client().put("kept", "value");
    for (const name of readdirSync(dataDir)) {
      rmSync(join(dataDir, name));
    }
    const said = /The files in .* were deleted while this server ran\. Save the store with \S*synod backup/;
    await cluster.awaitStatus(index, "the deleted files", ({ warnings }) => warnings.some((warning) => said.test(warning)));
    const at = ["--endpoints", clientAddress];
    const status = await synod(["status", ...at]);
    assert.equal(status.status, 5);
    assert.match(status.stdout, said);
    const put = await synod(["put", "lost", "value", ...at]);
    assert.match(put.stderr, said);
    assert.doesNotMatch(put.stderr, /full|free/);
    assert.match(put.stderr, /Nothing was written/);
    const file = join(cluster.folder, "saved");
    assert.match((await synod(["backup", file, ...at])).stdout, /read back and verified/);
  });
});
