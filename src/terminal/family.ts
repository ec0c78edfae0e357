/** The processes of a program that we started. Its children may have groups of their own, as under `timeout`; only Linux shows those. */
import { reasonOf } from "./errors.ts";
import { textOf } from "./output/text.ts";

const { readdirSync, readFileSync } = process.getBuiltinModule("node:fs");

/** Places in `statOf`. */
const [STATE, PARENT, GROUP, SESSION, THREADS, START] = [0, 1, 2, 3, 17, 19];

type Process = { readonly pid: number; readonly fields: readonly string[] };

/** Whether the process or group exists, be it another user's. */
export function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch (error) {
    return reasonOf(error) === "EPERM";
  }
}

export class Family {
  readonly pid: number;
  private readonly marks: readonly string[] | undefined;
  private readonly own = statOf(process.pid);
  /** The start times of those that were found before. A signal may end a parent, and with it the way to its children. */
  private readonly known = new Map<number, string | undefined>();

  /** Without `marks`, the program leads a session. With them it shares ours, where an orphan is known by having each NAME=VALUE. */
  constructor(pid: number, marks?: readonly string[]) {
    this.pid = pid;
    this.marks = marks;
    this.known.set(pid, statOf(pid)[START]);
  }

  /** Those in a further session get only SIGKILL, which a second `lock` cannot pass on to its job. */
  signal(name: NodeJS.Signals): void {
    const chosen = this.among(listPids()).filter((one) => name === "SIGKILL" || this.isInSession(one));
    const targets = chosen.map(({ pid, fields }) => (this.marks ? pid : -Number(fields[GROUP])));
    for (const target of new Set([this.target, ...targets])) {
      signal(target, name);
    }
  }

  /** A signal from the keyboard has reached only those in our own group. */
  signalOtherGroups(name: NodeJS.Signals): void {
    for (const { pid } of this.among(listPids()).filter((one) => this.isInSession(one) && one.fields[GROUP] !== this.own[GROUP])) {
      signal(pid, name);
    }
  }

  /** In a container without an init, nobody reaps an orphan. It stays as a zombie, with one thread. */
  isAlive(): boolean {
    const pids = listPids();
    const members = this.among(pids).filter((one) => this.isInSession(one));
    const isSeen =
      members.length === 0 ? signal(this.target, 0) : members.some(({ fields }) => fields[STATE] !== "Z" || fields[THREADS] !== "1");
    // A member may have started another after the listing, and ended before it was looked at.
    return isSeen || this.among(listPids().filter((pid) => !pids.includes(pid))).length > 0;
  }

  /** What can be reached without /proc. */
  private get target(): number {
    return this.marks ? this.pid : -this.pid;
  }

  private isInSession({ fields }: Process): boolean {
    return fields[SESSION] === (this.marks ? this.own[SESSION] : String(this.pid));
  }

  private among(pids: readonly number[]): readonly Process[] {
    const all = pids.map((pid) => ({ pid, fields: statOf(pid) })).filter(({ fields }) => fields.length > 0);
    const isMarked = (one: Process): boolean => this.isInSession(one) && (this.marks === undefined || hasVariables(one.pid, this.marks));
    const found = new Set(all.filter((one) => this.known.get(one.pid) === one.fields[START] || isMarked(one)));
    for (const parent of found) {
      this.known.set(parent.pid, parent.fields[START]);
      for (const child of all.filter(({ fields }) => Number(fields[PARENT]) === parent.pid)) {
        found.add(child);
      }
    }
    return [...found];
  }
}

function hasVariables(pid: number, entries: readonly string[]): boolean {
  try {
    const found = textOf(readFileSync(`/proc/${pid}/environ`)).split("\0");
    return entries.every((entry) => found.includes(entry));
  } catch {
    return false; // gone, or another user's
  }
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
