/** What a simulated server tells probes, callers and `status` while it applies a large command. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { SLOW } from "../../base/testing/run-settings.ts";
import { flawOf, PROBES } from "./probes.ts";

test("during a large command a server stays ready, and says how far it is; without a coordinator it is not", SLOW, async (t) => {
  const cluster = await TestCluster.started(3);
  await cluster.outcomeOf(cluster.put(0, "k", "v"));
  await cluster.run(1000);
  const server = cluster.server(0);
  const failing = async (): Promise<readonly string[]> => {
    const checks = PROBES.flatMap(([, checks]) => checks);
    const flaws = Promise.all(checks.map(({ run }) => run(server)));
    await cluster.run(6000);
    return (await flaws).flatMap((flaw, i) => (flaw === null ? [] : [checks[i]?.name ?? ""]));
  };
  t.mock.method(server.life, "endOfTurn", (work: () => void) => void server.clock.after(1, work));
  t.mock.method(server.store, "continueBatch", () => false);
  t.mock.getter(server.store, "changesUnderWay", () => 12_345);
  const write = cluster.put(0, "k", "w", 2500);
  await cluster.run(100);
  deepEqual(await failing(), []);
  const progress = /A large command has run for \d s on this server, and has changed 12345 keys/;
  match(write.outcome?.error?.message ?? "", progress);
  match(server.status().warnings.join(), progress);
  const health = flawOf(server);
  await cluster.run(6000);
  match(await health, /^RANGE ERROR/, "reads do wait");

  cluster.kill(1);
  cluster.kill(2);
  await cluster.run(3000);
  deepEqual(await failing(), ["linearizable_read"]);
  t.mock.restoreAll();
  await cluster.run(100);
  equal(server.largeCommand.progress, null);
});
