/** Tests, on simulated servers, how quota, history and growth follow the memory. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { LONG_WAITING_MAX } from "../../../api/etcd/watch/watch-stream.ts";
import { KV, Watch } from "../../../api/gen/etcd/rpc_pb.ts";
import { present } from "../../../base/assert.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { leaseId } from "../../kv/model.ts";
import type { Command } from "../../kv/operations/command.ts";
import type { ServerConfig } from "../terms/config.ts";
import { dataBytesWithin, leasesWithin, quotaWithin, storeBytesWithin } from "../terms/memory.ts";
import { REVISIONS_INTERVAL_MS } from "../upkeep/retention.ts";

const MIB = 1024 * 1024;
const GIB = 1024 * MIB;
const UNSET = { quotaBytes: false, historyMaxAgeMs: false, historyMaxBytes: false };
/** It holds 64 KiB of data and history. */
const TINY = MIB;
const VALUE = "v".repeat(10_000);

function submit(cluster: TestCluster, i: number, command: Command): Promise<string> {
  const box: { outcome: { text: string; error: null } | null } = { outcome: null };
  const end = (text: string): void => {
    box.outcome = { text, error: null };
  };
  cluster
    .server(i)
    .submit(command, { deadline: Number.POSITIVE_INFINITY, done: ({ kind }) => end(kind), fail: ({ message }) => end(message) });
  return cluster.outcomeOf(box);
}

async function rewrite(cluster: TestCluster, times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    equal(await cluster.outcomeOf(cluster.put(0, "k", VALUE)), "ok");
  }
  await cluster.run(1500);
}

const statsOf = (cluster: TestCluster, i = 0) => cluster.server(i).status().store;
const warningsOf = (cluster: TestCluster, i = 0): string => cluster.server(i).status().warnings.join("\n");

test("the quota of a new cluster fits its memory, and is 2 GiB from 4 GiB of memory on", () => {
  deepEqual(
    [256, 512, 1024, 2048, 4096, 65_536].map((mib) => quotaWithin(mib * MIB) / MIB),
    [31, 157, 409, 962, 2048, 2048],
  );
  for (let memory = 32 * MIB; memory < 64 * GIB; memory += Math.ceil(memory / 7)) {
    ok(quotaWithin(memory) <= dataBytesWithin(memory), `no warning in ${memory} bytes`);
  }
  ok(dataBytesWithin(16 * GIB) > 8 * GIB, "etcd's advised maximum fits into 16 GiB");
});

test("the quota follows a setting, rises when that is removed, and never falls with the memory", async () => {
  const config = { isSet: UNSET, maxMemoryBytes: GIB };
  const cluster = await TestCluster.started(1, config);
  await cluster.run(1500);
  deepEqual([statsOf(cluster).quotaBytes, warningsOf(cluster)], [409 * MIB, ""]);
  const restart = async (changes: Partial<ServerConfig>): Promise<void> => {
    cluster.kill(0);
    cluster.reconfigure(0, changes);
    await cluster.start(0);
    await cluster.run(7000);
  };
  await restart({ maxMemoryBytes: 256 * MIB });
  equal(statsOf(cluster).quotaBytes, 409 * MIB);
  match(warningsOf(cluster), /^The quota of 409 MiB does not fit. The 256 MiB of memory of this server hold at most 36.8 MiB of data/);
  await restart({ isSet: { ...UNSET, quotaBytes: true }, quotaBytes: 30 * MIB });
  deepEqual([statsOf(cluster).quotaBytes, warningsOf(cluster)], [30 * MIB, ""]);
  await restart({ isSet: UNSET, maxMemoryBytes: 64 * GIB });
  deepEqual([statsOf(cluster).quotaBytes, warningsOf(cluster)], [2 * GIB, ""]);
});

test("the quota rises with the smallest voter's memory, and not while that voter is away", async () => {
  const cluster = await TestCluster.started(3, { isSet: UNSET, maxMemoryBytes: 256 * MIB, quorum: "majority" });
  const quotaAfter = async (index: number, maxMemoryBytes?: number): Promise<number> => {
    cluster.kill(index);
    if (maxMemoryBytes !== undefined) {
      cluster.reconfigure(index, { maxMemoryBytes });
      await cluster.start(index);
    }
    await cluster.run(8000);
    return statsOf(cluster).quotaBytes / MIB;
  };
  await cluster.run(1500);
  deepEqual([await quotaAfter(0, 4 * GIB), await quotaAfter(1, 4 * GIB), await quotaAfter(2), await quotaAfter(2, GIB)], [31, 31, 31, 409]);
});

test("the first quota waits for a voter that is away, also across a restart", async () => {
  const cluster = new TestCluster(3, { isSet: UNSET, maxMemoryBytes: 2 * GIB, quorum: "majority" });
  cluster.reconfigure(2, { maxMemoryBytes: 512 * MIB });
  cluster.lose = (_from, _to, { kind }) => kind === "prepare";
  for (const index of [0, 1, 2]) {
    await cluster.start(index);
  }
  await cluster.run(2000);
  cluster.kill(2);
  await cluster.run(2000);
  cluster.lose = () => false;
  await cluster.run(8000);
  equal(await cluster.outcomeOf(cluster.put(0, "k", "v")), "ok");
  for (const index of [0, 1]) {
    cluster.kill(index);
    await cluster.start(index);
  }
  await cluster.run(8000);
  await cluster.start(2);
  await cluster.run(3000);
  deepEqual([statsOf(cluster).quotaBytes, warningsOf(cluster, 2)], [157 * MIB, ""]);
});

test("all servers follow the changed limit of a running one, without an election", async () => {
  const cluster = await TestCluster.started(3, { maxMemoryBytes: GIB });
  const resized = present(cluster.coordinator(), "there is a coordinator");
  const limits = () =>
    cluster
      .server(resized)
      .counts()
      .buffers.map(({ limitBytes }) => limitBytes);
  const [before, ballot] = [limits(), cluster.server(resized).replicaStatus().promised];
  const putAfter = async (bytes: number): Promise<string> => {
    cluster.machine(resized).resizedBytes = bytes;
    await cluster.run(1500);
    return await cluster.outcomeOf(cluster.put((resized + 1) % 3, "k", VALUE.repeat(10)));
  };
  match(await putAfter(TINY), /The 1 MiB of memory of 127.0.0.1:900. hold at most/);
  deepEqual(
    limits(),
    before.map((bytes) => Math.floor(bytes / 1024)),
  );
  equal(await putAfter(2 * GIB), "ok");
  deepEqual([limits(), cluster.server(resized).replicaStatus().promised], [before, ballot]);
});

test("every server refuses what a small follower cannot hold; reads, deletes and writes that add nothing go on", async () => {
  const cluster = await TestCluster.started(3);
  const large = present(cluster.coordinator(), "there is a coordinator");
  const small = (large + 1) % 3;
  cluster.kill(small);
  cluster.reconfigure(small, { maxMemoryBytes: TINY });
  await cluster.start(small);
  await cluster.run(1000);
  for (const key of "abcde") {
    equal(await cluster.outcomeOf(cluster.put(large, key, VALUE)), "ok");
  }
  const isFull = () => cluster.server(large).status().isMemoryFull;
  equal(isFull(), false);
  const refused = cluster.put(large, "f", VALUE).outcome?.error;
  equal(isFull(), true);
  deepEqual([refused?.code, refused?.outcome], ["no-space", "not-applied"]);
  equal(
    refused?.message,
    `The 1 MiB of memory of ${cluster.addresses[small]} hold at most 56 KiB of data. Delete keys, or give it more memory (max_memory_bytes). Nothing was written.`,
  );
  const put = { kind: "put", key: utf8Encode("f"), value: utf8Encode(VALUE) } as const;
  const exists = { key: put.key, target: "version", result: "greater", operand: 0n } as const;
  const nested = { kind: "txn", compares: [exists], success: [], failure: [put] } as const;
  match(await submit(cluster, large, { kind: "txn", compares: [], success: [nested], failure: [] }), /hold at most 56 KiB/);
  for (let i = 0; i < 20; i++) {
    equal(await cluster.outcomeOf(cluster.put(large, "a", VALUE)), "ok");
    await cluster.run(110); // a coordinator at rest ticks every 100 ms
    ok(statsOf(cluster, small).dataBytes <= storeBytesWithin(TINY), "history yields within a tick");
  }
  match(warningsOf(cluster, small), /The data takes 49.3 KiB, and may not grow beyond that/);
  equal(await cluster.outcomeOf(cluster.get(small, "b")), VALUE);
  equal(await submit(cluster, small, { kind: "deleteRange", key: utf8Encode("b") }), "deleteRange");
  await cluster.run(100);
  equal(isFull(), false);
  equal(await cluster.outcomeOf(cluster.put(large, "f", VALUE)), "ok");

  cluster.kill(small);
  await cluster.run(1000);
  equal(await cluster.outcomeOf(cluster.put(large, "g", VALUE)), "ok", "a server that is down holds nobody back");
  await cluster.start(small);
  equal(await cluster.outcomeOf(cluster.get(small, "g")), VALUE, "data above the limit still opens");
});

test("where the memory is the limit, a worker can still start and move jobs, within a reserve", async () => {
  const cluster = await TestCluster.started(1, { maxMemoryBytes: TINY });
  const put = (key: string, value = "") => ({ kind: "put", key: utf8Encode(key), value: utf8Encode(value) }) as const;
  const grant = (id: number) => submit(cluster, 0, { kind: "grantLease", lease: leaseId(BigInt(id)), ttlSeconds: 60 });
  const claim = (): Promise<string> => {
    const key = utf8Encode("job");
    const compares = [{ key, target: "version", result: "greater", operand: 0n } as const];
    return submit(cluster, 0, { kind: "txn", compares, success: [{ kind: "deleteRange", key }, put("running/job")], failure: [] });
  };
  equal(await submit(cluster, 0, put("job")), "put");
  equal(await submit(cluster, 0, put("rest", "v".repeat(dataBytesWithin(TINY) - statsOf(cluster).liveBytes - 100))), "put");
  match(await submit(cluster, 0, put("more")), /hold at most 56 KiB/);
  const grants: string[] = [];
  for (let id = 1; id <= 30; id++) {
    grants.push(await grant(id));
  }
  equal(grants.lastIndexOf("leaseGranted") + 1, 21, "three quarters of 7 KiB");
  equal(await submit(cluster, 0, { ...put("workers/1"), lease: leaseId(1n) }), "put");
  deepEqual([await claim(), await claim()], ["txn", "txn"], "a claim that comes too late is told so");
  await cluster.run(500);
  ok(statsOf(cluster).dataBytes <= storeBytesWithin(TINY));
});

test("leases are refused before they fill the heap", async () => {
  const cluster = await TestCluster.started(1, { maxMemoryBytes: GIB });
  const grant = (id: bigint) => submit(cluster, 0, { kind: "grantLease", lease: leaseId(id), ttlSeconds: 60 });
  equal(await grant(1n), "leaseGranted");
  cluster.unchecked.add(0);
  Object.defineProperty(cluster.server(0).store.leases, "size", { value: leasesWithin(GIB) });
  match(await grant(2n), /hold at most 524288 leases. Revoke leases/);
});

test("a transaction whose reads do not fit is refused before it is proposed, with the remedy", async () => {
  const cluster = await TestCluster.started(1, { maxMemoryBytes: TINY });
  for (let i = 0; i < 200; i++) {
    await cluster.outcomeOf(cluster.put(0, `k${i}`, ""));
  }
  await cluster.run(500);
  const all = { kind: "range", key: utf8Encode("k"), rangeEnd: utf8Encode("l") } as const;
  const read = (times: number) => submit(cluster, 0, { kind: "txn", compares: [], success: Array(times).fill(all), failure: [] });
  equal(await read(80), "txn");
  const { decided } = cluster.server(0).replicaState;
  match(await read(90), /cover more keys than this server has memory for. Give them a limit/);
  equal(cluster.server(0).replicaState.decided, decided);
});

const RETENTIONS: Readonly<Record<string, Partial<ServerConfig>>> = {
  "by age": { isSet: { ...UNSET, historyMaxAgeMs: true } },
  "by revisions": { isSet: UNSET, historyMaxRevisions: 1000 },
  "of Kubernetes": { isSet: UNSET },
};

for (const [name, config] of Object.entries(RETENTIONS)) {
  test(`a retention ${name} outgrows the default size of history, and is cut only with a warning`, async () => {
    const cluster = await TestCluster.started(1, { ...config, historyMaxBytes: 50_000, maxMemoryBytes: 16 * MIB });
    await cluster.outcomeOf(cluster.put(0, name === "of Kubernetes" ? "compact_rev_key" : "other", "1"));
    await rewrite(cluster, 20);
    deepEqual([statsOf(cluster).compactedRevision, cluster.server(0).counts().retentionCuts], [0, 0]);
    await rewrite(cluster, 100);
    ok(statsOf(cluster).historyBytes > 0.8 * MIB && statsOf(cluster).dataBytes <= MIB);
    match(warningsOf(cluster), /History was compacted before its retention was over, .* Raise the memory of the smallest server/);
    const logged = cluster.logged.filter(({ text }) => text.startsWith("History is compacted up to revision"));
    deepEqual([cluster.server(0).counts().retentionCuts, logged.length > 0], [logged.length, true]);
  });
}

test("history_max_bytes that is set cuts a retention with a warning; without a retention it says nothing", async () => {
  for (const historyMaxAgeMs of [true, false]) {
    const cluster = await TestCluster.started(1, { isSet: { ...UNSET, historyMaxAgeMs, historyMaxBytes: true }, historyMaxBytes: 50_000 });
    await rewrite(cluster, 20);
    ok(statsOf(cluster).historyBytes <= 50_000);
    match(warningsOf(cluster), historyMaxAgeMs ? /exceeded 48.8 KiB. Raise history_max_bytes/ : /^$/);
  }
});

test("history is cut to history_max_revisions every five minutes, as etcd does", async () => {
  const cluster = await TestCluster.started(1, { historyMaxRevisions: 5, pingMs: 1000, suspectMs: 3000, grantMs: 3000 });
  await rewrite(cluster, 20);
  equal(statsOf(cluster).compactedRevision, 0);
  await cluster.run(REVISIONS_INTERVAL_MS);
  const { revision, compactedRevision } = statsOf(cluster);
  deepEqual([revision, compactedRevision + 1, warningsOf(cluster)], [21, 16, ""], "revision 16 can still be read");
});

test("a server without room for two states drops its own to load a snapshot, and serves nobody meanwhile", async () => {
  const cluster = await TestCluster.started(3, { maxMemoryBytes: TINY, snapshotEverySlots: 5, snapshotEveryBytes: 65_536, keepSlots: 0 });
  const first = present(cluster.coordinator(), "there is a coordinator");
  const behind = (first + 1) % 3;
  for (const key of "abcd") {
    await cluster.outcomeOf(cluster.put(first, key, VALUE));
  }
  await cluster.run(500);
  cluster.lose = (_, to) => to === cluster.addresses[behind];
  for (let i = 0; i < 60; i++) {
    equal(await cluster.outcomeOf(cluster.put(first, "a", `${VALUE.slice(2)}${i}`)), "ok");
    await cluster.run(50);
  }
  const server = cluster.server(behind);
  const seen = new Set<string>();
  const look = (): boolean => seen.add(`${server.store.stats().keys} keys, ${server.serves ? "serves" : "refuses"}`).size > 0;
  cluster.lose = () => false;
  await cluster.until(() => look() && server.store.revision === cluster.server(first).store.revision, 10_000);
  deepEqual([...seen], ["4 keys, serves", "0 keys, refuses"]);
  equal(await cluster.outcomeOf(cluster.put(behind, "b", "new")), "ok");
  equal(await cluster.outcomeOf(cluster.get(behind, "a")), `${VALUE.slice(2)}59`);
});

test("transactions and ranges that wait for a quorum are refused once they fill their buffer, and give it back", async () => {
  const cluster = await TestCluster.started(3, { maxMemoryBytes: 16 * MIB });
  const at = present(cluster.coordinator(), "there is a coordinator");
  const key = new Uint8Array(100_000).fill(1);
  const outcomes = async (): Promise<readonly string[]> => {
    const calls = Array.from({ length: 10 }, (_, i) =>
      i % 2 === 0
        ? cluster.api.call(at, KV.method.txn, { compare: [{ key, rangeEnd: Uint8Array.of(2) }] }, { deadlineMs: 300 })
        : cluster.api.call(at, KV.method.range, { key }, { deadlineMs: 300 }),
    );
    await cluster.run(400);
    return (await Promise.all(calls)).map((result) => (result.ok ? "ok" : result.text));
  };
  await cluster.run(1000);
  cluster.lose = () => true;
  const refused = Array(4).fill("etcdserver: too many requests");
  deepEqual((await outcomes()).slice(6), refused);
  cluster.lose = () => false;
  await cluster.run(2000);
  deepEqual((await outcomes()).slice(0, 6), Array(6).fill("ok"));
});

test("thousands of watchers on a stream that is not read have few responses waiting, and all get a large event later", async () => {
  const cluster = await TestCluster.started(1);
  const watchers = LONG_WAITING_MAX + 200;
  let events = 0;
  const stream = cluster.api.open(0, Watch.method.watch, { onMessage: (response) => (events += response.events.length), onEnd: () => {} });
  for (let i = 0; i < watchers; i++) {
    stream.send({ requestUnion: { case: "createRequest", value: { key: utf8Encode("a"), rangeEnd: utf8Encode(`z${i}`) } } });
  }
  await cluster.run(1000);
  stream.pause();
  await cluster.outcomeOf(cluster.put(0, "b", "v".repeat(33_000)));
  await cluster.run(500);
  const { length } = cluster.server(0).store.pins;
  ok(length > LONG_WAITING_MAX / 2 && length <= LONG_WAITING_MAX, `${length} pins`);
  stream.resume();
  await cluster.until(() => events === watchers);
});
