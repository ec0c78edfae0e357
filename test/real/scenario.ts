/**
 * The frame of `npm run patroni` and `npm run kubernetes`: flags, the store, timed steps, and the output in a page of docs/. It must never
 * write the output of a failed run to the page, or leave a process behind.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Cluster } from "../support/cluster.js";
import { fail, flagsOf } from "../support/flags.js";
import { ROOT } from "../support/processes.js";
import { within } from "../support/wait.js";
import { SERVERS, Store, type StoreName } from "./store.js";

const STEP_MS_MAX = 300_000;
const LOG_LINES_SHOWN = 15;

/** The tools of a scenario. */
export type Stage = {
  readonly store: Store;
  /** Is removed at the end. The last lines of its `*.log` files are shown after a failure. */
  readonly folder: string;
  /** Runs `body`, then prints its time, the title, and the finding that it returned. */
  readonly step: (title: string, body: () => Promise<string>) => Promise<void>;
};

/** A system that others wrote for etcd, and the steps that it goes through. */
export type Scenario = {
  /** The npm script. In capitals it is the page in docs/. */
  readonly name: string;
  /** The names and versions of its programs. */
  readonly versions: string;
  readonly play: (stage: Stage) => Promise<void>;
};

/** The version of an installed program. If it is missing, the run ends and prints `remedy`. */
export function versionOf(program: string, remedy: string): string {
  const { status, stdout } = spawnSync(program, ["--version"], { encoding: "utf8" });
  return status === 0 ? (/\d+(\.\d+)+/.exec(stdout)?.[0] ?? "") : fail(`${program} cannot be run\ntry: ${remedy}`);
}

/** Plays the scenario as the command line asks. Exits with status 0 only if every check held. */
export async function runScenario({ name, versions, play }: Scenario): Promise<never> {
  const flags = readFlags(name);
  const system = flags.store === "etcd" ? `etcd ${versionOf("etcd", "apt install etcd-server")}` : `Synod (Node ${process.versions.node})`;
  // Users run bin/synod itself, which gives Node a larger heap. That counts in the memory figures.
  const cluster = await Cluster.create({ size: SERVERS.length, commandOf: ([_node, ...command]) => command });
  const { folder } = cluster;
  process.on("exit", () => (flags.keep ? console.error(`kept: ${folder}`) : rmSync(folder, { recursive: true, maxRetries: 5 })));
  const store = new Store(flags.store, cluster);
  const output: string[] = [];
  const print = (...lines: readonly string[]): void => {
    output.push(...lines);
    console.log(lines.join("\n"));
  };
  const step: Stage["step"] = async (title, body) => {
    const startedAt = performance.now();
    const finding = await within(title, body(), STEP_MS_MAX);
    cluster.assertNoCrash();
    print(`${((performance.now() - startedAt) / 1000).toFixed(1).padStart(5)} s  ${title}: ${finding}`);
  };
  try {
    print(`${versions} on ${system}; ${availableParallelism()} cores, load ${loadavg()[0]?.toFixed(1)} before the run`, "");
    await step("start the store", () => store.start().then(() => "three servers answer"));
    await play({ store, folder, step });
    print("", ...store.usage(), "", "All checks passed.");
  } catch (error) {
    showLogs(folder);
    console.error(error, "\nFailed. With --keep, the logs and data stay.");
    process.exit(1);
  }
  if (flags.write) {
    writePage(name, flags.store, output);
  }
  process.exit(0);
}

function readFlags(name: string): { readonly store: StoreName; readonly write?: boolean; readonly keep?: boolean } {
  const options = { store: { type: "string", default: "synod" }, write: { type: "boolean" }, keep: { type: "boolean" } } as const;
  const { store, ...rest } = flagsOf(() => parseArgs({ options }).values, `npm run ${name} -- [--store etcd] [--write] [--keep]`);
  if (process.platform !== "linux") {
    fail("this script needs Linux: it reads the servers' CPU time and memory from /proc");
  }
  return store === "synod" || store === "etcd" ? { store, ...rest } : fail(`--store ${store}: give synod or etcd`);
}

function showLogs(folder: string): void {
  for (const name of readdirSync(folder).filter((file) => file.endsWith(".log"))) {
    const lines = readFileSync(join(folder, name), "utf8").trimEnd().split("\n");
    console.error([`The end of ${name}:`, ...lines.slice(-LOG_LINES_SHOWN)].join("\n    "));
  }
}

/** Replaces the code block of the page that begins with this run's command. */
function writePage(name: string, store: StoreName, output: readonly string[]): void {
  const path = join(ROOT, "docs", `${name.toUpperCase()}.md`);
  const command = `$ npm run ${name}${store === "synod" ? "" : ` -- --store ${store}`}\n`;
  const [before, after] = readFileSync(path, "utf8").split(command);
  assert.ok(after !== undefined, `${path} has a code block that begins with ${command}`);
  writeFileSync(path, `${before}${command}${output.join("\n")}\n${after.slice(after.indexOf("```"))}`);
}
