/** The setting `founded_file`, with servers that have all lost their data. */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { withCluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

test("servers with the mark of a founding found no second cluster, until it is deleted", () => {
  const mark = join(temporaryFolder(), "founded");
  return withCluster({ size: 2, settings: { founded_file: mark } }, async (cluster) => {
    const restartEmpty = async () => {
      await Promise.all(cluster.servers.map((server) => server.kill()));
      for (const { index, dataDir } of cluster.servers) {
        rmSync(dataDir, { recursive: true });
        cluster.start(index);
      }
    };
    await until("the mark", () => existsSync(mark) || null);
    await restartEmpty();
    for (const { index } of cluster.servers) {
      await cluster.awaitStatus(index, "both to wait", ({ blocked, uptimeMs }) => blocked.includes("founded_file says") && uptimeMs > 2000);
    }
    rmSync(mark);
    await restartEmpty();
    await cluster.awaitCoordinator();
    await until("the mark", () => existsSync(mark) || null);
    assert.doesNotMatch((await cluster.statusOf(0)).warnings.join(), /founded_file/);
    await until("the status to miss the mark", async () => {
      rmSync(mark, { force: true }); // the other server may not have made it yet
      return /founded_file .* is missing/.exec((await cluster.statusOf(0)).warnings.join());
    });
  });
});

test("a mark inside the data directory is refused", async () => {
  const { stderr } = await synod([
    "config",
    "show",
    "--my-addr=:8000",
    "--my-paxos=:9000",
    "--replica=:9000",
    "--data-dir=/d",
    "--founded-file=/d/founded",
  ]);
  assert.match(stderr, /founded_file is inside data_dir/);
});
