// Only in a full run.
/** The tutorial's five servers, at fail_rate 0.3, get SIGTERM together and in turn. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";

useDefaultTimeouts();

const ALL = [0, 1, 2, 3, 4];
/** The pace of a person at five terminals. */
const APART_MS = 1000;

test("five servers with min_voters 1 stop cleanly", async (t) => {
  await withCluster({ size: 5, settings: { fail_rate: 0.3, stable_ms: 200, min_voters: 1 } }, async (cluster) => {
    for (const majority of [ALL.slice(2), ALL.slice(0, 3)]) {
      await cluster.step(t, `after all were stopped together, servers ${majority} serve`, () => together(cluster, majority));
    }
    for (const whom of ["coordinator", "follower"]) {
      await cluster.step(t, `a PUT succeeds after each stop of a ${whom}, and all restart with the data`, () => inTurn(cluster, whom));
    }
  });
});

async function together(cluster: Cluster, majority: readonly number[]): Promise<void> {
  await cluster.awaitVoters(ALL);
  await Promise.all(cluster.servers.map((server) => server.stop()));
  assert.doesNotMatch(cluster.servers.map(({ log }) => log).join(), /a stop would end the quorum|stop-ends-quorum/);
  cluster.start(...majority);
  await cluster.clientOf(await cluster.awaitCoordinator()).put("together", "yes");
  cluster.start(...ALL.filter((index) => !majority.includes(index)));
}

async function inTurn(cluster: Cluster, whom: string): Promise<void> {
  await cluster.awaitVoters(ALL);
  const keys = ALL.slice(1).map((stops) => `${whom} ${stops}`);
  for (const key of keys) {
    const coordinator = await cluster.awaitCoordinator();
    await cluster.servers.find(({ running, index }) => running && (index === coordinator) === (whom === "coordinator"))?.stop();
    await Promise.all([cluster.client().put(key, key), delay(APART_MS)]);
  }
  const left = cluster.servers.filter(({ running }) => running);
  assert.equal(left.length, 1);
  await left[0]?.stop();
  cluster.start(...ALL);
  await cluster.awaitCoordinator();
  for (const index of ALL) {
    const client = cluster.clientOf(index);
    assert.deepEqual(await Promise.all(keys.map((key) => client.get(key))), keys);
  }
}
