/** What the coordinator's status says of a member that lags, in virtual time. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { present } from "../../base/assert.ts";
import { scrapedStatus } from "./admin-service.ts";

for (const [windowSlots, slots, isBehind] of [
  [4, 10, true],
  [4096, 100, false],
] as const) {
  test(`with a window of ${windowSlots} slots, a member that lacks ${slots} is ${isBehind ? "" : "not "}behind`, async () => {
    const cluster = await TestCluster.started(3, { quorum: "majority", windowSlots });
    const coordinator = present(cluster.coordinator(), "there is a coordinator");
    const address = cluster.addresses[(coordinator + 1) % 3];
    cluster.lose = (_, to, { kind }) => to === address && !["ping", "pong", "hello"].includes(kind);
    for (let slot = 0; slot < slots; slot++) {
      await cluster.outcomeOf(cluster.put(coordinator, "key", String(slot)));
    }
    await cluster.run(1000);
    const { members } = scrapedStatus(cluster.server(coordinator), { memoryBytes: () => 0, isBreakable: false })();
    const member = members.find(({ paxosAddress }) => paxosAddress === address);
    ok(Number(member?.lag) >= slots, `${member?.lag}`);
    equal(member?.behind, isBehind);
  });
}
