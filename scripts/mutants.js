/**
 * Hunts the planted bugs (scripts/plant.js): runs seeds of the simulator until one breaks a promise, or the tests that a bug names. The seed
 * that caught a bug before comes first. Writes sim/mutants/MUTANTS.md; exit status 1 if a bug survives.
 *
 * `npm run mutants [-- NAME ...]`
 */
import { fork, spawn } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";
import { argv } from "node:process";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import { bundle, readHarmfulBugs, testFileOf } from "./plant.js";

const script = import.meta.filename;
const root = join(dirname(script), "..");
const page = join(root, "sim", "mutants", "MUTANTS.md");
const SEEDS_MAX = 2000;
const LONG_SEEDS_MAX = 20;
const LONG_DAYS = 2;
/** Ends a hunt whose bug makes the run hang. */
const HUNT_MS_MAX = 1_800_000;

const drain = () => new Promise((resolve) => process.nextTick(resolve));

/** Reads from sim/mutants/MUTANTS.md which check caught each bug last time. `seed` is 0 for bugs that tests catch. */
export function readRecord() {
  const rows = existsSync(page) ? readFileSync(page, "utf8").matchAll(/^\| ([a-z0-9-]+) \| .* \| (.*) \| (\d*)(?: \((.*)\))? \|$/gm) : [];
  return new Map([...rows].map(([, name, by, seed, schedule = "swarm"]) => [name, { by, seed: Number(seed), schedule }]));
}

/** Sorts the bugs that break no numbered invariant last. */
function invariantOf({ breaks }) {
  return Number(/^invariant (\d+)/.exec(breaks)?.[1] ?? Number.MAX_SAFE_INTEGER);
}

function write(bugs, record) {
  const sorted = bugs.toSorted((a, b) => invariantOf(a) - invariantOf(b));
  const rows = sorted.map(({ name, breaks }) => {
    const { by, seed, schedule } = record.get(name) ?? { by: "**nothing yet**", seed: 0 };
    const where = seed === 0 ? "" : schedule === "swarm" ? `${seed}` : `${seed} (${schedule})`;
    return `| ${name} | ${breaks} | ${by.split(":")[0]} | ${where} |`;
  });
  writeFileSync(
    page,
    `# Planted bugs

These bugs test the tests. Each is [planted](README.md) in a copy of the program, and the ordinary checks
must catch it. Every implemented invariant of [PROTOCOL §7.1](../../docs/internals/protocol.md) has at least one.
The files in \`sim/mutants\` say in a sentence what each does wrong.

\`npm run sim -- --mutant NAME --seed SEED\` shows how a bug is caught; add \`--storm\`, \`--search\`, \`--client\` or
\`--long --days ${LONG_DAYS}\` if the seed says so.
\`npm run mutants\` tries them all and writes this page. The column "caught by" names the first check that fails, which
may belong to another invariant.

| name | breaks | caught by | seed |
|---|---|---|---|
${rows.join("\n")}
`,
  );
}

/**
 * The scenarios to try: the recorded one, others of its named schedule, then ordinary seeds and storms in turn. Every tenth seed runs
 * for 20 virtual minutes. Only those have long leases, so they are tried for a bug that one of them caught, and otherwise left out.
 */
function* scenariosFor({ seed, schedule, isOnly }, drawScenario) {
  if (seed > 0) {
    yield drawScenario(seed, { storm: schedule === "storm" });
  }
  const isLong = (one) => one % 10 === 7;
  const seeds = Array.from({ length: isOnly ? 0 : SEEDS_MAX }, (_, i) => i + 1).filter((one) => isLong(one) === isLong(seed));
  yield* schedule === "swarm" ? [] : seeds.map((one) => drawScenario(one)).filter(({ name }) => name === schedule);
  for (const one of seeds) {
    yield drawScenario(one);
    yield drawScenario(one, { storm: true });
  }
}

function nameOf({ invariant, message }) {
  if (/^\d+$/.test(invariant)) {
    return `invariant ${invariant}`;
  }
  // An assertion of the program may name one as well.
  return /invariant \d+/.exec(message)?.[0] ?? (invariant === "assertion" ? "an assertion" : `the ${invariant} check`);
}

/** In a process of its own: runs seeds until one breaks a promise, and sends that. */
async function runSeeds(path, before) {
  const { drawScenario, runScenario } = await import(pathToFileURL(path).href);
  for (const scenario of scenariosFor(before, drawScenario)) {
    const { violation } = await runScenario(scenario, { drain }).catch((error) => ({
      violation: { invariant: "error", message: String(error) },
    }));
    if (violation !== null) {
      const by = nameOf(violation);
      process.send({ by, seed: scenario.seed, schedule: scenario.name });
      break;
    }
  }
  process.disconnect();
}

/** The same for a bug that the search has caught before. */
async function runSearch(path, before) {
  const { search } = await import(pathToFileURL(path).href);
  for (let seed = before.seed; seed < before.seed + (before.isOnly ? 1 : SEEDS_MAX); seed++) {
    const harm = search({ seed }).failure?.harm;
    if (harm) {
      process.send({ by: harm.kind.includes(":") ? "an assertion" : harm.kind, seed, schedule: "search" });
      break;
    }
  }
  process.disconnect();
}

/** The same for a bug of the client. Only the check that it breaks counts; in a control, any does. */
async function runClient(path, { seed: recorded, breaks, isOnly }) {
  const { runClientSeed } = await import(pathToFileURL(path).href);
  for (const seed of new Set([recorded || 1, ...Array.from({ length: isOnly ? 0 : SEEDS_MAX }, (_, i) => i + 1)])) {
    const { broken } = await runClientSeed(seed, drain);
    if (isOnly ? broken.size > 0 : broken.has(breaks)) {
      process.send({ by: "that check", seed, schedule: "client" });
      break;
    }
  }
  process.disconnect();
}

/** The same for a bug that takes hours to show. */
async function runLong(path, { seed: recorded, breaks, isOnly }) {
  const { runLongSeed } = await import(pathToFileURL(path).href);
  for (const seed of new Set([recorded || 1, ...Array.from({ length: isOnly ? 0 : LONG_SEEDS_MAX }, (_, i) => i + 1)])) {
    const { violation } = await runLongSeed({ seed, days: LONG_DAYS, servers: null }, drain);
    if (isOnly ? violation !== null : violation?.invariant === breaks) {
      process.send({ by: "that check", seed, schedule: "long" });
      break;
    }
  }
  process.disconnect();
}

/** The hunts that do not run ordinary seeds, by the schedule in their record. */
const HUNTS = {
  search: { entry: "sim/search/search.ts", run: runSearch },
  client: { entry: "sim/client/run.ts", run: runClient },
  long: { entry: "sim/long/run.ts", run: runLong },
};

async function huntBySeeds(bug, record) {
  const schedule = ["client", "long"].find((name) => bug?.file.endsWith(`/${name}.txt`));
  const before = schedule === undefined ? record : { ...record, schedule, breaks: bug.breaks };
  const path = await bundle(bug, HUNTS[before.schedule]?.entry);
  return new Promise((resolve) => {
    const child = fork(script, ["--seeds", path, JSON.stringify(before)], { timeout: HUNT_MS_MAX, killSignal: "SIGKILL" });
    child.once("message", resolve).once("exit", () => resolve(null));
  });
}

/** The name of the first test that fails in the file that `test` names; null if none does. */
async function huntByTest(bug, test, isShort) {
  const child = spawn(process.execPath, ["--test", "--test-reporter=tap", await bundle(bug, testFileOf(test))], {
    env: { ...process.env, NODE_TEST_CONTEXT: undefined, ...(isShort && { TEST_SHORT: "1" }) },
    stdio: ["ignore", "pipe", "ignore"],
    timeout: HUNT_MS_MAX,
  });
  for await (const line of createInterface({ input: child.stdout })) {
    const failed = /^ *not ok \d+ - (.*)$/.exec(line)?.[1];
    if (failed !== undefined) {
      child.kill(); // the bug may make a later test hang
      return { by: `test ${test}: ${failed}`, seed: 0, schedule: "swarm" };
    }
  }
  return null;
}

const controls = new Map();

/** Runs the test or seed that caught a bug without any bug. Many bugs share one, so each runs only once. */
async function control(test, isShort, caught) {
  const key = test === null ? `${caught.schedule} ${caught.seed}` : `${test} ${isShort}`;
  if (!controls.has(key)) {
    controls.set(key, test === null ? huntBySeeds(null, { ...caught, isOnly: true }) : huntByTest(null, test, isShort));
  }
  return controls.get(key);
}

/** Finds a check that fails with the bug and passes without it; null if there is none. */
export async function hunt(bug, before = { seed: 0, schedule: "swarm" }) {
  const isShort = /\/(access|store)\.txt$/.test(bug.file); // the gate must catch these
  const caught = await (bug.test === null ? huntBySeeds(bug, before) : huntByTest(bug, bug.test, isShort));
  const plain = caught && (await control(bug.test, isShort, caught));
  if (plain !== null) {
    throw new Error(`without any planted bug there is a failure: ${plain.by}, seed ${plain.seed}`);
  }
  return caught;
}

async function main(names) {
  const bugs = readHarmfulBugs();
  const unknown = names.find((name) => !bugs.some((bug) => bug.name === name));
  if (unknown !== undefined) {
    const usage = "Usage: npm run mutants [-- NAME ...]\nHunts these planted bugs, or all. sim/mutants/MUTANTS.md has the names.";
    console.error(unknown === "--help" ? usage : `Error: no harmful planted bug is called ${unknown}\n${usage}`);
    process.exit(unknown === "--help" ? 0 : 2);
  }
  const record = readRecord();
  const hunted = bugs.filter(({ name }) => names.length === 0 || names.includes(name));
  const survivors = [];
  const waiting = [...hunted];
  const work = async () => {
    for (let bug = waiting.shift(); bug !== undefined; bug = waiting.shift()) {
      const caught = await hunt(bug, record.get(bug.name));
      record.set(bug.name, caught ?? undefined);
      survivors.push(...(caught === null ? [bug.name] : []));
      console.log(`${bug.name}: ${caught === null ? "SURVIVES" : `${caught.by}${caught.seed === 0 ? "" : `, seed ${caught.seed}`}`}`);
      write(bugs, record);
    }
  };
  await Promise.all(Array.from({ length: Math.min(2, availableParallelism()) }, work));
  console.log(`${hunted.length - survivors.length} of ${hunted.length} planted bugs were caught.`);
  process.exitCode = survivors.length === 0 && hunted.length > 0 ? 0 : 1;
}

if (argv[1] === script) {
  const before = argv[2] === "--seeds" ? JSON.parse(argv[4]) : null;
  await (before === null ? main(argv.slice(2)) : (HUNTS[before.schedule]?.run ?? runSeeds)(argv[3], before));
}
