/** A few whole runs: they are clean, and a seed gives the same trace twice in one process. run.slow.test.ts has more. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { SLOW, sized } from "../src/base/testing/run-settings.ts";
import { type RunResult, runScenario } from "./run.ts";
import { drawScenario } from "./scenario/draw.ts";
import { drain } from "./testing/drain.ts";

const SEEDS = sized({ short: [1, 3], full: [1, 3, 5, 14] });

function run(seed: number): Promise<RunResult> {
  return runScenario(drawScenario(seed, { minutes: sized({ short: 0.1, full: 0.5 }) }), { drain });
}

test("the same seed gives the same run, another seed another", SLOW, async () => {
  const first = new Map<number, RunResult>();
  for (const seed of SEEDS) {
    const result = await run(seed);
    equal(result.violation, null, `seed ${seed}: ${result.violation?.message}`);
    first.set(seed, result);
  }
  for (const seed of SEEDS) {
    const again = await run(seed);
    equal(again.traceHash, first.get(seed)?.traceHash);
    deepEqual(again.tally.counts, first.get(seed)?.tally.counts);
    deepEqual(again.operations, first.get(seed)?.operations);
  }
  equal(new Set([...first.values()].map(({ traceHash }) => traceHash)).size, SEEDS.length);
});
