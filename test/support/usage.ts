/** The CPU time and memory of a process, from /proc. */
import { readdirSync, readFileSync } from "node:fs";

/** Linux counts CPU time in ticks of 10 ms. */
const MICROS_PER_TICK = 10_000;

/** CPU time of a process so far, user and system, all its threads. Microseconds. */
export function cpuMicros(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  // The ticks are coarse, and the threads' exact times leave out threads that have ended. Both err on the low side.
  const exact = readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + threadMicros(pid, thread), 0);
  return Math.max(exact, (Number(fields[11]) + Number(fields[12])) * MICROS_PER_TICK);
}

/** The same for one thread, by default the main one. */
export function threadMicros(pid: number, thread = `${pid}`): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10) / 1000;
  } catch {
    return 0; // the thread has just ended, or the kernel keeps no such times
  }
}

/** Resident memory of a process. Bytes. */
export function residentBytes(pid: number): number {
  const line = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return Number(line?.[1] ?? 0) * 1024;
}
