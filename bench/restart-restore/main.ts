/** `npm run bench -- waits`: what a restart, a backup, a restore and the catch-up of a large store cost, beside etcd. It prints a table. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { etcdToCompare } from "../../test/support/etcd.ts";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { measuredSynod } from "../../test/support/measured.ts";
import { MACHINE_TEXT, tableOf } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import type { Kind } from "../../test/support/stores.ts";
import { spread } from "../common/statistics.ts";
import { numberText } from "../common/text.ts";
import { type Cost, measureSteps, STEPS, type Step } from "./steps.ts";

const HELP = `Usage: npm run bench -- waits [options]

  --size A,B        gigabytes of values; default 0.8. It needs 2.5 times the size in memory, and 5 times on disk
  --value-bytes N   default 10000
  --rounds N        default 3, and 1 above 2 GB
  --root PATH       measure another built checkout`;

const LARGE_GIGABYTES = 2;
const PUTS_PER_CALL = 100;

const text = { type: "string" } as const;
const options = { size: text, "value-bytes": text, rounds: text, root: text, help: { type: "boolean" } } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- waits --help");
if (flags.help === true) {
  console.log(HELP);
  process.exit(0);
}
const sizes = (flags.size ?? "0.8").split(",").map((size) => numberOf("size", size, { min: 0.001, max: 12, isWhole: false }));
const valueBytes = numberOf("value-bytes", flags["value-bytes"] ?? "10000", { min: 1, max: 15_000, isWhole: true });
const { program: etcd, version } = etcdToCompare() ?? fail("this benchmark needs etcd");
const synod = measuredSynod(resolve(flags.root ?? ROOT));
const programs = { Synod: synod.program, etcd: [etcd] };

/** The medians of each step. One store runs at a time, because the memory may not hold both. */
async function costsOf(kind: Kind, gigabytes: number): Promise<(step: Step) => Cost> {
  const costs = new Map<Step, Cost[]>();
  const keys = Math.ceil((gigabytes * 1e9) / valueBytes / PUTS_PER_CALL) * PUTS_PER_CALL;
  const rounds = numberOf("rounds", flags.rounds ?? (gigabytes > LARGE_GIGABYTES ? "1" : "3"), { min: 1, max: 99, isWhole: true });
  const onCost = (step: Step, cost: Cost): void => {
    costs.getOrInsert(step, []).push(cost);
    console.error(`${kind}, ${gigabytes} GB, ${step}: ${numberText(cost.cpu)} s of CPU time in ${numberText(cost.wall)} s`);
  };
  await measureSteps({ kind, program: programs[kind], etcd, keys, valueBytes, rounds, onCost });
  const median = (step: Step, part: keyof Cost): number => spread((costs.get(step) ?? []).map((cost) => cost[part])).median;
  return (step) => ({ cpu: median(step, "cpu"), wall: median(step, "wall") });
}

const rows: string[][] = [];
for (const gigabytes of sizes) {
  const sides = [await costsOf("Synod", gigabytes), await costsOf("etcd", gigabytes)] as const;
  for (const step of STEPS) {
    const [own, other] = [sides[0](step), sides[1](step)];
    const pair = (part: keyof Cost): string => `${numberText(own[part])} / ${numberText(other[part])}`;
    rows.push([step, `${gigabytes}`, pair("cpu"), (own.cpu / other.cpu).toFixed(2), pair("wall")]);
  }
}
console.log(`Synod ${synod.commit} and etcd ${version}.\n${MACHINE_TEXT}\n`);
console.log(tableOf(["step", "GB", "CPU s: Synod / etcd", "ratio", "wait, s"], rows));
