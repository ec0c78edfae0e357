/**
 * A rolling upgrade from each release with levels to this checkout, with real builds of both, under writes, watches and leases. Nothing may be
 * lost, no lease may end and no event may be missed. UPGRADE_KILLS=N repeats the kill -9 during `synod upgrade finish` on N clusters.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { releaseOf } from "../../../src/base/levels.js";
import { connect } from "../../../src/client/index.js";
import { LEASE_TIMING } from "../../../src/core/kv/leases/beats.js";
import { startServer } from "../../../src/main/embedded/index.js";
import { readVersion } from "../../../src/main/package.js";
import { type Cluster, withCluster } from "../../support/cluster.js";
import { followEach } from "../../support/follower.js";
import { runProgram, synod } from "../../support/processes.js";
import { buildOf, LAST_RELEASE, RELEASES } from "../../support/release.js";
import { useDefaultTimeouts } from "../../support/timeouts.js";
import { until } from "../../support/wait.js";

useDefaultTimeouts();

const WRITES_BETWEEN = 100;
/** Snapshots are frequent and no log is kept, so a server that was away needs one. The release knows all these settings. */
const SETTINGS = { snapshot_every_slots: 20, keep_slots: 0, keep_bytes: 0, segment_bytes: "4MiB", remove_after_ms: 0 };
const FIRST = { version: "0.1.0", level: 9, format: "7", ...(await buildOf(RELEASES[1])) };
const SECOND = { version: "0.2.0", level: 10, format: "8", ...(await buildOf(RELEASES[2])) };
const THIRD = { version: "0.3.0", level: 11, format: "9", ...(await buildOf(RELEASES[3])) };
const FOURTH = { version: "0.4.0", level: 12, format: "10", ...(await buildOf(RELEASES[4])) };
const FIFTH = { version: "0.5.0", level: 13, format: "11", ...(await buildOf(RELEASES[5])) };
const SIXTH = { version: "0.6.0", level: 13, format: "11", ...(await buildOf(RELEASES[6])) };
const SEVENTH = { version: "0.7.0", level: 13, format: "11", ...(await buildOf(RELEASES[7])) };
const EIGHTH = { version: "0.8.0", level: 13, format: "11", ...(await buildOf(RELEASES[8])) };
const OURS = { version: readVersion(), level: 13, format: "11" };
const LONG_LEASE = { ID: "7", TTL: 3600 };
const { UPGRADE_KILLS = "1" } = process.env;

type Release = typeof FIRST;
type Builds = Array<"old" | "new">;

/** A cluster whose servers run the build that `builds` names at their start. */
function withBuilds(release: Release, builds: Builds, body: (cluster: Cluster) => Promise<void>): Promise<void> {
  const large = ["--max-txn-ops", "1024"];
  const ofRelease = release.level < 11 ? [] : large;
  const commandOf = ([node = "", ours = "", ...args]: readonly string[], index: number) =>
    builds[index] === "old" ? [node, release.program ?? "", ...args, ...ofRelease] : [node, ours, ...args, ...large];
  return withCluster({ size: builds.length, settings: SETTINGS, commandOf }, body);
}

const needing = ({ lack }: Release) => ({ skip: lack ?? false });
const thrice = (format: string) => [format, format, format];
const run = (cluster: Cluster, ...args: string[]) => synod([...args, "--endpoints", cluster.endpoints.join(",")]);
const runBy = ({ program = "" }: Release, ...args: string[]) => runProgram(process.execPath, [program, ...args]);
const formats = (cluster: Cluster) =>
  cluster.servers.map(({ dataDir }) => /\d+/.exec(readFileSync(join(dataDir, "synod-format"), "utf8"))?.[0]);

/** A transaction that level 9 does not allow. Its deletes find no key, so watchers hear nothing of them. */
async function largeTxn(endpoint: string, operation: "requestPut" | "requestDeleteRange" = "requestPut"): Promise<Response> {
  const success = Array.from({ length: 200 }, (_, i) => ({ [operation]: { key: btoa(`large/${i}`) } }));
  return await fetch(`http://${endpoint}/v3/kv/txn`, { method: "POST", body: JSON.stringify({ success }) });
}

/** Asks about the long lease, until a server answers. */
function askLease(cluster: Cluster, call: "grant" | "keepalive" | "timetolive"): Promise<number> {
  return until(`an answer to ${call}`, async () => {
    const body = JSON.stringify(call === "grant" ? LONG_LEASE : { ID: LONG_LEASE.ID });
    const text = await (await fetch(`http://${cluster.endpoints[0]}/v3/lease/${call}`, { method: "POST", body })).text();
    if (call === "grant" && text.includes("already exists")) {
      return Number(LONG_LEASE.TTL); // an earlier attempt got no answer
    }
    return Number(/"TTL":"(-?\d+)"/.exec(text)?.[1]) || null;
  });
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

/** Above its level, the release can still save a backup. It reads none, starts on no directory, and cannot join. */
async function checkTurnedAway(release: Release, cluster: Cluster, builds: Builds): Promise<void> {
  const tooNew = new RegExp(`written in format ${OURS.format}, this version of Synod reads up to format ${release.format}`);
  const backup = join(cluster.folder, "after.snap");
  assert.equal((await run(cluster, "backup", backup)).status, 0);
  assert.match((await runBy(release, "backup", "--verify", backup)).stderr, tooNew);
  const byOldCommand = await runBy(
    release,
    "backup",
    join(cluster.folder, "by-release.snap"),
    "--endpoints",
    cluster.endpoints.join(","),
    "--command-timeout=60s",
    "--dial-timeout=60s",
  );
  assert.equal(byOldCommand.status, 0, byOldCommand.stderr);
  const last = cluster.server(2);
  await last.stop();
  builds[2] = "old";
  last.start();
  assert.notEqual((await last.ended()).status, 0);
  assert.match(last.log, tooNew);
  rmSync(last.dataDir, { recursive: true });
  last.start();
  const turnedAway = `is turned away. It runs Synod ${release.version}`;
  await until("the others to turn it away", () => cluster.server(0).log.includes(turnedAway) || null);
}

async function upgradeFrom(release: Release, t: TestContext): Promise<void> {
  const builds: Builds = ["old", "old", "old"];
  await withBuilds(release, builds, async (cluster) => {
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
      await askLease(cluster, "grant");
      await restart(0, "new"); // its snapshot comes from the release
      await coordinate(0);
      assert.equal(await askLease(cluster, "keepalive"), LONG_LEASE.TTL);
      await coordinate(1);
      assert.ok(statSync(join(cluster.server(0).dataDir, "member")).isFile(), "the release starts beside the file that keeps etcd out");
      await restart(0, "old");
      await restart(0, "new");
      await restart(1, "new");
      await restart(2, "old"); // its snapshot comes from the checkout
      if (release.level < OURS.level) {
        const early = await run(cluster, "upgrade", "finish");
        assert.equal(early.status, 1, early.stderr);
        assert.match(early.stderr, new RegExp(`Replica \\d \\(\\S+\\) runs Synod ${release.version}`));
        const next = `level ${release.level}, .* to reach level ${OURS.level}, start server \\d with ${OURS.version}`;
        assert.match((await run(cluster, "status")).stdout, new RegExp(`${OURS.version}\\n[^]*${release.version}\\n[^]*${next}`));
      }
      await restart(2, "new");
      const large = await (await largeTxn(cluster.endpoints[0] ?? "", "requestDeleteRange")).text();
      assert.match(large, release.level < 10 ? /needs cluster level 10.*synod upgrade finish/ : /"succeeded":true/);
      assert.deepEqual(formats(cluster), thrice(release.format));
      const wayBack = join(cluster.folder, "before.snap");
      assert.equal((await run(cluster, "backup", wayBack)).status, 0);
      const restored = await runBy(release, "restore", wayBack, "--to", join(cluster.folder, "restored"), "--address", "127.0.0.1:9000");
      assert.equal(restored.status, 0, restored.stderr);
      const finished = `^the cluster is at level ${OURS.level}${release.level < OURS.level ? ";" : " already"}`;
      assert.match((await run(cluster, "upgrade", "finish")).stdout, new RegExp(finished));
      assert.deepEqual(formats(cluster), thrice(OURS.format));
      await restart(1, release.level < OURS.level ? "new" : "old"); // without a new level, the way back stays open
      await until("the long lease to keep its age over a handover", async () => {
        await coordinate(((await cluster.awaitCoordinator()) + 1) % 3);
        const left = await askLease(cluster, "timetolive");
        assert.ok(left > 0, "the long lease lives");
        return left <= LONG_LEASE.TTL - LEASE_TIMING.beatSeconds || null;
      });
      assert.equal(await askLease(cluster, "keepalive"), LONG_LEASE.TTL);
    });
    assert.equal((await largeTxn(cluster.endpoints[1] ?? "")).status, 200);
    if (release.level < OURS.level) {
      await checkTurnedAway(release, cluster, builds);
    }
  });
}

for (const release of [FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH]) {
  test(`from ${release.version}: one server at a time, back, and on to level ${OURS.level}`, needing(release), (t) =>
    upgradeFrom(release, t),
  );
}

test("beside 0.3.0 a compaction keeps what its revision replaced; after the upgrade it can be repeated", {
  ...needing(THIRD),
}, async () => {
  const builds: Builds = ["old", "new", "new"];
  await withBuilds(THIRD, builds, async (cluster) => {
    const leaked = "x".repeat(100_000);
    const compact = async (): Promise<number | null> => (await run(cluster, "compact", "3")).status;
    const dbSize = async (): Promise<number> => {
      await cluster.awaitEqual();
      const status = await fetch(`http://${cluster.endpoints[1]}/v3/maintenance/status`, { method: "POST", body: "{}" });
      return Number(/"dbSize":"(\d+)"/.exec(await status.text())?.[1]);
    };
    await cluster.client().put("password", leaked);
    await cluster.client().put("password", "new");
    assert.deepEqual([await compact(), await compact()], [0, 1]);
    assert.ok((await dbSize()) > leaked.length);
    await cluster.server(0).stop();
    builds[0] = "new";
    cluster.start(0);
    await until("the upgrade to finish", async () => (await run(cluster, "upgrade", "finish")).status === 0 || null);
    assert.deepEqual([await compact(), await compact()], [0, 1]);
    await cluster.server(1).kill();
    cluster.start(1); // it replays each compaction at its own level
    assert.ok((await dbSize()) < leaked.length);
  });
});

test("the last release is among them", () => assert.equal(LAST_RELEASE, RELEASES[8]));

for (let round = 0; round < Number(UPGRADE_KILLS); round++) {
  test(`kill -9 while the upgrade is finished, round ${round + 1}`, needing(SECOND), async (t) => {
    const builds: Builds = ["old", "new", "new"];
    await withBuilds(SECOND, builds, async (cluster) => {
      assert.deepEqual(formats(cluster), thrice(SECOND.format), "a new cluster has the level that all its founders know");
      await cluster.server(0).stop();
      builds[0] = "new";
      cluster.start(0);
      await underLoad(t, cluster, async (writes) => {
        const coordinator = await cluster.awaitCoordinator();
        const victim = cluster.server((coordinator + (round % 2)) % 3);
        const asked = cluster
          .adminOf((coordinator + 2) % 3)
          .changeMembers({ kind: "raiseLevel", level: OURS.level })
          .catch(() => null);
        // Later rounds strike later: while the members pin, while the entry is decided, while it is settled.
        const isPinning = (): boolean => readdirSync(victim.dataDir).includes("synod-format.tmp") || formats(cluster).includes(OURS.format);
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
        assert.deepEqual(formats(cluster), thrice(OURS.format));
        await writes();
      });
    });
  });
}

test("`upgrade finish` takes servers of an older release to the level that they know, as `status` says", needing(SECOND), async (t) => {
  if (FIRST.lack !== undefined) {
    return t.skip(FIRST.lack);
  }
  let program = FIRST.program;
  const commandOf = ([node = "", _ours, ...args]: readonly string[]) => [node, program, ...args];
  await withCluster({ size: 1, commandOf }, async (cluster) => {
    await cluster.server(0).stop();
    program = SECOND.program ?? "";
    cluster.start(0);
    await cluster.awaitCoordinator();
    assert.match((await run(cluster, "status")).stdout, /to reach level 10, run \S*synod upgrade finish/);
    assert.match((await run(cluster, "upgrade", "finish")).stdout, /^the cluster is at level 10;/);
    assert.match((await run(cluster, "upgrade", "finish")).stderr, new RegExp(`runs Synod ${SECOND.version}[^]*${releaseOf(OURS.level)}`));
  });
});

test("an embedded server raises its level when a request first needs that, and no further", needing(FIRST), async () => {
  await withBuilds(FIRST, ["old"], async (cluster) => {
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
