// Only in a full run.
/**
 * A data directory that is copied back has forgotten what its server promised since. While others run that remember, the server must neither
 * vote nor serve. Where nobody remembers, a write may be lost: then the servers must not go on with two logs. `synod status` must say
 * what helps: an empty directory.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { copyDirectory } from "../../support/copy-directory.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { synod } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";

useDefaultTimeouts();

/** Puts a copy of the data of a server, which may run, in place of what is there. */
function copy(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  copyDirectory(from, to);
}

/** `reason`: what the server says is wrong with it. */
async function expectQuarantine(cluster: Cluster, server: ServerProcess, reason: string): Promise<void> {
  const { blocked } = await cluster.awaitStatus(server.index, "quarantine", (status) => status.blocked.includes(reason));
  assert.match(blocked, /neither votes nor serves\. Set its data directory aside and start it with an empty one/);
  const channel = new RawChannel(server.clientAddress);
  const refused = await channel.put("kept", "through an old disk", 3000);
  channel.close();
  assert.deepEqual([refused.code, refused.details], ["UNAVAILABLE", blocked]);
  const { status, stdout } = await synod(["status", "--endpoints", cluster.endpoints.join(",")]);
  assert.equal(status, 5, stdout);
  assert.ok(stdout.includes(blocked), stdout);
}

/** One against one, nobody can tell whose log is right. */
async function expectAlarm(cluster: Cluster, server: ServerProcess): Promise<void> {
  await cluster.awaitStatus(server.index, "the other log", ({ divergence }) => divergence !== "");
  const health = await fetch(`http://${server.clientAddress}/health`);
  assert.deepEqual([health.status, await health.json()], [503, { health: "false", reason: "ALARM CORRUPT" }]);
  assert.match((await synod(["status", "--endpoints", server.clientAddress])).stdout, /Servers hold different data/);
}

test("a copy that was taken while the server ran is put back: the server is taken out, and joins again with an empty directory", async () => {
  await withCluster({ size: 3, settings: { remove_after_ms: 1500, stable_ms: 500 } }, async (cluster) => {
    const [old] = cluster.others(await cluster.awaitCoordinator());
    assert.ok(old !== undefined, "three servers");
    const client = cluster.client({ endpoints: cluster.others(old.index).map(({ clientAddress }) => clientAddress) });
    await client.put("kept", "before the copy");
    await cluster.awaitEqual();
    const backup = `${old.dataDir}-copy`;
    copy(old.dataDir, backup);
    await client.put("kept", "after the copy");
    await cluster.awaitEqual();

    await old.kill();
    copy(backup, old.dataDir);
    old.start();
    await expectQuarantine(cluster, old, "data directory is an older copy");
    await old.kill();
    old.start();
    await expectQuarantine(cluster, old, "data directory is an older copy");
    assert.equal(await client.get("kept"), "after the copy");

    await old.kill();
    rmSync(old.dataDir, { recursive: true });
    old.start();
    await cluster.awaitStatus(old.index, "a vote under a new id", ({ replicaId, voters }) => {
      return replicaId > 3n && voters.some((voter) => voter.replicaId === replicaId);
    });
    assert.equal(await cluster.clientOf(old.index).get("kept"), "after the copy");
  });
});

test("nobody remembers, and a write is lost: the server that still has it shows no client another state than the others", async () => {
  await withCluster({ size: 3, settings: { remove_after_ms: 0 } }, async (cluster) => {
    const [first, second, third] = [0, 1, 2].map((index) => cluster.server(index)) as [ServerProcess, ServerProcess, ServerProcess];
    const client = cluster.client();
    await client.put("kept", "by all");
    await cluster.awaitEqual();
    const backup = `${first.dataDir}-copy`;
    copy(first.dataDir, backup);
    await second.kill();
    await cluster.awaitCoordinator([first, third]);
    await client.put("kept", "by two, of which one forgets");
    await cluster.awaitEqual([first, third]);
    await client.put("other", "with which their disks learn that the first is decided");
    await cluster.awaitEqual([first, third]);

    await Promise.all([first.kill(), third.kill()]);
    copy(backup, first.dataDir);
    first.start();
    second.start();
    await cluster.awaitCoordinator([first, second]);
    await client.put("kept", "by the majority");
    await client.put("other", "by the majority");
    await second.kill();
    third.start();
    await expectAlarm(cluster, first);
    await expectAlarm(cluster, third);
    second.start();
    await expectQuarantine(cluster, third, "holds other decided values than the majority's");
    await cluster.awaitStatus(first.index, "the end of the alarm", ({ divergence }) => divergence === "");
    await third.kill();
    third.start();
    await expectQuarantine(cluster, third, "holds other decided values than the majority's");
    await client.put("kept", "newer");
    assert.equal(await client.get("kept"), "newer");
  });
});
