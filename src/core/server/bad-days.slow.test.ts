/** What clients and operators of a whole cluster in virtual time notice of the quorum policy, and of a slow disk. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";

const AUTOPILOT = { removeAfterMs: 1000, stableMs: 500 };

async function withoutOneFollower(quorum: "majority" | "shrinking") {
  const cluster = await TestCluster.started(3, { ...AUTOPILOT, quorum });
  const coordinator = cluster.coordinator() ?? 0;
  const [dead = 0, other = 0] = [0, 1, 2].filter((i) => i !== coordinator);
  cluster.kill(dead);
  await cluster.run(5000);
  return { cluster, coordinator, dead, other, status: () => cluster.server(coordinator).status() };
}

test("shrinking: the status warns from the moment that one disk is a quorum, and until it is not", async () => {
  const { cluster, dead, other, status } = await withoutOneFollower("shrinking");
  equal(status().replica.quorumDisks, 1);
  match(status().warnings.join(), /^Two voters are left, and 127\.0\.0\.1:900\d is a quorum alone: [^.]*\.$/);
  cluster.kill(other);
  await cluster.run(5000);
  match(status().warnings.join(), /^One voter is left/);
  await cluster.start(dead);
  await cluster.start(other);
  await cluster.run(10_000);
  deepEqual([status().replica.quorumDisks, status().warnings], [2, []]);
});

test("majority: a dead voter keeps its vote, and the last server acknowledges nothing", async () => {
  const { cluster, coordinator, other, status } = await withoutOneFollower("majority");
  deepEqual([status().replica.voters.length, status().replica.quorumDisks, status().removeAfterMs, status().warnings], [3, 2, 0, []]);
  cluster.kill(other);
  match(await cluster.outcomeOf(cluster.put(coordinator, "key", "value")), /Only 1 of 3 voters answers/);
});

test("a write does not wait for the coordinator's disk when the others have decided the one before it", async () => {
  const cluster = await TestCluster.started(3, { quorum: "majority" });
  const coordinator = cluster.coordinator() ?? 0;
  cluster.breakDisks("stall", coordinator);
  for (const value of ["first", "second", "third"]) {
    const put = cluster.put(coordinator, "key", value);
    await cluster.run(10);
    equal(put.outcome?.text, "ok", value);
  }
  await cluster.run(1000);
  equal([undefined, coordinator].includes(cluster.coordinator()), false, "it has handed over");
});
