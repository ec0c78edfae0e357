/** A clean stop that would end the quorum, with whole servers in virtual time. testdata/stopping.txt has the autopilot's cases. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";

/** Three servers, of which a follower has been dead for a second. */
async function twoOfThree() {
  const cluster = await TestCluster.started(3, { quorum: "shrinking", removeAfterMs: 60_000 });
  const at = cluster.coordinator() ?? 0;
  const [dead = 0, follower = 0] = [0, 1, 2].filter((i) => i !== at);
  cluster.kill(dead);
  await cluster.run(1000);
  const stop = (i: number): Promise<void> => {
    cluster.machine(i).stop();
    return cluster.until(() => cluster.machine(i).server === null, 3500);
  };
  const expiries = () => cluster.logged.filter(({ text }) => text.includes("voters were not changed")).map(({ level }) => level);
  return { cluster, at, follower, stop, expiries };
}

for (const whom of ["coordinator", "follower"]) {
  test(`stop: the last server takes a write after the ${whom} has exited`, async () => {
    const { cluster, at, follower, stop, expiries } = await twoOfThree();
    await stop(whom === "coordinator" ? at : follower);
    equal(await cluster.outcomeOf(cluster.put(whom === "coordinator" ? follower : at, "k", "v")), "ok");
    deepEqual(expiries(), []);
  });
}

test("stop: if the voters are not changed, the server logs stop-ends-quorum and exits", async () => {
  const { cluster, follower, stop, expiries } = await twoOfThree();
  cluster.lose = (_from, _to, { kind }) => kind === "priority";
  await stop(follower);
  deepEqual(expiries(), ["warn"]);
});

test("stop: the last voter gives its vote to a server that has just restarted", async () => {
  const { cluster, at, follower, stop, expiries } = await twoOfThree();
  await stop(follower);
  await cluster.start(follower);
  await cluster.run(300);
  await stop(at);
  await cluster.start(at);
  await cluster.run(300);
  await stop(follower);
  equal(await cluster.outcomeOf(cluster.put(at, "k", "v")), "ok");
  deepEqual(expiries(), []);
});

for (const electable of [true, false]) {
  test(`stop: the only voter ${electable ? "promotes a new member" : "warns that it strands a learner"}`, async () => {
    const cluster = new TestCluster(2, { quorum: "shrinking", removeAfterMs: 60_000, stableMs: 60_000 });
    const [first = "", second = ""] = cluster.addresses;
    cluster.reconfigure(0, { replicas: [first] });
    cluster.reconfigure(1, { replicas: [second], join: [first], electable });
    await cluster.start(0);
    await cluster.start(1);
    await cluster.run(3000);
    cluster.machine(0).stop();
    await cluster.until(() => cluster.machine(0).server === null, electable ? 1000 : 100);
    equal((await cluster.outcomeOf(cluster.put(1, "k", "v"))) === "ok", electable);
    equal(cluster.logged.filter(({ text }) => text.includes("no quorum until")).length, electable ? 0 : 1);
  });
}

for (const end of ["stop", "kill"] as const) {
  test(`stop: the last server takes a write after a ${end} and a stop in the same instant`, async () => {
    const cluster = await TestCluster.started(3, { quorum: "shrinking", removeAfterMs: 60_000 });
    await cluster.run(600);
    cluster.machine(0)[end]();
    cluster.machine(1).stop();
    await cluster.until(() => [0, 1].every((i) => cluster.machine(i).server === null), 3500);
    equal(await cluster.outcomeOf(cluster.put(2, "k", "v")), "ok");
  });
}

test("stop: the coordinator goes on if only the stopping server hears the third", async () => {
  const cluster = await TestCluster.started(3, { quorum: "shrinking", removeAfterMs: 60_000 });
  const at = cluster.coordinator() ?? 0;
  const between = (at + 1) % 3;
  await cluster.run(600);
  cluster.lose = (from, to) => from !== cluster.addresses[between] && to !== cluster.addresses[between];
  await cluster.run(1000);
  cluster.machine(between).stop();
  await cluster.until(() => cluster.machine(between).server === null, 3500);
  equal(await cluster.outcomeOf(cluster.put(at, "k", "v")), "ok");
});
