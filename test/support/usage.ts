/** The CPU time and memory of a process, from /proc, and the size of its files. */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

/** Linux counts CPU time in ticks of 10 ms. */
const MICROS_PER_TICK = 10_000;

/** The user and the system time are each rounded down to a tick. */
const TICKS_ERROR_MICROS = 2 * MICROS_PER_TICK;

/** The ticks are coarse, and the threads' exact times leave out threads that have ended. */
type Times = { readonly coarse: number; readonly threads: ReadonlyMap<string, number> };

/** The fields of a process's `stat` after its name. */
function statOf(pid: number): readonly string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

function timesOf(pid: number): Times {
  const fields = statOf(pid);
  const threads = new Map(readdirSync(`/proc/${pid}/task`).map((thread) => [thread, threadMicros(pid, thread)]));
  return { coarse: (Number(fields[11]) + Number(fields[12])) * MICROS_PER_TICK, threads };
}

/** Both ways to count err on the low side. */
function microsSince(pid: number, before?: Times): number {
  const { coarse, threads } = timesOf(pid);
  const exact = [...threads].reduce((sum, [thread, micros]) => sum + Math.max(0, micros - (before?.threads.get(thread) ?? 0)), 0);
  return Math.max(exact, before === undefined ? coarse : coarse - before.coarse - TICKS_ERROR_MICROS);
}

/** CPU time of a process so far, user and system, all its threads. Microseconds. */
export const cpuMicros = (pid: number): number => microsSince(pid);

/** CPU time of all processes that have ended below this one. Microseconds. */
export function endedChildrenMicros(): number {
  const fields = statOf(process.pid);
  return (Number(fields[13]) + Number(fields[14])) * MICROS_PER_TICK;
}

/** Tells the CPU time that the processes have used together since now. Microseconds. */
export function cpuSince(pids: readonly number[]): () => number {
  const before = pids.map(timesOf);
  return () => pids.reduce((sum, pid, at) => sum + microsSince(pid, before[at]), 0);
}

/** Tells the percent of one core that the processes have used together since now. */
export function cpuMeter(pids: readonly number[]): () => number {
  const [from, usedMicros] = [performance.now(), cpuSince(pids)];
  return () => (100 * usedMicros()) / ((performance.now() - from) * 1000);
}

/** As `cpuMicros` for one thread, by default the main one. */
export function threadMicros(pid: number, thread = `${pid}`): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10) / 1000;
  } catch {
    return 0; // the thread has just ended, or the kernel keeps no such times
  }
}

/** How often the threads of a process have slept, and so were woken. Leaves out threads that have ended. */
export function wakeUps(pid: number): number {
  const sleepsOf = (thread: string): number =>
    Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8"))?.[1]);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + sleepsOf(thread), 0);
}

/** Resident memory of a process. Bytes. */
export const residentBytes = (pid: number): number => statusBytes(pid, "VmRSS");

/** The resident memory that no file backs. Bytes. */
export const anonymousBytes = (pid: number): number => statusBytes(pid, "RssAnon");

function statusBytes(pid: number, field: string): number {
  const line = new RegExp(`${field}:\\s+(\\d+) kB`).exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return Number(line?.[1] ?? 0) * 1024;
}

/** The resident memory that no other process shares. Bytes. */
export function privateBytes(pid: number): number {
  const lines = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8").matchAll(/^Private_(?:Clean|Dirty):\s+(\d+) kB/gm);
  return [...lines].reduce((sum, [, kilobytes]) => sum + Number(kilobytes) * 1024, 0);
}

/** The space that a folder takes on disk. Bytes. A file that is deleted meanwhile makes `du` fail, but it still prints the rest. */
export function diskBytes(folder: string): number {
  return Number.parseInt(spawnSync("du", ["-sk", folder], { encoding: "utf8" }).stdout, 10) * 1024;
}
