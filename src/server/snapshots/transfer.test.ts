/** A snapshot of several chunks on its way to a server that was away, with whole servers in virtual time. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.js";
import { present } from "../../base/assert.js";
import type { ServerConfig } from "../config.js";

const KEYS = 40;
const VALUE_BYTES = 100_000;
/** The window lets two chunks be under way. */
const SETTINGS = { quorum: "majority", snapshotEverySlots: 20, keepSlots: 5, keepBytes: 0, windowBytes: 500_000 } as const;

type Scene = { readonly cluster: TestCluster; readonly at: number; readonly source: number; readonly away: number };

/** Returns when the first of four chunks is stored. */
async function transfer(bytesASecond: number, config: Partial<ServerConfig> = {}): Promise<Scene> {
  const cluster = await TestCluster.started(3, { ...SETTINGS, ...config });
  const at = present(cluster.coordinator(), "there is a coordinator");
  const [away = 0, source = 0] = [0, 1, 2].filter((i) => i !== at);
  cluster.kill(away);
  for (let k = 0; k < KEYS; k++) {
    equal(await cluster.outcomeOf(cluster.put(at, `k${k}`, `${k}`.padEnd(VALUE_BYTES))), "ok");
  }
  for (const i of [at, source]) {
    while (cluster.server(i).replicaStatus().snapshotSlot <= KEYS + 5) {
      await cluster.outcomeOf(cluster.put(at, "small", "v"));
    }
    cluster.link(i, away).bytesASecond = bytesASecond;
  }
  await cluster.start(away);
  await cluster.until(() => cluster.events.of("chunkStored") > 0);
  return { cluster, at, source, away };
}

function linesOf({ logged }: TestCluster, server: number, words: string): number {
  return logged.filter((line) => line.server === server && line.text.includes(words)).length;
}

/** Writes until the source has taken three more snapshots. */
async function outrun({ cluster, at, source }: Scene, value: string): Promise<void> {
  const before = linesOf(cluster, source, "wrote a snapshot");
  while (linesOf(cluster, source, "wrote a snapshot") < before + 3) {
    equal(await cluster.outcomeOf(cluster.put(at, "hot", value)), "ok");
  }
  equal(cluster.events.of("snapshotLoaded"), 0);
}

async function catchUp({ cluster, at, away }: Scene): Promise<void> {
  await cluster.until(() => cluster.server(away).store.appliedSlot === cluster.server(at).store.appliedSlot, 200_000);
  equal(cluster.server(away).store.stateHash(), cluster.server(at).store.stateHash());
  deepEqual(cluster.exits, []);
}

test("a transfer that outlasts three new snapshots is not begun anew, and the log is trimmed after it", async () => {
  const scene = await transfer(500_000);
  const { cluster, source } = scene;
  await outrun(scene, "v");
  await catchUp(scene);
  deepEqual([cluster.events.of("chunkStored"), cluster.events.of("snapshotLoaded")], [4, 1]);
  const { snapshotSlot } = cluster.server(source).replicaStatus();
  await cluster.until(() => cluster.server(source).replicaStatus().trimmed >= snapshotSlot - 5, 1000);
});

test("a peer that is slower than the writes does not hold the log, and says that it begins anew", async () => {
  const scene = await transfer(500_000, { historyMaxBytes: 0 });
  const { cluster, source, away } = scene;
  const { snapshotSlot } = cluster.server(source).replicaStatus();
  await outrun(scene, "v".repeat(20_000));
  ok(cluster.server(source).replicaStatus().trimmed > snapshotSlot);
  await catchUp(scene);
  equal(linesOf(cluster, away, "is given up after"), 1);
});
