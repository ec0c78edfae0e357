/** Runs one process of tests, and reports what became of them. */
import { subscribe } from "node:diagnostics_channel";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { run } from "node:test";
import { pathToFileURL } from "node:url";
import { inspect } from "node:util";
import { ROOT } from "./jobs.js";

/** A process that takes longer than this hangs, even on a busy machine. */
const JOB_MS_MAX = 900_000;
/** The reason that `ONLY_IN_FULL` and `SLOW` give, in src/base/testing/run-settings.ts. */
const LEFT_OUT = "only in a longer run";
const TICKS_A_SECOND = 100;

/** The CPU time of all processes that have ended below this one. Only Linux tells it. */
function endedCpuSeconds() {
  if (process.platform !== "linux") {
    return Number.NaN;
  }
  const [user, system] = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ").slice(13, 15);
  return (Number(user) + Number(system)) / TICKS_A_SECOND;
}

/** The CPU time of each process that has ended, with its children, by the file that it ran. */
const cpuSeconds = new Map();
let counted = endedCpuSeconds();
subscribe("child_process", ({ process: child }) =>
  child.once("exit", () => {
    const before = counted;
    counted = endedCpuSeconds();
    cpuSeconds.set(child.spawnargs.at(-1), counted - before);
  }),
);

/** Runs the program at `path`, and adds its tests to `result`. */
export async function runProgram(path, name, result) {
  const startedAt = performance.now();
  let output = "";
  let hasFailed = false;
  const events = { "test:enqueue": 0, "test:pass": 0 };
  for await (const { type, data } of run({ files: [path], timeout: JOB_MS_MAX })) {
    const place = () =>
      (data.file === undefined || data.file === path ? name : relative(ROOT, data.file)) + (data.line === undefined ? "" : `:${data.line}`);
    if (type in events && resolve(data.name) !== path) {
      events[type]++;
    }
    if (type === "test:pass" && data.skip === LEFT_OUT) {
      result.leftOut++;
    } else if (type === "test:pass" && data.skip !== undefined) {
      result.skipped.push(`SKIPPED ${name}: ${data.name}: ${data.skip}`);
    } else if (type === "test:pass") {
      result.passed++;
    } else if (type === "test:fail" && data.details.error.failureType !== "subtestsFailed") {
      const { error } = data.details;
      hasFailed = true;
      result.failed.push(`FAILED ${place()}: ${data.name}\n${inspect(error.cause ?? error)}\n`);
      console.log(`       fails: ${place()}: ${data.name}`);
    } else if (type === "test:stdout" || type === "test:stderr" || type === "test:diagnostic") {
      output += `${data.message.trimEnd()}\n`;
    }
  }
  // To node:test, a process that exits with 0 has passed, however few of its tests have run.
  if (!hasFailed && events["test:pass"] < Math.max(1, events["test:enqueue"])) {
    hasFailed = true;
    result.failed.push(`FAILED ${name}: its process ended after ${events["test:pass"]} of ${events["test:enqueue"]} tests\n`);
  }
  if (hasFailed) {
    result.printed.push(`Printed by ${name}:\n${output}`);
  }
  result.costs[name] = [(performance.now() - startedAt) / 1000, cpuSeconds.get(path) ?? Number.NaN];
  const [wall, cpu] = result.costs[name].map((seconds) => (Number.isNaN(seconds) ? "?" : seconds.toFixed(1)).padStart(6));
  console.log(`${hasFailed ? "FAILED" : "ok    "} ${wall} s ${cpu} CPU s  ${name}`);
}

/** Runs the job, adds its tests to `result`, and prints its line. Several files run as one program that imports them all. */
export async function runJob({ name, files }, result) {
  if (files.length === 1) {
    return runProgram(join(ROOT, files[0]), name, result);
  }
  const folder = mkdtempSync(join(tmpdir(), "synod-tests-"));
  const path = join(folder, "all.test.mjs");
  writeFileSync(path, files.map((file) => `import ${JSON.stringify(pathToFileURL(join(ROOT, file)))};\n`).join(""));
  await runProgram(path, name, result).finally(() => rmSync(folder, { recursive: true }));
}
