/** What a follower makes of its coordinator's report of full links, in virtual time. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";

test("a link's report that is not renewed expires, and writes are taken again", async () => {
  const cluster = await TestCluster.started(3);
  const coordinator = present(cluster.coordinator(), "one coordinates");
  const follower = (coordinator + 1) % 3;
  const { backlog } = cluster.server(follower)["parts"];
  backlog.onReport(present(cluster.addresses[coordinator], "it has an address"), {
    kind: "linkReport",
    bytesASecond: 1,
    waitingBytes: 1000,
  });
  await cluster.run(1900);
  deepEqual([backlog.isReported, backlog.speed], [true, 1]);
  await cluster.run(300);
  deepEqual([backlog.isReported, backlog.speed], [false, Number.POSITIVE_INFINITY]);
  deepEqual(await cluster.outcomeOf(cluster.put(follower, "k", "v")), "ok");
});
