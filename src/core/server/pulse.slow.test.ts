/** How often the servers of a cluster in virtual time wake and speak: rarely at rest, and soon enough when something happens. */
import { deepEqual, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { step } from "../../paxos/replica.ts";
import { NOT_DUE } from "../../paxos/terms/state.ts";
import { tickUntil } from "../../paxos/testing/lone-replica.ts";
import { acquainted, LINEAGE } from "../../paxos/testing/two-members.ts";

async function atRest() {
  const cluster = await TestCluster.started(3, { quorum: "majority" });
  const coordinator = cluster.coordinator() ?? 0;
  await cluster.outcomeOf(cluster.put(coordinator, "key", "value"));
  await cluster.run(2000);
  return { cluster, coordinator };
}

test("an idle server ticks once in each of its intervals, and its clock keeps up", async () => {
  const { cluster } = await atRest();
  const stalled = () => [0, 1, 2].reduce((sum, i) => sum + cluster.server(i).replicaState.stalled, 0);
  const before = { ticks: cluster.events.of("tick"), stalled: stalled() };
  await cluster.run(3000);
  const ticks = cluster.events.of("tick") - before.ticks;
  ok(ticks >= 48 && ticks <= 51, `${ticks} ticks: 30 of the coordinator, and 10 of each follower`);
  ok(stalled() - before.stalled < 90_000);
});

test("an idle follower sets no timer that is shorter than its ticks", async (t) => {
  const { cluster, coordinator } = await atRest();
  const { mock } = t.mock.method(cluster.server((coordinator + 1) % 3).clock, "after");
  await cluster.run(3000);
  const millis = mock.calls.map((call) => call.arguments[0]);
  ok(millis.length > 0 && Math.min(...millis) >= 300, millis.join());
});

test("a lone write sets no timer but that of its Inform", async () => {
  const { cluster, coordinator } = await atRest();
  const before = cluster.events.of("tick");
  for (let i = 0; i < 60; i++) {
    cluster.put(coordinator, "key", "value");
    await cluster.run(50);
  }
  const ticks = cluster.events.of("tick") - before;
  ok(ticks <= 50 + 60 + 15, `${ticks} ticks`);
});

test("a lone read takes one turn at its server, and none at the others", async (t) => {
  const { cluster } = await atRest();
  const turns = [0, 1, 2].map((i) => t.mock.method(cluster.server(i).clock, "endOfTurn").mock);
  for (const i of turns.keys()) {
    await cluster.outcomeOf(cluster.get(i, "key"));
  }
  const counts = turns.map((one) => one.callCount());
  deepEqual(counts, [1, 1, 1]);
});

test("a timer that fires early is set again", () => {
  const state = acquainted(LINEAGE);
  const wakesAt = (now: number) => step(state, { kind: "tick", now }).flatMap((effect) => (effect.kind === "wake" ? [effect.at] : []));
  while (state.wakeAt === NOT_DUE) {
    wakesAt(state.now + 10_000);
  }
  const due = state.wakeAt;
  tickUntil(state, due - 1000);
  deepEqual(wakesAt(due - 500), [due]);
});

test("followers at rest replace a silent coordinator within a grant and the longest wait", async () => {
  for (const phase of [0, 100, 200]) {
    const { cluster, coordinator } = await atRest();
    await cluster.run(phase);
    cluster.lose = (from) => from === cluster.addresses[coordinator];
    await cluster.run(600 + 350 + 30);
    ok([0, 1, 2].some((i) => i !== coordinator && cluster.server(i).replicaState.coordinator !== null));
  }
});

for (const fault of ["stall", "suspension", "suspension in which the clock is set back"]) {
  test(`replicaStatus advises to start no server between a ${fault} and the next tick`, async () => {
    const { cluster } = await atRest();
    const { host, clock } = cluster.machine(0);
    const said = () => `${cluster.server(0).replicaStatus().blocked}\n${cluster.server(0).status().replica.blocked}`;
    cluster.kill(1);
    cluster.kill(2);
    await cluster.run(7000);
    match(said(), /bring back one of .*\n.*bring back one of /);
    host?.pause();
    if (fault !== "stall") {
      clock.suspend();
      clock.jumpWall(fault === "suspension" ? 0 : -3_600_000);
    }
    await cluster.start(1);
    await cluster.start(2);
    await cluster.run(10_000);
    match(said(), /waiting for .*\n.*waiting for /);
  });
}
