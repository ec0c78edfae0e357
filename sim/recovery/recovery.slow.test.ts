// Only in a full run.
/** Runs that end in a forced recovery go on from it, beside servers of the old lineage and of another recovery. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { runScenario } from "../run.ts";
import { drawScenario } from "../scenario/draw.ts";
import { drain } from "../testing/drain.ts";

/** Seeds that lose a quorum for good, or recover without need. */
const RECOVERING = [35, 60, 72];

test("after a forced recovery the cluster goes on, and turns away who is of another lineage", async () => {
  const seen = new Map<string, number>();
  for (const seed of RECOVERING) {
    const { violation, tally } = await runScenario(drawScenario(seed), { drain });
    equal(violation, null, `seed ${seed}: ${violation?.message}`);
    ok(tally.of("went on after recovery") > 0, `seed ${seed} did not recover: draw other seeds`);
    for (const [name, count] of tally.counts) {
      seen.set(name, (seen.get(name) ?? 0) + count);
    }
  }
  for (const name of [
    "recovery that may lose",
    "recovery that loses nothing",
    "message of another lineage turned away",
    "recovered once more",
  ]) {
    ok((seen.get(name) ?? 0) > 0, `${name} was not seen`);
  }
});

test("the same seed gives the same recovery", async () => {
  const seed = RECOVERING[1] as number;
  const first = await runScenario(drawScenario(seed), { drain });
  const second = await runScenario(drawScenario(seed), { drain });
  equal(first.traceHash, second.traceHash);
  ok(first.tally.of("went on after recovery") > 0);
});
