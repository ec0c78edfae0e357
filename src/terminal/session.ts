/** The processes of a program that we started. Its children may have groups of their own, as under `timeout`; only Linux shows those. */
import { reasonOf } from "./errors.js";
import { textOf } from "./output/text.js";

const { readdirSync, readFileSync } = process.getBuiltinModule("node:fs");

/** Places in `statOf`. */
const [STATE, PARENT, GROUP, SESSION, THREADS] = [0, 1, 2, 3, 17];

/** Without `marks`, the program leads a session. With them it shares ours, and its processes are those that have inherited each NAME=VALUE. */
export type Family = { readonly pid: number; readonly marks?: readonly string[] };
type Process = { readonly pid: number; readonly fields: readonly string[] };

/** Whether the process or group exists, be it another user's. */
export function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch (error) {
    return reasonOf(error) === "EPERM";
  }
}

/** Descendants in another session get only SIGKILL, which a second `lock` cannot pass on to its job. */
export function signalFamily(family: Family, name: NodeJS.Signals): void {
  const all = listPids().map(processOf);
  const members = new Set(all.filter((one) => isMember(family, one)));
  for (const parent of name === "SIGKILL" ? members : []) {
    for (const child of all.filter(({ fields }) => Number(fields[PARENT]) === parent.pid)) {
      members.add(child);
    }
  }
  const targets = Array.from(members, ({ pid, fields }) => (family.marks ? pid : -Number(fields[GROUP])));
  for (const target of new Set([targetOf(family), ...targets])) {
    signal(target, name);
  }
}

/** In a container without an init, nobody reaps an orphan. It stays as a zombie, with one thread. */
export function isFamilyAlive(family: Family): boolean {
  const pids = listPids();
  const members = pids.map(processOf).filter((one) => isMember(family, one));
  const isSeen =
    members.length === 0 ? signal(targetOf(family), 0) : members.some(({ fields }) => fields[STATE] !== "Z" || fields[THREADS] !== "1");
  // A member may have started another after the listing, and ended before it was looked at.
  return isSeen || listPids().some((pid) => !pids.includes(pid) && isMember(family, processOf(pid)));
}

function targetOf({ pid, marks }: Family): number {
  return marks ? pid : -pid;
}

function isMember({ pid: first, marks }: Family, { pid, fields }: Process): boolean {
  if (marks === undefined) {
    return Number(fields[SESSION]) === first;
  }
  return pid === first ? fields.length > 0 : fields[SESSION] === statOf(process.pid)[SESSION] && hasVariables(pid, marks);
}

function hasVariables(pid: number, entries: readonly string[]): boolean {
  try {
    const found = textOf(readFileSync(`/proc/${pid}/environ`)).split("\0");
    return pid !== process.pid && entries.every((entry) => found.includes(entry));
  } catch {
    return false; // gone, or another user's
  }
}

function processOf(pid: number): Process {
  return { pid, fields: statOf(pid) };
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
