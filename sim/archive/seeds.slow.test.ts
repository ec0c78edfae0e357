/** The archiver on simulated ports. TEST_SEED=FIRST first runs ten seeds from that one on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_SHORT, SEED, sized } from "../../src/base/testing/run-settings.ts";
import type { Tally } from "./checks.ts";
import { FAULTS, stopAll } from "./faults.ts";
import { runSeed } from "./run.ts";
import { Stage } from "./stage.ts";

const range = (first: number, last: number): readonly number[] => Array.from({ length: last - first + 1 }, (_, at) => first + at);
/** In seed 49 a timeline expires, which is rare. */
const FIXED = sized({ short: range(1, 2), full: [...range(1, 39), 49] });
const SEEDS = [...(SEED > 1 ? range(SEED, SEED + 9) : []), ...FIXED];
const ANSWERS = [
  "users same",
  "users newer",
  "users older",
  "time exact",
  "time may lack writes",
  "time refused for the clock",
  "revert refused",
  "revert allowed",
  "gap named",
];
const MEETINGS = ["write-once bucket", "versioned bucket", "stop in trouble, status 0", "stop in trouble, failed", "timeline expired"];

test("each point that list offers extracts to the model's keys, leases and users", async (t) => {
  const tally: Tally = new Map();
  for (const seed of SEEDS) {
    await runSeed(seed, { pointsPerSpan: sized({ short: 3, full: 8 }), tally });
  }
  t.diagnostic(JSON.stringify(Object.fromEntries([...tally].sort())));
  const wanted = IS_SHORT ? ["users same", "time exact"] : [...ANSWERS, ...MEETINGS, ...Object.keys(FAULTS)];
  assert.deepEqual(
    [...wanted, "objects deleted"].filter((what) => !tally.get(what)),
    [],
  );
  assert.ok((tally.get("users same") ?? 0) > 2 * ((tally.get("users older") ?? 0) + (tally.get("users unknown") ?? 0)));
});

test("a stop does not end with status 0 while the watch holds writes back", async () => {
  const stage = new Stage(1, () => {});
  const story = async (): Promise<void> => {
    stage.start();
    await stage.rest();
    stage.disturb();
    stage.cluster.isWatchHeld = true;
    stage.write();
    assert.equal(await stopAll(stage), false);
    stage.isWriting = false;
  };
  await stage.world.run(story());
});

test("a seed repeats", async () => {
  const run = () => runSeed(1, { pointsPerSpan: 0, tally: new Map() });
  assert.deepEqual(await run(), await run());
});
