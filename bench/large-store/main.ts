/**
 * `npm run bench -- large`: much data, large answers and greedy clients, on one server of Synod and one of etcd. See
 * docs/internals/performance.md.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { fail, flagsOf, numberOf } from "../../test/support/flags.js";
import { MACHINE_TEXT, writeResult } from "../../test/support/page.js";
import { ROOT } from "../../test/support/processes.js";
import { awaitCalm, CALM_WAIT_MS_MAX } from "../common/calm.js";
import { etcdIfAny, type System, synodAt } from "../common/systems.js";
import { numberText } from "../common/text.js";
import { type Figure, ROWS, type Row } from "./rows.js";
import { Store } from "./store.js";
import { type Run, type Side, textOf } from "./table.js";

const RESULTS = join(ROOT, "bench", "results", "large.json");
const NAMES = ROWS.map(({ name }) => name);
const HELP = `Usage: npm run bench -- large [options]

  --rows A,B    only these of ${NAMES.join(", ")}
  --size X      scales the data: from 0.001 to 1, which is the default
  --alone       without etcd
  --write       put these rows, at this size, into the table in bench/results/`;

async function measure(system: System, row: Row, size: number): Promise<Side> {
  const memoryBytesMax = totalmem() * (row.isAlone ? 0.75 : 0.5);
  await awaitCalm(CALM_WAIT_MS_MAX * size);
  const store = await Store.start(system, memoryBytesMax);
  const figures: Figure[] = [];
  let failure: string | undefined;
  try {
    for await (const figure of row.measure(store, size)) {
      console.error(`${row.name}, ${system.name}: ${figure.name}: ${numberText(figure.value)}`);
      figures.push(figure);
    }
    store.servers.cluster.assertNoCrash();
  } catch (error) {
    store.servers.cluster.showLogs();
    console.error(error);
    failure = `failed: ${(error as Error).message.split("\n")[0]}`;
  }
  await store.close();
  failure = store.isEnded ? `was ended when it took ${numberText(memoryBytesMax / 1e9)} GB of memory.` : failure;
  return { system: `${system.name} ${system.version}`, figures, ...(failure !== undefined && { failure }) };
}

/** Replaces the earlier run of this row and size, and keeps the others. */
function write(run: Run): void {
  const earlier: readonly Run[] = existsSync(RESULTS) ? JSON.parse(readFileSync(RESULTS, "utf8")) : [];
  const runs = [...earlier.filter(({ row, size }) => row !== run.row || size !== run.size), run];
  writeFileSync(RESULTS, `${JSON.stringify(runs, null, 2)}\n`);
  writeResult("large.md", textOf(runs));
}

const flag = { type: "boolean", default: false } as const;
const options = { rows: { type: "string" }, size: { type: "string", default: "1" }, alone: flag, write: flag, help: flag } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- large --help");
if (flags.help) {
  console.log(HELP);
  process.exit(0);
}
const size = numberOf("size", flags.size, { min: 0.001, max: 1, isWhole: false });
const rows = (flags.rows?.split(",") ?? NAMES).map(
  (name) => ROWS.find((row) => row.name === name.trim()) ?? fail(`--rows ${name}: give some of ${NAMES.join(", ")}`),
);
const synod = synodAt(ROOT);
const systems = [synod, ...(flags.alone ? [] : etcdIfAny())];
const runs: Run[] = [];
for (const row of rows) {
  if (row.needs !== undefined && spawnSync(row.needs, ["--version"]).status !== 0) {
    console.error(`WARNING: the row ${row.name} is left out, because ${row.needs} is not on the PATH.`);
    continue;
  }
  const sides: Side[] = [];
  for (const system of row.isAlone ? [synod] : systems) {
    sides.push(await measure(system, row, size));
  }
  const run = { row: row.name, size, machine: MACHINE_TEXT, sides };
  runs.push(run);
  if (flags.write) {
    write(run);
  }
}
console.log(`\n${textOf(runs).trim()}`);
process.exit(runs.some(({ sides }) => sides[0]?.failure !== undefined) ? 1 : 0);
