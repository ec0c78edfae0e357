/**
 * `npm run bench -- large`: large answers and greedy clients, on one server of Synod and one of etcd. See
 * docs/internals/performance.md.
 */
import { totalmem } from "node:os";
import { parseArgs } from "node:util";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { MACHINE_TEXT } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import { awaitCalm, CALM_WAIT_MS_MAX } from "../common/calm.ts";
import { etcdIfAny, type System, synodAt } from "../common/systems.ts";
import { numberText } from "../common/text.ts";
import { type Figure, ROWS, type Row } from "./rows.ts";
import { Store } from "./store.ts";
import { type Run, type Side, textOf } from "./table.ts";

const NAMES = ROWS.map(({ name }) => name);
const HELP = `Usage: npm run bench -- large [options]

  --rows A,B    only these of ${NAMES.join(", ")}
  --size X      scales the data: from 0.001 to 1, which is the default
  --alone       without etcd`;

async function measure(system: System, row: Row, size: number): Promise<Side> {
  const memoryBytesMax = totalmem() / 2;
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

const flag = { type: "boolean", default: false } as const;
const options = { rows: { type: "string" }, size: { type: "string", default: "1" }, alone: flag, help: flag } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- large --help");
if (flags.help) {
  console.log(HELP);
  process.exit(0);
}
const size = numberOf("size", flags.size, { min: 0.001, max: 1, isWhole: false });
const rows = (flags.rows?.split(",") ?? NAMES).map(
  (name) => ROWS.find((row) => row.name === name.trim()) ?? fail(`--rows ${name}: give some of ${NAMES.join(", ")}`),
);
const systems = [synodAt(ROOT), ...(flags.alone ? [] : etcdIfAny())];
const runs: Run[] = [];
for (const row of rows) {
  const sides: Side[] = [];
  for (const system of systems) {
    sides.push(await measure(system, row, size));
  }
  runs.push({ row: row.name, size, machine: MACHINE_TEXT, sides });
}
console.log(`\n${textOf(runs).trim()}`);
process.exit(runs.some(({ sides }) => sides[0]?.failure !== undefined) ? 1 : 0);
