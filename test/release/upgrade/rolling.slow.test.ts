/**
 * A rolling upgrade from each release of level 13 to this checkout, and its rollback, with real builds of both, under writes, watches and
 * leases. Nothing may be lost, no lease may end and no event may be missed.
 */
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { formatOf, LEVEL_MAX } from "../../../src/base/levels.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { LEASE_TIMING } from "../../../src/core/kv/leases/beats.ts";
import type { Cluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";
import { LAST_RELEASE, RELEASES } from "../../support/release.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";
import {
  type Build,
  formatsOf,
  handOver,
  type Mixed,
  type Release,
  releaseOf,
  run,
  runBy,
  succeeds,
  underLoad,
  withRelease,
} from "./mixed-cluster.ts";

useDefaultTimeouts();

/** Snapshots are frequent and no log is kept, so a server that was away needs one. */
const SETTINGS = { snapshot_every_slots: 20, keep_slots: 0, keep_bytes: 0, segment_bytes: "4MiB" };
const PATIENT = "--command-timeout=60s";
const LONG_LEASE = { ID: "7", TTL: 3600 };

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

/** Each build saves a backup from a server of the other, and loads it. */
async function checkBackups(release: Release, cluster: Cluster, at: Record<Build, number>): Promise<void> {
  const [byNew, byOld] = [join(cluster.folder, "by-new"), join(cluster.folder, "by-old")];
  const from = (build: Build) => ["--endpoints", cluster.server(at[build]).clientAddress, "--command-timeout=60s", "--dial-timeout=60s"];
  assert.match(await succeeds(synod(["backup", byNew, ...from("old")])), /verified/);
  await succeeds(runBy(release, "backup", byOld, ...from("new")));
  assert.match(await succeeds(runBy(release, "restore", byOld, "--to", `${byOld}.d`, "--address", "127.0.0.1:9000")), /: whole/);
}

async function refusesQuota(cluster: Cluster, indices: readonly number[]): Promise<void> {
  for (const index of indices) {
    const { status, stderr } = await synod(["quota", "set", "full/", "0", "--endpoints", cluster.server(index).clientAddress, PATIENT]);
    assert.match(stderr, /synod upgrade finish/);
    assert.notEqual(status, 0);
  }
}

/** The release knows no quotas. It must take a full prefix for a full store, and not try again until its time is up. */
async function checkFullPrefix(release: Release, cluster: Cluster): Promise<void> {
  await succeeds(run(cluster, "quota", "set", "full/", "0"));
  const { status, stderr } = await runBy(release, "put", "full/a", "1", "--endpoints", cluster.endpoints.join(), "--command-timeout=1h");
  assert.match(stderr, /The prefix "full\/" is full/);
  assert.notEqual(status, 0);
}

async function upgradeFrom(release: Release, { cluster, start }: Mixed, t: TestContext): Promise<void> {
  await underLoad(t, cluster, async (writes) => {
    /** The server is away for long enough to need a snapshot. */
    const restart = async (index: number, build: Build): Promise<void> => {
      const server = cluster.server(index);
      const installs = (): number => server.log.split("snapshot-loaded").length;
      const installedBefore = installs();
      await server.stop();
      await writes();
      await writes();
      start(index, build);
      await cluster.awaitCoordinator();
      await until(`server ${index} to install a snapshot`, () => installs() > installedBefore || null);
      await writes();
    };
    const coordinate = async (index: number): Promise<void> => {
      await handOver(cluster, index);
      await writes();
    };
    await askLease(cluster, "grant");
    await restart(0, "new"); // its snapshot comes from the release
    await coordinate(0);
    assert.equal(await askLease(cluster, "keepalive"), LONG_LEASE.TTL);
    await coordinate(1);
    await refusesQuota(cluster, [0, 1]);
    await checkBackups(release, cluster, { new: 0, old: 1 });
    assert.ok(statSync(join(cluster.server(0).dataDir, "member")).isFile(), "the release starts beside the file that keeps etcd out");
    await restart(1, "new");
    await restart(2, "new");
    const advice = new RegExp(`to reach level ${LEVEL_MAX}, run \\S*synod upgrade finish`);
    await until("the advice to finish", async () => advice.test((await run(cluster, "status")).stdout) || null);
    assert.deepEqual(new Set(formatsOf(cluster)), new Set([release.format]));
    await refusesQuota(cluster, [0, 1, 2]);
    await restart(2, "old"); // its snapshot comes from the checkout
    await restart(1, "old");
    await restart(0, "old");
    await until("the long lease to keep its age over a handover", async () => {
      await coordinate(((await cluster.awaitCoordinator()) + 1) % 3);
      const left = await askLease(cluster, "timetolive");
      assert.ok(left > 0, "the long lease lives");
      return left <= LONG_LEASE.TTL - LEASE_TIMING.beatSeconds || null;
    });
    assert.equal(await askLease(cluster, "keepalive"), LONG_LEASE.TTL);
  });
}

/** `upgrade finish` needs every server upgraded, and then keeps the release out. */
async function finishFrom(release: Release, { cluster, start }: Mixed, t: TestContext): Promise<void> {
  await underLoad(t, cluster, async (writes) => {
    for (const index of [0, 1, 2]) {
      assert.notEqual((await run(cluster, "upgrade", "finish")).status, 0, `server ${index} still runs the release`);
      await cluster.server(index).stop();
      start(index, "new");
      await cluster.awaitCoordinator();
      await writes();
    }
    assert.deepEqual(new Set(formatsOf(cluster)), new Set([release.format]));
    await until("the upgrade to be finished", async () => (await run(cluster, "upgrade", "finish")).status === 0 || null);
    await writes();
    assert.deepEqual(new Set(formatsOf(cluster)), new Set([formatOf(LEVEL_MAX)]));
    await checkFullPrefix(release, cluster);
    await cluster.server(2).stop();
    start(2, "old");
    await until("the release to refuse the directory", () => cluster.server(2).log.includes(`in format ${formatOf(LEVEL_MAX)}`) || null);
    await cluster.server(2).stop();
    start(2, "new");
    await cluster.awaitStatus(2, "the newest level", ({ level }) => level === LEVEL_MAX);
    await writes();
  });
}

for (const commit of RELEASES.slice(RELEASES.indexOf("c147493d"))) {
  const release = await releaseOf(commit);
  const skip = (commit !== LAST_RELEASE && ONLY_IN_FULL) || release.skip;
  test(`from ${release.name}: one server at a time, and back`, { skip }, (t) =>
    withRelease(release, { size: 3, settings: SETTINGS }, (mixed) => upgradeFrom(release, mixed, t)),
  );
  test(`from ${release.name}: one server at a time, and finished`, { skip }, (t) =>
    withRelease(release, { size: 3 }, (mixed) => finishFrom(release, mixed, t)),
  );
}
