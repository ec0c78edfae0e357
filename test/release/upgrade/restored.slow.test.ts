/** Members that different releases have restored from one file found one cluster at the newest level that both know. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { LEVEL_SERVING } from "../../../src/base/levels.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { withCluster } from "../../support/cluster.ts";
import { SYNOD_SCRIPT } from "../../support/processes.ts";
import { unpack } from "../sample.ts";
import { checkContents } from "../written.ts";
import { releaseOf, run, runBy, succeeds } from "./mixed-cluster.ts";

const release = await releaseOf("49cc86ab");
const ours = { ...release, program: SYNOD_SCRIPT };

// Without a bump 0.8.0 keeps the revisions, and this checkout makes them jump.
for (const [sample, file, bump, skip] of [
  ["49cc86ab", "snapshot", 0, false],
  ["49cc86ab", "snapshot", 1000, ONLY_IN_FULL],
  ["3278735", "backup", 0, ONLY_IN_FULL],
  ["63da72f3", "backup", 1000, ONLY_IN_FULL],
] as const) {
  test(`the ${file} of ${sample} with a bump of ${bump}: restored by 0.8.0 and by this checkout`, { skip: skip || release.skip }, () => {
    // Server 0 runs the release, and waits for the others. Server 1 was restored by it, and never started.
    const commandOf = ([node = "", program = "", ...args]: readonly string[], index: number) => [
      node,
      index === 0 ? release.program : program,
      ...args,
    ];
    return withCluster({ size: 3, starts: false, commandOf }, async (cluster) => {
      const { alone } = unpack(sample, cluster.folder);
      const list = cluster.servers.map(({ index, paxosAddress }) => `n${index}=http://${paxosAddress}`).join(",");
      const bumping = ["--bump-revision", String(bump), ...(bump > 0 ? ["--mark-compacted"] : [])];
      for (const { index, dataDir, paxosAddress } of cluster.servers) {
        const member = ["--name", `n${index}`, "--initial-advertise-peer-urls", `http://${paxosAddress}`, "--initial-cluster", list];
        const words = ["snapshot", "restore", join(cluster.folder, file), "--data-dir", dataDir, ...member, ...bumping];
        await succeeds(runBy(index === 2 ? ours : release, ...words));
      }
      cluster.start(0);
      await cluster.statusOf(0);
      cluster.start(1, 2);
      await cluster.awaitCoordinator();
      assert.equal((await cluster.awaitEqual()).level, LEVEL_SERVING);
      const revisionFirst = bump > 0 ? Number.POSITIVE_INFINITY : alone.revisionFirst;
      await checkContents(cluster.own(new Caller(cluster.endpoints, { timeoutMs: 60_000 })), { ...alone, burst: [], revisionFirst });
      await succeeds(run(cluster, "fence"));
    });
  });
}
