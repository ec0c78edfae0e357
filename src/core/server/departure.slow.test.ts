/**
 * A server that is removed answers what its clients asked before it goes: nothing is left in doubt, and it ends with its own status. One in
 * quarantine answers nobody, and stays.
 */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { Outcome } from "../../../sim/testing/test-cluster.ts";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { present } from "../../base/assert.ts";
import { hashBytes } from "../../base/hash64.ts";
import type { ReplicaState } from "../../paxos/replica.ts";
import { replicaId, slot } from "../../paxos/terms/ids.ts";
import { OPEN_END } from "../kv/model.ts";
import { EXIT_STATUS } from "./lifecycle/exit-status.ts";

/** Longer than a removed server stays for its farewell, ms. */
const LONGER_THAN_FAREWELL_MS = 3000;

for (const who of ["a follower", "the coordinator"]) {
  test(`${who} is removed: every write and read that it had taken is answered`, async () => {
    const cluster = await TestCluster.started(3);
    const coordinator = present(cluster.coordinator(), "one coordinates");
    const leaver = who === "the coordinator" ? coordinator : (coordinator + 1) % 3;
    const boxes: { outcome: Outcome | null }[] = [];
    const ends = watchAt(cluster, leaver);
    void cluster.server(leaver).change({ kind: "remove", replica: replicaId(leaver + 1) }, 5000);
    // Some of these reach the coordinator before the change is decided, some in between, some after it.
    for (let i = 0; i < 100; i++) {
      boxes.push(cluster.put(leaver, `key-${i}`, "value"), cluster.get(leaver, "key-0"));
      await cluster.run(1);
    }
    await cluster.until(() => cluster.exits.length > 0);
    deepEqual(cluster.exits, [`ends with exit status ${EXIT_STATUS.halted}`]);
    deepEqual(ends, ["This server was removed from its cluster."]);
    const failed = boxes.filter(({ outcome }) => outcome === null || outcome.error !== null);
    deepEqual(
      failed.map(({ outcome }) => outcome?.text),
      [],
    );
  });
}

test("a removed server that starts again does not log that it has caught up, and its last line says why it ends", async () => {
  const cluster = await TestCluster.started(3);
  const coordinator = present(cluster.coordinator(), "one coordinates");
  const leaver = (coordinator + 1) % 3;
  void cluster.server(coordinator).change({ kind: "remove", replica: replicaId(leaver + 1) }, 5000);
  await cluster.until(() => cluster.server(leaver).replicaState.membership.removal !== null);
  await cluster.run(50);
  cluster.kill(leaver);
  cluster.logged.length = 0;
  await cluster.start(leaver);
  await cluster.until(() => cluster.exits.length > 0);
  const lines = cluster.logged.filter(({ server }) => server === leaver).map(({ level, text }) => `${level} ${text}`);
  doesNotMatch(lines.join("\n"), /has caught up/);
  match(lines.at(-1) ?? "", /^fatal .* was removed from the cluster/);
});

test("a removed server that cannot be answered waits for drainMs, and then goes", async () => {
  const cluster = await TestCluster.started(3, { drainMs: 5000 });
  const coordinator = present(cluster.coordinator(), "one coordinates");
  const leaver = (coordinator + 1) % 3;
  const server = cluster.server(leaver);
  void cluster.server(coordinator).change({ kind: "remove", replica: replicaId(leaver + 1) }, 5000);
  await cluster.until(() => server.replicaState.membership.removal?.isSettled === true);
  for (const i of [0, 1, 2].filter((index) => index !== leaver)) {
    cluster.kill(i);
  }
  const box = cluster.put(leaver, "key", "value", 60_000);
  await cluster.run(LONGER_THAN_FAREWELL_MS);
  deepEqual(cluster.exits, [], "it still waits");
  await cluster.until(() => cluster.exits.length > 0, 10_000);
  deepEqual(cluster.exits, [`ends with exit status ${EXIT_STATUS.halted}`]);
  equal(box.outcome?.error?.code, "unavailable");
});

/** Watches everything at server `i`; returns the reasons for which that ends. */
function watchAt(cluster: TestCluster, i: number): readonly string[] {
  const ends: string[] = [];
  const everything = { key: OPEN_END, rangeEnd: OPEN_END, puts: true, deletes: true, withPrevious: false };
  cluster
    .server(i)
    .watches.watch(everything, 0, { onEvents: () => true, onCompacted: () => {}, onEnd: ({ message }) => ends.push(message) });
  return ends;
}

test("a server whose state differs from the majority's serves nobody any more, says so, and does so after every start", async () => {
  const cluster = await TestCluster.started(3);
  equal(await cluster.outcomeOf(cluster.put(2, "key", "value")), "ok");
  const ends = watchAt(cluster, 2);
  cluster.unchecked.add(2);
  for (const i of [0, 1, 2]) {
    // As after slot 4,096, without writing so many.
    const state = cluster.server(i).replicaState as ReplicaState;
    state.checkpoint = { slot: slot(1), chain: hashBytes(Uint8Array.of(0)), stateHash: hashBytes(Uint8Array.of(i === 2 ? 1 : 0)) };
  }
  await cluster.until(() => cluster.server(2).status().blocked !== null);
  match(cluster.server(2).status().blocked ?? "", /differs from the majority's.*Set its data directory aside/);
  deepEqual(ends, [cluster.server(2).status().blocked]);
  await cluster.run(100);
  for (let life = 2; life < 5; life++) {
    cluster.kill(2);
    await cluster.start(2);
    await cluster.run(1000);
    const refused = [cluster.get(2, "key"), cluster.put(2, "key", "new")].map(({ outcome }) => outcome?.error);
    deepEqual(
      refused.map((error) => [error?.code, error?.outcome, error?.message]),
      Array(2).fill(["unavailable", "not-applied", cluster.server(2).status().blocked]),
    );
  }
  deepEqual(cluster.exits, []);
  const coordinator = present(cluster.coordinator(), "one coordinates");
  equal(await cluster.outcomeOf(cluster.put(coordinator, "key", "newest")), "ok");
});
