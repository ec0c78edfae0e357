/** Whatever expires does so on a cluster at rest: no later call may be needed to set it off. Virtual time. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { SLOW } from "../../../base/testing/run-settings.ts";
import type { LeaseId } from "../../kv/model.ts";
import { SESSION_EXPIRY_SLOTS_MIN, SESSION_IDLE_MS } from "../upkeep/housekeeping.ts";

test("a write and a read without a quorum fail at their deadline", async () => {
  const cluster = await TestCluster.started(3, { quorum: "majority" });
  cluster.kill(1);
  cluster.kill(2);
  await cluster.run(10_000);
  const calls = [cluster.put(0, "k", "v", 2000), cluster.get(0, "k", 2000)];
  const codes = () => calls.map(({ outcome }) => outcome?.error?.code ?? null);
  await cluster.run(1900);
  deepEqual(codes(), [null, null]);
  await cluster.run(500);
  deepEqual(codes(), ["unavailable", "unavailable"]);
});

test("a lease that nobody renews ends at every server", async () => {
  const cluster = await TestCluster.started(3);
  const lease = 7n as LeaseId;
  const holders = () => [0, 1, 2].filter((i) => cluster.server(i).store.leases.get(lease) !== undefined).length;
  cluster.server(1).submit({ kind: "grantLease", lease, ttlSeconds: 5 }, { deadline: Number.MAX_SAFE_INTEGER, done() {}, fail() {} });
  await cluster.run(4900);
  equal(holders(), 3);
  await cluster.run(1500);
  equal(holders(), 0);
});

test("history ends at history_max_age", SLOW, async () => {
  const cluster = await TestCluster.started(3, { historyMaxAgeMs: 60_000 });
  for (const value of ["a", "b", "c"]) {
    await cluster.outcomeOf(cluster.put(0, "k", value));
  }
  await cluster.run(50_000);
  const before = cluster.server(1).store.compactedRevision;
  await cluster.run(20_000);
  ok(cluster.server(1).store.compactedRevision > before);
});

test("history ends at history_max_age although the coordinator changes more often, and not before", SLOW, async () => {
  const cluster = await TestCluster.started(3, { historyMaxAgeMs: 15_000 });
  for (const value of ["a", "b", "c"]) {
    await cluster.outcomeOf(cluster.put(0, "k", value));
  }
  const compacted = [];
  for (const successor of [1, 2, 0, 1, 2]) {
    for (const index of [0, 1, 2]) {
      cluster.server(index).elect(cluster.server(successor).address);
    }
    await cluster.run(4500);
    equal(cluster.server(0).coordinator, cluster.server(successor).address);
    compacted.push(cluster.server(0).store.compactedRevision);
  }
  deepEqual(compacted, [0, 0, 0, 3, 3]);
});

test("the session that a restart leaves behind ends after SESSION_IDLE_MS", SLOW, async () => {
  const cluster = await TestCluster.started(1);
  await cluster.outcomeOf(cluster.put(0, "k", "v"));
  cluster.kill(0);
  await cluster.start(0);
  for (let slot = 0; slot <= SESSION_EXPIRY_SLOTS_MIN; slot++) {
    await cluster.outcomeOf(cluster.put(0, "k", "v"));
  }
  const sessions = () => cluster.server(0).store.stats().sessions;
  await cluster.run(SESSION_IDLE_MS - 60_000);
  equal(sessions(), 2);
  await cluster.run(120_000);
  equal(sessions(), 1);
});
