/** `npm run bad-days`: plays each row on etcd and on Synod under both quorums. Exits with 1 if `majority` is worse than etcd in a row. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { etcdToCompare } from "../support/etcd.js";
import { fail, flagsOf, numberOf } from "../support/flags.js";
import { measuredSynod } from "../support/measured.js";
import { MACHINE_TEXT, tableOf, writeFigures } from "../support/page.js";
import { ROOT } from "../support/processes.js";
import { eachOf, pause } from "../support/wait.js";
import type { Contender } from "./day.js";
import { BAD_DAYS, type BadDay } from "./days.js";
import { compare, type Outcome, outcomeText } from "./outcome.js";
import { obstacleTo, runTrial, synodUnder } from "./trial.js";

/** Trials begin this far apart, because starting servers is most of their work. */
const STAGGER_MS = 3000;
const HELP = `Usage: npm run bad-days -- [ROW ...] [options]

  --only STORES   some of etcd, majority and shrinking, separated by commas
  --jobs N        trials at the same time; default 6
  --keep          keep the servers' logs and data even if all is well
  --write         write the table to docs/BAD-DAYS.md

Rows: ${BAD_DAYS.map(({ name }) => name).join(", ")}`;

const flag = { type: "boolean", default: false } as const;
const only = { type: "string", default: "etcd,majority,shrinking" } as const;
const options = { only, jobs: { type: "string", default: "6" }, keep: flag, write: flag, help: flag } as const;
const { values, positionals } = flagsOf(() => parseArgs({ options, allowPositionals: true }), "npm run bad-days -- --help");
if (values.help) {
  console.log(HELP);
  process.exit(0);
}
const jobs = numberOf("jobs", values.jobs, { min: 1, max: 64, isWhole: true });
const picked = positionals.map((word) => BAD_DAYS.find(({ name }) => name === word) ?? fail(`no row is called ${word}\n\n${HELP}`));
const names = values.only.split(",");
const etcd = names.includes("etcd") ? etcdToCompare() : null;
const contenders = names.flatMap((name): readonly Contender[] => {
  if (name === "etcd") {
    return etcd === null ? [] : [{ name, kind: "etcd", program: [etcd.program] }];
  }
  return name === "majority" || name === "shrinking" ? [synodUnder(name)] : fail(`--only ${name}: give etcd, majority or shrinking`);
});

const folder = mkdtempSync(join(tmpdir(), "synod-days-"));
const outcomes = new Map<string, Outcome>();
const remarks: string[] = [];
let trials = 0;
let lastBegun = Promise.resolve();

async function play(row: BadDay, contender: Contender): Promise<void> {
  const myTurn = lastBegun;
  lastBegun = myTurn.then(() => pause(STAGGER_MS));
  await myTurn;
  const trial = `${row.name} on ${contender.name}`;
  outcomes.delete(trial);
  try {
    const outcome = await runTrial(row, contender, join(folder, `${++trials}-${row.name}-${contender.name}`));
    outcomes.set(trial, outcome);
    console.error(`${trial}: ${outcomeText(outcome)}`);
  } catch (error) {
    console.error((error as Error).message);
    process.exitCode = 1;
  }
}

function verdictOn({ name }: BadDay): ReturnType<typeof compare> | "" {
  const [ours, theirs] = ["majority", "etcd"].map((store) => outcomes.get(`${name} on ${store}`));
  return ours === undefined || theirs === undefined ? "" : compare(ours, theirs);
}

function cellOf(row: BadDay, contender: Contender): string {
  const outcome = outcomes.get(`${row.name} on ${contender.name}`);
  return outcome === undefined ? "**could not be played**" : outcomeText(outcome);
}

const rows = (picked.length > 0 ? picked : BAD_DAYS).filter((row) => {
  const obstacle = obstacleTo(row);
  if (obstacle !== null) {
    remarks.push(`SKIPPED ${row.name}: ${obstacle}`);
  }
  return obstacle === null;
});
if (values.write && (rows.length < BAD_DAYS.length || contenders.length < 3)) {
  fail(["--write needs all rows on all three stores", ...remarks].join("\n"));
}
await eachOf(
  rows.flatMap((row) => contenders.map((contender) => ({ row, contender }))),
  jobs,
  ({ row, contender }) => play(row, contender),
);
for (const row of rows.filter((one) => jobs > 1 && verdictOn(one) === "slower")) {
  const pair = contenders.filter(({ name }) => name !== "shrinking");
  const before = pair.map((contender) => `${contender.name} had ${cellOf(row, contender)}`);
  remarks.push(`${row.name} was played again, alone. Beside other trials ${before.join("; ")}.`);
  await eachOf(pair, 1, (contender) => play(row, contender));
}

const worse = rows.filter((row) => ["slower", "failed"].includes(verdictOn(row)));
const { commit } = measuredSynod(ROOT);
const table = tableOf(
  ["row", ...contenders.map(({ name, kind }) => (kind === "etcd" ? `etcd ${etcd?.version}` : `Synod, \`${name}\``))],
  rows.map((row) => [row.name, ...contenders.map((contender) => cellOf(row, contender))]),
);
const compared = rows.filter((row) => verdictOn(row) !== "").length;
const which = worse.length === 0 ? "" : `: ${worse.map(({ name }) => name).join(", ")}`;
const page = [
  `Each cell has the calls served, the longest gap, and the acknowledged writes that were lost.\nSynod ${commit}. ${MACHINE_TEXT}`,
  table,
  ...remarks,
  `Under \`majority\`, Synod is worse than etcd in ${worse.length} of ${compared} rows compared${which}.`,
].join("\n\n");
console.log(`\n${page}`);
if (values.write) {
  writeFigures("BAD-DAYS", "bad days", page);
}
if (worse.length > 0) {
  process.exitCode = 1;
}
if (values.keep || process.exitCode === 1) {
  console.error(`The servers' logs and data are in ${folder}`);
} else {
  rmSync(folder, { recursive: true });
}
