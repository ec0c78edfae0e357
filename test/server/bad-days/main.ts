/**
 * `npm run check -- bad-days`: plays each row on etcd and on Synod under both quorums. Exits with 1 if `majority` is worse than etcd in a
 * row.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { etcdToCompare } from "../../support/etcd.ts";
import { fail, flagsOf, numberOf } from "../../support/flags.ts";
import { measuredSynod } from "../../support/measured.ts";
import { MACHINE_TEXT } from "../../support/page.ts";
import { ROOT } from "../../support/processes.ts";
import { toolOf } from "../../support/snapshots.ts";
import type { Contender } from "./day.ts";
import { BAD_DAYS, type BadDay } from "./days.ts";
import { type Outcome, outcomeText } from "./outcome.ts";
import { type Measurement, merge, pageOf, STORES, verdictsOn, writeResults } from "./results.ts";
import { obstacleTo, runTrial, synodUnder } from "./trial.ts";

const HELP = `Usage: npm run check -- bad-days [ROW ...] [options]

  --only STORES    some of etcd, majority and shrinking, separated by commas
  --runs N         how often each row is played on each store; default 3
  --checkout DIR   play the Synod that is built there; default this one
  --keep           keep the servers' logs and data even if all is well
  --write          replace the rows and stores that were played in bench/results/bad-days.md

Rows: ${BAD_DAYS.map(({ name }) => name).join(", ")}`;

const flag = { type: "boolean", default: false } as const;
const text = (fallback: string) => ({ type: "string", default: fallback }) as const;
const options = { only: text(STORES.join()), runs: text("3"), checkout: text(ROOT), keep: flag, write: flag, help: flag };
const { values, positionals } = flagsOf(() => parseArgs({ options, allowPositionals: true }), "npm run check -- bad-days --help");
if (values.help) {
  console.log(HELP);
  process.exit(0);
}
const runs = numberOf("runs", values.runs, { min: 1, max: 99, isWhole: true });
const picked = [...new Set(positionals)].map(
  (word) => BAD_DAYS.find(({ name }) => name === word) ?? fail(`no row is called ${word}\n\n${HELP}`),
);
const rows = picked.length > 0 ? picked : BAD_DAYS;
const stores = [...new Set(values.only.split(","))].map(
  (word) => STORES.find((store) => store === word) ?? fail(`--only ${word}: give etcd, majority or shrinking`),
);
const synod = flagsOf(() => measuredSynod(resolve(values.checkout)), "--checkout with the folder of a built clone");
const etcd = stores.includes("etcd") || rows.some(({ needs }) => needs === "etcdctl") ? etcdToCompare() : null;
const etcdctl = etcd === null ? "etcdctl" : toolOf(etcd.program, "etcdctl");
const contenders = stores.flatMap((name): readonly Contender[] => {
  if (name === "etcd") {
    return etcd === null ? [] : [{ name, kind: "etcd", program: [etcd.program], etcdctl }];
  }
  return [synodUnder(name, synod.program, etcdctl)];
});
const folder = mkdtempSync(join(tmpdir(), "synod-days-"));

async function play(row: BadDay, contender: Contender, run: number): Promise<Outcome | null> {
  const files = join(folder, `${row.name}-${contender.name}-${run}`);
  try {
    const outcome = await runTrial(row, contender, files);
    console.error(`${row.name} on ${contender.name}, run ${run}: ${outcomeText(outcome)}`);
    if ((outcome.falseAdvice ?? 0) > 0) {
      process.exitCode = 1; // under either policy; this also keeps trial.log, which has the sentences
    }
    if (!values.keep && outcome.lost === 0) {
      removeData(files);
    }
    return outcome;
  } catch (error) {
    console.error((error as Error).message);
    process.exitCode = 1;
    return null;
  }
}

/** A trial can leave gigabytes. Its logs stay. */
function removeData(files: string): void {
  for (const name of readdirSync(files, { recursive: true, encoding: "utf8" }).filter((path) => /\/server-\d+$/.test(path))) {
    rmSync(join(files, name), { recursive: true });
  }
}

/** One trial at a time. The stores take turns, so that a slow minute of the machine does not hit only one of them. */
async function measure(row: BadDay): Promise<readonly Measurement[]> {
  const played = contenders.map((contender) => ({ contender, outcomes: [] as (Outcome | null)[] }));
  for (let run = 1; run <= runs; run++) {
    for (const { contender, outcomes } of played) {
      outcomes.push(await play(row, contender, run));
    }
  }
  return played.map(({ contender, outcomes }) => ({
    row: row.name,
    store: contender.name,
    version: contender.kind === "etcd" ? (etcd?.version ?? "") : synod.commit,
    machine: MACHINE_TEXT,
    runs: outcomes,
  }));
}

let results: readonly Measurement[] = [];
const skipped: string[] = [];
for (const row of rows) {
  const obstacle = obstacleTo(row, etcdctl);
  if (obstacle !== null) {
    skipped.push(`SKIPPED ${row.name}: ${obstacle}`);
    continue;
  }
  results = merge(results, await measure(row));
  if (values.write) {
    writeResults(results); // after each row, so that an interrupted run keeps what it has finished
  }
}
console.log(["", pageOf(results), ...skipped].join("\n\n"));
if ([...verdictsOn(results).values()].some((verdict) => verdict !== "")) {
  process.exitCode = 1;
}
if (values.keep || process.exitCode === 1) {
  console.error(`The servers' logs are in ${folder}`);
} else {
  rmSync(folder, { recursive: true });
}
