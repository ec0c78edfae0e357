/**
 * One server is upgraded while its cluster still runs below level 13, as Helm does unasked. Beside releases up to 0.4.0 it refuses, and beside
 * later ones it takes part. UPGRADE_KILLS=N repeats the kill -9 during the rise on N clusters.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { LEVEL_MAX } from "../../../src/base/levels.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { FORMAT_VERSION } from "../../../src/core/storage/limits.ts";
import type { Cluster } from "../../support/cluster.ts";
import { RELEASES } from "../../support/release.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { formatsOf, handOver, type Mixed, RESTORED_RELEASE, releaseOf, run, succeeds, underLoad, withRelease } from "./mixed-cluster.ts";

useDefaultTimeouts();

const { UPGRADE_KILLS = "1" } = process.env;
/** Snapshots are frequent and no log is kept, so a server that was away needs one. */
const OPTIONS = { size: 3, settings: { snapshot_every_slots: 20, keep_slots: 0, keep_bytes: 0, segment_bytes: "4MiB" } };
const RISE_MS_MAX = 60_000;
const GATE = { skip: RESTORED_RELEASE.skip };
const FULL = { skip: ONLY_IN_FULL || RESTORED_RELEASE.skip };

/** The name of each entry, and the hash of each file. */
function contentsOf(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .map((entry) => {
      const path = join(entry.parentPath, entry.name);
      return entry.isFile() ? `${path} ${createHash("sha256").update(readFileSync(path)).digest("hex")}` : path;
    })
    .sort();
}

async function levelOf(cluster: Cluster): Promise<number> {
  return (await cluster.statusOf(await cluster.awaitCoordinator())).level;
}

async function checkRefusal({ cluster, start }: Mixed, writes: () => Promise<unknown>): Promise<void> {
  const server = cluster.server(await cluster.awaitCoordinator());
  await writes();
  await server.stop();
  const [before, logged] = [contentsOf(server.dataDir), server.log.length];
  start(server.index, "new");
  assert.notEqual((await server.ended()).status, 0);
  assert.match(server.log.slice(logged), /a release before 0\.5\.0.*Stop all servers, then start this release on each/s);
  assert.deepEqual(contentsOf(server.dataDir), before);
  await writes();
  start(server.index, "old");
  await cluster.awaitCoordinator();
  await writes();
}

for (const commit of RELEASES.slice(0, RELEASES.indexOf("c147493d"))) {
  const release = await releaseOf(commit);
  test(`beside ${release.name} a new server refuses, and the release starts on its directory again`, { skip: release.skip }, (t) =>
    withRelease(release, OPTIONS, async (mixed) => {
      const { cluster } = mixed;
      if (commit !== RELEASES[0]) {
        return await underLoad(t, cluster, (writes) => checkRefusal(mixed, writes));
      }
      // The first release lacks etcd's API, which the load speaks.
      let keys = 0;
      await checkRefusal(mixed, async () => {
        await cluster.awaitCoordinator();
        await cluster.nativeClient().put(`key ${keys++}`, "value");
      });
      assert.equal(Number((await cluster.awaitEqual()).keys), keys);
    }),
  );
}

/** Restarts a server with this checkout, and writes through it. */
async function upgrade({ cluster, start }: Mixed, index: number): Promise<void> {
  await cluster.server(index).stop();
  start(index, "new");
  await cluster.awaitCoordinator();
  await cluster.clientOf(index).put(`upgraded-${index}`, "yes");
}

test("beside 0.8.0 at level 10 with a member down, a new server raises the level as coordinator", GATE, (t) =>
  withRelease(RESTORED_RELEASE, OPTIONS, (mixed) =>
    underLoad(t, mixed.cluster, async (writes) => {
      const { cluster, start } = mixed;
      await cluster.server(1).kill();
      await cluster.server(2).stop();
      start(2, "new");
      await cluster.statusOf(2);
      await handOver(cluster, 2);
      await writes();
      assert.equal(await levelOf(cluster), LEVEL_MAX);
      start(1, "old"); // it learns of the rise from a snapshot
      await cluster.awaitStatus(1, "the newest level", ({ level }) => level === LEVEL_MAX);
      await upgrade(mixed, 0);
      await upgrade(mixed, 1);
      await writes();
      assert.deepEqual(new Set(formatsOf(cluster)), new Set([FORMAT_VERSION]));
    }),
  ),
);

test("a new follower has a coordinator of 0.8.0 raise the level from 10, and can then be rolled back", FULL, (t) =>
  withRelease(RESTORED_RELEASE, OPTIONS, (mixed) =>
    underLoad(t, mixed.cluster, async (writes) => {
      const { cluster, start } = mixed;
      await handOver(cluster, 0);
      await upgrade(mixed, 2);
      assert.equal(await levelOf(cluster), LEVEL_MAX);
      await cluster.server(2).stop();
      start(2, "old");
      for (const index of [2, 1, 0]) {
        await cluster.awaitCoordinator();
        await writes();
        await upgrade(mixed, index);
      }
    }),
  ),
);

test("`upgrade finish` takes servers of 0.8.0 from level 10 to 13, as `status` says", FULL, () =>
  withRelease(RESTORED_RELEASE, { size: 1 }, async ({ cluster }) => {
    assert.match(await succeeds(run(cluster, "status")), /level 10, .* to reach level 13, run \S*synod upgrade finish/);
    assert.match((await run(cluster, "fence")).stderr, /needs cluster level 12.*synod upgrade finish/);
    assert.match(await succeeds(run(cluster, "upgrade", "finish")), /^the cluster is at level 13;/);
    await succeeds(run(cluster, "fence"));
  }),
);

// Of five servers, one can restart while another is down, and the coordinator stays.
test("with a member down, a new server follows 0.8.0 at level 10, and 0.8.0 loads its snapshot from below the rise", FULL, () =>
  withRelease(RESTORED_RELEASE, { size: 5, settings: { ...OPTIONS.settings, snapshot_every_slots: 200 } }, async ({ cluster, start }) => {
    await handOver(cluster, 0);
    await cluster.server(4).kill();
    await cluster.server(2).stop();
    start(2, "new");
    await cluster.awaitStatus(2, "the remedy", ({ warnings }) => /upgrade that server, or bring all members back/.test(warnings.join()));
    await cluster.server(3).kill(); // every quorum now needs the new server
    const load = cluster.load({ writers: 1, name: "below", through: [0] });
    const { snapshotSlot } = await cluster.awaitStatus(2, "a snapshot", (status) => status.snapshotSlot > 0n);
    await load.stop();
    assert.equal((await cluster.awaitEqual()).level, RESTORED_RELEASE.level);
    await Promise.all([0, 1].map((index) => cluster.server(index).kill()));
    for (const index of [3, 4]) {
      start(index, "old"); // only the new server has what they lack
    }
    await cluster.awaitStatus(4, "the snapshot", (status) => status.snapshotSlot === snapshotSlot);
    await handOver(cluster, 2);
    await cluster.awaitStatus(4, "the newest level", ({ level }) => level === LEVEL_MAX);
    await cluster.awaitEqual();
    await load.verifyContents(cluster.clientOf(4));
  }),
);

for (let round = 0; round < Number(UPGRADE_KILLS); round++) {
  test(`kill -9 while a coordinator of 0.8.0 raises the level for a new server, round ${round + 1}`, FULL, (t) =>
    withRelease(RESTORED_RELEASE, OPTIONS, ({ cluster, start }) =>
      underLoad(t, cluster, async (writes) => {
        await handOver(cluster, 0);
        await cluster.server(2).stop();
        start(2, "new");
        // Later rounds strike later: while the members pin, while the entry is decided, while it is settled.
        const deadline = AbortSignal.timeout(RISE_MS_MAX);
        while (!formatsOf(cluster).slice(0, 2).includes(FORMAT_VERSION)) {
          await delay(0, undefined, { signal: deadline });
        }
        await delay(Math.floor(round / 2) * 2);
        const victim = cluster.server(round % 2 === 0 ? 0 : 2);
        await victim.kill();
        await writes();
        victim.start();
        for (const { index } of cluster.servers) {
          await cluster.awaitStatus(index, "the newest level", ({ level }) => level === LEVEL_MAX);
        }
        await writes();
      }),
    ),
  );
}
