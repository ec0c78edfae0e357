// Only in a full run.
/** The campaign's faults that meet a server while it starts or joins, each once, with users on and under load. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { SECRET } from "../../support/processes.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";
import { Nemesis } from "./nemesis.ts";
import type { Fault } from "./plan.ts";
import { APP, enableUsers, Outsiders } from "./users.ts";

useDefaultTimeouts();

const FAULTS: readonly Fault[] = [
  { kind: "end-right", target: 0, ending: "user-deleted", ms: 0 },
  { kind: "end-right", target: 1, ending: "role-revoked", ms: 0 },
  { kind: "replace", target: "coordinator", probe: "/health", byRunbook: true },
  { kind: "replace", target: 0, probe: "/readyz", byRunbook: false },
];

test("restarts and replacements lose no write, and answer no caller without a right", async (t) => {
  const settings = { quorum: "majority", stable_ms: 500, bcrypt_cost: 4 };
  await withCluster({ size: 3, settings, observer: { secret: SECRET } }, async (cluster) => {
    const { root: rootToken } = await enableUsers(cluster.server(0).clientAddress);
    await cluster.awaitEqual();
    const outsiders = new Outsiders(cluster.endpoints, rootToken);
    t.after(() => outsiders.stop());
    const nemesis = new Nemesis({
      cluster,
      network: null,
      disks: new Map(),
      users: { rootToken, outsiders },
      tell: (text) => t.diagnostic(text),
    });
    const load = cluster.load({ writers: 2, name: "own", paceMs: 20, login: APP });
    for (const fault of FAULTS) {
      await nemesis.rage({ needsWhole: true, faults: [{ afterMs: 0, fault }], calmMs: 0 });
      await cluster.awaitCoordinator();
      await load.awaitAcknowledged(10);
      assert.deepEqual([...outsiders.violations], [], JSON.stringify(fault));
    }
    assert.deepEqual(Object.fromEntries(nemesis.done), { "end-right": 2, replace: 2 });
    await until("both kinds of callers to be refused", () => Object.values(outsiders.refused).every((count) => count > 0) || null);
    await load.stop();
    await load.verifyContents(cluster.client({ login: APP }));
  });
});
