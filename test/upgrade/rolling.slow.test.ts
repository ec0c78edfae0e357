/**
 * A rolling upgrade from the last release to this checkout, with real builds of both, under writes, watches and a lease. Nothing may be
 * lost, no lease may end and no event may be missed. UPGRADE_KILLS=N repeats the kill -9 during `synod upgrade finish` on N clusters.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "../../packages/client/src/index.js";
import { startServer } from "../../src/embedded/index.js";
import { type Cluster, withCluster } from "../support/cluster.js";
import { followEach } from "../support/follower.js";
import { runProgram, synod } from "../support/processes.js";
import { buildOf, RELEASES } from "../support/release.js";
import { until } from "../support/wait.js";

const WRITES_BETWEEN = 100;
/** Snapshots are frequent and no log is kept, so a server that was away needs one. The release knows all these settings. */
const SETTINGS = { snapshot_every_slots: 20, keep_slots: 0, keep_bytes: 0, segment_bytes: "4MiB", remove_after_ms: 0 };
const release = await buildOf(RELEASES.at(-1) ?? "");
const options = { skip: release.lack ?? false };
const { UPGRADE_KILLS = "1" } = process.env;

type Builds = Array<"old" | "new">;

/** A cluster whose servers run the build that `builds` names at their start. */
function withBuilds(builds: Builds, body: (cluster: Cluster) => Promise<void>): Promise<void> {
  const commandOf = ([node = "", ours = "", ...args]: readonly string[], index: number) =>
    builds[index] === "old" ? [node, release.program ?? "", ...args] : [node, ours, ...args, "--max-txn-ops", "1024"];
  return withCluster({ size: builds.length, settings: SETTINGS, commandOf }, body);
}

const run = (cluster: Cluster, ...args: string[]) => synod([...args, "--endpoints", cluster.endpoints.join(",")]);
const formats = (cluster: Cluster) =>
  cluster.servers.map(({ dataDir }) => /\d+/.exec(readFileSync(join(dataDir, "synod-format"), "utf8"))?.[0]);

/** A transaction that only level 10 allows. */
async function largeTxn(endpoint: string): Promise<Response> {
  const success = Array.from({ length: 200 }, (_, i) => ({ requestPut: { key: btoa(`large/${i}`), value: "" } }));
  return await fetch(`http://${endpoint}/v3/kv/txn`, { method: "POST", body: JSON.stringify({ success }) });
}

/** Runs `body` while clients write, watch and hold a lease, and then checks what they saw. */
async function underLoad(t: TestContext, cluster: Cluster, body: (writes: () => Promise<void>) => Promise<void>): Promise<void> {
  await using db = connect(cluster.endpoints.join(","));
  const lease = await db.lease({ ttlSeconds: 20 });
  await db.put("leased", "yes", { lease });
  const { revision: before } = await cluster.awaitEqual();
  const followers = followEach(cluster.endpoints, Number(before) + 1);
  t.after(() => followers.map((follower) => follower.close()));
  const load = cluster.load({ writers: 4, name: "upgraded", paceMs: 5 });
  await body(() => load.awaitAcknowledged(WRITES_BETWEEN));
  await load.stop();
  const { revision } = await cluster.awaitEqual();
  await load.verifyContents(cluster.client());
  for (const follower of followers) {
    await follower.demandAll(Number(revision));
  }
  assert.deepEqual([lease.signal.aborted, await db.get("leased")], [false, "yes"]);
  t.diagnostic(`${load.acknowledged.size} writes, the longest gap between two ${Math.round(load.longestGapMs)} ms`);
}

test("one server at a time, back, and on to level 10", options, async (t) => {
  const builds: Builds = ["old", "old", "old"];
  await withBuilds(builds, async (cluster) => {
    await underLoad(t, cluster, async (writes) => {
      /** The server is away for long enough to need a snapshot. */
      const restart = async (index: number, build: Builds[number]): Promise<void> => {
        const server = cluster.server(index);
        const installs = (): number => server.log.split("snapshot-loaded").length;
        const installedBefore = installs();
        await server.stop();
        await writes();
        await writes();
        builds[index] = build;
        server.start();
        await cluster.awaitCoordinator();
        await until(`server ${index} to install a snapshot`, () => installs() > installedBefore || null);
        await writes();
      };
      const coordinate = async (index: number): Promise<void> => {
        const { paxosAddress } = cluster.server(index);
        await until(`server ${index} to coordinate`, async () => (await run(cluster, "handover", paxosAddress)).status === 0 || null);
        await writes();
      };
      await restart(0, "new"); // its snapshot comes from the release
      await coordinate(0);
      await coordinate(1);
      await restart(0, "old");
      await restart(0, "new");
      await restart(1, "new");
      await restart(2, "old"); // its snapshot comes from the checkout
      const early = await run(cluster, "upgrade", "finish");
      assert.equal(early.status, 1, early.stderr);
      assert.match(early.stderr, /Replica \d \(\S+\) runs Synod 0\.1\.0/);
      assert.match((await run(cluster, "status")).stdout, /0\.2\.0\n[\s\S]*0\.1\.0\n[\s\S]*level 9, .* start server \d with 0\.2\.0/);
      await restart(2, "new");
      assert.match(await (await largeTxn(cluster.endpoints[0] ?? "")).text(), /needs cluster level 10.*synod upgrade finish/);
      assert.deepEqual(formats(cluster), ["7", "7", "7"]);
      assert.match((await run(cluster, "upgrade", "finish")).stdout, /^the cluster is at level 10;/);
      assert.deepEqual(formats(cluster), ["8", "8", "8"]);
      await restart(1, "new");
    });
    assert.equal((await largeTxn(cluster.endpoints[1] ?? "")).status, 200);

    const backup = join(cluster.folder, "level-10.snap");
    assert.equal((await run(cluster, "backup", backup)).status, 0);
    const verified = await runProgram(process.execPath, [release.program ?? "", "backup", "--verify", backup]);
    assert.match(verified.stderr, /written in format 8/);
    const last = cluster.server(2);
    await last.stop();
    builds[2] = "old";
    last.start();
    assert.notEqual((await last.ended()).status, 0);
    assert.match(last.log, /written in format 8, this version of Synod reads up to format 7/);
    rmSync(last.dataDir, { recursive: true });
    last.start();
    await until("the others to turn it away", () => cluster.server(0).log.includes("is turned away. It runs Synod 0.1.0") || null);
  });
});

for (let round = 0; round < Number(UPGRADE_KILLS); round++) {
  test(`kill -9 while the upgrade is finished, round ${round + 1}`, options, async (t) => {
    const builds: Builds = ["old", "new", "new"];
    await withBuilds(builds, async (cluster) => {
      assert.deepEqual(formats(cluster), ["7", "7", "7"], "a new cluster has the level that all its founders know");
      await cluster.server(0).stop();
      builds[0] = "new";
      cluster.start(0);
      await underLoad(t, cluster, async (writes) => {
        const coordinator = await cluster.awaitCoordinator();
        const victim = cluster.server((coordinator + (round % 2)) % 3);
        const asked = cluster
          .clientOf((coordinator + 2) % 3)
          .changeMembers({ kind: "raiseLevel", level: 10 })
          .catch(() => null);
        // Later rounds strike later: while the members pin, while the entry is decided, while it is settled.
        const isPinning = (): boolean => readdirSync(victim.dataDir).includes("synod-format.tmp") || formats(cluster).includes("8");
        for (let isAnswered = false; !isPinning() && !isAnswered; ) {
          isAnswered = await Promise.race([asked.then(() => true), delay(0, false)]);
        }
        await delay(Math.floor(round / 2) * 2);
        await victim.kill();
        await asked;
        await writes();
        victim.start();
        await cluster.awaitCoordinator();
        await until("the upgrade to finish", async () => (await run(cluster, "upgrade", "finish")).status === 0 || null);
        assert.deepEqual(formats(cluster), ["8", "8", "8"]);
        await writes();
      });
    });
  });
}

test("an embedded server finishes the upgrade when a request first needs it", options, async () => {
  await withBuilds(["old"], async (cluster) => {
    const { clientAddress: myAddr, paxosAddress: myPaxos, dataDir } = cluster.server(0);
    await cluster.client().put("kept", "by the release");
    await cluster.server(0).stop();
    await using _server = await startServer({ myAddr, myPaxos, dataDir, maxTxnOps: 1024 });
    await using db = connect(myAddr);
    await db.put("small", "needs no level");
    assert.deepEqual(formats(cluster), ["7"]);
    assert.equal((await largeTxn(myAddr)).status, 200);
    assert.deepEqual([formats(cluster), await db.get("kept"), await db.count({ prefix: "large/" })], [["8"], "by the release", 200]);
  });
});
