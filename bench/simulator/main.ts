/**
 * `npm run bench -- sim`: measures the simulator's speed, or runs many seeds and sums their coverage. Each result is saved in dist/, so a
 * stopped run resumes, unless the simulated code has changed.
 *
 * `-- [--from N] [--seeds N] [--jobs N] [--speed] [--write]`. See docs/internals/performance.md.
 */
import { execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { missingCoverage } from "../../sim/checkers/coverage.ts";
import { Tally } from "../../sim/engine/tally.ts";
import { runScenario } from "../../sim/run.ts";
import { drawScenario } from "../../sim/scenario/draw.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { flagsOf } from "../../test/support/flags.ts";
import { tableOf } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";

const SIMULATOR = join(ROOT, "dist", "simulator", "main.js");
const HEAP_FLAGS = ["--initial-old-space-size=512", "--min-semi-space-size=16"];
const TOLD_EVERY_SEEDS = 100;
const SPEED_SEEDS = 40;
/** Runs that only warm up the runtime's compiler. */
const WARM_SEEDS = 8;
const SPEED_SERVERS = 5;
const SPEED_VIRTUAL_MS = 60_000;
/** Lets pending promises settle. */
const drain = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

/** A line of `npm run sim -- --json`. The summary has no seed. */
type Run = {
  readonly seed: number;
  readonly violation: unknown;
  readonly virtualMs: number;
  readonly events: number;
  readonly decided: number;
  readonly operations: number;
  readonly seen: Readonly<Record<string, number>>;
};

type Speed = {
  readonly seeds: number;
  readonly perSecond: number;
  readonly events: number;
  readonly operations: number;
  readonly decided: number;
  readonly restarts: number;
  readonly snapshots: number;
  readonly windows: number;
};

/** Five servers and sixty virtual seconds of whatever faults and clients the seed draws; CPU time of this process, which has one thread for it. */
async function measureSpeed(): Promise<Speed> {
  const sum = { cpu: 0, events: 0, operations: 0, decided: 0, restarts: 0, snapshots: 0, windows: 0 };
  let measured = 0;
  for (let seed = 1; measured < SPEED_SEEDS; seed++) {
    const drawn = drawScenario(seed, { servers: SPEED_SERVERS, minutes: SPEED_VIRTUAL_MS / 60_000 });
    if (drawn.name !== "swarm") {
      continue;
    }
    const scenario: Scenario = { ...drawn, durationMs: SPEED_VIRTUAL_MS };
    const before = process.cpuUsage();
    const { violation, events, operations, decided, tally } = await runScenario(scenario, { drain });
    const { user, system } = process.cpuUsage(before);
    if (violation !== null) {
      throw new Error(`seed ${seed}: ${violation.message}`);
    }
    if (seed > WARM_SEEDS) {
      measured++;
      sum.cpu += (user + system) / 1e6;
      sum.events += events;
      sum.operations += operations.length;
      sum.decided += decided;
      sum.restarts += tally.of("restart");
      sum.snapshots += tally.of("snapshot taken");
      sum.windows += scenario.faults.length;
    }
  }
  const mean = (total: number): number => Math.round(total / measured);
  return {
    seeds: measured,
    perSecond: measured / sum.cpu,
    events: mean(sum.events),
    operations: mean(sum.operations),
    decided: mean(sum.decided),
    restarts: mean(sum.restarts),
    snapshots: mean(sum.snapshots),
    windows: mean(sum.windows),
  };
}

/** Each job is one process for all its seeds, since compiling the simulator takes a minute. */
async function runSeeds(from: number, seeds: number, jobs: number): Promise<readonly Run[]> {
  const file = join(ROOT, "dist", `seeds-${createHash("sha256").update(readFileSync(SIMULATOR)).digest("hex").slice(0, 12)}.jsonl`);
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  const saved = lines.map((line) => JSON.parse(line) as Run).filter(({ seed }) => seed >= from && seed < from + seeds);
  const runs = new Map(saved.map((run) => [run.seed, run]));
  const work = async (job: number): Promise<void> => {
    let first = from + Math.floor((job * seeds) / jobs);
    const end = from + Math.floor(((job + 1) * seeds) / jobs);
    while (first < end && runs.has(first)) {
      first++;
    }
    for await (const line of first < end ? linesOf(first, end - first) : []) {
      const run = JSON.parse(line) as Run;
      if (run.seed !== undefined) {
        appendFileSync(file, `${line}\n`);
        runs.set(run.seed, run);
        if (run.violation !== null || runs.size % TOLD_EVERY_SEEDS === 0) {
          console.log(
            `${runs.size} of ${seeds} seeds${run.violation === null ? "" : `; seed ${run.seed}: ${JSON.stringify(run.violation)}`}`,
          );
        }
      }
    }
  };
  await Promise.all(Array.from({ length: jobs }, (_, job) => work(job)));
  if (runs.size < seeds) {
    throw new Error(`only ${runs.size} of ${seeds} seeds finished; the same command goes on from there`);
  }
  return [...runs.values()];
}

function linesOf(from: number, seeds: number): AsyncIterable<string> {
  const words = [...HEAP_FLAGS, SIMULATOR, "--seed", `${from}`, "--seeds", `${seeds}`, "--json", "--no-shrink"];
  return createInterface(spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] }).stdout);
}

function tallyOf(runs: readonly Run[]): Tally {
  const tally = new Tally();
  for (const { seen } of runs) {
    for (const [name, count] of Object.entries(seen)) {
      tally.add(name, count);
    }
  }
  return tally;
}

/** How often each case was seen. It is printed, and left out of the page. */
function countersTable(runs: readonly Run[]): string {
  const lines = [...tallyOf(runs).counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, count]) => [name, `${count}`]);
  return tableOf(["seen", "times"], lines);
}

/** The result as a page: what ran, the verdict, and the required cases that were never seen. */
function page(runs: readonly Run[], speed: Speed | null, facts: readonly string[]): string {
  const sum = (of: (run: Run) => number): number => runs.reduce((total, run) => total + of(run), 0);
  const broken = runs.flatMap(({ seed, violation }) => (violation === null ? [] : [{ seed, violation }]));
  const first = runs.reduce((least, { seed }) => Math.min(least, seed), Number.POSITIVE_INFINITY);
  const seeds = runs.length;
  const missing = missingCoverage(tallyOf(runs), seeds);
  const lines = ["# The simulator", "", ...facts.map((fact) => `- ${fact}`), ""];
  if (speed !== null) {
    lines.push(
      `Speed: ${speed.perSecond.toFixed(2)} seeds a second of CPU on one core, each of ${SPEED_SERVERS} servers and 60 virtual seconds under faults, the healing and all checks included (${speed.seeds} seeds; on average ${speed.events} events, ${speed.operations} operations of clients, ${speed.decided} slots, ${speed.restarts} restarts, ${speed.snapshots} snapshots, ${speed.windows} faults).`,
      "",
    );
  }
  if (seeds > 0) {
    lines.push(
      `Seeds ${first} to ${first + seeds - 1}: ${broken.length === 0 ? "no violation" : `${broken.length} violations: ${JSON.stringify(broken)}`}.`,
      `${Math.round(sum(({ virtualMs }) => virtualMs) / 3_600_000)} hours of virtual time, ${sum(({ events }) => events)} events, ${sum(({ decided }) => decided)} decided slots, ${sum(({ operations }) => operations)} operations of clients.`,
      missing.length === 0 ? "Every required case was seen." : `Never seen: ${missing.join(", ")}.`,
      "",
    );
  }
  return lines.join("\n");
}

const options = {
  from: { type: "string", default: "1" },
  seeds: { type: "string", default: "0" },
  jobs: { type: "string", default: "2" },
  speed: { type: "boolean", default: false },
  write: { type: "boolean", default: false },
} as const;
const values = flagsOf(() => parseArgs({ options }).values, "npm run bench -- sim [--from N] [--seeds N] [--jobs N] [--speed] [--write]");
const git = (...args: string[]): string => execFileSync("git", args, { cwd: ROOT, encoding: "utf8" }).trim();
const commit = git("rev-parse", "--short", "HEAD");
const speed = values.speed ? await measureSpeed() : null;
const runs = await runSeeds(Number(values.from), Number(values.seeds), Number(values.jobs));
const day = new Date().toISOString().slice(0, 10);
const facts = [
  `commit ${commit}, ${day}`,
  `Node ${process.versions.node}, ${cpus().length} cores of ${cpus()[0]?.model ?? "an unknown kind"}`,
];
const text = page(runs, speed, facts);
console.log(text);
if (runs.length > 0) {
  console.log(countersTable(runs));
}
if (values.write) {
  writeFileSync(join(ROOT, "bench", "results", "simulator.md"), text);
}
process.exitCode = runs.some(({ violation }) => violation !== null) ? 1 : 0;
