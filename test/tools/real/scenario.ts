/**
 * The frame of `npm run check -- patroni` and `npm run check -- kubernetes`: flags, the store, timed steps, and the output in
 * bench/results/. It must never write the output of a failed run, or leave a process behind.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { etcdToCompare, isRecent } from "../../support/etcd.ts";
import { fail, flagsOf } from "../../support/flags.ts";
import { measuredSynod } from "../../support/measured.ts";
import { writeResult } from "../../support/page.ts";
import { ROOT } from "../../support/processes.ts";
import { type Kind, Servers } from "../../support/stores.ts";
import { within } from "../../support/wait.ts";
import { SERVERS, Store } from "./store.ts";

const STEP_MS_MAX = 300_000;
const LOG_LINES_SHOWN = 15;

/** `label` names its file of results. */
type Contender = { readonly kind: Kind; readonly label: string; readonly system: string; readonly program: readonly string[] };

/** Under etcd's flags Synod has etcd's quorums. */
function synod({ node }: Flags): Contender {
  const { commit, nodeVersion, program } = measuredSynod(ROOT, node);
  return { kind: "Synod", label: `synod-node${Number.parseInt(nodeVersion, 10)}`, system: `Synod ${commit}, Node ${nodeVersion}`, program };
}

function etcd({ write }: Flags): Contender {
  const { program, version } = etcdToCompare() ?? fail("--store etcd needs etcd");
  if (write && !isRecent(version)) {
    fail(`--write needs etcd 3.7 or newer, not ${version}\ntry: set SYNOD_ETCD to the path of that program`);
  }
  return { kind: "etcd", label: "etcd", system: `etcd ${version}`, program: [program] };
}

/** The tools of a scenario. */
export type Stage = {
  readonly store: Store;
  /** Is removed at the end. The last lines of its `*.log` files are shown after a failure. */
  readonly folder: string;
  /** Whether --users was given. */
  readonly withUsers: boolean;
  /** Runs `body`, then prints its time, the title, and the finding that it returned. */
  readonly step: (title: string, body: () => Promise<string>) => Promise<void>;
};

/** A system that others wrote for etcd, and the steps that it goes through. */
export type Scenario = {
  /** The npm script. */
  readonly name: string;
  /** The names and versions of its programs. */
  readonly versions: string;
  /** Whether it has the flag --users. */
  readonly takesUsers?: boolean;
  /** Flags for the servers of either store. */
  readonly etcdFlags?: readonly string[];
  readonly play: (stage: Stage) => Promise<void>;
};

/** The version of an installed program. If it is missing, the run ends and prints `remedy`. */
export function versionOf(program: string, remedy: string): string {
  const { status, stdout } = spawnSync(program, ["--version"], { encoding: "utf8" });
  return status === 0 ? (/\d+(\.\d+)+/.exec(stdout)?.[0] ?? "") : fail(`${program} cannot be run\ntry: ${remedy}`);
}

/** Plays the scenario as the command line asks. Exits with status 0 only if every check held. */
export async function runScenario({ name, versions, play, takesUsers = false, etcdFlags = [] }: Scenario): Promise<never> {
  const flags = readFlags(name, takesUsers);
  const { kind, label, system, program } = flags.store === "etcd" ? etcd(flags) : synod(flags);
  const servers = await Servers.create(kind, {
    size: SERVERS.length,
    program,
    byEtcdFlags: true,
    etcdFlags: ["--peer-auto-tls", ...etcdFlags],
  });
  const { cluster } = servers;
  const { folder } = cluster;
  process.on("exit", () => (flags.keep ? console.error(`kept: ${folder}`) : rmSync(folder, { recursive: true, maxRetries: 5 })));
  const store = new Store(servers);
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
    await play({ store, folder, step, withUsers: flags.users === true });
    print("", ...store.usage(), "", "All checks passed.");
  } catch (error) {
    showLogs(folder);
    console.error(error, "\nFailed. With --keep, the logs and data stay.");
    process.exit(1);
  }
  if (flags.write) {
    writeResult(`${name}${flags.users ? "-users" : ""}-${label}.txt`, output.join("\n"));
  }
  process.exit(0);
}

type Flags = {
  readonly store: "synod" | "etcd";
  readonly node?: string;
  readonly write?: boolean;
  readonly keep?: boolean;
  readonly users?: boolean;
};

function readFlags(name: string, takesUsers: boolean): Flags {
  const flag = { type: "boolean" } as const;
  const options = { store: { type: "string", default: "synod" }, node: { type: "string" }, write: flag, keep: flag, users: flag } as const;
  const usage = `npm run check -- ${name} [--store etcd | --node PATH] ${takesUsers ? "[--users] " : ""}[--write] [--keep]`;
  const { store, ...rest } = flagsOf(() => parseArgs({ options }).values, usage);
  if (rest.users && !takesUsers) {
    fail(`this scenario has no --users\ntry: ${usage}`);
  }
  if (process.platform !== "linux") {
    fail("this script needs Linux: it reads the servers' CPU time and memory from /proc");
  }
  return store === "synod" || store === "etcd" ? { store, ...rest } : fail(`--store ${store}: give synod or etcd`);
}

/** Prints the end of each `*.log` in `folder`. */
export function showLogs(folder: string): void {
  for (const name of readdirSync(folder).filter((file) => file.endsWith(".log"))) {
    const lines = readFileSync(join(folder, name), "utf8").trimEnd().split("\n");
    console.error([`The end of ${name}:`, ...lines.slice(-LOG_LINES_SHOWN)].join("\n    "));
  }
}
