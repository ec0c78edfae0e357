/** `npm run bench -- wide`: the CPU time of every feature through each interface that has it, beside etcd, at two sizes. */
import { randomInt } from "node:crypto";
import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { isRecent } from "../../test/support/etcd.ts";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { LACKS_ETCD3 } from "../../test/support/npm-etcd3.ts";
import { HARDWARE_TEXT, writeFigures, writeResult } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import { etcdIfAny, type System, synodAt } from "../common/systems.ts";
import { fullName } from "../common/text.ts";
import { Input, type Size } from "./input.ts";
import { FULL, measure, type Pace, QUICK, TRIAL } from "./measure.ts";
import { meansTable, progressLine, type Result, rankingTable, verdict } from "./report.ts";
import type { Case } from "./row.ts";
import { CASES } from "./rows/all.ts";
import { Stage } from "./stage.ts";

const TRIAL_SHARE = 0.02;

const HELP = `Usage: npm run bench -- wide [options]

Measures the CPU time for an operation of every feature, beside etcd 3.7, in 10 to 15 minutes.

  --rows PATTERN   only the rows whose name matches this regular expression
  --list           print the names of the rows
  --size SIZE      only usual, or only large, which is ten times that
  --seed N         the seed of sizes, keys and values; default: a random one
  --rounds N       default ${FULL.rounds}
  --length N       make turns and warm-ups N times as long, for steadier figures
  --quick          one round, after a shorter warm-up
  --trial          tiny loads, to see that it runs
  --compare DIR    another built checkout of Synod in place of etcd
  --alone          only this Synod
  --node PATH      the Node.js of Synod's servers and commands
  --profile DIR    write a CPU profile of each row there; it slows Synod down
  --write          write bench/results/wide.md, and its summary in docs/internals/performance.md`;

const flag = { type: "boolean", default: false } as const;
const text = { type: "string" } as const;
const options = {
  ...{ rows: text, size: text, seed: text, rounds: text, length: text, compare: text, node: text, profile: text },
  ...{ list: flag, quick: flag, trial: flag, alone: flag, write: flag, help: flag },
};
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- wide --help");
const pattern = flagsOf(() => new RegExp(flags.rows ?? ""), "--rows 'put|watch'");
const chosen = CASES.filter(({ name }) => pattern.test(name));
if (chosen.length === 0) {
  fail(`no row matches ${flags.rows}\ntry: --list`);
}
if (flags.help || flags.list) {
  console.log(flags.help ? HELP : chosen.map(({ name }) => name).join("\n"));
  process.exit(0);
}
const sizes = (["usual", "large"] as const).filter((size) => size === (flags.size ?? size));
if (sizes.length === 0) {
  fail(`--size ${flags.size}: give usual or large`);
}
const seed = numberOf("seed", flags.seed ?? `${randomInt(1e6)}`, { min: 0, max: 2 ** 32, isWhole: true });
const pace = paceOf(flags.trial ? TRIAL : flags.quick ? QUICK : FULL);
const profiles = flags.profile && resolve(flags.profile);
const node = flags.node === undefined ? {} : { node: flags.node };
const systems = [synodAt(ROOT, node), ...otherSystems()];
const lacksLibrary = systems.some(({ kind }) => kind === "etcd") && LACKS_ETCD3;
const cases = chosen.filter(({ via }) => via !== "library" || !lacksLibrary);
if (cases.length < chosen.length) {
  console.error(`WARNING: the library's rows are left out: ${lacksLibrary}`);
}
const isWhole = cases.length === CASES.length && sizes.length === 2 && !flags.quick && !flags.trial && !profiles;
if (flags.write && !(isWhole && systems.some(({ kind, version }) => kind === "etcd" && isRecent(version)))) {
  fail("--write is for a whole run, beside etcd 3.7 or newer and npm's etcd3");
}
const setUp = `${systems.map(fullName).join(" and ")}, on Node ${systems[0]?.node?.version}, with seed ${seed}.`;
const results = new Map<string, Result>();

function paceOf(usual: Pace): Pace {
  const rounds = numberOf("rounds", flags.rounds ?? `${usual.rounds}`, { min: 1, max: 100, isWhole: true });
  const length = numberOf("length", flags.length ?? "1", { min: 0.1, max: 100, isWhole: false });
  const { turnMs, warmUpMs, longWarmUpMs, tailMs } = usual;
  return { rounds, turnMs: turnMs * length, warmUpMs: warmUpMs * length, longWarmUpMs: longWarmUpMs * length, tailMs };
}

function otherSystems(): readonly System[] {
  if (flags.compare === undefined) {
    return flags.alone ? [] : etcdIfAny();
  }
  const other = synodAt(resolve(flags.compare), node);
  return [{ ...other, name: other.version }];
}

function openStages({ scene }: Case, size: Size): Promise<Stage[]> {
  const newInput = (): Input => new Input(seed, size, flags.trial ? TRIAL_SHARE : 1);
  return Promise.all(systems.map((system, side) => Stage.open(system, scene, { newInput, profiles: side === 0 ? profiles : undefined })));
}

/** Runs the rows of one scene. A row that fails may leave anything behind, so the next one gets new servers. */
async function playScene(rows: readonly Case[], size: Size): Promise<void> {
  let stages: readonly Stage[] | undefined;
  const close = async (): Promise<void> => {
    await Promise.all(stages?.map(({ servers }) => servers.close()) ?? []);
    stages = undefined;
  };
  for (const row of rows) {
    const { name } = row;
    try {
      stages ??= await openStages(row, size);
      const sides = await measure(row, stages, pace);
      results.set(name, { ...results.get(name), name, [size]: sides });
      console.error(`${(performance.now() / 1000).toFixed(0).padStart(3)} s  ${progressLine(name, size, sides)}`);
    } catch (error) {
      console.error(`FAILED ${name}, ${size}, seed ${seed}: ${error instanceof Error ? error.message : error}`);
      process.exitCode = 1;
      await close();
    }
  }
  await close();
}

function publish(all: readonly Result[]): void {
  const measured = `${setUp}\n${HARDWARE_TEXT}.`;
  const page = "[The page on performance](../../docs/internals/performance.md#every-feature)";
  const legend = `CPU time for an operation, Synod / etcd, with the highest ratio first.\n${page} explains the columns.`;
  writeResult("wide.md", `# Every feature\n${legend}\n\n${measured}\n\n${rankingTable(all)}`);
  writeFigures("internals/performance", "wide", `${meansTable(all)}\n\n${measured}`);
}

console.log(`${setUp} CPU time for an operation:`);
if (profiles) {
  mkdirSync(profiles, { recursive: true });
}
for (const scene of new Set(cases.map((row) => row.scene))) {
  for (const size of sizes) {
    const hasSize = (row: Case): boolean => !row.isFixed || size === sizes[0];
    await playScene(
      cases.filter((row) => row.scene === scene && hasSize(row)),
      size,
    );
  }
}
const all = [...results.values()];
console.log(`\n${rankingTable(all)}`);
if (systems.length === 2 && all.length > 0) {
  console.log(`\n${meansTable(all)}`);
  if (flags.compare === undefined) {
    console.log(`\n${verdict(all)}`);
  }
}
if (flags.write && !process.exitCode) {
  publish(all);
}
process.exit(); // a row that failed may have left calls open
