/**
 * One server is upgraded while its cluster still runs below level 13, as Helm does unasked. It refuses beside releases up to 0.8.0, and in no
 * other case. UPGRADE_KILLS=N repeats the kill -9 during the rise on N clusters.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { splitAddress } from "../../../src/base/address.ts";
import { formatOf, LEVEL_SERVING } from "../../../src/base/levels.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import type { Cluster } from "../../support/cluster.ts";
import { Relay } from "../../support/relay.ts";
import { RELEASES } from "../../support/release.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import {
  type Build,
  formatsOf,
  handOver,
  type Mixed,
  RESTORED_RELEASE,
  type Release,
  releaseOf,
  run,
  runBy,
  succeeds,
  underLoad,
  withRelease,
} from "./mixed-cluster.ts";

useDefaultTimeouts();

const { UPGRADE_KILLS = "1" } = process.env;
/** Snapshots are frequent and no log is kept, so a server that was away needs one. */
const OPTIONS = { size: 3, settings: { snapshot_every_slots: 20, keep_slots: 0, keep_bytes: 0, segment_bytes: "4MiB" } };
const RISE_MS_MAX = 60_000;
const TOO_OLD = /still runs a release before 0\.5\.0/;
const LEVEL_9 = await releaseOf("3278735");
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

async function checkRefusal(
  { cluster, start }: Mixed,
  writes: () => Promise<unknown>,
  old: Build | Release,
  reason: RegExp,
): Promise<void> {
  const server = cluster.server(await cluster.awaitCoordinator());
  await writes();
  await server.stop();
  const [before, logged] = [contentsOf(server.dataDir), server.log.length];
  start(server.index, "new");
  assert.notEqual((await server.ended()).status, 0);
  assert.match(server.log.slice(logged), reason);
  assert.match(server.log.slice(logged), /Stop all servers, then start this release on each/);
  assert.deepEqual(contentsOf(server.dataDir), before);
  await writes();
  start(server.index, old);
  await cluster.awaitCoordinator();
  await writes();
}

for (const commit of RELEASES.slice(0, RELEASES.indexOf("c147493d"))) {
  const release = await releaseOf(commit);
  test(`beside ${release.name} a new server refuses, and the release starts on its directory again`, { skip: release.skip }, (t) =>
    withRelease(release, OPTIONS, async (mixed) => {
      const { cluster } = mixed;
      if (commit !== RELEASES[0]) {
        return await underLoad(t, cluster, (writes) => checkRefusal(mixed, writes, "old", TOO_OLD));
      }
      // The first release lacks etcd's API, which the load speaks.
      let keys = 0;
      const write = async (): Promise<void> => {
        await cluster.awaitCoordinator();
        await cluster.nativeClient().put(`key ${keys++}`, "value");
      };
      await checkRefusal(mixed, write, "old", TOO_OLD);
      assert.equal(Number((await cluster.awaitEqual()).keys), keys);
    }),
  );
}

function stopAll(cluster: Cluster): Promise<unknown> {
  return Promise.all(cluster.servers.map((server) => server.stop()));
}

/** Writes so much that a server that is away needs a snapshot. */
async function outrun(cluster: Cluster): Promise<void> {
  const { snapshotSlot } = await cluster.statusOf(await cluster.awaitCoordinator());
  const load = cluster.load({ writers: 1, name: "outrun", through: [0] });
  await cluster.awaitStatus(0, "further snapshots", (status) => status.snapshotSlot > snapshotSlot + 100n);
  await load.stop();
}

/** Waits until server `index` takes writes at the newest level, and checks that it got there by a snapshot. */
async function awaitCaughtUp(cluster: Cluster, index: number): Promise<void> {
  await cluster.awaitStatus(index, "level 13", ({ level }) => level === LEVEL_SERVING);
  await cluster.clientOf(index).put("caught up", "yes");
  assert.match(cluster.server(index).log, /"code":"snapshot-loaded"/);
}

for (const commit of ["c147493d", "17c6ce29", "2444eee6", "49cc86ab"] as const) {
  const release = await releaseOf(commit);
  test(`beside ${release.name} at level 9 a new server refuses`, { skip: LEVEL_9.skip || release.skip }, (t) =>
    withRelease(LEVEL_9, OPTIONS, async (mixed) => {
      const { cluster, start } = mixed;
      await stopAll(cluster);
      for (const { index } of cluster.servers) {
        start(index, release);
      }
      await cluster.awaitCoordinator();
      await underLoad(t, cluster, (writes) => checkRefusal(mixed, writes, release, /still runs 0\.[5-8]\.0 at level 9/));
    }),
  );
}

test("beside 0.8.0 at level 10 a new server refuses, and starts once that release has finished its upgrade", GATE, (t) =>
  withRelease(RESTORED_RELEASE, OPTIONS, (mixed) =>
    underLoad(t, mixed.cluster, async (writes) => {
      const { cluster, start } = mixed;
      await checkRefusal(mixed, writes, "old", /still runs 0\.8\.0 at level 10/);
      await succeeds(runBy(RESTORED_RELEASE, "upgrade", "finish", "--endpoints", cluster.endpoints.join()));
      await cluster.server(2).stop();
      start(2, "new");
      await cluster.awaitCoordinator();
      await cluster.clientOf(2).put("upgraded", "yes");
    }),
  ),
);

for (const first of ["new", await releaseOf("bc4b4688")] as const) {
  const name = first === "new" ? "this checkout" : first.name;
  const skip = LEVEL_9.skip || (first !== "new" && first.skip);
  test(`a new server starts beside ${name} at level 9, and needs its snapshot for the rise`, { skip }, () =>
    withRelease(LEVEL_9, OPTIONS, async ({ cluster, start }) => {
      await cluster.server(2).stop();
      await outrun(cluster);
      await stopAll(cluster);
      start(0, first);
      assert.equal((await cluster.statusOf(0)).level, 9);
      start(2, "new");
      await awaitCaughtUp(cluster, 2);
      await cluster.awaitEqual();
    }),
  );
}

test("a new server whose directory has missed the rise starts beside 0.8.0, and takes its snapshot", FULL, () =>
  withRelease(RESTORED_RELEASE, OPTIONS, async ({ cluster, start }) => {
    for (const build of ["new", "old"] as const) {
      await stopAll(cluster);
      start(0, build);
      start(1, build);
      await cluster.awaitStatus(0, "level 13", ({ level }) => level === LEVEL_SERVING);
      await outrun(cluster);
    }
    start(2, "new");
    await awaitCaughtUp(cluster, 2);
    await cluster.awaitEqual();
  }),
);

test("a server of another cluster at a member's address for clients does not stop a new server", FULL, (t) =>
  withRelease(RESTORED_RELEASE, OPTIONS, ({ cluster, start }) =>
    withRelease(RESTORED_RELEASE, { size: 1 }, async (other) => {
      await stopAll(cluster);
      const relay = await Relay.to(other.cluster.server(0).clientAddress, splitAddress(cluster.server(0).clientAddress).port);
      t.after(() => relay.close());
      start(2, "new");
      await cluster.statusOf(2);
      assert.ok(relay.handshakes > 0, "that server was asked");
    }),
  ),
);

test("servers of 0.8.0 that start after a new one follow the rise, once that one coordinates", FULL, (t) =>
  withRelease(RESTORED_RELEASE, OPTIONS, ({ cluster, start }) =>
    underLoad(t, cluster, async (writes) => {
      await stopAll(cluster);
      start(2, "new");
      await cluster.statusOf(2);
      start(0, "old");
      await handOver(cluster, 2);
      await writes();
      assert.equal(await levelOf(cluster), LEVEL_SERVING);
      start(1, "old");
      await awaitCaughtUp(cluster, 1);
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

for (let round = 0; round < Number(UPGRADE_KILLS); round++) {
  test(`kill -9 during the rise, round ${round + 1}`, FULL, (t) =>
    withRelease(RESTORED_RELEASE, OPTIONS, ({ cluster, start }) =>
      underLoad(t, cluster, async (writes) => {
        await stopAll(cluster);
        for (const { index } of cluster.servers) {
          start(index, "new");
        }
        // Later rounds strike later: while the members pin, while the entry is decided, while it is settled.
        const deadline = AbortSignal.timeout(RISE_MS_MAX);
        while (!formatsOf(cluster).includes(formatOf(LEVEL_SERVING))) {
          await delay(0, undefined, { signal: deadline });
        }
        await delay(Math.floor(round / 2) * 2);
        const victim = cluster.server(round % 2 === 0 ? 0 : 2);
        await victim.kill();
        await writes();
        victim.start();
        for (const { index } of cluster.servers) {
          await cluster.awaitStatus(index, "level 13", ({ level }) => level === LEVEL_SERVING);
        }
        await writes();
      }),
    ),
  );
}
