/** Whole runs with quotas of prefixes: they are clean, and would prove nothing without a refusal and a removal. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { runScenario } from "../run.ts";
import { drawScenario } from "../scenario/draw.ts";
import { drain } from "../testing/drain.ts";

/** The cases that each seed must meet. */
const SEEDS = new Map([
  [244, ["set denied", "set inside another", "put refused", "txn refused", "removed", "listed"]],
  [186, ["refused below level 14", "set", "put refused", "removed"]],
]);

for (const [seed, cases] of SEEDS) {
  test(`seed ${seed} sets, fills and removes quotas`, async () => {
    const { violation, tally } = await runScenario(drawScenario(seed), { drain });
    equal(violation, null);
    deepEqual(
      cases.filter((name) => tally.of(`quotas: ${name}`) === 0),
      [],
    );
  });
}
