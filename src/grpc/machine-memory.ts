import { readFileSync } from "node:fs";
import { freemem, totalmem } from "node:os";
import { join } from "node:path";

/** Above memory.high the kernel all but stops a process. The soft limit of version 1 is only a hint, and does not count. */
const CGROUPS = [
  { line: /^0::(.*)/m, mount: "sys/fs/cgroup", limits: ["memory.max", "memory.high"], used: /^anon (\d+)/m },
  { line: /^\d+:memory:(.*)/m, mount: "sys/fs/cgroup/memory", limits: ["memory.limit_in_bytes"], used: /^total_rss (\d+)/m },
];

/** The memory of this machine, or the least limit of our cgroup and those above it. Node's `constrainedMemory` sees only our own. */
export function machineMemoryBytes(root = "/"): number {
  return Math.min(totalmem(), ...cgroupsOf(root).map(({ limit }) => limit));
}

/** What the processes of this machine, or of those cgroups, leave of that. The page cache counts as free. */
export function freeMemoryBytes(root = "/"): number {
  return Math.max(0, Math.min(freemem(), ...cgroupsOf(root).map(({ limit, used }) => limit - used())));
}

function cgroupsOf(root: string): ReadonlyArray<{ readonly limit: number; readonly used: () => number }> {
  const own = textOf(join(root, "proc/self/cgroup"));
  return CGROUPS.flatMap(({ line, mount, limits, used }) => {
    const steps = line.exec(own)?.[1]?.split("/") ?? [];
    return steps.map((_, last) => {
      const read = (name: string): string => textOf(join(root, mount, ...steps.slice(0, last + 1), name));
      const limit = Math.min(...limits.map((name) => Number(read(name)) || Number.POSITIVE_INFINITY));
      return { limit, used: () => Number(used.exec(read("memory.stat"))?.[1] ?? 0) };
    });
  });
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (/^E([MN]FILE|NOMEM)$/.test(String((error as NodeJS.ErrnoException).code))) {
      throw error; // a limit that cannot be read just now is still there
    }
    return ""; // no Linux, no such controller, or a cgroup that the container may not see
  }
}
