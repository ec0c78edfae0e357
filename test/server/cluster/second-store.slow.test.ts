// Only in a full run.
/**
 * The first member of a cluster that grew by `member add`, as kubeadm grows one, loses its directory and starts with its old flags.
 * It must never serve a second store beside the others. One cluster lives through all cases; stopped processes stand for a partition.
 */
import assert from "node:assert/strict";
import { readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { runProgram, SYNODCTL, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

/** The command with etcd's flags. Each server lists itself and those before it; `usual` ends with Synod's own settings. */
function withEtcdFlags(cluster: Cluster, usual: readonly string[], index: number): readonly string[] {
  const { clientAddress, paxosAddress, dataDir } = cluster.server(index);
  const members = cluster.servers.slice(0, index + 1).map((server) => `n${server.index}=http://${server.paxosAddress}`);
  const wait = /founding_wait_ms:(\d+)/.exec(usual.at(-1) ?? "")?.[1] ?? 0;
  return [
    ...usual.slice(0, -1),
    ...[`--name=n${index}`, `--data-dir=${dataDir}`, `--initial-cluster=${members}`],
    ...[`--listen-client-urls=http://${clientAddress}`, `--advertise-client-urls=http://${clientAddress}`],
    ...[`--listen-peer-urls=http://${paxosAddress}`, `--initial-advertise-peer-urls=http://${paxosAddress}`],
    ...[`--initial-cluster-state=${index === 0 ? "new" : "existing"}`, `--founding-wait-ms=${wait}`, "--stable-ms=200"],
  ];
}

async function grow(cluster: Cluster): Promise<void> {
  cluster.start(0);
  await cluster.awaitCoordinator();
  for (const { index, paxosAddress } of cluster.others(0)) {
    const add = ["member", "add", `n${index}`, `--peer-urls=http://${paxosAddress}`, `--endpoints=${cluster.server(0).clientAddress}`];
    const { status, stderr } = await runProgram(SYNODCTL, add);
    assert.equal(status, 0, stderr);
    cluster.start(index);
    await cluster.awaitVoters([...Array(index + 1).keys()]);
  }
}

async function wipeFirst(cluster: Cluster): Promise<void> {
  await cluster.server(0).kill();
  rmSync(cluster.server(0).dataDir, { recursive: true });
}

function signalOthers(cluster: Cluster, signal: NodeJS.Signals): void {
  for (const server of cluster.others(0)) {
    server.signal(signal);
  }
}

/** Wipes the first server, and lets it found a cluster while the others cannot call. */
async function foundApart(cluster: Cluster): Promise<void> {
  signalOthers(cluster, "SIGSTOP");
  await wipeFirst(cluster);
  cluster.start(0);
  await cluster.awaitCoordinator([cluster.server(0)]);
}

/** Waits until the first server votes in the others' cluster, and checks that writes pass both ways. */
async function assertOneStore(cluster: Cluster, value: string): Promise<void> {
  const { clusterId } = await cluster.awaitStatus(1, "an answer", () => true);
  await cluster.awaitStatus(0, "a voter of the first cluster", (status) => status.clusterId === clusterId && status.role !== "observer");
  await cluster.awaitVoters([0, 1, 2]);
  assert.equal(await cluster.clientOf(0).get("k"), "first");
  await cluster.clientOf(0).put("through-0", value);
  assert.equal(await cluster.clientOf(1).get("through-0"), value);
}

async function assertRefuses(cluster: Cluster): Promise<void> {
  const { clientAddress } = cluster.server(0);
  await cluster.awaitStatus(0, "the reason", ({ blocked }) => blocked.includes("another cluster has a member at its address"));
  for (const path of ["/readyz", "/health"]) {
    assert.equal((await askHttp(clientAddress, path, "", { method: "GET" })).status, 503, path);
  }
  for (const [path, body] of [
    ["/v3/kv/put", '{"key":"aw==","value":"aw=="}'],
    ["/v3/kv/range", '{"key":"aw==","serializable":true}'],
  ] as const) {
    const { status, text } = await askHttp(clientAddress, path, body);
    assert.equal(status, 503, text);
  }
}

test("a wiped first member is no second store", async (t) => {
  let made: Cluster | undefined;
  const commandOf = (usual: readonly string[], index: number) => withEtcdFlags(made ?? assert.fail("no cluster yet"), usual, index);
  await withCluster({ size: 3, starts: false, commandOf }, async (cluster) => {
    made = cluster;
    const first = cluster.server(0);
    await grow(cluster);
    await cluster.client().put("k", "first");

    await cluster.step(t, "the others call while it waits: it joins them, and founds nothing", async () => {
      await wipeFirst(cluster);
      const before = first.log.length;
      first.start({ founding_wait_ms: 60_000 });
      await assertOneStore(cluster, "waited");
      assert.doesNotMatch(first.log.slice(before), /Bootstrapping a cluster/);
    });

    await cluster.step(t, "they call after its founding, but before any write: it joins them", async () => {
      await foundApart(cluster);
      signalOthers(cluster, "SIGCONT");
      await assertOneStore(cluster, "rejoined");
      assert.equal(readdirSync(`${first.dataDir}/member`).filter((name) => name.startsWith("before-")).length, 1, "the old files are kept");
    });

    await cluster.step(t, "they call after it has acknowledged a write: it refuses, also after a restart without them", async () => {
      await foundApart(cluster);
      await cluster.clientOf(0).put("k", "second");
      signalOthers(cluster, "SIGCONT");
      await assertRefuses(cluster);
      assert.equal(await cluster.clientOf(1).get("k"), "first");
      signalOthers(cluster, "SIGSTOP");
      await first.kill();
      first.start();
      await assertRefuses(cluster);
      signalOthers(cluster, "SIGCONT");
    });

    await cluster.step(t, "the ways on that it names: `synod recover` gives that write back, and an empty directory joins", async () => {
      const aside = join(cluster.folder, "aside");
      await first.kill();
      renameSync(first.dataDir, aside);
      const recovery = await synod(["recover", "--from", aside, "--to", first.dataDir, "--address", first.paxosAddress, "--yes"]);
      assert.equal(recovery.status, 0, recovery.stderr);
      const before = first.log.length;
      first.start();
      await until("a call of the others", () => (first.log.slice(before).includes("unlisted-peer") ? true : null));
      assert.equal(await cluster.clientOf(0).get("k"), "second");
      await wipeFirst(cluster);
      first.start({ founding_wait_ms: 60_000 });
      await assertOneStore(cluster, "emptied");
    });
  });
});
