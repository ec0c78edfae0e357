/**
 * `npm run check -- fuzz --minutes M [--seed N]`: hostile callers and damaged files against real servers, in rounds of a minute. The seed
 * of a round says what kind it is and what is sent, so `--minutes 1 --seed N` repeats it. Prints a line for each round; exits 1 unless all
 * were clean, and then names the folders with the servers' logs and what was sent last. See docs/internals/testing.md.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { flagsOf, numberOf } from "../../support/flags.ts";
import { Rounds, type Row } from "./rounds.ts";

const ROUND_MS = 60_000;
/** A shorter one is not worth its start. */
const ROUND_MS_MIN = 2000;
const COLUMNS = ["round", "seed", "said", "answered", "writes", "grown MiB", "result"];

function readFlags() {
  return parseArgs({ options: { minutes: { type: "string", default: "4" }, seed: { type: "string" } } }).values;
}

function line(cells: readonly (string | number)[]): string {
  return cells.map((cell, i) => (i === 0 ? String(cell).padEnd(10) : String(cell).padStart(11))).join("");
}

function rowText({ kind, seed, said, answered, writes, grownMib, problems }: Row): string {
  const result = problems.length === 0 ? "clean" : "FAILED";
  return [line([kind, seed, said, answered, writes, grownMib, result]), ...problems.map((text) => `  ${text}`)].join("\n");
}

async function main(): Promise<number> {
  const flags = flagsOf(readFlags, "npm run check -- fuzz --minutes 10 [--seed N]");
  const minutes = numberOf("minutes", flags.minutes, { min: 0.05, max: 1440, isWhole: false });
  const first = numberOf("seed", flags.seed ?? `${Date.now() % 1_000_000}`, { min: 0, max: 0xffff_ffff, isWhole: true });
  const endsAt = performance.now() + minutes * ROUND_MS;
  const rounds = new Rounds();
  let failed = 0;
  let seed = first;
  console.log(line(COLUMNS));
  for (let left = minutes * ROUND_MS; left >= ROUND_MS_MIN; left = endsAt - performance.now()) {
    const row = await rounds.run(seed++, Math.min(left, ROUND_MS));
    failed += row.problems.length === 0 ? 0 : 1;
    console.log(rowText(row));
  }
  await rounds.close();
  console.log(
    `${seed - first} rounds, ${failed} failed${failed === 0 ? "" : "; repeat one with: npm run check -- fuzz --minutes 1 --seed SEED"}`,
  );
  return failed === 0 ? 0 : 1;
}

// All folders are made in one, so that an interrupted run leaves nothing behind.
const scratch = mkdtempSync(join(tmpdir(), "synod-fuzz-"));
Object.assign(process.env, { TMPDIR: scratch });
let isKept = false;
process.on("exit", () => {
  if (!isKept) {
    rmSync(scratch, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  }
});
const status = await main();
isKept = status !== 0;
process.exitCode = status;
