/** Puts measured figures into the manual and into bench/results/, so that nobody copies them by hand. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { cpus, release, totalmem } from "node:os";
import { join, relative } from "node:path";
import { ROOT } from "./processes.ts";

/** This machine. */
export const MACHINE = {
  cpu: cpus()[0]?.model ?? "",
  cores: cpus().length,
  memoryGiB: Math.round(totalmem() / 2 ** 30),
  kernel: /^[\d.]+/.exec(release())?.[0],
};

/** Names this machine. */
export const HARDWARE_TEXT = `${MACHINE.cpu}, ${MACHINE.cores} cores, ${MACHINE.memoryGiB} GiB, Linux ${MACHINE.kernel}`;

/** Names this machine and the running Node.js beside figures. */
export const MACHINE_TEXT = `${HARDWARE_TEXT}, Node ${process.version}.`;

/** The folder of recorded results. */
export const RESULTS = join(ROOT, "bench", "results");

/** Replaces a file in bench/results/. */
export function writeResult(file: string, text: string): void {
  writeFileSync(join(RESULTS, file), `${text.trim()}\n`);
  console.error(`Wrote bench/results/${file}.`);
}

/** A table in Markdown. */
export function tableOf(heads: readonly string[], rows: ReadonlyArray<readonly string[]>): string {
  return [heads, heads.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Replaces the text between `<!-- name -->` and `<!-- end -->` in a page of docs/. */
export function writeFigures(page: string, name: string, text: string): void {
  const path = join(ROOT, "docs", `${page}.md`);
  const mark = `<!-- ${name} -->`;
  const [before, after] = readFileSync(path, "utf8").split(mark);
  assert.ok(after?.includes("<!-- end -->"), `${path} has the marks ${mark} and <!-- end -->`);
  writeFileSync(path, `${before}${mark}\n\n${text.trim()}\n\n${after?.slice(after.indexOf("<!-- end -->"))}`);
  console.error(`Wrote the figures to ${relative(ROOT, path)}.`);
}
