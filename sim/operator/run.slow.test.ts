// Only in a full run.
/** Tests whole runs with an operator: every runbook works under each policy and probe, and such a run repeats exactly. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { runScenario } from "../run.ts";
import { drawScenario } from "../scenario/draw.ts";
import { only } from "../scenario/policies.ts";
import { type OperatorPlan, type Policy, RUNBOOKS, type Scenario } from "../scenario/scenario.ts";
import { PLAIN_SETTINGS, PLAIN_SPEEDS } from "../shrink/simpler.ts";
import { drain } from "../testing/drain.ts";

function scenarioOf(policy: Policy, probe: OperatorPlan["probe"]): Scenario {
  return {
    ...drawScenario(1, { faults: [] }),
    ...{ servers: 1, spares: 3, speeds: PLAIN_SPEEDS, policies: only(policy) },
    settings: { ...PLAIN_SETTINGS, removeAfterMs: 5000 },
    operator: { runbooks: RUNBOOKS, beginMs: 0, probe },
  };
}

for (const [policy, probe] of [
  ["majority", "/readyz"],
  ["shrinking", "/health"],
] as const) {
  test(`a cluster grows from one member and gets through all runbooks, under ${policy} and by ${probe}`, async () => {
    const { violation, tally } = await runScenario(scenarioOf(policy, probe), { drain });
    equal(violation, null, violation?.message);
    for (const done of [...RUNBOOKS, "first member wiped"]) {
      equal(tally.of(`operator: ${done}`), 1, done);
    }
  });
}

test("a drawn run with an operator repeats exactly", async () => {
  const first = await runScenario(drawScenario(9), { drain });
  equal(first.scenario.name, "operator");
  equal(first.violation, null, first.violation?.message);
  equal((await runScenario(drawScenario(9), { drain })).traceHash, first.traceHash);
});
