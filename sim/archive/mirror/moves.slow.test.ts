/** The exact mirror on simulated ports. TEST_SEED=FIRST adds fifty seeds from that one on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_SHORT, SEED, sized } from "../../../src/base/testing/run-settings.ts";
import { GRAVE, PASSING } from "./faults.ts";
import { runSeed } from "./run.ts";
import type { Tally } from "./stage.ts";

const range = (first: number, count: number): readonly number[] => Array.from({ length: count }, (_, at) => first + at);

const COMMON = [
  ...["0 at the first addresses", "0 after a takeover", "old-server-back while switching", "end-unclear while switching"],
  ...["lost request", "lost answer", "late request", "passing fault while stopping", "passing fault while switching"],
  ...Object.keys(PASSING),
];
const RARE = [
  ...["killed", "interrupted"].flatMap((how) => ["following", "fencing", "stopping", "switching"].map((step) => `${how} while ${step}`)),
  ...["early-write while stopping", "end-unseen while stopping", "fence-lifted while stopping", "target-written while switching"],
  ...[
    "compacted while following",
    "users-changed while following",
    "calm end",
    "grave fault while stopping",
    "grave fault while switching",
  ],
  ...Object.keys(GRAVE),
];

const tally: Tally = new Map();

test("each claim of the mirror is true when it is made, and each stop has a cause", async () => {
  for (const seed of [...range(1, sized({ short: 60, full: 300 })), ...(SEED > 1 ? range(SEED, 50) : [])]) {
    await runSeed(seed, tally);
  }
});

test("the mirror's seeds meet each fault, also while the old servers stop", (t) => {
  t.diagnostic(JSON.stringify(Object.fromEntries([...tally].sort())));
  assert.deepEqual(
    [...COMMON, ...(IS_SHORT ? [] : RARE)].filter((what) => !tally.has(what)),
    [],
  );
});

test("a seed of the mirror repeats", async () => {
  assert.deepEqual(await runSeed(1, new Map()), await runSeed(1, new Map()));
});
