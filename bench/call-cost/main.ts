/** `npm run bench -- counts`: what a call costs, in counts that repeat on a busy machine. bench/results/counts.md has the method. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { measuredSynod } from "../../test/support/measured.ts";
import { tableOf, writeFigures } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import { spread } from "../common/statistics.ts";
import { type CountOptions, type Counts, count, LACKS_TOOLS } from "./count.ts";
import { ROWS, type Row } from "./rows.ts";

const USAGE = "npm run bench -- counts [--rows get,put] [--runs 5] [--instructions] [--profile] [--of CHECKOUT] [--write]";
const options = {
  rows: { type: "string", default: Object.keys(ROWS).join() },
  runs: { type: "string", default: "1" },
  instructions: { type: "boolean", default: false },
  profile: { type: "boolean", default: false },
  of: { type: "string", default: ROOT },
  write: { type: "boolean", default: false },
} as const;
const flags = flagsOf(() => parseArgs({ options }).values, USAGE);
const root = resolve(flags.of);
const runs = numberOf("runs", flags.runs, { min: 1, max: 100, isWhole: true });
const rows = flags.rows.split(",").map((name) => ({ name, row: ROWS[name] ?? fail(`no row "${name}"\ntry: ${options.rows.default}`) }));
const columns: ReadonlyArray<keyof Counts> = flags.instructions ? ["instructions"] : ["heap", "malloc", "copied", "system calls"];
const tool: CountOptions["tool"] = flags.instructions ? "valgrind" : flags.profile ? "profiler" : "strace";

async function countOnce(row: Row): Promise<Counts[]> {
  const folder = mkdtempSync(join(tmpdir(), "synod-counts-"));
  try {
    return await count(row, { root, folder, tool });
  } finally {
    if (flags.profile) {
      console.log(`The profiles are in ${folder}`);
    } else {
      rmSync(folder, { recursive: true });
    }
  }
}

/** The medians of the busiest server and of all servers, and how far a run of either was from its median at most. */
function cellOf(results: readonly Counts[][], column: keyof Counts, { counted }: Row): string {
  const each = results.map((servers) => servers.map((counts) => (counts[column] ?? Number.NaN) / counted));
  const both = [spread(each.map((one) => Math.max(...one))), spread(each.map((one) => one.reduce((sum, part) => sum + part)))];
  const deviation = Math.max(...both.flatMap(({ min, median, max }) => [1 - min / median, max / median - 1]));
  const medians = both.map(({ median }) => median.toLocaleString("en", { maximumSignificantDigits: 3 })).join(" / ");
  return runs === 1 ? medians : `${medians} ±${(100 * deviation).toFixed(1)} %`;
}

if (LACKS_TOOLS) {
  fail(LACKS_TOOLS);
}
const { commit, nodeVersion } = measuredSynod(root);
const lines: string[][] = [];
for (const { name, row } of rows) {
  const results: Counts[][] = [];
  while (results.length < runs) {
    console.error(`${name}, run ${results.length + 1} of ${runs} ...`);
    results.push(await countOnce(row));
  }
  if (tool !== "profiler") {
    lines.push([name, ...columns.map((column) => cellOf(results, column, row))]);
  }
}
if (lines.length > 0) {
  const text = `${tableOf(["busiest server / all three", ...columns], lines)}\n\nSynod ${commit} on Node ${nodeVersion}; runs: ${runs}.`;
  console.log(text);
  if (flags.write) {
    writeFigures("../bench/results/counts", flags.instructions ? "instructions" : "counts", text);
  }
}
