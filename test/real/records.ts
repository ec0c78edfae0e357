/** Keeps the outputs of scenarios in bench/results/, and makes their table in docs/PERFORMANCE.md from those files alone. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tableOf, writeFigures } from "../support/page.js";
import { ROOT } from "../support/processes.js";

const FOLDER = join(ROOT, "bench", "results");
const FILE = /^((?:kubernetes|patroni)(?:-users)?)-(?:etcd|synod.*)\.txt$/;
const HEADS = ["scenario", "store", "CPU, s", "over etcd", "duration, s", "memory, MiB", "disk, MiB"];

/** One line for each output, by the name of its file. */
export function tableOfOutputs(outputs: ReadonlyMap<string, string>): string {
  const figure = (text = "", title = "CPU time"): string => new RegExp(`^${title} +([\\d.]+)`, "m").exec(text)?.[1] ?? "";
  const lines = [...outputs].map(([file, text]) => {
    const scenario = FILE.exec(file)?.[1] ?? "";
    const etcd = outputs.get(`${scenario}-etcd.txt`);
    const ratio = etcd === undefined || etcd === text ? "" : `**${(Number(figure(text)) / Number(figure(etcd))).toFixed(2)}x**`;
    const store = `[${/ on (.*?);/.exec(text)?.[1]}](../bench/results/${file})`;
    return [scenario, store, figure(text), ratio, ...["duration", "resident memory", "disk"].map((title) => figure(text, title))];
  });
  return tableOf(HEADS, lines);
}

/** Replaces the output of `scenario` on the store `label`. */
export function record(scenario: string, label: string, output: string): void {
  writeFileSync(join(FOLDER, `${scenario}-${label}.txt`), output);
  const files = readdirSync(FOLDER).filter((file) => FILE.test(file));
  const outputs = new Map(files.sort().map((file) => [file, readFileSync(join(FOLDER, file), "utf8")]));
  writeFigures("PERFORMANCE", "scenarios", tableOfOutputs(outputs));
}
