/** An empty server neither serves a second store beside its cluster, nor enters a cluster that is not its own. */
import assert from "node:assert/strict";
import { copyFileSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { Cluster, withCluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { freePorts, type RunResult, spawnSynod, synod } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/wait.ts";

/** Twice the default, for a loaded machine. */
const WAIT_MS = 2000;

type AtServer = (index: number, ...args: readonly string[]) => Promise<RunResult>;

function secretOf(cluster: Cluster, index: number): string {
  return join(cluster.folder, `secret-${index}`);
}

/** Grows a cluster of three from its first server, which makes the secret. */
async function grow(cluster: Cluster): Promise<void> {
  cluster.server(0).start({ secret_file: secretOf(cluster, 0) });
  await cluster.awaitCoordinator();
  for (const server of cluster.others(0)) {
    copyFileSync(secretOf(cluster, 0), secretOf(cluster, server.index));
    server.start({ secret_file: secretOf(cluster, server.index) });
  }
  await cluster.awaitVoters([0, 1, 2]);
  await cluster.client().put("k", "first");
}

async function loseFirstVolume(cluster: Cluster): Promise<void> {
  await cluster.server(0).kill();
  rmSync(cluster.server(0).dataDir, { recursive: true });
  rmSync(secretOf(cluster, 0));
}

/** Starts the first server, which must take no write, even long after its wait for callers. */
async function assertHeld(cluster: Cluster): Promise<void> {
  const first = cluster.server(0);
  first.start({ secret_file: secretOf(cluster, 0), founding_wait_ms: WAIT_MS });
  await cluster.statusOf(0);
  await assert.rejects(cluster.clientOf(0, { timeoutMs: 1.5 * WAIT_MS }).put("k", "second"));
  assert.equal((await askHttp(first.clientAddress, "/readyz", "", { method: "GET" })).status, 503);
  const { status, stdout } = await synod(["status", "--endpoints", first.clientAddress]);
  assert.notEqual(status, 0);
  assert.match(stdout.replaceAll(/\s+/g, " "), /a server with another secret calls it.*replace its secret with a member's/);
}

const GROWING = { size: 3, founders: 1, starts: false, settings: { quorum: "majority", stable_ms: 200 } };

test("a first member that lost its data and its secret founds nothing, and joins once it has the secret", async () => {
  await withCluster(GROWING, async (cluster) => {
    await grow(cluster);
    await loseFirstVolume(cluster);
    await assertHeld(cluster);
    copyFileSync(secretOf(cluster, 1), secretOf(cluster, 0));
    assert.equal(await cluster.clientOf(0).get("k"), "first");
    await cluster.awaitVoters([0, 1, 2]);
  });
});

test("a restart does not end that wait, but the end of the old cluster does; then no caller stops the store", {
  skip: ONLY_IN_FULL,
}, async () => {
  await withCluster(GROWING, async (cluster) => {
    const first = cluster.server(0);
    await grow(cluster);
    await loseFirstVolume(cluster);
    await assertHeld(cluster);
    await first.kill();
    await assertHeld(cluster);
    await Promise.all(cluster.others(0).map((server) => server.kill()));
    await cluster.awaitCoordinator();
    await cluster.clientOf(0).put("k", "anew");

    await first.kill();
    cluster.server(1).start({ secret_file: secretOf(cluster, 1) });
    const before = first.log.length;
    first.start({ secret_file: secretOf(cluster, 0), founding_wait_ms: WAIT_MS });
    await until("a refused call", () => first.log.slice(before).includes("peer-refused") || null);
    await cluster.awaitCoordinator([first]);
    assert.equal(await cluster.clientOf(0).get("k"), "anew");

    await loseFirstVolume(cluster);
    first.start({ secret_file: secretOf(cluster, 0), founding_wait_ms: 0 });
    await cluster.awaitCoordinator([first]);
  });
});

test("a server that waits for a copy of the secret does not hold up the founder", { skip: ONLY_IN_FULL }, async () => {
  await withCluster({ size: 2, founders: 1, starts: false }, async (cluster) => {
    cluster.server(1).start({ secret_file: secretOf(cluster, 1) });
    await cluster.statusOf(1);
    cluster.server(0).start({ secret_file: secretOf(cluster, 0), founding_wait_ms: WAIT_MS });
    await cluster.awaitCoordinator([cluster.server(0)]);
    assert.match(cluster.server(0).log, /its secret has the fingerprint none/);
  });
});

test("new servers whose list has an address of another cluster stay out of it, until they are told to join", async () => {
  await withCluster({ size: 1 }, async (prod) => {
    await prod.client().put("k", "prod");
    const stale = prod.server(0).paxosAddress;
    const staging = await Cluster.create({ size: 2, replicasOf: (_, own) => [...own, stale] });
    try {
      staging.start();
      for (const { index, paxosAddress } of staging.servers) {
        const told = `${stale} belongs to a cluster that has no member at ${paxosAddress}, so this server does not join it.`;
        const answer = await staging.awaitStatus(
          index,
          "an answer",
          ({ blocked, clusterId }) => blocked.includes(told) || clusterId !== "",
        );
        assert.equal(answer.clusterId, "");
      }
      await assert.rejects(staging.client({ timeoutMs: 1000 }).get("k"));
      assert.deepEqual(
        (await prod.statusOf(0)).members.filter(({ kind }) => kind !== "other").map(({ paxosAddress }) => paxosAddress),
        [stale],
      );
      await staging.server(0).kill();
      staging.server(0).start({}, [stale]);
      await staging.statusOf(0);
      assert.equal(await staging.clientOf(0).get("k"), "prod");
    } finally {
      await staging.close();
    }
  });
});

test("with etcd's flags a new cluster stays apart, until `member add` reserves its address and the tokens agree", async () => {
  await withCluster({ size: 2, starts: false }, async (cluster) => {
    const [prod, staging] = [cluster.server(0), cluster.server(1)];
    const start = ({ index, clientAddress, paxosAddress, dataDir }: ServerProcess, token: string): Running => {
      const list = cluster.servers.slice(0, index + 1).map((one) => `n${one.index}=http://${one.paxosAddress}`);
      const peer = [`--listen-peer-urls=http://${paxosAddress}`, `--initial-advertise-peer-urls=http://${paxosAddress}`];
      const initial = [`--initial-cluster=${list.join()}`, "--initial-cluster-state=new", `--initial-cluster-token=${token}`];
      const own = [`--name=n${index}`, `--data-dir=${dataDir}`, `--listen-client-urls=http://${clientAddress}`];
      return new Running(spawnSynod(["server", ...own, ...peer, ...initial]));
    };
    using first = start(prod, "prod");
    await first.prints(/Clients connect to/);
    await cluster.clientOf(0).put("k", "prod");
    using second = start(staging, "staging");
    const [outcome] = await second.prints(/so this server does not join it|Joined the cluster/);
    assert.match(outcome, /does not join/);
    await assert.rejects(cluster.clientOf(1, { timeoutMs: 1000 }).get("k"));

    const reservation = JSON.stringify({ peerURLs: [`http://${staging.paxosAddress}`] });
    assert.equal((await askHttp(prod.clientAddress, "/v3/cluster/member/add", reservation)).status, 200);
    await assert.rejects(cluster.clientOf(1, { timeoutMs: 2500 }).get("k"), /cluster_token/);
    await second.status("SIGTERM");
    using third = start(staging, "prod");
    await third.prints(/Joined the cluster/);
    assert.equal(await cluster.clientOf(1).get("k"), "prod");
  });
});

/** Runs `synod up 3` in `folder/up`. `at` runs a command at the server of that index. */
async function withUp(body: (run: { up: Running; folder: string; port: number; at: AtServer }) => Promise<void>): Promise<void> {
  await withCluster({ size: 1, starts: false }, async ({ folder }) => {
    const [port = 0] = await freePorts(6);
    const child = spawnSynod(["up", "3", "--data-dir", "up", "--port", `${port}`, "--paxos-port", `${port + 3}`], { cwd: folder });
    const up = new Running(child);
    const at: AtServer = (index, ...args) => synod([...args, "--endpoints", `127.0.0.1:${port + index}`]);
    try {
      await up.prints(/Ready\./);
      await body({ up, folder, port, at });
    } finally {
      await up.status("SIGTERM");
    }
  });
}

test("`synod up` brings a removed server back on an empty directory", { skip: ONLY_IN_FULL }, async () => {
  await withUp(async ({ up, folder, port, at }) => {
    await at(1, "put", "k", "kept");
    await at(1, "member", "remove", `127.0.0.1:${port + 3}`);
    await up.prints(/server 1 \(.*\) .*78/);
    renameSync(join(folder, "up", "1"), join(folder, "aside"));
    up.child.stdin.write("START 1\n");
    await until("server 1 to serve", async () => (await at(0, "get", "k")).stdout.includes("kept") || null);
  });
});

test("`synod up` advises to start only the servers that are down", { skip: ONLY_IN_FULL }, async () => {
  await withUp(async ({ up }) => {
    up.child.stdin.write("KILL 2\nKILL 3\nGET k\n");
    const [, advice] = await up.prints(/try: (START.*)\n/);
    assert.equal(advice, "START 2, START 3");
  });
});

test("`synod up` founds anew after all directories were wiped, also if the first server starts last", { skip: ONLY_IN_FULL }, async () => {
  await withUp(async ({ up, folder, at }) => {
    up.child.stdin.write("KILL 1\nKILL 2\nKILL 3\nSERVERS\n");
    await up.prints(/(not running.*){3}/s);
    for (const number of ["1", "2", "3"]) {
      rmSync(join(folder, "up", number), { recursive: true });
    }
    up.child.stdin.write("START 3\nSTART 2\nSTART 1\n");
    await until("a write", async () => (await at(0, "put", "k", "anew")).status === 0 || null);
    assert.equal(statSync(join(folder, "up", "1", "data")).mode & 0o777, 0o700);
  });
});
