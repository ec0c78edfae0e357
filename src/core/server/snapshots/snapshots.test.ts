/**
 * Snapshots by themselves and in whole servers in virtual time: in which order a received state takes over, and what a disk
 * without space at each of their calls does to the server (nothing) and to the snapshot (there will be another).
 */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { SimDisk } from "../../../../sim/disk/sim-disk.ts";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { TestDisk } from "../../../../sim/testing/test-disk.ts";
import { present } from "../../../base/assert.ts";
import { ZERO_HASH } from "../../../base/hash64.ts";
import { crc32 } from "../../../base/native.ts";
import { SLOW } from "../../../base/testing/run-settings.ts";
import { createReplica } from "../../../paxos/replica.ts";
import { genesisConfiguration } from "../../../paxos/terms/configuration.ts";
import { address, diskId, slot } from "../../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import { Store } from "../../kv/store.ts";
import { hashChunks } from "../../storage/snapshots/snapshot-file.ts";
import { openWorld } from "../../storage/testing/storage-world.ts";
import { Applier } from "../loop/applier.ts";
import { SILENT_LOGGER } from "../terms/logger.ts";
import { Snapshots } from "./snapshots.ts";

const SELF = address("127.0.0.1:9000");
const META: SnapshotMeta = {
  index: slot(3),
  chain: ZERO_HASH,
  stateHash: Store.empty().stateHash(),
  configuration: genesisConfiguration([{ address: SELF, diskId: diskId("1".repeat(32)) }]),
  chunks: 0,
  bytes: 0,
  hash: hashChunks([]),
};

/** Loads a snapshot that is announced as `meta`, but holds the empty state of slot 3. */
async function load(meta: SnapshotMeta, stopsAfterTicks?: number): Promise<readonly string[]> {
  const seen: string[] = [];
  const clock = new TestClock();
  const received = Store.empty();
  for (let at = 1; at <= 3; at++) {
    received.skipSlot(at);
  }
  const applier = new Applier({
    store: Store.empty(),
    sink: { onReply: () => {} },
    onApplied: (at) => seen.push(`applied ${at}`),
    onUnreadable: () => {},
    isHeld: () => false,
    life: clock,
    log: SILENT_LOGGER,
  });
  const replica = createReplica({
    removeAfterMs: 0,
    stableMs: 0,
    minVoters: 1,
    build: { version: "test", levelMax: 10 },
    quorum: "shrinking",
    join: [],
    electable: true,
    address: SELF,
    label: { name: "", clientAddress: "127.0.0.1:8000" },
    list: [SELF],
    seed: 1,
    pingMs: 100,
    grantMs: 600,
    suspectMs: 600,
    windowSlots: 64,
    windowBytes: 1 << 20,
    keepSlots: 10,
    keepBytes: 0,
  });
  const snapshots = new Snapshots({
    config: { snapshotEverySlots: 1000, snapshotEveryBytes: 1 << 20, maxMemoryBytes: 1 << 30 },
    clock,
    durable: replica.durable,
    life: { guard: (work) => work(), fatal: (error) => seen.push(String(error)), refuseRequests: () => {}, takeRequests: () => {} },
    memoryGuard: { hasRoomBeside: () => true, endReaders: () => {}, onReplacing: () => {} },
    failAll: () => {},
    network: { send: () => {} },
    storage: (await openWorld(new TestDisk(), 1)).storage,
    log: SILENT_LOGGER,
    driver: { replica, deliver: (event) => seen.push(event.kind === "snapshotLoaded" ? `${event.kind} ${event.ok}` : event.kind) },
    applier,
    restore: () => ({ leaseBytes: 0, memoryBytes: 0, write: () => {}, fitTo: () => {}, step: () => true, finish: () => received }),
    writes: { onGap: () => seen.push("gap") },
  });
  snapshots.onEffect({ kind: "receiveSnapshot", meta });
  snapshots.onEffect({ kind: "loadSnapshot", meta });
  if (stopsAfterTicks !== undefined) {
    for (let tick = 0; tick < stopsAfterTicks; tick++) {
      await null;
    }
    snapshots.stop();
  }
  await clock.run(0);
  return seen;
}

test("the gap is told before anything behind a received snapshot is applied", async () => {
  deepEqual(await load(META), ["gap", "applied 3", "snapshotLoaded true"]);
});

test("a stop while the file of a transfer is opened loads nothing, and is no failure", async () => {
  for (let ticks = 0; ticks < 4; ticks++) {
    deepEqual(await load(META, ticks), []);
  }
});

test("a snapshot that holds another state than its sender named is refused, and ends nobody", async () => {
  deepEqual(await load({ ...META, index: slot(4) }), ["snapshotLoaded false"]);
  deepEqual(await load({ ...META, stateHash: ZERO_HASH }), ["snapshotLoaded false"]);
});

const STAGES = ["its creation", "a chunk", "its end"] as const;

/** Gives snapshot files no space at `stage`, and counts the refusals. */
function refuseSnapshots(disk: SimDisk, stage: (typeof STAGES)[number]): { count: number } {
  const refused = { count: 0 };
  let writes = 0;
  disk.refuse = (boundary, path) => {
    if (!path.includes("snapshot")) {
      return null;
    }
    writes = boundary === "write" ? writes + 1 : 0; // the first write is the file's head
    const isRefused = { "its creation": boundary === "create", "a chunk": writes > 1, "its end": boundary === "rename" }[stage];
    refused.count += isRefused ? 1 : 0;
    return isRefused ? "ENOSPC" : null;
  };
  return refused;
}

for (const stage of STAGES) {
  test(
    `a disk without space at ${stage} costs the snapshot, not the server, and the next one comes when there is space`,
    SLOW,
    async () => {
      const cluster = await TestCluster.started(1, { snapshotEverySlots: 10 });
      const disk = cluster.disk(0);
      const putAll = async (count: number): Promise<void> => {
        for (let k = 0; k < count; k++) {
          equal(await cluster.outcomeOf(cluster.put(0, `k${k}`, "v")), "ok");
        }
      };
      const refused = refuseSnapshots(disk, stage);
      await putAll(50); // each snapshot that fails is still being given up when the next is due
      ok(refused.count >= 2);
      equal(cluster.server(0).replicaStatus().snapshotSlot, 0);
      disk.refuse = () => null;
      await putAll(50);
      await cluster.until(() => cluster.server(0).replicaStatus().snapshotSlot > 50);
      deepEqual(cluster.exits, []);
    },
  );
}

for (const stage of STAGES) {
  test(`a disk without space at ${stage} delays the snapshot that a server needs from another, and ends nobody`, SLOW, async () => {
    const cluster = await TestCluster.started(3, { snapshotEverySlots: 20, keepSlots: 5, keepBytes: 0 });
    const at = present(cluster.coordinator(), "there is a coordinator");
    const away = at === 0 ? 1 : 0;
    cluster.kill(away);
    for (let k = 0; k < 100; k++) {
      equal(await cluster.outcomeOf(cluster.put(at, `k${k}`, `v${k}`)), "ok");
    }
    await cluster.until(() => cluster.server(at).replicaStatus().trimmed > 50);
    const disk = cluster.disk(away);
    const refused = refuseSnapshots(disk, stage);
    await cluster.start(away);
    await cluster.until(() => refused.count >= 2);
    deepEqual(cluster.exits, []);
    disk.refuse = () => null;
    equal(await cluster.outcomeOf(cluster.get(away, "k99", 30_000)), "v99");
    deepEqual(cluster.exits, []);
  });
}

test("at level 10 the chunks of a snapshot travel with zlib's checksum", async () => {
  const cluster = await TestCluster.started(3, { snapshotEverySlots: 20, keepSlots: 5, keepBytes: 0 });
  const at = present(cluster.coordinator(), "there is a coordinator");
  const away = at === 0 ? 1 : 0;
  cluster.kill(away);
  for (let k = 0; k < 50; k++) {
    equal(await cluster.outcomeOf(cluster.put(at, `k${k}`, `v${k}`)), "ok");
  }
  await cluster.until(() => cluster.server(at).replicaStatus().trimmed > 20);
  cluster.lose = (_from, _to, message) => message.kind === "snapshotChunk" && message.crc !== crc32(message.bytes);
  await cluster.start(away);
  await cluster.until(() => cluster.server(away).replicaStatus().snapshotSlot > 20);
  ok(cluster.sent.of("snapshotChunk") > 0);
});

test("the disk follows a state that has shrunk, without further writes", async () => {
  const cluster = await TestCluster.started(1, { snapshotEveryBytes: 100_000, historyMaxBytes: 0 });
  const snapshotBytes = (): number => cluster.server(0).replicaState.durable.snapshot?.bytes ?? 0;
  await cluster.outcomeOf(cluster.put(0, "k", "v".repeat(100_000)));
  await cluster.until(() => snapshotBytes() > 100_000);
  await cluster.outcomeOf(cluster.put(0, "k", "small"));
  await cluster.outcomeOf(cluster.put(0, "newest", "is never compacted"));
  await cluster.until(() => snapshotBytes() < 1000);
});

/** Puts `count` values of 20 KB under as many as `keys` keys. */
async function putLarge(cluster: TestCluster, at: number, count: number, keys = count): Promise<void> {
  for (let k = 0; k < count; k++) {
    equal(await cluster.outcomeOf(cluster.put(at, `k${k % keys}`, `${k}`.padEnd(20_000))), "ok");
  }
}

test("snapshots cost no more than the log, however large the state is beside the settings", async () => {
  const cluster = await TestCluster.started(1, { snapshotEveryBytes: 65_536, snapshotEverySlots: 5 });
  const server = cluster.server(0);
  await putLarge(cluster, 0, 100);
  const sizes = new Map<number, number>();
  for (let i = 0; i < 30; i++) {
    await putLarge(cluster, 0, 1);
    const { snapshot } = server.replicaState.durable;
    sizes.set(snapshot?.index ?? 0, snapshot?.bytes ?? 0);
  }
  ok(sizes.size <= 2, `${[...sizes]}`);
});

test("a start replays a long log from the disk, and serves it to a server that was away", async () => {
  const cluster = await TestCluster.started(3, { segmentBytes: 65_536, quorum: "majority" });
  const at = present(cluster.coordinator(), "there is a coordinator");
  const [away = 0, other = 0] = [0, 1, 2].filter((i) => i !== at);
  cluster.kill(away);
  await putLarge(cluster, at, 60, 7);
  cluster.kill(at);
  cluster.kill(other);
  await cluster.start(at);
  const { evicted, durable } = cluster.server(at).replicaState;
  ok(evicted > 40 && durable.accepted.size < 20, `${durable.accepted.size} values are in memory`);
  await cluster.start(away);
  equal(await cluster.outcomeOf(cluster.get(away, "k3", 30_000)), "59".padEnd(20_000));
  deepEqual([cluster.server(away).replicaState.durable.snapshot, cluster.exits], [null, []]);
  equal(cluster.server(at).store.revision, 61);
  await cluster.until(() => cluster.server(away).store.appliedSlot === cluster.server(at).store.appliedSlot);
  equal(cluster.server(away).store.stateHash(), cluster.server(at).store.stateHash());
});

for (const isAway of [false, true]) {
  test(`below a snapshot, the log keeps ${isAway ? "keep_bytes for a server that is away" : "only a window if nobody lags"}`, async () => {
    const cluster = await TestCluster.started(isAway ? 3 : 1, { snapshotEverySlots: 10, windowBytes: 2000 });
    const at = present(cluster.coordinator(), "there is a coordinator");
    if (isAway) {
      cluster.kill(at === 0 ? 1 : 0);
    }
    for (let k = 0; k < 10; k++) {
      await cluster.outcomeOf(cluster.put(at, `k${k}`, "v".repeat(1000)));
    }
    await cluster.until(() => cluster.server(at).replicaStatus().snapshotSlot > 0);
    equal(cluster.server(at).replicaStatus().trimmed === 0, isAway);
  });
}
