/** Recognises a process that we started, even though pids are reused. It must never end a process. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { statOf } from "./family.ts";

/** The start time of a process, which tells it from others with the same pid. Undefined if the process is gone or a zombie. */
export function processToken(pid: number): string | undefined {
  if (process.platform !== "linux") {
    const env = { ...process.env, TZ: "UTC0", LC_ALL: "C" }; // the text follows both
    const started = spawnSync("ps", ["-o", "lstart=", "-p", String(pid)], { encoding: "utf8", env }).stdout?.trim();
    return started === undefined || started === "" ? undefined : started;
  }
  try {
    const fields = statOf(pid); // the state is the 1st, starttime the 20th
    const isEnded = [undefined, "Z", "X"].includes(fields[0]);
    return isEnded ? undefined : `${readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()}:${fields[19]}`;
  } catch {
    return undefined; // no such process
  }
}

/** A process as written down when it was started. */
export type ProcessRecord = { readonly pid: number; readonly token: string };

/** Whether that very process still runs. */
export function isRunning(record: ProcessRecord): boolean {
  return processToken(record.pid) === record.token;
}

/** The record of the running process `pid`. */
export function recordOf(pid: number): ProcessRecord {
  return { pid, token: processToken(pid) ?? "" };
}
