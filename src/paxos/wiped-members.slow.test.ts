// Only in a full run.
/** Every subset of wiped members, in clusters of one to five that were founded whole or have grown. All start with their first settings. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { NO_CLUSTER } from "./terms/ids.ts";
import { Runner } from "./testing/transcript.ts";

function grownCluster(names: readonly string[], founders: number): Runner {
  const runner = new Runner();
  const commands = [
    `new-servers ${names.slice(0, founders).join(" ")} founding-wait=1000 quorum=majority stable=100`,
    ...names.slice(founders).map((name) => `joiner ${name} join=n1`),
    ...names.map((name) => `start ${name}`),
    "tick 6s",
  ];
  for (const command of commands) {
    runner.run(`quietly ${command}`);
  }
  return runner;
}

for (let size = 2; size <= 5; size++) {
  const names = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  for (let founders = 1; founders <= size; founders++) {
    test(`${size} members of which ${founders} founded: while one has its data, no wiped ones found a second cluster`, () => {
      for (let subset = 1; subset < 2 ** size - 1; subset++) {
        const wiped = names.filter((_, i) => subset & (1 << i));
        const runner = grownCluster(names, founders);
        const clusterOf = (name: string) => runner.cluster.server(name).state?.durable.clusterId;
        const first = clusterOf("n1");
        ok(first !== NO_CLUSTER && names.every((name) => clusterOf(name) === first), "all are members");
        for (const command of [...["crash", "wipe", "start"].flatMap((verb) => wiped.map((name) => `${verb} ${name}`)), "tick 5s"]) {
          runner.run(`quietly ${command}`);
        }
        // Where a majority is left, they join under new ids. A founder would have an id of its list.
        const outcomes = wiped
          .map((name) => runner.cluster.server(name).state?.durable.replica ?? 0)
          .map((id) => (id > size ? "joined" : id === 0 ? "waits" : "founded"));
        deepEqual(new Set(outcomes), new Set([2 * wiped.length < size ? "joined" : "waits"]), `wiped: ${wiped}`);
      }
    });
  }
}
