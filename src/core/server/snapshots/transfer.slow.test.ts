/** A snapshot of several chunks on its way to a server that was away, with whole servers in virtual time. */
import { deepEqual, equal, fail, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { crc32 } from "../../../base/native.ts";
import { SnapshotFailure } from "../../kv/snapshot/snapshot-format.ts";
import { SnapshotRestore } from "../../kv/snapshot/snapshot-restore.ts";
import { MemoryGuard } from "../monitors/memory-guard.ts";
import type { ServerConfig } from "../terms/config.ts";

const KEYS = 40;
const VALUE_BYTES = 100_000;
const BYTES_A_SECOND = 500_000;
/** The window lets two chunks be under way. */
const SETTINGS = { quorum: "majority", snapshotEverySlots: 20, keepSlots: 5, keepBytes: 0, windowBytes: 500_000 } as const;

type Scene = { readonly cluster: TestCluster; readonly at: number; readonly source: number; readonly away: number };

/** Returns when the first of four chunks is stored. The receiver has the settings `own`. */
async function transfer(config: Partial<ServerConfig> = {}, own: Partial<ServerConfig> = {}): Promise<Scene> {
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
    cluster.link(i, away).bytesASecond = BYTES_A_SECOND;
  }
  cluster.reconfigure(away, own);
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
  const scene = await transfer();
  const { cluster, source } = scene;
  await outrun(scene, "v");
  await catchUp(scene);
  deepEqual([cluster.events.of("chunkStored"), cluster.events.of("snapshotLoaded")], [4, 1]);
  const { snapshotSlot } = cluster.server(source).replicaStatus();
  await cluster.until(() => cluster.server(source).replicaStatus().trimmed >= snapshotSlot - 5, 1000);
});

test("a peer that is slower than the writes does not hold the log, and says that it begins anew", async () => {
  const scene = await transfer({ historyMaxBytes: 0 });
  const { cluster, source, away } = scene;
  const { snapshotSlot } = cluster.server(source).replicaStatus();
  await outrun(scene, "v".repeat(20_000));
  ok(cluster.server(source).replicaStatus().trimmed > snapshotSlot);
  await catchUp(scene);
  equal(linesOf(cluster, away, "is given up after"), 1);
});

test("chunks are loaded as they come, while the old state stays in place", async (t) => {
  const { mock } = t.mock.method(SnapshotRestore.prototype, "write");
  const scene = await transfer();
  const { cluster, away } = scene;
  await cluster.until(() => mock.callCount() === 3);
  deepEqual([cluster.events.of("chunkStored"), cluster.server(away).store.revision], [3, 1]);
  await catchUp(scene);
  equal(mock.callCount(), 4);
});

test("without memory for two states, the old one is dropped only when the file is whole", async (t) => {
  const { mock } = t.mock.method(SnapshotRestore.prototype, "write");
  const scene = await transfer({}, { maxMemoryBytes: 60_000_000 });
  const { cluster, away } = scene;
  await cluster.until(() => cluster.events.of("chunkStored") === 3);
  deepEqual([mock.callCount(), linesOf(cluster, away, "no memory to keep")], [0, 0]);
  await catchUp(scene);
  equal(linesOf(cluster, away, "no memory to keep"), 1);
});

test("if memory gets short during the transfer, loading ends, and begins anew once the old state is dropped", async (t) => {
  const { mock } = t.mock.method(SnapshotRestore.prototype, "write");
  const scene = await transfer();
  const { cluster, away } = scene;
  await cluster.until(() => mock.callCount() === 1);
  t.mock.method(MemoryGuard.prototype, "hasRoomBeside", () => false);
  await catchUp(scene);
  deepEqual([mock.callCount(), cluster.events.of("chunkStored"), linesOf(cluster, away, "no memory to keep")], [1 + 4, 4, 1]);
});

test("after a failure that passes, the verified file is loaded, and the old state serves until then", async (t) => {
  const scene = await transfer();
  t.mock.method(SnapshotRestore.prototype, "write").mock.mockImplementationOnce(() => fail("only once"));
  await catchUp(scene);
  deepEqual([scene.cluster.events.of("chunkStored"), linesOf(scene.cluster, scene.away, "no memory to keep")], [4, 0]);
});

test("a verified file that does not load is refused, and the snapshot is fetched again", async (t) => {
  const scene = await transfer();
  const { mock } = t.mock.method(SnapshotRestore.prototype, "write", () => {
    throw new SnapshotFailure("not a state");
  });
  await scene.cluster.until(() => linesOf(scene.cluster, scene.away, "is not taken: SnapshotFailure: not a state") === 1);
  mock.restore();
  await catchUp(scene);
});

test("a wrong chunk with a good checksum ends only the transfer, whatever the loader makes of it", async (t) => {
  const { mock } = t.mock.method(SnapshotRestore.prototype, "write");
  const scene = await transfer();
  const { cluster, away } = scene;
  cluster.lose = (_from, _to, message) => {
    if (message.kind === "snapshotChunk" && message.chunk === 2 && cluster.events.of("snapshotLoaded") === 0) {
      const bytes = new Uint8Array(message.bytes.length);
      Object.assign(message, { bytes, crc: crc32(bytes) });
      mock.mockImplementationOnce(() => fail("not a SnapshotFailure"));
    }
    return false;
  };
  await catchUp(scene);
  equal(linesOf(cluster, away, "it does not verify"), 1);
});

function watchRemoval({ cluster, away }: Scene): () => boolean {
  let isRemoved = false;
  cluster.disk(away).refuse = (boundary, path) => {
    isRemoved ||= boundary === "remove" && path.includes("snapshot");
    return null;
  };
  return () => isRemoved;
}

test("a transfer that is given up leaves no file, and the next one loads", async () => {
  const scene = await transfer();
  const { cluster } = scene;
  const isRemoved = watchRemoval(scene);
  cluster.lose = (_from, _to, { kind }) => kind === "snapshotChunk" || kind === "snapshotOffer";
  await cluster.until(isRemoved);
  cluster.lose = () => false;
  await catchUp(scene);
});

/** Turns the next Ping into a Reminder of a later start, which shows the receiver's disk to be an old copy. */
async function quarantine({ cluster, away }: Scene): Promise<void> {
  const { durable, beginning } = cluster.server(away).replicaState;
  cluster.unchecked.add(away);
  cluster.lose = (_from, to, message) => {
    if (to === cluster.addresses[away] && message.kind === "ping") {
      Object.assign(message, beginning, { kind: "reminder", diskId: durable.diskId, boot: durable.boot + 1 });
    }
    return false;
  };
  await cluster.until(() => linesOf(cluster, away, "older copy") > 0);
  cluster.lose = () => false;
}

test("a quarantine ends the transfer, and removes its file", async () => {
  const scene = await transfer();
  const isRemoved = watchRemoval(scene);
  await quarantine(scene);
  await scene.cluster.until(isRemoved, 1000);
});

test("a quarantine that begins after the last chunk holds, also without memory for two states", async () => {
  const scene = await transfer({}, { maxMemoryBytes: 60_000_000 });
  const { cluster, away } = scene;
  await cluster.until(() => cluster.events.of("chunkStored") === 4);
  const mendDisk = cluster.breakDisks("stall", away);
  await quarantine(scene);
  mendDisk();
  await cluster.run(5000);
  deepEqual([cluster.server(away).serves, cluster.exits], [false, []]);
  match(await cluster.outcomeOf(cluster.get(away, "k1")), /older copy/);
});

for (const who of ["away", "source"] as const) {
  test(`the ${who === "away" ? "receiver" : who} loses power when half is loaded`, async () => {
    const scene = await transfer();
    const { cluster } = scene;
    await cluster.until(() => cluster.events.of("chunkStored") === 2);
    cluster.kill(scene[who]);
    await cluster.run(10_000);
    await cluster.start(scene[who]);
    await catchUp(scene);
  });
}
