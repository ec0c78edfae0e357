/** Whole servers in virtual time, on a log that ends at an old level (PROTOCOL §4.10). */
import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { present } from "../../base/assert.ts";
import { LEVEL_MAX, LEVEL_MIN, LEVEL_SERVING } from "../../base/levels.ts";
import { PROBE_MS } from "./requests/probe.ts";

/** Level 9 refuses it. */
const LONG_KEY = "k".repeat(65_537);

async function oldCluster() {
  const cluster = new TestCluster(3, { quorum: "majority" });
  for (const i of [0, 1, 2]) {
    cluster.reconfigure(i, { levelMax: LEVEL_MIN, levelServing: LEVEL_MIN });
    await cluster.start(i);
  }
  await cluster.until(() => cluster.coordinator() !== undefined);
  equal(await cluster.outcomeOf(cluster.put(0, "old", "v")), "ok");
  equal(await cluster.outcomeOf(cluster.put(0, LONG_KEY, "refused")), "key-too-large");
  for (const i of [0, 1, 2]) {
    cluster.kill(i);
  }
  return cluster;
}

async function startAs(cluster: TestCluster, i: number, levelServing: number) {
  cluster.reconfigure(i, { levelMax: LEVEL_MAX, levelServing });
  await cluster.start(i);
}

test("writes wait for the rise and get the new rules; old slots keep theirs, also at a member that comes later", async () => {
  const cluster = await oldCluster();
  await startAs(cluster, 0, LEVEL_SERVING);
  await startAs(cluster, 1, LEVEL_SERVING);
  const early = [0, 1].map((i) => cluster.put(i, `${LONG_KEY}${i}`, "new"));
  for (const write of early) {
    equal(await cluster.outcomeOf(write), "ok");
  }
  await startAs(cluster, 2, LEVEL_SERVING);
  equal(await cluster.outcomeOf(cluster.get(2, `${LONG_KEY}1`)), "new");
  for (const i of [0, 1, 2]) {
    equal(await cluster.outcomeOf(cluster.get(i, "old")), "v");
    equal(cluster.server(i).store.revision, 4, "the refused write has changed nothing");
    equal(cluster.server(i).replicaStatus().level, LEVEL_SERVING);
  }
});

test("beside a coordinator that stays below the level, a server reads, holds its writes and its snapshots, and says why", async () => {
  const cluster = await oldCluster();
  await startAs(cluster, 0, LEVEL_MIN);
  await startAs(cluster, 1, LEVEL_MIN);
  await cluster.until(() => cluster.coordinator() !== undefined);
  const old = present(cluster.coordinator(), "there is a coordinator");
  const upgraded = 1 - old;
  cluster.kill(upgraded);
  cluster.reconfigure(upgraded, { snapshotEverySlots: 1 });
  await startAs(cluster, upgraded, LEVEL_SERVING);
  equal(await cluster.outcomeOf(cluster.put(old, "k", "at the old release")), "ok");
  equal(cluster.coordinator(), old);
  equal(await cluster.outcomeOf(cluster.get(upgraded, "k")), "at the old release");
  const { snapshots } = Reflect.get(cluster.server(upgraded), "parts");
  equal(snapshots.takeNow(), false);
  const probe = async (): Promise<string> => {
    const stuck = cluster.server(upgraded).probe(PROBE_MS);
    await cluster.run(PROBE_MS);
    return (await stuck) ?? "takes writes";
  };
  match(await probe(), /risen from level 9 to 13/);
  const snapshotSlot = (): number => cluster.server(upgraded).replicaStatus().snapshotSlot;
  equal(snapshotSlot(), 0);
  match(await cluster.outcomeOf(cluster.put(upgraded, "k", "lost", 2000)), /risen from level 9 to 13.*Nothing was written/);

  const held = cluster.put(upgraded, "k", "held", 20_000);
  cluster.kill(old);
  await startAs(cluster, 2, LEVEL_SERVING);
  equal(await cluster.outcomeOf(held), "ok");
  equal(cluster.server(upgraded).replicaStatus().level, LEVEL_SERVING);
  await cluster.until(() => snapshotSlot() > 0);
  equal(await probe(), "takes writes");
});
