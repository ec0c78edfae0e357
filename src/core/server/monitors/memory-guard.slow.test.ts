/** Slow readers of simulated servers with little memory, through the real handlers: who is ended, who waits, and what is held. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import type { Method } from "../../../../sim/api/client.ts";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { Admin } from "../../../api/gen/admin_pb.ts";
import { KV, Maintenance } from "../../../api/gen/etcd/rpc_pb.ts";
import { present } from "../../../base/assert.ts";
import { sized } from "../../../base/testing/run-settings.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { formatClusterId } from "../../../paxos/terms/ids.ts";
import { DiskSnapshotStore } from "../../storage/snapshots/disk-snapshot-store.ts";
import type { ServerConfig } from "../terms/config.ts";
import { WAIT_MS_MAX } from "./memory-guard.ts";

const KIB = 1024;
/** Data and history get 256 KiB of it, and their gaps 64 KiB more. Spare pages and small gaps add 768 KiB, and the first tables 64. */
const MEMORY = 4096 * KIB;
const HELD_MAX = (256 + 64 + 768 + 64) * KIB;
const VALUE_BYTES = 8 * KIB;
/** They write a third more than can be held. */
const PUTS = 200;
const ALL = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
const SHORT_OF_MEMORY = /This server ran short of memory/;

type Reader = { readonly finish: () => Promise<string> };

class Scene {
  readonly cluster: TestCluster;
  readonly first: number;
  readonly second: number;
  private readonly scale: number;
  private readonly value: string;
  private heldMost = 0;

  private constructor(cluster: TestCluster, scale: number) {
    this.scale = scale;
    this.value = "v".repeat(scale * VALUE_BYTES);
    this.cluster = cluster;
    this.first = present(cluster.coordinator(), "there is a coordinator");
    this.second = (this.first + 1) % cluster.addresses.length;
  }

  /** A cluster with half of its room in data. `first` coordinates. `scale` multiplies memory and values. */
  static async of(size: number, scale = 1, config: Partial<ServerConfig> = {}): Promise<Scene> {
    const scene = new Scene(await TestCluster.started(size, { maxMemoryBytes: scale * MEMORY, ...config }), scale);
    await scene.overwrite(16);
    return scene;
  }

  /** Returns the outcome of the first put that fails, or "ok". */
  async overwrite(puts: number, at = this.first): Promise<string> {
    const { cluster } = this;
    for (let i = 0; i < puts; i++) {
      const outcome = await cluster.outcomeOf(cluster.put(at, `k${i % 16}`, this.value, 60_000));
      await cluster.run(10);
      this.heldMost = Math.max(this.heldMost, ...cluster.addresses.map((_, index) => cluster.server(index).store.memoryBytes));
      if (outcome !== "ok") {
        return outcome;
      }
    }
    return "ok";
  }

  /** No server has passed its bound by more than a batch, and `at` has all writes. */
  async checkEnd(at: number): Promise<void> {
    ok(this.heldMost <= this.scale * HELD_MAX + 2 * this.value.length, `${this.heldMost} bytes`);
    equal((await this.cluster.outcomeOf(this.cluster.get(at, "k1", 1000))).slice(0, 200), this.value.slice(0, 200));
  }

  /** Begins a call whose client reads nothing until `finish`. */
  async stall<In extends DescMessage>(at: number, method: Method<In, DescMessage>, request: MessageInitShape<In>): Promise<Reader> {
    const { cluster } = this;
    let outcome: string | undefined;
    const pins = cluster.server(at).store.pins.length;
    const onEnd = (failure: { text: string } | null) => {
      outcome = failure?.text ?? "whole";
    };
    const stream = cluster.api.open(at, method, { windowBytes: 1, onMessage: () => {}, onEnd });
    stream.send(request);
    stream.end();
    stream.pause();
    await cluster.until(() => cluster.server(at).store.pins.length > pins, 1000);
    const finish = async (): Promise<string> => {
      stream.resume();
      await cluster.until(() => outcome !== undefined);
      return outcome ?? "";
    };
    return { finish };
  }

  backup(at: number): Promise<Reader> {
    const { clusterId, configuration } = this.cluster.server(at).replicaStatus();
    const target = { clusterId: formatClusterId(clusterId), epoch: BigInt(configuration?.epoch ?? 0) };
    return this.stall(at, Admin.method.backup, { target });
  }
}

const BACKUPS = [
  // It keeps nothing once its last chunk is made, so its state needs more than one.
  { name: "Admin.Backup", scale: 10, begin: (scene: Scene, at: number) => scene.backup(at) },
  { name: "Maintenance.Snapshot", scale: 1, begin: (scene: Scene, at: number) => scene.stall(at, Maintenance.method.snapshot, {}) },
];

test("the oldest answers are ended at either role, no write is refused, and a newer answer stays", async () => {
  const scene = await Scene.of(3);
  const { first, second } = scene;
  const old = [
    await scene.stall(first, KV.method.range, ALL),
    await scene.stall(second, KV.method.rangeStream, ALL),
    await scene.stall(second, KV.method.deleteRange, { ...ALL, prevKv: true }),
  ];
  equal(await scene.overwrite(PUTS / 2), "ok");
  const newer = await scene.stall(second, KV.method.range, ALL);
  equal(await scene.overwrite(PUTS / 3), "ok");
  for (const reader of old) {
    match(await reader.finish(), SHORT_OF_MEMORY);
  }
  equal(await newer.finish(), "whole");
  await scene.checkEnd(scene.second);
});

for (const { name, scale, begin } of sized({ short: BACKUPS.slice(1), full: BACKUPS })) {
  for (const [role, other] of [
    ["first", "second"],
    ["second", "first"],
  ] as const) {
    test(`writes wait for ${name} at the ${role} server, then puts are refused, deletes go on, and it finishes with the answers behind it`, async () => {
      const scene = await Scene.of(3, scale);
      const { cluster } = scene;
      const at = scene[role];
      const remove = async (key: string): Promise<void> => {
        const deleted = cluster.api.call(at, KV.method.deleteRange, { key: utf8Encode(key) });
        await cluster.run(100);
        ok((await deleted).ok);
      };
      await remove("k2"); // the first tombstone takes much of so small a memory
      const backup = await begin(scene, at);
      const range = await scene.stall(at, KV.method.range, ALL);
      const from = cluster.engine.now;
      match(await scene.overwrite(PUTS, at), /full until compacted history is freed/);
      ok(cluster.engine.now - from > WAIT_MS_MAX * 1000);
      await remove("k0");
      // Once the backup is over, the answer alone keeps the history, and may be ended for that.
      deepEqual([await range.finish(), await backup.finish()], ["whole", "whole"]);
      await cluster.run(200);
      equal(await scene.overwrite(16), "ok");
      await scene.checkEnd(at);
    });

    test(`${name} at the ${role} server is ended once writes through another one have filled the memory`, async () => {
      const scene = await Scene.of(3, scale);
      const backup = await begin(scene, scene[role]);
      equal(await scene.overwrite(PUTS, scene[other]), "ok");
      await scene.cluster.run(WAIT_MS_MAX + 1000);
      match(await backup.finish(), SHORT_OF_MEMORY);
      await scene.checkEnd(scene[role]);
    });
  }
}

test("a follower falls behind for a backup that needs little more time", async () => {
  const scene = await Scene.of(3);
  const backup = await scene.stall(scene.second, Maintenance.method.snapshot, {});
  equal(await scene.overwrite(PUTS), "ok");
  equal(await backup.finish(), "whole");
  await scene.checkEnd(scene.second);
});

/** Begins a snapshot at server `at` that does not get on until the result is called. */
function stallSnapshot(t: TestContext, { cluster }: Scene, at: number): () => void {
  const { create } = DiskSnapshotStore.prototype;
  const { promise: slowDisk, resolve: goOn } = Promise.withResolvers<void>();
  t.mock.method(DiskSnapshotStore.prototype, "create", async function (this: DiskSnapshotStore, base: Parameters<typeof create>[0]) {
    await slowDisk;
    return await create.call(this, base);
  });
  ok(Reflect.get(cluster.server(at), "parts").snapshots.takeNow());
  return goOn;
}

test("a coordinator that its own snapshot keeps full says so, and hands over", async (t) => {
  const scene = await Scene.of(3);
  const { cluster, first, second } = scene;
  const goOn = stallSnapshot(t, scene, first);
  equal(await scene.overwrite(PUTS, second), "ok");
  await cluster.run(1000);
  ok(cluster.coordinator() !== first);
  match(cluster.server(first).status().warnings.join(), /full until compacted history is freed/);
  match(await cluster.outcomeOf(cluster.get(first, "k1")), /not answered in time: The memory of this server is full/);
  goOn();
  await scene.checkEnd(first);
});

test("a follower's own snapshot finishes however long it takes, and the follower takes no values meanwhile", async (t) => {
  const scene = await Scene.of(3);
  const { cluster, second } = scene;
  const goOn = stallSnapshot(t, scene, second);
  equal(await scene.overwrite(PUTS), "ok");
  await cluster.run(2 * WAIT_MS_MAX);
  const { applied, replica } = cluster.server(second).status();
  ok(replica.decided - applied <= 2, "decided values do not pile up beside the store");
  goOn();
  await scene.checkEnd(second);
  ok(cluster.logged.some(({ server, text }) => server === second && text.includes("wrote a snapshot")));
});

test("a state that a snapshot has replaced counts while it is read, and its reader stays until the memory is needed", async () => {
  const scene = await Scene.of(3, 1, { maxMemoryBytes: 4 * MEMORY, snapshotEverySlots: 10, keepSlots: 0, historyMaxBytes: 16 * KIB });
  const { cluster, second } = scene;
  const [early, late] = [await scene.stall(second, KV.method.range, ALL), await scene.stall(second, KV.method.range, ALL)];
  const old = cluster.server(second).store;
  cluster.lose = (_, to) => to === cluster.addresses[second];
  await scene.overwrite(100);
  cluster.lose = () => false;
  await cluster.until(() => cluster.server(second).store !== old);
  equal(await early.finish(), "whole");
  Object.defineProperty(old, "memoryBytes", { value: 4 * MEMORY });
  await scene.overwrite(1);
  match(await late.finish(), SHORT_OF_MEMORY);
});
