/**
 * A real cluster of each release below level 13 is stopped amid writes, and starts on this checkout with two of its three members. It rises
 * by itself and keeps everything. The third member, which has missed the last writes of the old level, then catches up.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { formatOf, LEVEL_SERVING } from "../../../src/base/levels.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { methodOf } from "../../../src/connect/admin-client.ts";
import type { Cluster } from "../../support/cluster.ts";
import { RELEASES } from "../../support/release.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { endAmidWrites, populate, SNAPSHOT_SLOTS } from "../old-cluster.ts";
import { checkUsers, SESSION_WRITE, type Written } from "../sample.ts";
import { checkContents, checkSession } from "../written.ts";
import { formatsOf, RESTORED_RELEASE, releaseOf, run, succeeds, withRelease } from "./mixed-cluster.ts";

useDefaultTimeouts();

const BELOW = await Promise.all(RELEASES.slice(0, RELEASES.indexOf("c147493d")).map(releaseOf));

function callerOf(cluster: Cluster, index: number): Caller {
  return cluster.own(new Caller(cluster.server(index).clientAddress, { timeoutMs: 60_000 }));
}

async function writeAndStop(cluster: Cluster): Promise<Written> {
  const caller = callerOf(cluster, 0);
  // A follower may answer a write before it has applied it, but not a read.
  const status = async () => {
    await caller.read(methodOf(KeyValueStore.method.getValue), { key: SESSION_WRITE.key });
    return await caller.read(methodOf(Admin.method.status), {});
  };
  const written = await populate({ caller, status, addresses: cluster.servers.map(({ paxosAddress }) => paxosAddress) });
  await cluster.server(2).stop();
  await cluster.awaitCoordinator();
  const burst = await endAmidWrites(caller, async () => {
    await Promise.all([cluster.server(0).kill(), cluster.server(1).stop()]);
    await caller.close();
  });
  return { ...written, burst };
}

for (const release of [...BELOW, RESTORED_RELEASE]) {
  test(`a stopped cluster of ${release.name} rises with two of three members`, { skip: release.skip }, () =>
    withRelease(release, { size: 3, settings: { snapshot_every_slots: SNAPSHOT_SLOTS } }, async ({ cluster, start }) => {
      const written = await writeAndStop(cluster);
      const check = async (index: number): Promise<void> => {
        await cluster.awaitStatus(index, "level 13", ({ level }) => level === LEVEL_SERVING);
        await checkContents(callerOf(cluster, index), written);
      };
      start(0, "new");
      start(1, "new");
      await check(0);
      await check(1);
      await checkSession(callerOf(cluster, 1), written, release.format);
      await cluster.clientOf(1).put("burst/new", "burst/new");

      start(2, "new");
      await cluster.awaitEqual();
      await check(2);
      assert.equal(await cluster.clientOf(2).get("burst/new"), "burst/new");
      if (written.hasUsers === true) {
        await checkUsers(cluster.server(2).clientAddress);
      }
      await succeeds(run(cluster, "fence"));
      assert.deepEqual(new Set(formatsOf(cluster)), new Set([formatOf(LEVEL_SERVING)]));
    }),
  );
}

const keepsReplaced = await releaseOf("dc01e650");

test("a compaction of 0.3.0 is replayed by its own rule, and can be repeated to drop what it kept", { skip: keepsReplaced.skip }, () =>
  withRelease(keepsReplaced, { size: 1 }, async ({ cluster, start }) => {
    const leaked = "x".repeat(100_000);
    const compact = async (): Promise<number | null> => (await run(cluster, "compact", "3")).status;
    const sizeAfterRestart = async (): Promise<number> => {
      await cluster.server(0).kill();
      start(0, "new");
      await cluster.awaitStatus(0, "level 13", ({ level }) => level === LEVEL_SERVING);
      await cluster.client().get("password");
      const status = await fetch(`http://${cluster.endpoints[0]}/v3/maintenance/status`, { method: "POST", body: "{}" });
      return Number(/"dbSize":"(\d+)"/.exec(await status.text())?.[1]);
    };
    await cluster.client().put("password", leaked);
    await cluster.client().put("password", "new");
    assert.deepEqual([await compact(), await compact()], [0, 1]);
    assert.ok((await sizeAfterRestart()) > leaked.length);
    assert.deepEqual([await compact(), await compact()], [0, 1]);
    assert.ok((await sizeAfterRestart()) < leaked.length);
  }),
);
