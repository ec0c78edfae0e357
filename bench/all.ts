/**
 * `npm run bench -- all`: measures the tables of docs/internals/performance.md, the most important first, and writes each as soon as it has
 * it. Nothing else writes that page. It must never leave figures of two commits there.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { isRecent } from "../test/support/etcd.ts";
import { fail, flagsOf } from "../test/support/flags.ts";
import { HARDWARE_TEXT, MACHINE, RESULTS, writeFigures } from "../test/support/page.ts";
import { ROOT } from "../test/support/processes.ts";
import { awaitCalm, CALM_WAIT_MS_MAX } from "./common/calm.ts";
import { etcdIfAny, type System, synodAt } from "./common/systems.ts";
import { fullName } from "./common/text.ts";
import type { Pace } from "./throughput/contest.ts";
import { FULL, measureAll } from "./throughput/measure.ts";
import { headline, publishedTable, TABLES } from "./throughput/published.ts";
import { type Run, remarksText, writeLatest } from "./throughput/report.ts";
import { API_SERVER, pickRows } from "./throughput/rows.ts";
import { type Played, scenarioTable } from "./throughput/scenarios.ts";

const TRIAL: Pace = {
  ...FULL,
  rounds: 1,
  settleMs: 0,
  clusterWarmUpMs: 500,
  firstWarmUpMs: 200,
  measureMs: 300,
  productionMs: 500,
  pacedCallsMin: 0,
  countMs: 300,
  ageMs: 0,
  idleMs: 500,
};
const TRIAL_KEYS_MAX = 1000;
/** A program that takes longer is ended, so that the others still run. */
const PROGRAM_MS_MAX = 3_600_000;
const NOT_MEASURED = "Not measured.";
/** The marks that are not on the page on performance, with their pages relative to docs/. */
const OTHER_PAGES: Readonly<Record<string, string>> = { headline: "../README", archive: "../bench/results/archiver" };

/** `marks` are the places in the page that `measure` fills. */
type Part = { readonly name: string; readonly marks: readonly string[]; readonly measure: () => Promise<void> };

/** A part that is what a program prints, from its first table on. */
function printedBy(name: string, script: string, words: () => readonly string[]): Part {
  const measure = async (): Promise<void> => {
    const lines = (await run(script, words())).split("\n");
    publish(name, lines.slice(lines.findIndex((line) => line.startsWith("|"))).join("\n"));
  };
  return { name, marks: [name], measure };
}

const PARTS: readonly Part[] = [
  { name: "rows", marks: TABLES, measure: measureRows },
  { name: "wide", marks: [], measure: measureWide },
  { name: "scenarios", marks: [], measure: playScenarios },
  printedBy("waits", "bench/restart-restore/main.ts", () => (flags.trial ? ["--size=0.01", "--rounds=1"] : ["--size=0.8"])),
  printedBy("large", "bench/large-store/main.ts", () => [`--size=${flags.trial ? 0.01 : 1}`]),
  printedBy("archive", "bench/archive/speed.ts", () =>
    flags.trial ? ["--megabytes=1", "--seconds=1"] : ["--megabytes=100", "--seconds=12"],
  ),
  printedBy("floods", "bench/throughput/main.ts", () => ["--floods", `--seconds=${flags.trial ? 0.2 : 3}`]),
  printedBy("queue", "bench/queue/main.ts", () => (flags.trial ? ["--seconds=0.2", "--rounds=1"] : [])),
  printedBy("quotas", "bench/quotas/main.ts", () => (flags.trial ? ["--rounds=1"] : [])),
  printedBy("console", "bench/console/main.ts", () => (flags.trial ? ["--seconds=1", "--rounds=1"] : [])),
  printedBy("move", "test/tools/real/move-pause.ts", () => ["--rate-back=150", `--rounds=${flags.trial ? 1 : 3}`]),
  printedBy("soak", "bench/soak/main.ts", () =>
    flags.trial ? ["--minutes=0.2"] : ["--minutes=20", "--speed=6", ...(flags.write ? ["--chart"] : [])],
  ),
];
const NAMES = PARTS.map(({ name }) => name);

const HELP = `Usage: npm run bench -- all [options]

Measures every table of docs/internals/performance.md, in about two hours.
It needs etcd 3.7, kube-apiserver, Patroni, Chromium and micromamba.

  --node PATH   another Node.js, on which Synod is measured; some tables have the running Node.js beside it
  --write       write the page, the chart and the README's figures
  --only A,B    only these of ${NAMES.join(", ")}; with --write, only at the page's commit
  --trial       tiny loads, to see that it runs`;

const flag = { type: "boolean", default: false } as const;
const options = { node: { type: "string" }, only: { type: "string" }, write: flag, trial: flag, help: flag } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- all --help");
if (flags.help) {
  console.log(HELP);
  process.exit(0);
}
const parts = (flags.only?.split(",") ?? NAMES).map(
  (name) => PARTS.find((part) => part.name === name.trim()) ?? fail(`--only ${name}: give some of ${NAMES.join(", ")}`),
);
const synods = [...(flags.node === undefined ? [] : [synodAt(ROOT, { node: flags.node })]), synodAt(ROOT)];
const synod = synods[0] as System;
const etcd = etcdIfAny().find(({ version }) => isRecent(version)) ?? fail("this needs etcd 3.7 or newer\ntry: set SYNOD_ETCD to its path");

function publish(mark: string, figures: string): void {
  if (flags.write) {
    writeFigures(OTHER_PAGES[mark] ?? "internals/performance", mark, figures);
  } else {
    console.log(`${figures}\n`);
  }
}

/** Runs a program under the Node.js that is measured, and returns its output. */
async function run(script: string, words: readonly string[]): Promise<string> {
  const command = [join(ROOT, script), ...words];
  const child = spawn(flags.node ?? process.execPath, command, { stdio: ["ignore", "pipe", "inherit"], timeout: PROGRAM_MS_MAX });
  const [output, [status]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  if (status !== 0) {
    throw new Error(`${command.join(" ")} failed after printing:\n${output}`);
  }
  return output;
}

async function measureRows(): Promise<void> {
  const rows = [API_SERVER, ...pickRows(undefined, false)].map((row) =>
    flags.trial ? { ...row, load: { ...row.load, keys: Math.min(row.load.keys, TRIAL_KEYS_MAX) } } : row,
  );
  const publishRun = (soFar: Run): void => {
    publish("api-server", publishedTable(soFar, "api-server"));
    publish("production", publishedTable(soFar, "production"));
    publish("benchmark", [publishedTable(soFar, "benchmark"), ...remarksText(soFar)].join("\n\n"));
    publish("headline", headline(soFar, MACHINE.cores));
    if (flags.write) {
      writeLatest(soFar, RESULTS);
    }
  };
  const whole = await measureAll(rows, [...synods, etcd], flags.trial ? TRIAL : FULL, flags.write ? publishRun : undefined);
  publishRun(whole);
}

async function measureWide(): Promise<void> {
  console.log(await run("bench/wide/main.ts", flags.trial ? ["--trial"] : flags.write ? ["--write"] : []));
}

/** Each scenario saves its own output, which bench/results/README.md links. Patroni mostly waits, so it runs on both stores at the same time. */
async function playScenarios(): Promise<void> {
  const all: Played[] = [];
  for (const name of ["Kubernetes", "Patroni"]) {
    const on = (store: string): Promise<string> => play(name.toLowerCase(), store);
    const [ours, theirs] = name === "Patroni" ? await bothOf(on("synod"), on("etcd")) : [await on("synod"), await on("etcd")];
    all.push({ name, synod: ours, etcd: theirs });
  }
  for (const store of ["synod", "etcd"]) {
    console.log(await play("flood", store));
  }
  console.log(`${scenarioTable(all)}\n`);
}

function play(scenario: string, store: string): Promise<string> {
  return run(`test/tools/real/${scenario}.ts`, [`--store=${store}`, ...(flags.write ? ["--write"] : [])]);
}

/** Waits for both even if one fails, so that the other does not run into the next part. */
async function bothOf(first: Promise<string>, second: Promise<string>): Promise<readonly [string, string]> {
  await Promise.allSettled([first, second]);
  return [await first, await second];
}

/** Names the commit and the machine, and clears the figures of an earlier run. */
function begin(): void {
  const nodes = synods.map(({ node }) => node?.version).join(" and ");
  const what = `${fullName(synod)} on Node ${nodes}, ${fullName(etcd)}.\n${HARDWARE_TEXT}.`;
  const setUp = flags.trial ? `**A trial run, whose figures mean nothing.** ${what}` : what;
  if (!flags.write) {
    console.log(`${setUp}\n`);
    return;
  }
  if (flags.only !== undefined && !readFileSync(join(ROOT, "docs/internals/performance.md"), "utf8").includes(`\n${setUp}\n`)) {
    fail("the page has figures of another commit, Node.js or machine\ntry: the same command without --only");
  }
  publish("measured", setUp);
  for (const mark of parts.flatMap(({ marks }) => marks)) {
    publish(mark, NOT_MEASURED);
  }
}

begin();
for (const { name, measure } of parts) {
  await awaitCalm(flags.trial ? 0 : CALM_WAIT_MS_MAX);
  await measure().catch((error: Error) => {
    console.error(`FAILED ${name}: ${error.message}\ntry: the same command with --only ${name}`);
    process.exitCode = 1;
  });
  console.error(`== ${name} ended ${Math.round(performance.now() / 1000)} s after the start`);
}
