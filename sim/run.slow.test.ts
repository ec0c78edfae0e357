/** Many whole runs: storms are clean and cover the hard cases. A seed gives the same trace on the Node that SYNOD_OTHER_NODE names. */
import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { IS_SHORT, ONLY_IN_FULL, sized } from "../src/base/testing/run-settings.js";
import { runSeeds } from "./batch.js";
import { type RunResult, runScenario } from "./run.js";
import { drawScenario } from "./scenario/draw.js";
import type { Fault } from "./scenario/faults.js";
import { range } from "./scenario/random.js";
import type { Scenario } from "./scenario/scenario.js";
import { drain } from "./testing/drain.js";

const STORMS = sized({ short: 20, full: 100 });
/** Hundreds of storms may miss a Promise that reports a decided value. About one run in twenty of `killedWhileCatchingUp` has one. */
const RARE = "decidedInPromise";
const RARE_RUNS_MAX = 100;
/** The storms would prove nothing about a case that none of them met. */
const MUST_SEE = [
  ...["values adopted", RARE, "noop", "prepareByHandover", "readIndexReply", "snapshot installed", "healed"],
  ...["nack ballot", "nack granted", "nack behind", "nack noSpace", "nack failing", "death: crashes at a boundary", "disk lost sector"],
  ...["member joined", "wiped member joined", "removed server ended", "remove not done", "vote lost by silence", "left behind dead"],
];
const TRACED = [1, 3, 5, 14];

const OTHER_NODE = process.env["SYNOD_OTHER_NODE"];

function run(seed: number): Promise<RunResult> {
  return runScenario(drawScenario(seed, { minutes: 0.5 }), { drain });
}

/** Each server in turn loses most messages and learns the slots in its gaps. Then all are killed, so that a Prepare finds it like that. */
function killedWhileCatchingUp(seed: number): Scenario {
  const base = drawScenario(seed, { servers: 3, faults: [], minutes: 0.5, policy: "majority" });
  const all = [0, 1, 2];
  const faults = range(12).flatMap((i): Fault[] => [
    { kind: "drop", at: 2000 + i * 2500, forMs: 1500, links: { from: all, to: [i % 3] }, chance: 0.6 },
    ...all.map((server): Fault => ({ kind: "kill", at: 3500 + i * 2500, forMs: 20, server })),
  ]);
  return {
    ...base,
    durationMs: 32_000,
    faults,
    settings: { ...base.settings, failRate: 0 },
    speeds: { linkMin: 15_000, linkMax: 30_000, diskMin: 500, diskMax: 1000 },
    workload: { ...base.workload, holders: 0, pauseMs: 20 * base.workload.clients, weights: { get: 0, put: 1, delete: 0, cas: 0 } },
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
  for (let seed = 1; seed <= RARE_RUNS_MAX && tally.of(RARE) === 0; seed++) {
    const rare = await runScenario(killedWhileCatchingUp(seed), { drain });
    equal(rare.violation, null);
    tally.addAll(rare.tally);
  }
  deepEqual(
    MUST_SEE.filter((name) => tally.of(name) === 0),
    [],
    "never seen",
  );
});

test("another version of Node runs the same", {
  skip: ONLY_IN_FULL || (OTHER_NODE === undefined && "SYNOD_OTHER_NODE names no other Node"),
}, async () => {
  ok(OTHER_NODE !== undefined);
  const version = spawnSync(OTHER_NODE, ["--version"], { encoding: "utf8" }).stdout.trim();
  notEqual(version.split(".")[0], process.version.split(".")[0], "SYNOD_OTHER_NODE is another major version");
  const script = fileURLToPath(new URL("./testing/print-traces.js", import.meta.url));
  const { stdout, stderr } = spawnSync(OTHER_NODE, [script, ...TRACED.map(String)], { encoding: "utf8" });
  const own: string[] = [];
  for (const seed of TRACED) {
    own.push(`${seed} ${(await run(seed)).traceHash}`);
  }
  deepEqual(stdout.trim().split("\n"), own, stderr);
});
