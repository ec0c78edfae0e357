/** When the followers of a whole cluster in virtual time decide their own writes, what that saves, and that reads outlast their disks. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { LEVEL_SERVING } from "../../../base/levels.ts";
import type { ServerConfig } from "../terms/config.ts";

const ONE_WAY_MS = 10;

type Scene = { readonly cluster: TestCluster; readonly coordinator: number; readonly follower: number; readonly other: number };
type Counts = { synced: number; told: number };
type Options = { readonly size?: number; readonly config?: Partial<ServerConfig>; readonly prepare?: (scene: Scene) => void };

/** A cluster on delayed links, which has had the time to measure them and its disks. */
async function delayedCluster({ size = 3, config = {}, prepare }: Options = {}): Promise<Scene> {
  const cluster = await TestCluster.started(size, config);
  const coordinator = cluster.coordinator() ?? 0;
  const scene = { cluster, coordinator, follower: (coordinator + 1) % size, other: (coordinator + 2) % size };
  cluster.delay = () => ONE_WAY_MS;
  prepare?.(scene);
  await cluster.run(3000);
  for (let i = 0; i < 20; i++) {
    await cluster.outcomeOf(cluster.put(scene.follower, "key", "old"));
  }
  await cluster.run(200);
  return scene;
}

/** The synced Proposes that arrive from now on, and the messages that tell of a decision. */
function countMessages(cluster: TestCluster): Counts {
  const counts = { synced: 0, told: 0 };
  cluster.lose = (_from, _to, message) => {
    counts.synced += Number(message.kind === "propose" && message.syncedChain !== undefined);
    counts.told += Number(message.kind === "inform" || message.kind === "forwardReply");
    return false;
  };
  return counts;
}

async function costOfPut({ cluster }: Scene, at: number, value = "new"): Promise<Counts & { roundTrips: number }> {
  const counts = countMessages(cluster);
  const begin = cluster.engine.now;
  equal(await cluster.outcomeOf(cluster.put(at, "key", value)), "ok");
  const roundTrips = Math.round((cluster.engine.now - begin) / (2000 * ONE_WAY_MS));
  await cluster.run(4 * ONE_WAY_MS); // a later Inform is a heartbeat
  return { roundTrips, ...counts };
}

test("a follower's put takes one round trip, without an Inform or a reply", async () => {
  const scene = await delayedCluster();
  deepEqual(await costOfPut(scene, scene.follower), { roundTrips: 1, synced: 2, told: 0 });
});

test("at level 13 it takes two", async () => {
  const scene = await delayedCluster({ config: { levelMax: LEVEL_SERVING } });
  const { roundTrips, synced, told } = await costOfPut(scene, scene.follower);
  deepEqual([roundTrips, synced], [2, 0]);
  ok(told >= 3);
});

const PROPOSED_AT_ONCE: Readonly<Record<string, Options>> = {
  "with five voters": { size: 5 },
  "with a dead voter": { config: { quorum: "majority" }, prepare: ({ cluster, other }) => cluster.kill(other) },
  "with a full disk": { config: { quorum: "majority" }, prepare: ({ cluster, other }) => void cluster.breakDisks("full", other) },
  "if the coordinator's disk is slow": { prepare: ({ cluster, coordinator }) => slowDown(cluster, coordinator) },
  "if the follower's disk is slow": { prepare: ({ cluster, follower }) => slowDown(cluster, follower) },
};

function slowDown(cluster: TestCluster, server: number): void {
  cluster.disk(server).syncMicros = 4000 * ONE_WAY_MS;
}

for (const [name, options] of Object.entries(PROPOSED_AT_ONCE)) {
  test(`${name}, the Propose does not wait for the coordinator's sync`, async () => {
    const scene = await delayedCluster(options);
    equal((await costOfPut(scene, scene.follower)).synced, 0);
  });
}

test("nor does that of a large put, or of one at the coordinator while nobody watches", async () => {
  const scene = await delayedCluster();
  equal((await costOfPut(scene, scene.follower, "x".repeat(20_000))).synced, 0);
  equal((await costOfPut(scene, scene.coordinator)).synced, 0);
});

test("if the coordinator's disk stalls, a resend passes it", async () => {
  const scene = await delayedCluster();
  scene.cluster.breakDisks("stall", scene.coordinator);
  const resent = await costOfPut(scene, scene.follower);
  ok(resent.roundTrips <= 3, "two, and the waits for the resend and the Inform");
  const next = await costOfPut(scene, scene.follower);
  deepEqual([resent.synced, next.synced, next.roundTrips], [0, 0, 2]);
});

test("a write is read everywhere as soon as its follower has answered it", async () => {
  const { cluster, follower } = await delayedCluster();
  await cluster.outcomeOf(cluster.put(follower, "key", "new"));
  const reads = [0, 1, 2].map((at) => cluster.get(at, "key"));
  for (const read of reads) {
    equal(await cluster.outcomeOf(read), "new");
  }
});

test("reads go on at every server while a synced Propose waits for the disks of both followers", async () => {
  const { cluster, coordinator, follower, other } = await delayedCluster({ config: { quorum: "majority" } });
  const counts = countMessages(cluster);
  const repair = cluster.breakDisks("stall", follower, other);
  const put = cluster.put(follower, "key", "new", 30_000);
  for (const waitMs of [2 * ONE_WAY_MS, 1000, 5000]) {
    await cluster.run(waitMs);
    for (const at of [follower, coordinator, other]) {
      equal(await cluster.outcomeOf(cluster.get(at, "key", 500)), "old");
    }
  }
  deepEqual([counts.synced, put.outcome], [2, null]);
  repair();
  equal(await cluster.outcomeOf(put), "ok");
});
