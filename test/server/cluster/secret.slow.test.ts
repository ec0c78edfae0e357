/** The secret between real servers: two that have different ones say so and what helps; a running cluster changes its secret while clients write. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

const OLD = "0a".repeat(32);
const NEW = "0b".repeat(32);

function fileOf(cluster: Cluster, index: number): string {
  return join(cluster.folder, `secret-${index}`);
}

/** Writes the secret file of a server, in place: as an editor or scp does. */
function give(cluster: Cluster, index: number, ...secrets: readonly string[]): void {
  writeFileSync(fileOf(cluster, index), `${secrets.join("\n")}\n`, { mode: 0o600 });
}

function start(cluster: Cluster): void {
  for (const { index } of cluster.servers) {
    cluster.server(index).start({ secret_file: fileOf(cluster, index) });
  }
}

test("servers with different secrets name them on both sides; the copied file is read without a restart", async () => {
  await withCluster({ size: 2, starts: false }, async (cluster) => {
    give(cluster, 0, OLD);
    give(cluster, 1, NEW);
    start(cluster);
    for (const { log } of await until("both servers to tell of it", async () =>
      cluster.servers.every(({ log }) => log.includes("its secret has the fingerprint")) ? cluster.servers : null,
    )) {
      assert.match(log, /copy the secret file/);
    }
    // The log may speak of the other server's call. The status needs this server's own call to have failed.
    await cluster.awaitStatus(0, "to name the secret", ({ blocked }) =>
      /runs, and does not understand this server: its secret has the fingerprint/.test(blocked),
    );
    const { stderr } = await synod(["put", "k", "v", "--endpoints", cluster.server(0).clientAddress, "--command-timeout", "2s"]);
    assert.match(stderr, /its secret has the fingerprint/);
    assert.doesNotMatch(stderr, /\bstart\b|bring back|--secret-file/i);
    writeFileSync(fileOf(cluster, 1), readFileSync(fileOf(cluster, 0)));
    await cluster.awaitCoordinator();
    const { status, stdout } = await synod(["status", "--endpoints", cluster.endpoints.join(), "-w", "json"]);
    assert.deepEqual([status, stdout.match(/"stuck": ""/g)?.length], [0, 2], stdout);
  });
});

test("a joining server makes no secret, and joins once the file is copied; a member makes one", async () => {
  await withCluster({ size: 2, founders: 1, starts: false }, async (cluster) => {
    give(cluster, 0, OLD);
    start(cluster);
    await cluster.awaitStatus(1, "to name the secret", ({ blocked }) => /copy the secret file/.test(blocked));
    assert.match(cluster.server(1).log, /does not have its secret\. Copy a member's secret file to \S+secret-1/);
    assert.equal(existsSync(fileOf(cluster, 1)), false);
    give(cluster, 1, OLD);
    await cluster.awaitVoters([0, 1]);

    await cluster.server(1).stop();
    rmSync(fileOf(cluster, 1));
    cluster.server(1).start({ secret_file: fileOf(cluster, 1) });
    await until("a new secret", async () => existsSync(fileOf(cluster, 1)) || null);
  });
});

test("a running cluster changes its secret: both in every file, then the new one alone; no write fails", async () => {
  await withCluster({ size: 3, starts: false }, async (cluster) => {
    for (const { index } of cluster.servers) {
      give(cluster, index, OLD);
    }
    start(cluster);
    await cluster.awaitCoordinator();
    const load = cluster.load({ writers: 4, name: "change" });
    for (const secrets of [[NEW, OLD], [NEW]]) {
      for (const { index } of cluster.servers) {
        const before = cluster.server(index).log.split("secrets of the cluster are now").length;
        give(cluster, index, ...secrets);
        await until(`server ${index} to read its file`, async () =>
          cluster.server(index).log.split("secrets of the cluster are now").length > before ? true : null,
        );
        await load.awaitAcknowledged(20);
      }
    }
    const handover = cluster.admin({ secret: OLD }).handover(undefined);
    await assert.rejects(handover, /fingerprint/);
    await cluster.admin({ secret: NEW }).handover(undefined);
    await load.awaitAcknowledged(20);
    await load.stop();
    assert.deepEqual([load.unknown.size, load.refused.size], [0, 0]);
  });
});
