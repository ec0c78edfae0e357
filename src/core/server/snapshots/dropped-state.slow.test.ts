/** A state that a snapshot drops or replaces must be collected, whatever its server has done before, and whatever is still open. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import type { Method } from "../../../../sim/api/client.ts";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { EXPLORED_CALLS } from "../../../../sim/workload/calls.ts";
import { Admin } from "../../../api/gen/admin_pb.ts";
import { Election } from "../../../api/gen/etcd/election_pb.ts";
import { Lock } from "../../../api/gen/etcd/lock_pb.ts";
import { Auth, KV, Lease, Maintenance, Watch } from "../../../api/gen/etcd/rpc_pb.ts";
import { present } from "../../../base/assert.ts";
import { collectGarbage } from "../../../base/native.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { formatClusterId } from "../../../paxos/terms/ids.ts";

const MIB = 1024 * 1024;
const VALUE = "v".repeat(10_000);
const ALL = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
const NAME = utf8Encode("name");

/** Makes every call at server `at`. Those that can wait, or be read slowly, stay open. Returns how to cancel them. */
async function work(cluster: TestCluster, at: number, lease: bigint): Promise<() => void> {
  const cancels: (() => void)[] = [];
  const call = async <In extends DescMessage>(method: Method<In, DescMessage>, request: MessageInitShape<In>, isRead = true) => {
    const stream = cluster.api.open(at, method, { windowBytes: 1, onMessage: () => {}, onEnd: () => {} });
    stream.send(request);
    isRead || stream.pause();
    cancels.push(stream.cancel);
    await cluster.run(20);
  };
  const create = (startRevision: bigint) =>
    ({ requestUnion: { case: "createRequest", value: { ...ALL, prevKv: true, startRevision } } }) as const;
  await call(Lease.method.leaseGrant, { ID: lease, TTL: 1000n });
  await call(Lease.method.leaseKeepAlive, { ID: lease });
  await call(Watch.method.watch, create(0n));
  await call(Watch.method.watch, create(0n), false);
  for (let i = 0; i < 8; i++) {
    await call(KV.method.put, { key: utf8Encode(`k${i}`), value: utf8Encode(VALUE), lease });
  }
  await call(Watch.method.watch, create(BigInt(cluster.server(at).store.revision - 4)), false);
  await call(Auth.method.roleAdd, { name: `role ${lease}` });
  await call(Lock.method.lock, { name: NAME, lease });
  await call(Election.method.campaign, { name: NAME, lease });
  await call(Election.method.observe, { name: NAME });
  for (const method of EXPLORED_CALLS) {
    await call(method, {});
  }
  const { clusterId, configuration } = cluster.server(at).replicaStatus();
  const target = { clusterId: formatClusterId(clusterId), epoch: BigInt(configuration?.epoch ?? 0) };
  for (const isRead of [true, false]) {
    await call(KV.method.range, ALL, isRead);
    await call(KV.method.rangeStream, ALL, isRead);
    await call(KV.method.txn, { success: [{ request: { case: "requestRange", value: ALL } }] }, isRead);
    await call(KV.method.put, { key: utf8Encode("k0"), value: utf8Encode(VALUE), prevKv: true }, isRead);
    await call(Lease.method.leaseTimeToLive, { ID: lease, keys: true }, isRead);
    await call(Lease.method.leaseLeases, {}, isRead);
    await call(Admin.method.backup, { target }, lease === 1n || isRead);
    await call(Maintenance.method.snapshot, {}, lease === 1n || isRead);
  }
  return () => cancels.map((cancel) => cancel());
}

/** The store of server `at`, and the parts of it that hold memory. */
function refsOf(cluster: TestCluster, at: number): Readonly<Record<string, WeakRef<object>>> {
  const { store } = cluster.server(at);
  const mvcc = Reflect.get(store, "mvcc");
  const parts = { store, mvcc, versions: mvcc.versions, slab: mvcc.versions.slab, sessions: Reflect.get(store, "sessions") };
  return Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, new WeakRef(part)]));
}

async function survivorsOf(refs: Readonly<Record<string, WeakRef<object>>>): Promise<readonly string[]> {
  await setImmediate(); // a WeakRef keeps its target until the turn ends
  collectGarbage();
  return Object.keys(refs).filter((name) => refs[name]?.deref() !== undefined);
}

/** A server that has coordinated and followed, with open calls, is about to need a snapshot. */
async function leftBehind(maxMemoryBytes: number) {
  const cluster = await TestCluster.started(3, { maxMemoryBytes, snapshotEverySlots: 20, keepSlots: 0, historyMaxBytes: 100_000 });
  const at = present(cluster.coordinator(), "there is a coordinator");
  const other = (at + 1) % 3;
  const cancels = [await work(cluster, at, 1n)];
  cluster.server(at).elect(present(cluster.addresses[other], "there is another"));
  await cluster.until(() => cluster.coordinator() === other);
  cancels.push(await work(cluster, at, 2n));
  ok(cluster.server(at).store.pins.length >= 5, "readers are open");
  const refs = refsOf(cluster, at);
  cluster.lose = (_, to) => to === cluster.addresses[at];
  for (let i = 0; i < 80; i++) {
    equal(await cluster.outcomeOf(cluster.put(other, "k1", VALUE)), "ok");
    await cluster.run(10);
  }
  cluster.lose = () => false;
  return { cluster, at, refs, cancel: () => cancels.map((cancel) => cancel()) };
}

test("a dropped state is gone while the next one loads, though its clients have not left", async () => {
  const { cluster, at, refs } = await leftBehind(4 * MIB);
  await cluster.until(() => !cluster.server(at).serves);
  deepEqual(await survivorsOf(refs), []);
  equal(cluster.server(at).serves, false);
  await cluster.until(() => cluster.server(at).serves);
});

test("a replaced state is gone once its last reader has left", async () => {
  const { cluster, at, refs, cancel } = await leftBehind(1024 * MIB);
  await cluster.until(() => cluster.logged.some(({ server, text }) => server === at && text.includes("took the state")));
  ok((await survivorsOf(refs)).includes("slab"), "its readers go on");
  cancel();
  await cluster.run(500);
  deepEqual(await survivorsOf(refs), []);
});
