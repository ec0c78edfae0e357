/** The CPU time and memory of a process, from /proc. */
import { readFileSync } from "node:fs";

/** Linux counts CPU time in ticks of 10 ms. */
const MICROS_PER_TICK = 10_000;

/** CPU time of a process so far, user and system, all its threads. Microseconds. */
export function cpuMicros(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) * MICROS_PER_TICK;
}

/** Resident memory of a process. Bytes. */
export function residentBytes(pid: number): number {
  const line = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return Number(line?.[1] ?? 0) * 1024;
}
