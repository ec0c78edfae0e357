import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";

/** Above memory.high the kernel all but stops a process. The soft limit of version 1 is only a hint, and does not count. */
const CGROUPS = [
  { line: /^0::(.*)/m, mount: "sys/fs/cgroup", limits: ["memory.max", "memory.high"] },
  { line: /^\d+:memory:(.*)/m, mount: "sys/fs/cgroup/memory", limits: ["memory.limit_in_bytes"] },
];

/** The memory of this machine, or the least limit of our cgroup and those above it. Node's `constrainedMemory` sees only our own. */
export function machineMemoryBytes(root = "/"): number {
  const own = textOf(join(root, "proc/self/cgroup"));
  const files = CGROUPS.flatMap(({ line, mount, limits }) => {
    const steps = line.exec(own)?.[1]?.split("/") ?? [];
    return steps.flatMap((_, last) => limits.map((name) => join(root, mount, ...steps.slice(0, last + 1), name)));
  });
  return Math.min(totalmem(), ...files.map((file) => Number(textOf(file)) || Number.POSITIVE_INFINITY));
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return ""; // no Linux, no such controller, or a cgroup that the container may not see
  }
}
