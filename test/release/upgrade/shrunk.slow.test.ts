/** Three servers of 0.8.0 are upgraded while their voters have shrunk. Writes may pause, but none is lost, and all three vote again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../src/base/testing/run-settings.ts";
import { withCluster } from "../../support/cluster.ts";
import { buildOf } from "../../support/release.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";

useDefaultTimeouts();

const { program = "", lack } = await buildOf("49cc86ab");
const WRITES_A_STEP = 20;

for (const voters of sized({ short: [2], full: [2, 1] })) {
  test(`an upgrade from 0.8.0 with ${voters} of three voters loses no write`, { skip: lack ?? false }, async () => {
    const upgraded = new Set<number>();
    const commandOf = ([node = "", ours = "", ...args]: readonly string[], index: number) => [
      node,
      upgraded.has(index) ? ours : program,
      ...args,
    ];
    await withCluster({ size: 3, settings: { remove_after_ms: 1500, stable_ms: 500 }, commandOf }, async (cluster) => {
      const away = cluster.others(await cluster.awaitCoordinator()).slice(voters - 1);
      const running = () => cluster.servers.filter((server) => server.running).map(({ index }) => index);
      const load = cluster.load({ writers: 2, name: "shrunk", paceMs: 10, timeoutMs: 30_000 });
      for (const server of away) {
        await server.kill();
        await cluster.awaitVoters(running());
        await load.awaitAcknowledged(WRITES_A_STEP);
      }
      for (const index of running()) {
        await cluster.server(index).stop();
        upgraded.add(index);
        cluster.start(index);
        await cluster.awaitCoordinator();
        await load.awaitAcknowledged(WRITES_A_STEP);
      }
      for (const { index } of away) {
        upgraded.add(index);
        cluster.start(index);
      }
      const { minVoters } = await cluster.awaitVoters([0, 1, 2]);
      assert.equal(minVoters, 3);
      await load.stop();
      await cluster.awaitEqual();
      await load.verifyContents(cluster.client());
    });
  });
}
