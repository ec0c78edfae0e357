/**
 * The files of `synod up` in its data directory. cluster.json describes the cluster. up.json lists the running processes, and locks the
 * directory against a second `up`. It must never remove a file that it does not know.
 */

import { existsSync, readdirSync, rmdirSync, rmSync, statSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../base/errors.ts";
import { dataDirFlag, ENDPOINTS_NAME } from "../../connect/local-cluster.ts";
import { isPositive, parseJson, placeOf, readUpFile, stillRunning, UP_NAME, type UpFile } from "../../connect/up-file.ts";
import { CliError, EXIT, refusal } from "../../terminal/errors.ts";
import { writeWholeSync } from "../../terminal/output/whole-file.ts";
import { recordOf } from "../../terminal/process-record.ts";
import { makeDirectories } from "./directories.ts";
import type { Protection } from "./protection.ts";

/** The content of cluster.json. */
export type ClusterFile = {
  readonly format: 1;
  readonly servers: number;
  readonly host: string;
  readonly port: number;
  readonly paxosPort: number;
  /** Absent if the servers use their default. */
  readonly quorum?: string;
  /** Absent in the files of earlier releases. */
  readonly protection?: Protection;
};

type Existing = "keep" | "replace";

const CLUSTER_NAME = "cluster.json";
/** What a killed first start may leave. */
const OF_UP = /^up\.json|^cluster\.json\.(\w+\.)?part$/;
/** The default data directories of `synod server` in the same folder, such as `127.0.0.1_9000`. */
const OF_SERVER = /_[0-9]+$/;
/** At the root of a mounted file system, and wherever the Finder of macOS has looked. */
const OF_SYSTEM = ["lost+found", ".DS_Store"];
/** How many foreign files an error lists. */
const NAMES_SHOWN = 3;

/** Throws `CliError` if a new cluster would share its directory with foreign files, which `down --wipe` might delete. */
export function refuseForeign(dataDir: string, shown: string): void {
  const names = existsSync(dataDir) && statSync(dataDir).isDirectory() ? readdirSync(dataDir) : [];
  const strange = names.filter((name) => !OF_UP.test(name) && !OF_SERVER.test(name) && !OF_SYSTEM.includes(name)).sort();
  if (strange.length > 0 && !names.includes(CLUSTER_NAME)) {
    const more = strange.length > NAMES_SHOWN ? ` and ${strange.length - NAMES_SHOWN} more` : "";
    throw refusal(
      `${shown} has files that are not from synod up: ${strange.slice(0, NAMES_SHOWN).join(", ")}${more}`,
      "--data-dir with a new or empty directory",
    );
  }
}

/** Whether an earlier `up` has used `dataDir`. */
export function isClusterOfUp(dataDir: string): boolean {
  return existsSync(join(dataDir, CLUSTER_NAME));
}

/** The cluster file of an earlier `up`, if any. Throws `CliError` if it is damaged. */
export function readClusterFile(dataDir: string): ClusterFile | undefined {
  const path = join(dataDir, CLUSTER_NAME);
  if (!isClusterOfUp(dataDir)) {
    return undefined;
  }
  const parsed = parseJson(path);
  if (!isClusterFile(parsed)) {
    throw new CliError(`${path} is damaged, or was written by a newer version`, { exitCode: EXIT.io, hint: "another --data-dir" });
  }
  return parsed;
}

/** Creates the data directory and its cluster file. */
export function writeClusterFile(dataDir: string, file: ClusterFile): void {
  try {
    makeDirectories(dataDir);
    writeJson(join(dataDir, CLUSTER_NAME), file);
  } catch (error) {
    throw new CliError(`the data directory ${dataDir} cannot be written: ${messageOf(error)}`, {
      exitCode: EXIT.io,
      hint: "another --data-dir",
      cause: error,
    });
  }
}

/** Throws `CliError` if another `up` runs on `dataDir`, or servers of an earlier one still do. */
export function refuseIfRunning(dataDir: string, shown: string): void {
  const { up, servers } = stillRunning(readUpFile(dataDir));
  if (up !== undefined) {
    throw refusal(
      `a cluster is already running in ${shown} (process ${up.pid})`,
      `synod client\nopens a prompt on that cluster; to stop the cluster: synod down${dataDirFlag(shown)}`,
    );
  }
  if (servers.length > 0) {
    const pids = servers.map((server) => server.pid).join(", ");
    throw refusal(
      `servers of an earlier synod up are still running in ${shown} (processes ${pids})`,
      `synod down${dataDirFlag(shown)}\nstops them; then start again`,
    );
  }
}

/** Makes this process the one `up` of `dataDir`. Throws `CliError` as `refuseIfRunning` does. */
export function lockUp(dataDir: string, shown: string): void {
  if (!writeUpFile(dataDir, [], "keep")) {
    refuseIfRunning(dataDir, shown);
    writeUpFile(dataDir, []);
  }
}

/** Writes down which servers run. False if an existing file was kept. */
export function writeUpFile(dataDir: string, servers: UpFile["servers"], existing: Existing = "replace"): boolean {
  return writeJson(join(dataDir, UP_NAME), { place: placeOf(dataDir), up: recordOf(process.pid), servers }, existing);
}

/** Tells clients that are started in the same folder where the servers are. */
export function writeEndpoints(dataDir: string, endpoints: readonly string[]): void {
  writeWholeSync(join(dataDir, ENDPOINTS_NAME), `${endpoints.join(",")}\n`, { mode: 0o666 });
}

/** Unlocks the data directory. Call it once nothing runs. */
export function unlockUp(dataDir: string): void {
  rmSync(join(dataDir, ENDPOINTS_NAME), { force: true });
  rmSync(join(dataDir, UP_NAME), { force: true });
}

/** Removes the files of `up`, and `dataDir` itself if it is then empty. Returns the removed server directories. */
export function wipe(dataDir: string, cluster: ClusterFile): readonly string[] {
  const removed: string[] = [];
  for (let number = 1; number <= cluster.servers; number++) {
    const path = join(dataDir, String(number));
    if (existsSync(path)) {
      rmSync(path, { recursive: true });
      removed.push(path);
    }
  }
  unlockUp(dataDir);
  unlinkSync(join(dataDir, CLUSTER_NAME));
  if (readdirSync(dataDir).length === 0) {
    rmdirSync(dataDir);
  }
  return removed;
}

function writeJson(path: string, file: ClusterFile | UpFile, existing: Existing = "replace"): boolean {
  return writeWholeSync(path, `${JSON.stringify(file)}\n`, { mode: 0o666, existing });
}

function isClusterFile(value: unknown): value is ClusterFile {
  const { format, servers, host, port, paxosPort } = Object(value);
  return format === 1 && typeof host === "string" && [servers, port, paxosPort].every(isPositive);
}
