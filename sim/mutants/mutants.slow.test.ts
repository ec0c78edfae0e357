/**
 * The planted bugs: each compiles, a copy without any runs like the program, and ten of them, drawn by the run's seed, are caught again by the
 * seed or test that caught them last.
 */
import { deepEqual, equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../src/base/prng.js";
import { ONLY_IN_FULL, SEED } from "../../src/base/testing/run-settings.js";
import { runScenario } from "../run.js";
import { drawScenario } from "../scenario/draw.js";
import { drain } from "../testing/drain.js";
import { type Bug, loadPlanter, plantedSimulator, REPOSITORY } from "../testing/planter.js";

type Hunter = {
  readonly readRecord: () => ReadonlyMap<string, unknown>;
  readonly hunt: (bug: Bug, record: unknown) => Promise<unknown>;
};

const SAMPLE = 10;

test("the compiler accepts the sources with each bug, and names a patch that is wrong", async () => {
  const { readBugs, typeErrors } = await loadPlanter();
  const bugs = readBugs();
  const wrong = { ...bugs[0], name: "wrong", edits: [{ functions: ["isAsked"], find: "peer.asked === message.from", put: "nowhere" }] };
  deepEqual(typeErrors([...bugs, wrong as Bug]), ["wrong: Cannot find name 'nowhere'."]);
});

test("a copy without a bug does what the program does", { skip: ONLY_IN_FULL }, async () => {
  const copy = await plantedSimulator(null);
  for (const seed of [1, 2]) {
    const scenario = drawScenario(seed, { minutes: 0.2 });
    equal((await copy.runScenario(scenario, { drain })).traceHash, (await runScenario(scenario, { drain })).traceHash);
  }
});

test("ten of them, drawn by the seed, are caught again", { skip: ONLY_IN_FULL }, async (context) => {
  const { readRecord, hunt } = (await import(new URL("scripts/mutants.js", REPOSITORY).href)) as Hunter;
  const prng = seedPrng(SEED);
  const left = [...(await loadPlanter()).readBugs()];
  const sample = Array.from({ length: SAMPLE }, () => left.splice(nextInt(prng, 0, left.length), 1)).flat();
  context.diagnostic(`${sample.map(({ name }) => name).join(", ")}; the same again with TEST_SEED=${SEED}`);
  for (const bug of sample) {
    notEqual(await hunt(bug, readRecord().get(bug.name)), null, `npm run mutants -- ${bug.name}`);
  }
});
