/** A server's probe of itself, in virtual time: it fails where a write would, also while every Ping is answered. */
import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { PROBE_MS } from "./probe.ts";
import { READS_WAITING_MAX } from "./reads.ts";

async function probe(cluster: TestCluster, index: number): Promise<string> {
  const box: { outcome: { text: string; error: null } | null } = { outcome: null };
  void cluster
    .server(index)
    .probe(PROBE_MS)
    .then((stuck) => {
      box.outcome = { text: stuck ?? "passes", error: null };
    });
  return await cluster.outcomeOf(box);
}

async function started(): Promise<{ readonly cluster: TestCluster; readonly coordinator: number; readonly voter: number }> {
  const cluster = await TestCluster.started(3, { quorum: "majority" });
  const coordinator = present(cluster.coordinator(), "there is a coordinator");
  return { cluster, coordinator, voter: (coordinator + 1) % 3 };
}

test("a probe waits for an election, writes nothing, and is not counted as a read", async () => {
  const { cluster, coordinator, voter } = await started();
  await cluster.run(1000);
  const { revision } = cluster.server(voter).store.stats();
  const { reads } = cluster.server(voter).counts();
  cluster.kill(coordinator);
  equal(await probe(cluster, voter), "passes");
  equal(cluster.server(voter).store.stats().revision, revision);
  equal(cluster.server(voter).counts().reads, reads);
});

test("a probe fails at a voter of which the coordinator gets only what goes to all peers", async () => {
  const { cluster, coordinator, voter } = await started();
  await cluster.run(1000);
  cluster.lose = (from, _, { kind }) => from === cluster.addresses[voter] && !["ping", "pong", "hello"].includes(kind);
  match(await probe(cluster, voter), /^The coordinator \S+ has not answered\.$/);
  equal(cluster.server(voter).status().blocked, null);
  equal(await probe(cluster, coordinator), "passes");
  cluster.lose = () => false;
  equal(await probe(cluster, voter), "passes");
});

test("a probe fails at a voter that gets no data, with the sentence that its clients get", async () => {
  const { cluster, coordinator, voter } = await started();
  cluster.lose = (_, to, { kind }) => to === cluster.addresses[voter] && ["propose", "catchUpReply"].includes(kind);
  for (let i = 0; i < 100; i++) {
    await cluster.outcomeOf(cluster.put(coordinator, "k", `v${i}`));
  }
  const behind = /This server is \d+ slots behind the others\./;
  match(await probe(cluster, voter), behind);
  match(await cluster.outcomeOf(cluster.put(voter, "k", "v")), behind);
});

test("a probe fails where reads are answered, and the clients' writes are not", async () => {
  const { cluster, voter } = await started();
  await cluster.run(1000);
  cluster.lose = (_from, _to, { kind }) => kind === "forward";
  const write = cluster.put(voter, "k", "v", 60_000);
  await cluster.run(PROBE_MS);
  match(await probe(cluster, voter), /has not answered/);
  cluster.lose = () => false;
  equal(await cluster.outcomeOf(write), "ok");
  equal(await probe(cluster, voter), "passes");
});

test("a full queue of reads neither passes a probe nor fails it", async () => {
  const { cluster, voter } = await started();
  await cluster.run(1000);
  const fill = () => {
    for (let i = 0; i < READS_WAITING_MAX; i++) {
      cluster.server(voter).read({ deadline: Number.POSITIVE_INFINITY, answer() {}, fail() {} });
    }
  };
  fill();
  equal(await probe(cluster, voter), "passes");
  cluster.lose = (from, _, { kind }) => from === cluster.addresses[voter] && !["ping", "pong", "hello"].includes(kind);
  fill();
  match(await probe(cluster, voter), /has not answered/);
});
