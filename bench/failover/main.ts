/**
 * `npm run demo`: kills the coordinator of five real servers under a steady load, and draws what their clients saw. Ends with status 1
 * where a write failed or was lost. `-- --write` replaces the README's picture.
 */
import { writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { draw } from "./picture.ts";
import { runExperiment } from "./run.ts";
import { headline, sparkline, summarize } from "./summary.ts";

const README_PICTURE = join(import.meta.dirname, "../../docs/images/coordinator-killed.svg");
const PICTURE = process.argv.includes("--write") ? README_PICTURE : resolve("synod-demo.svg");
const COLUMNS = 72;

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(signal, () => stop.abort(new Error(`stopped by ${signal}`)));
}

try {
  const run = await runExperiment((text) => console.log(`${text} ...`), stop.signal);
  const summary = summarize(run);
  writeFileSync(PICTURE, draw(run));
  const mark = Math.floor((run.killedAtMs / run.lastsMs) * COLUMNS);
  console.log(`\n${" ".repeat(mark)}↓ kill -9\n${sparkline(run.writes, run.lastsMs, COLUMNS)}  slowest write at each moment\n`);
  console.log(`${headline(summary)}, ${run.lost} lost`);
  console.log(`median ${summary.medianMs.toFixed(1)} ms; longest time without an acknowledged write ${Math.ceil(summary.longestGapMs)} ms`);
  console.log(`picture: ${relative(process.cwd(), PICTURE)}`);
  process.exitCode = summary.errors + run.lost === 0 ? 0 : 1;
} catch (error) {
  console.error(`Error: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
