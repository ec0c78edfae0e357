// Only in a full run.
/**
 * Disks that are full or hang, under real servers: the errors of clients, `synod status` and `synod member list` name the server, its disk
 * and the remedy. Each server has a file system of its own; these are made below `unshare`, so the tests run as root alone.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { DISK_TMPDIR } from "../../../src/base/testing/run-settings.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { networkTest } from "../../support/own-network.ts";
import { type RunResult, synod } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";
import { SmallDisk } from "../campaign/disks.ts";

useDefaultTimeouts();
process.env["TMPDIR"] = DISK_TMPDIR;

const IMAGE_BYTES = 256 * 1024 * 1024;

/** Runs `synod ARGS` against all servers. */
function ask(cluster: Cluster, ...args: readonly string[]): Promise<RunResult> {
  return synod([...args, "--endpoints", cluster.endpoints.join()]);
}

/** Asks for the status until its text is as wanted; returns it. */
function awaitText(cluster: Cluster, wanted: RegExp): Promise<RunResult> {
  return until(`synod status to say ${wanted}`, async () => {
    const result = await ask(cluster, "status");
    if (!wanted.test(result.stdout)) {
      throw new Error(result.stdout);
    }
    return result;
  });
}

function paxosOf(servers: readonly ServerProcess[]): string {
  return servers.map(({ paxosAddress }) => paxosAddress).join(", ");
}

await networkTest(import.meta.url, "full disks: of all servers, then of one", 300_000, async () => {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  const folder = mkdtempSync(join(tmpdir(), "synod-disks-"));
  const disks = [0, 1, 2].map((host) => new SmallDisk(folder, host));
  const options = { size: 3, settings: { remove_after_ms: 0 }, dataDirOf: (host: number) => disks[host]?.dataDir };
  await withCluster(options, async (cluster) => {
    assert.equal((await ask(cluster, "put", "before", "value")).status, 0);
    for (const disk of disks) {
      disk.fill();
    }
    const sentence = `No write can be stored. The disks of ${paxosOf(cluster.servers)} are full: free space there.`;
    const blocked = await awaitText(cluster, new RegExp(`blocked: 3 of 3 servers answer; no write can be stored[^]*${sentence}`));
    assert.equal(blocked.status, 5);
    for (const { clientAddress, dataDir } of cluster.servers) {
      // A server may have looked while its disk was still filling up.
      assert.match(
        blocked.stdout,
        new RegExp(`${clientAddress}: warning: The disk of ${dataDir} has \\d+ MiB free, and new values need 64 MiB`),
      );
    }

    const put = await ask(cluster, "put", "refused", "value", "--command-timeout", "60s", "--write-out", "json");
    assert.equal(put.status, 1, put.stderr);
    const { error, outcome, ...rest } = JSON.parse(put.stderr) as Record<string, unknown>;
    assert.equal(outcome, "not-applied");
    assert.match(`${error}`, /The disks of .* are full: free space there\. The disk of \/.* has \d+ MiB free, .*Nothing was written\.$/);
    assert.match(`${rest["try"]}`, /shows the state of each disk/);

    disks[0]?.free();
    disks[1]?.free();
    const degraded = await awaitText(cluster, /no further server may fail\n(.*\n)+ *voter 3 \(.*\): its disk is full: free space there/);
    assert.equal(degraded.status, 5);
    assert.match((await ask(cluster, "member", "list")).stdout, /voter .*its disk is full/);
    // The server that gets the write may hear of the free space a heartbeat later than the one that told the status.
    await until("a write to be taken", async () => assert.equal((await ask(cluster, "put", "after", "value")).status, 0));
    assert.equal((await ask(cluster, "get", "refused")).stdout, "", "what was refused was not stored");

    disks[2]?.free();
    assert.equal((await awaitText(cluster, /healthy: 3 of 3 servers answer/)).status, 0);
  });
});

/** Makes an ext4 file system in a file of `folder`; returns where it is mounted. */
function mountImage(folder: string): string {
  const [image, at] = [join(folder, "image"), join(folder, "mounted")];
  writeFileSync(image, "");
  truncateSync(image, IMAGE_BYTES);
  mkdirSync(at);
  execFileSync("mkfs.ext4", ["-q", image]);
  execFileSync("mount", ["-o", "loop,errors=remount-ro", image, at]);
  return at;
}

await networkTest(import.meta.url, "a disk that hangs", 300_000, async () => {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  const at = mountImage(mkdtempSync(join(tmpdir(), "synod-disks-")));
  const options = { size: 3, settings: { min_voters: 1 }, dataDirOf: (host: number) => (host === 2 ? join(at, "data") : undefined) };
  await withCluster(options, async (cluster) => {
    execFileSync("fsfreeze", ["--freeze", at]);
    try {
      await cluster.client({ endpoints: cluster.endpoints.slice(0, 2) }).put("key", "value");
      const hung = await awaitText(cluster, /observer 3 \(.*\): has no vote/);
      assert.equal(hung.status, 5);
      // A small write goes to the disk in the server's own thread: one that was under way then hangs all of it, and nobody can ask it.
      if (!hung.stdout.includes("no answer")) {
        assert.match(hung.stdout, /has no vote, since its disk is slow or does not answer: check the hardware/);
        assert.match(hung.stdout, /warning: The disk of \/\S*\/mounted\/data has not answered for \d+ s/);
        assert.match((await ask(cluster, "member", "list")).stdout, /its disk is slow or does not answer/);
      }
    } finally {
      execFileSync("fsfreeze", ["--unfreeze", at]);
    }
    assert.equal((await awaitText(cluster, /healthy: 3 of 3 servers answer/)).status, 0);
  });
});

await networkTest(import.meta.url, "a disk that fails with EIO, and is read-only then", 300_000, async () => {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  // The file system believes in sectors for which the disk below it has no room.
  const below = new SmallDisk(mkdtempSync(join(tmpdir(), "synod-disks-")), 2);
  const at = mountImage(dirname(below.dataDir));
  const options = { size: 3, dataDirOf: (host: number) => (host === 2 ? join(at, "data") : undefined) };
  await withCluster(options, async (cluster) => {
    const [, , broken] = cluster.servers;
    assert.ok(broken !== undefined, "three servers");
    below.fill();
    broken.mayEnd(true);
    const load = cluster.load({ writers: 4, name: "load", through: [0, 1] });
    const { status } = await broken.ended(120_000);
    await load.stop();
    assert.equal(status, 74);
    assert.match(
      broken.log,
      /"code":"storage-failure".*The server stops: StorageFailure: \/\S*\/mounted\/data\S*: cannot .*(EIO|EROFS).*Check the disk/,
    );
    const told = await awaitText(cluster, /3 \(.*\): (does not answer; check its process and its log|has no vote)/);
    assert.equal(told.status, 5);
    broken.start();
    assert.equal((await broken.ended(60_000)).status, 1, "it refuses to start on a read-only disk");
    assert.match(broken.log, /try: .* a file system with errors is made read-only/);
  });
});
