/** `npm run bench -- budgets`: memory, restart, event loop and idle cost beside their budgets and etcd. It must never hide a missed budget. */
import { parseArgs } from "node:util";
import { MACHINE_TEXT, writeResult } from "../../test/support/page.js";
import { ROOT } from "../../test/support/processes.js";
import { numberText } from "../report.js";
import { etcdIfAny, type System, synodAt } from "../systems.js";
import { type Figure, measureIdle, measureSpace, measureTurns } from "./parts.js";

const PARTS = ["space", "turns", "idle"];
/** The event loop is measured with this many times the keys. */
const TURNS_FACTOR = 5;
const HELP = `Usage: npm run bench -- budgets [options]

  --keys N      a multiple of 1000, at most and by default 1000000; "turns" takes ${TURNS_FACTOR} times as many
  --only PART   one of ${PARTS.join(", ")}
  --alone       without etcd
  --write       write the table to bench/results/`;

const flag = { type: "boolean", default: false } as const;
const { values } = parseArgs({
  options: { keys: { type: "string", default: "1000000" }, only: { type: "string" }, alone: flag, write: flag, help: flag },
});
const keys = Number(values.keys);
const parts = PARTS.filter((part) => part === (values.only ?? part));
if (values.help || parts.length === 0 || !(keys > 0 && keys <= 1_000_000 && keys % 1000 === 0)) {
  console.log(HELP);
  process.exit(values.help ? 0 : 2);
}

const synod = synodAt(ROOT);
const systems = [synod, ...(values.alone ? [] : etcdIfAny())];
const [, etcd] = systems;
const measured: Array<Figure & { readonly system: System }> = [];

async function note(system: System, figures: AsyncIterable<Figure>): Promise<void> {
  for await (const figure of figures) {
    console.error(`${system.name}: ${figure.name}: ${numberText(figure.value)}`);
    measured.push({ ...figure, system });
  }
}

function rowOf({ name, value, budget }: Figure): string {
  const theirs = measured.find((other) => other.system === etcd && other.name === name)?.value;
  const verdict = budget === undefined ? "" : `${budget}: ${value <= budget ? "holds" : "**missed**"}`;
  return `| ${name} | ${numberText(value)} | ${theirs === undefined ? "" : numberText(theirs)} | ${verdict} |`;
}

if (parts.includes("space")) {
  for (const system of systems) {
    await note(system, measureSpace(system, keys));
  }
}
if (parts.includes("turns")) {
  await note(synod, measureTurns(synod, TURNS_FACTOR * keys));
}
if (parts.includes("idle")) {
  await Promise.all(systems.map((system) => note(system, measureIdle(system))));
}

const rows = measured.filter(({ system }) => system === synod).map(rowOf);
const page = `Synod ${synod.version}, ${numberText(keys)} keys, and ${numberText(TURNS_FACTOR * keys)} for the turns. ${MACHINE_TEXT}

| figure | Synod | etcd ${etcd?.version ?? "(not run)"} | budget |
|---|---|---|---|
${rows.join("\n")}
`;
console.log(`\n${page}`);
if (values.write) {
  writeResult("budgets.md", page);
}
