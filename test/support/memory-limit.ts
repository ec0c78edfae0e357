/** Runs the servers of a cluster under a limit that the kernel enforces: each in a cgroup of its own. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { throughLauncher } from "./processes.ts";

const ROOT = "/sys/fs/cgroup/memory";

/** Version 2 gives no controllers to the children of a cgroup that has processes, as ours does. */
export const LACKS_MEMORY_LIMITS =
  (process.getuid?.() !== 0 || !existsSync(`${ROOT}/tasks`)) && "a memory limit needs root on Linux, and cgroups of version 1";

/** `limited` makes a command run in the cgroup of that server. All its processes must have ended when `work` does. */
export async function withMemoryLimit<T>(
  { bytes, servers }: { readonly bytes: number; readonly servers: number },
  work: (
    limited: (command: readonly string[], index: number) => readonly string[],
    resize: (index: number, bytes: number) => void,
  ) => Promise<T>,
): Promise<T> {
  const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  const paths = Array.from({ length: servers }, (_, index) => `${ROOT}${own}/synod-${process.pid}-${index}`);
  try {
    for (const path of paths) {
      mkdirSync(path);
      writeFileSync(`${path}/memory.limit_in_bytes`, String(bytes));
    }
    return await work(
      (command, index) => ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', paths[index] ?? "", ...throughLauncher(command)],
      (index, most) => writeFileSync(`${paths[index]}/memory.limit_in_bytes`, String(most)),
    );
  } finally {
    for (const path of paths.filter((path) => existsSync(path))) {
      rmdirSync(path);
    }
  }
}

/** The most resident memory of a process since the last call, or since its start. */
export function takePeakBytes(pid: number | undefined): number {
  const bytes = 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  return bytes;
}
