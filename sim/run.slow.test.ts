/** Many whole runs: storms are clean and cover the hard cases. A seed gives the same trace on the Node that SYNOD_OTHER_NODE names. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { IS_SHORT, ONLY_IN_FULL, sized } from "../src/base/testing/run-settings.ts";
import { runSeeds } from "./batch.ts";
import { type RunResult, runScenario } from "./run.ts";
import { drawScenario } from "./scenario/draw.ts";
import type { Fault } from "./scenario/faults.ts";
import { range } from "./scenario/random.ts";
import type { Scenario } from "./scenario/scenario.ts";
import { drain } from "./testing/drain.ts";

const STORMS = sized({ short: 8, full: 100 });
/** About four in five runs of `killedWhileCatchingUp` meet its case. */
const CATCH_UP_RUNS = sized({ short: 4, full: 20 });
/** The storms would prove nothing about a case that none of them met. */
const MUST_SEE = [
  ...["values adopted", "noop", "prepareByHandover", "readIndexReply", "snapshot installed", "healed"],
  ...["nack ballot", "nack granted", "nack behind", "nack noSpace", "nack failing", "death: crashes at a boundary", "disk lost sector"],
  ...["member joined", "wiped member joined", "removed server ended", "remove not done", "vote lost by silence", "left behind dead"],
];
const TRACED = [1, 3, 5, 14];

const OTHER_NODE = process.env["SYNOD_OTHER_NODE"];

function run(seed: number): Promise<RunResult> {
  return runScenario(drawScenario(seed, { minutes: 0.5 }), { drain });
}

/**
 * Storms rarely meet a Promise that reports a decided value. It takes a server that has learned a slot above one that it only accepted,
 * and that dies before it writes down how far the log is decided. Each server in turn is brought there.
 */
function killedWhileCatchingUp(seed: number): Scenario {
  const base = drawScenario(seed, { servers: 3, faults: [], minutes: 0.5, policy: "majority" });
  const all = [0, 1, 2];
  const valueBytes = 500;
  const faults = range(9).flatMap((i): Fault[] => {
    const [at, victim] = [2000 + i * 3000, i % 3];
    const toVictim = { from: all, to: [victim] };
    return [
      // It accepts about every other slot, and cannot ask for the rest yet.
      { kind: "drop", at, forMs: 300, links: toVictim, chance: 0.5 },
      { kind: "clog", at, forMs: 350, links: { from: [victim], to: all } },
      // Nothing is proposed while it learns them: its next record would carry the decided slot.
      ...all.filter((server) => server !== victim).map((server): Fault => ({ kind: "stall", at: at + 300, forMs: 100, server })),
      ...all.map((server): Fault => ({ kind: "kill", at: at + 400, forMs: 20, server })),
      // A Prepare reaches it before any entry does.
      { kind: "large", at: at + 400, forMs: 1500, links: toVictim, bytes: valueBytes },
    ];
  });
  const weights = { get: 0, put: 1, delete: 0, cas: 0 };
  return {
    ...base,
    faults,
    // With a small window the decided slot is written at once, and with a short log a snapshot comes in place of entries.
    settings: { ...base.settings, failRate: 0, windowSlots: 64, keepSlots: 1000 },
    speeds: { linkMin: 500, linkMax: 1000, diskMin: 500, diskMax: 1000 },
    workload: { ...base.workload, clients: 8, holders: 0, loyalty: 1, pauseMs: 100, valueBytes, weights },
  };
}

test("storms keep every invariant, and in a full run meet the hard cases", async () => {
  const { tally, decided } = await runSeeds({
    from: 1,
    count: STORMS,
    draw: { storm: true },
    drain,
    onResult: (seed, { violation }) => equal(violation?.message, undefined, `npm run sim -- --storm --seed ${seed}: ${violation?.message}`),
  });
  ok(decided > STORMS * 50, `only ${decided} slots were decided`);
  if (IS_SHORT) {
    return;
  }
  deepEqual(
    MUST_SEE.filter((name) => tally.of(name) === 0),
    [],
    "never seen",
  );
});

test("a Promise that reports a decided value keeps every invariant", async () => {
  let seen = 0;
  for (let seed = 1; seed <= CATCH_UP_RUNS; seed++) {
    const { violation, tally } = await runScenario(killedWhileCatchingUp(seed), { drain });
    equal(violation, null, `seed ${seed}`);
    seen += tally.of("decidedInPromise");
  }
  ok(seen > 0, "no Promise reported a decided value");
});

test("a long lease ends amid handovers although acceptors fail on slow links", async () => {
  const base = drawScenario(400173617, {});
  equal(base.settings.failRate, 0.3);
  for (let seed = 1; seed <= 4; seed++) {
    const { violation, tally } = await runScenario({ ...base, seed, faults: [], durationMs: 10_000 }, { drain });
    equal(violation, null, `seed ${seed}`);
    equal(tally.of("long lease ended on time"), 1, `seed ${seed}`);
  }
});

test("the newest Node runs the same", {
  skip: ONLY_IN_FULL || (OTHER_NODE === undefined && "SYNOD_OTHER_NODE names no other Node"),
}, async () => {
  ok(OTHER_NODE !== undefined);
  const script = join(import.meta.dirname, "testing/print-traces.ts");
  const { stdout, stderr } = spawnSync(OTHER_NODE, [script, ...TRACED.map(String)], { encoding: "utf8" });
  const own: string[] = [];
  for (const seed of TRACED) {
    own.push(`${seed} ${(await run(seed)).traceHash}`);
  }
  deepEqual(stdout.trim().split("\n"), own, stderr);
});
