/**
 * `npm run bench -- client [-- ROUNDS --write]`: synod-client beside etcd3 and its own last release, all installed as a user does it,
 * against three servers of Synod and of etcd. They take turns on the same servers, each time in a new process. Prints Markdown.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { MACHINE_TEXT, tableOf, writeResult } from "../../test/support/page.js";
import { ROOT } from "../../test/support/processes.js";
import { buildOf, LAST_RELEASE } from "../../test/support/release.js";
import { pairRatios, spread, turns } from "../statistics.js";
import { etcdIfAny, type System, start, synodAt, viewOf } from "../systems.js";
import type { Figures } from "./program.js";

const PROGRAM = fileURLToPath(new URL("program.js", import.meta.url));
const { values, positionals } = parseArgs({ options: { write: { type: "boolean" } }, allowPositionals: true });
const ROUNDS = Number(positionals[0] ?? 5);
const ETCD3 = "etcd3@1.1.2";

const ROWS: ReadonlyArray<readonly [keyof Figures, title: string, better: "higher" | "lower"]> = [
  ["putRate", "10,000 puts at once, a second", "higher"],
  ["putCpu", "CPU for a put, µs", "lower"],
  ["getRate", "10,000 gets at once, a second", "higher"],
  ["getCpu", "CPU for a get, µs", "lower"],
  ["eventMs", "from a put to its event, ms", "lower"],
  ["eventRate", "10,000 past events, a second", "higher"],
  ["eventCpu", "CPU for an event, µs", "lower"],
  ["importMs", "import, ms", "lower"],
];

type Installed = { readonly name: string; readonly entry: string; readonly packages: number; readonly kilobytes: number };

function npm(cwd: string, ...words: readonly string[]): string {
  return execFileSync("npm", [...words, "--silent"], { cwd, encoding: "utf8" }).trim();
}

function install(parent: string, name: string, source: string): Installed {
  const project = mkdtempSync(join(parent, name));
  const modules = join(project, "node_modules");
  mkdirSync(modules, { recursive: true });
  npm(project, "install", "--ignore-scripts", "--no-audit", source);
  const files = readdirSync(modules, { recursive: true, encoding: "utf8" }).map((file) => statSync(join(modules, file)));
  return {
    name,
    entry: pathToFileURL(createRequire(modules).resolve(name)).href,
    packages: Object.keys(JSON.parse(readFileSync(join(modules, ".package-lock.json"), "utf8")).packages).length,
    kilobytes: files.reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0) / 1000,
  };
}

/** The figures of each library, round by round. One round before them warms the servers up. */
async function measure(system: System, libraries: readonly Installed[]): Promise<Figures[][]> {
  const cluster = await start(system, 3);
  try {
    const endpoints = (await viewOf(cluster)).servers.map(({ port }) => `127.0.0.1:${port}`).join();
    const figures = libraries.map((): Figures[] => []);
    for (let round = 0; round <= ROUNDS; round++) {
      for (const side of turns(libraries.length, round)) {
        const { name, entry } = libraries[side] as Installed;
        figures[side]?.push(JSON.parse(execFileSync(process.execPath, [PROGRAM, name, entry, endpoints], { encoding: "utf8" })));
      }
    }
    return figures.map((rounds) => rounds.slice(1));
  } finally {
    await cluster.close();
  }
}

function rowOf(name: string, figures: readonly number[]): readonly string[] {
  return [name, ...figures.map((figure) => figure.toLocaleString("en", { maximumSignificantDigits: 3 }))];
}

function tableFor({ name, version }: System, figures: readonly Figures[][]): string {
  const rows = ROWS.map(([figure, title, better]) => {
    const [ours = [], theirs = [], released] = figures.map((rounds) => rounds.map((round) => round[figure]));
    const ratio = spread(pairRatios(ours, theirs, better));
    const gain = released && spread(pairRatios(ours, released, better));
    return rowOf(title, [
      spread(ours).median,
      spread(theirs).median,
      ratio.median,
      ratio.min,
      ...(gain ? [gain.median, gain.min, gain.max] : []),
    ]);
  });
  const gainTitles = figures.length > 2 ? [`times better than ${LAST_RELEASE}`, "worst pair", "best pair"] : [];
  return tableOf([`on ${name} ${version}`, "synod-client", "etcd3", "times better", "worst pair", ...gainTitles], rows);
}

const folder = mkdtempSync(join(tmpdir(), "synod-bench-"));
try {
  const installFrom = (root: string): Installed =>
    install(folder, "synod-client", join(folder, npm(folder, "pack", join(root, "packages/client"))));
  const libraries = [installFrom(ROOT), install(folder, "etcd3", ETCD3)];
  const { program, lack } = await buildOf(LAST_RELEASE);
  const released = program === undefined ? [] : [installFrom(join(program, "../.."))];
  if (lack !== undefined) {
    console.error(`WARNING: the last release is left out: ${lack}`);
  }
  const sizeOf = (figure: "packages" | "kilobytes"): readonly string[] =>
    rowOf(
      figure,
      libraries.map((library) => library[figure]),
    );
  const parts = [
    `Beside ${ETCD3}, medians of ${ROUNDS} rounds. ${MACHINE_TEXT}`,
    tableOf(["installed", "synod-client", "etcd3"], [sizeOf("packages"), sizeOf("kilobytes")]),
  ];
  for (const system of [synodAt(ROOT), ...etcdIfAny()]) {
    parts.push(tableFor(system, await measure(system, [...libraries, ...released])));
  }
  console.log(parts.join("\n\n"));
  if (values.write) {
    writeResult("client.md", parts.join("\n\n"));
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
