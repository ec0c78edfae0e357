/**
 * An old copy of a disk is put back during a partition, where nobody who remembers its later life can see it. Agreement is lost then, so no
 * seed can hold this case: the invariants are switched off, and the test asks only how many sides acknowledge writes.
 */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { present } from "../../src/base/assert.ts";
import { SLOW } from "../../src/base/testing/run-settings.ts";
import type { Policy } from "../scenario/scenario.ts";
import { TestCluster } from "../testing/test-cluster.ts";

/** Whether the old coordinator acknowledges a write, and whether the side with the copy does. */
async function sidesThatWrite(quorum: Policy) {
  const cluster = await TestCluster.started(3, { quorum, removeAfterMs: 5000 });
  const first = present(cluster.coordinator(), "a coordinator");
  const [copied, other] = [(first + 1) % 3, (first + 2) % 3];
  const isolate = (server: number) => {
    cluster.lose = (from, to) => [from, to].some((address) => address === cluster.addresses[server]);
  };
  const writes = async (server: number) => (await cluster.outcomeOf(cluster.put(server, "x", `through ${server}`))) === "ok";
  await cluster.run(1000);
  isolate(other);
  const copy = cluster.disk(copied).copy();
  await cluster.run(12_000);
  deepEqual(await writes(first), true);

  for (const server of [first, copied, other]) {
    cluster.unchecked.add(server);
  }
  cluster.kill(copied);
  cluster.disk(copied).restore(copy);
  isolate(first);
  await cluster.start(copied);
  await cluster.run(3000);
  return [await writes(first), await writes(other)];
}

test("under majority only one side acknowledges writes", SLOW, async () => {
  deepEqual(await sidesThatWrite("majority"), [false, true]);
});

test("under shrinking both do, because the coordinator has become a quorum by itself", SLOW, async () => {
  deepEqual(await sidesThatWrite("shrinking"), [true, true]);
});
