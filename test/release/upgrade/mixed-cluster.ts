/** Clusters whose servers run an earlier release or this checkout, and the clients that must notice no upgrade. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { sized } from "../../../src/base/testing/run-settings.ts";
import { connect } from "../../../src/client/index.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { type Cluster, type ClusterOptions, withCluster } from "../../support/cluster.ts";
import { followEach } from "../../support/follower.ts";
import { type RunResult, runProgram, synod } from "../../support/processes.ts";
import { buildOf, type RELEASES } from "../../support/release.ts";
import { until } from "../../support/wait.ts";

const WRITES_BETWEEN = sized({ short: 50, full: 100 });

/** The level that a new cluster of each release reports, and its format. 0.1.0 reports none. */
const FACTS = {
  "8fd0f06": { version: "0.1.0", level: 0, format: 1 },
  "3278735": { version: "0.1.0", level: 0, format: 7 },
  "63da72f3": { version: "0.2.0", level: 10, format: 8 },
  dc01e650: { version: "0.3.0", level: 11, format: 9 },
  c451f8e7: { version: "0.4.0", level: 12, format: 10 },
  c147493d: { version: "0.5.0", level: 13, format: 11 },
  "17c6ce29": { version: "0.6.0", level: 13, format: 11 },
  "2444eee6": { version: "0.7.0", level: 13, format: 11 },
  "49cc86ab": { version: "0.8.0", level: 13, format: 11 },
  bc4b4688: { version: "0.9.0", level: 13, format: 11 },
} as const satisfies Record<(typeof RELEASES)[number], object>;

export type Release = {
  readonly name: string;
  readonly level: number;
  readonly format: number;
  readonly program: string;
  /** The reason to skip a test that needs the release. */
  readonly skip: string | false;
};

export async function releaseOf(commit: keyof typeof FACTS): Promise<Release> {
  const { version, level, format } = FACTS[commit];
  const { program = "", lack } = await buildOf(commit);
  return { name: `${version} (${commit})`, level, format, program, skip: lack ?? false };
}

/** 0.8.0 runs at level 10 if it has restored a snapshot in etcd's format. */
export const RESTORED_RELEASE: Release = { ...(await releaseOf("49cc86ab")), name: "0.8.0 at level 10", level: 10, format: 8 };

export type Build = "old" | "new";
export type Mixed = { readonly cluster: Cluster; start(index: number, build: Build | Release): void };

/** Runs `body` with a cluster whose servers all run `release` at first, and all vote. */
export function withRelease(release: Release, options: ClusterOptions, body: (mixed: Mixed) => Promise<void>): Promise<void> {
  const builds = new Map<number, Build | Release>();
  const commandOf = ([node = "", ours = "", ...args]: readonly string[], index: number) => {
    const build = builds.get(index) ?? "old";
    return [node, build === "new" ? ours : (build === "old" ? release : build).program, ...args];
  };
  const isRestored = release === RESTORED_RELEASE;
  // No voter loses its vote. Releases below level 10 lack the setting `quorum`, under which those who join still get one.
  const settings = { ...(isRestored ? { quorum: "majority" } : { remove_after_ms: 0 }), ...options.settings };
  return withCluster({ ...options, settings, commandOf, starts: false, founders: isRestored ? 1 : options.size }, async (cluster) => {
    if (isRestored) {
      await restoreEmpty(release, cluster);
    }
    const indices = cluster.servers.map(({ index }) => index);
    cluster.start(...indices);
    await cluster.awaitVoters(indices);
    assert.equal((await cluster.statusOf(await cluster.awaitCoordinator())).level, release.level);
    const start = (index: number, build: Build | Release): void => {
      builds.set(index, build);
      cluster.start(index);
    };
    await body({ cluster, start });
  });
}

async function restoreEmpty(release: Release, cluster: Cluster): Promise<void> {
  const file = join(cluster.folder, "empty.db");
  await using source = await startServer({ inMemory: true });
  await succeeds(synod(["snapshot", "save", file, "--endpoints", source.endpoint]));
  const { dataDir, paxosAddress } = cluster.server(0);
  await succeeds(runBy(release, "restore", file, "--to", dataDir, "--address", paxosAddress));
}

/** Runs a command of this checkout on the cluster. */
export function run(cluster: Cluster, ...args: readonly string[]): Promise<RunResult> {
  return synod([...args, "--endpoints", cluster.endpoints.join(",")]);
}

export function runBy({ program }: Release, ...args: readonly string[]): Promise<RunResult> {
  return runProgram(process.execPath, [program, ...args]);
}

/** Resolves with the output of a command that must succeed. */
export async function succeeds(command: Promise<RunResult>): Promise<string> {
  const { status, stdout, stderr } = await command;
  assert.equal(status, 0, stderr);
  return stdout;
}

export async function handOver(cluster: Cluster, index: number): Promise<void> {
  const { paxosAddress } = cluster.server(index);
  await until(`server ${index} to coordinate`, async () => (await run(cluster, "handover", paxosAddress)).status === 0 || null);
}

/** The format of each server's directory. */
export function formatsOf(cluster: Cluster): readonly number[] {
  return cluster.servers.map(({ dataDir }) => Number(/\d+/.exec(readFileSync(join(dataDir, "synod-format"), "utf8"))?.[0]));
}

/** Runs `body` while clients write, watch and hold a lease, and then checks what they saw. */
export async function underLoad(t: TestContext, cluster: Cluster, body: (writes: () => Promise<void>) => Promise<void>): Promise<void> {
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
