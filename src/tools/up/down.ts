/**
 * `synod down`: stops the servers that `synod up` started, and removes their data on request. It must never end a process that is not ours.
 */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { codeOf, messageOf } from "../../base/errors.ts";
import { counted } from "../../base/quantities.ts";
import { readUpFile, stillRunning } from "../../connect/up-file.ts";
import { FORMAT_FILE } from "../../core/storage/directory/layout.ts";
import { lockDirectory } from "../../main/adapters/node-directory-lock.ts";
import { MEMBER } from "../../main/directory/data-directory.ts";
import { hasData } from "../../main/settings/has-data.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { CliError, EXIT, refusal } from "../../terminal/errors.ts";
import { isSet } from "../../terminal/flags.ts";
import { print } from "../../terminal/output/print.ts";
import { isRunning, type ProcessRecord } from "../../terminal/process-record.ts";
import type { Job } from "../frame/command.ts";
import { STOP_MS_MAX } from "./cluster.ts";
import { upDataDir } from "./plan.ts";
import { readClusterFile, unlockUp, wipe } from "./state.ts";

/** `up` waits STOP_MS_MAX for its servers before it kills them, and then needs time to report. */
const UP_MS_MAX = STOP_MS_MAX + 5000;
const POLL_MS = 50;

/** Succeeds even if nothing was running. */
export async function runDown({ flags }: Job): Promise<void> {
  const { dataDir, shown } = upDataDir(flags);
  const cluster = readClusterFile(dataDir);
  const { up, servers } = stillRunning(readUpFile(dataDir));
  if (up !== undefined) {
    await end([up], UP_MS_MAX);
  }
  await end(servers.filter(isRunning), STOP_MS_MAX);
  if (isSet(flags, "wipe")) {
    await refuseUsed(dataDir, cluster?.servers ?? 0);
  }
  const lines = [servers.length === 0 ? `No server is running in ${shown}.` : `Stopped ${counted(servers.length, "server")} in ${shown}.`];
  if (cluster === undefined) {
    await print(lines);
    if (isSet(flags, "wipe")) {
      const own = otherStores(dataDir, shown);
      const hint = own === "" ? "--data-dir with the directory of the cluster" : `deleting ${own} by hand, once those servers are stopped`;
      throw refusal(`${shown} has no data of such a cluster; nothing was deleted`, hint);
    }
    return;
  }
  unlockUp(dataDir);
  if (isSet(flags, "wipe")) {
    const removed = wipe(dataDir, cluster);
    lines.push(`Deleted ${removed.length === 0 ? shown : removed.join(", ")}.`);
    const kept = otherStores(dataDir, shown);
    if (kept !== "") {
      lines.push(asTyped(`Kept, because synod up did not make them: ${kept}.`));
    }
  }
  await print(lines); // last, because a closed pipe ends the process
}

/** A server that was started by hand is not in up.json, but holds the lock of its directory. */
async function refuseUsed(dataDir: string, servers: number): Promise<void> {
  const stores = Array.from({ length: servers }, (_, at) => join(dataDir, String(at + 1), "data"));
  for (const store of stores.flatMap((flat) => [flat, join(flat, MEMBER)]).filter((one) => existsSync(join(one, FORMAT_FILE)))) {
    try {
      await (await lockDirectory(store)).release();
    } catch (error) {
      // Any other failure, such as a full disk, must not keep the user from making room.
      if (codeOf(error) === "ELOCKED") {
        throw refusal(`${messageOf(error)}; nothing was deleted`, "the same command, once that server is stopped");
      }
    }
  }
}

/** Names the data directories in `dataDir` that `synod up` did not make, for their owner to delete; empty if there is none. */
function otherStores(dataDir: string, shown: string): string {
  const names = existsSync(dataDir) ? readdirSync(dataDir).filter((name) => hasData(join(dataDir, name))) : [];
  return names.map((name) => join(shown, name)).join(", ");
}

/** Sends SIGTERM, then SIGKILL to the processes that are still running. */
async function end(processes: readonly ProcessRecord[], timeoutMs: number): Promise<void> {
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    const left = processes.filter(isRunning);
    for (const one of left) {
      send(one, signal);
    }
    const endsAt = performance.now() + timeoutMs;
    while (left.some(isRunning) && performance.now() < endsAt) {
      await delay(POLL_MS);
    }
  }
}

function send(target: ProcessRecord, signal: "SIGTERM" | "SIGKILL"): void {
  try {
    process.kill(target.pid, signal);
    process.kill(target.pid, "SIGCONT"); // a paused server cannot handle the signal
  } catch (error) {
    if (codeOf(error) === "ESRCH") {
      return; // it ended in between
    }
    throw new CliError(`process ${target.pid} cannot be stopped: ${String(error)}`, {
      exitCode: EXIT.error,
      hint: "the same command as the user who started the servers",
      cause: error,
    });
  }
}
