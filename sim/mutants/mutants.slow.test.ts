/**
 * The planted bugs: each compiles, a copy without any runs like the program, and ten of them, others for each commit, are caught again by the
 * seed or test that caught them last.
 */
import { deepEqual, equal, notEqual } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../src/base/prng.js";
import { runScenario } from "../run.js";
import { drawScenario } from "../scenario/draw.js";
import { drain } from "../testing/drain.js";
import { type Bug, loadPlanter, plantedSimulator, REPOSITORY } from "../testing/planter.js";

type Hunter = {
  readonly readRecord: () => ReadonlyMap<string, unknown>;
  readonly hunt: (bug: Bug, record: unknown) => Promise<unknown>;
};

const SAMPLE = 10;

/** The first digits of the commit, as a number; 0 outside a repository. */
function commitNumber(): number {
  return Number.parseInt(spawnSync("git", ["rev-parse", "HEAD"], { cwd: REPOSITORY, encoding: "utf8" }).stdout?.slice(0, 7) || "0", 16);
}

test("the compiler accepts the sources with each bug", async () => {
  const { readBugs, typeErrors } = await loadPlanter();
  deepEqual(typeErrors(readBugs()), []);
});

test("a copy without a bug does what the program does", async () => {
  const copy = await plantedSimulator(null);
  for (const seed of [1, 2]) {
    const scenario = drawScenario(seed, { minutes: 0.2 });
    equal((await copy.runScenario(scenario, { drain })).traceHash, (await runScenario(scenario, { drain })).traceHash);
  }
});

test("ten of them, chosen by the commit, are caught again", async (context) => {
  const { readRecord, hunt } = (await import(new URL("scripts/mutants.js", REPOSITORY).href)) as Hunter;
  const draw = Number(process.env["SYNOD_DRAW"] ?? commitNumber());
  const prng = seedPrng(draw);
  const left = [...(await loadPlanter()).readBugs()];
  const sample = Array.from({ length: SAMPLE }, () => left.splice(nextInt(prng, 0, left.length), 1)).flat();
  context.diagnostic(`${sample.map(({ name }) => name).join(", ")}; the same again with SYNOD_DRAW=${draw}`);
  for (const bug of sample) {
    notEqual(await hunt(bug, readRecord().get(bug.name)), null, `npm run mutants -- ${bug.name}`);
  }
});
