/** The processes of a program that leads a session. Its children may have groups of their own, as under `timeout`; only Linux shows those. */
import { reasonOf } from "./errors.js";

const { readdirSync, readFileSync } = process.getBuiltinModule("node:fs");

/** Places in `statOf`. */
const [STATE, GROUP, SESSION, THREADS] = [0, 2, 3, 17];

/** Whether the process or group exists, be it another user's. */
export function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch (error) {
    return reasonOf(error) === "EPERM";
  }
}

export function signalSession(leader: number, name: NodeJS.Signals): void {
  for (const group of new Set([leader, ...membersOf(leader, listPids()).map((fields) => Number(fields[GROUP]))])) {
    signal(-group, name);
  }
}

/** In a container without an init, nobody reaps an orphan. It stays as a zombie, with one thread. */
export function isSessionAlive(leader: number): boolean {
  const pids = listPids();
  const members = membersOf(leader, pids);
  const isSeen = members.length === 0 ? signal(-leader, 0) : members.some((fields) => fields[STATE] !== "Z" || fields[THREADS] !== "1");
  // A member may have started another after the listing, and ended before it was looked at.
  const newer = (): readonly number[] => listPids().filter((pid) => !pids.includes(pid));
  return isSeen || membersOf(leader, newer()).length > 0;
}

function membersOf(leader: number, pids: readonly number[]): ReadonlyArray<readonly string[]> {
  return pids.map(statOf).filter((fields) => Number(fields[SESSION]) === leader);
}

function listPids(): readonly number[] {
  try {
    return readdirSync("/proc").map(Number).filter(Number.isInteger);
  } catch {
    return []; // only Linux has it
  }
}

/** The fields of Linux's /proc/PID/stat from the state on, since the name before it may hold anything. None if the process is gone. */
export function statOf(pid: number): readonly string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  } catch {
    return [];
  }
}
