// Only in a full run.
/**
 * The planted bugs: each compiles, a copy without any runs like the program, and ten of them, drawn by the run's seed, are caught again by the
 * seed or test that caught them last.
 */
import { deepEqual, equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../src/base/prng.ts";
import { SEED } from "../../src/base/testing/run-settings.ts";
import { runScenario } from "../run.ts";
import { drawScenario } from "../scenario/draw.ts";
import { drain } from "../testing/drain.ts";
import { type Bug, loadPlanter, plantedSimulator, REPOSITORY } from "../testing/planter.ts";

type Hunter = {
  readonly readRecord: () => ReadonlyMap<string, unknown>;
  readonly hunt: (bug: Bug, record: unknown) => Promise<unknown>;
};

const SAMPLE = drawSample((await loadPlanter()).readHarmfulBugs(), 10);

function drawSample(bugs: readonly Bug[], size: number): readonly Bug[] {
  const prng = seedPrng(SEED);
  const left = [...bugs];
  return Array.from({ length: size }, () => left.splice(nextInt(prng, 0, left.length), 1)).flat();
}

test("the compiler accepts the sources with each bug, and names a patch that is wrong", async () => {
  const { readBugs, typeErrors } = await loadPlanter();
  const bugs = readBugs();
  const wrong = { ...bugs[0], name: "wrong", edits: [{ functions: ["isAsked"], find: "peer.asked === message.from", put: "nowhere" }] };
  deepEqual(typeErrors([...bugs, wrong as Bug]), ["wrong: Cannot find name 'nowhere'."]);
});

test("a copy without a bug does what the program does", async () => {
  const copy = await plantedSimulator(null);
  for (const seed of [1, 2]) {
    const scenario = drawScenario(seed, { minutes: 0.2 });
    equal((await copy.runScenario(scenario, { drain })).traceHash, (await runScenario(scenario, { drain })).traceHash);
  }
});

// Each hunt is a test of its own, because a few long ones together would exceed the time that the runner gives to a test.
for (const bug of SAMPLE) {
  test(`the planted bug ${bug.name} is caught again`, async () => {
    const { readRecord, hunt } = (await import(new URL("scripts/mutants.js", REPOSITORY).href)) as Hunter;
    notEqual(await hunt(bug, readRecord().get(bug.name)), null, `npm run mutants -- ${bug.name}`);
  });
}
