/** The metrics of a process that every program on Prometheus has. */
import { readdirSync, readFileSync } from "node:fs";
import { MICROS_A_SECOND, MILLIS_A_SECOND } from "../../../base/time.ts";
import { counter, type Family, gauge } from "./family.ts";

/** The kernel's own number for no limit, which etcd reports too. */
const UNLIMITED = 2 ** 64;

export function processMetrics(): readonly Family[] {
  const { user, system } = process.cpuUsage();
  return [
    gauge("process_resident_memory_bytes", "Memory of this process.", process.memoryUsage.rss()),
    counter("process_cpu_seconds_total", "CPU time of this process.", (user + system) / MICROS_A_SECOND),
    gauge("process_start_time_seconds", "When this process began, since 1970.", performance.timeOrigin / MILLIS_A_SECOND),
    ...fromProc(),
  ];
}

/** The metrics of open files and address space, on systems that report them, such as Linux. */
function fromProc(): readonly Family[] {
  try {
    const open = readdirSync("/proc/self/fd").length - 1; // without the one that reads the folder
    const limits = readFileSync("/proc/self/limits", "utf8");
    const limitOf = (name: string): number => Number(new RegExp(`^Max ${name} +(\\d+)`, "m").exec(limits)?.[1] ?? UNLIMITED);
    const virtualKib = Number(/^VmSize:\s+(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1]);
    return [
      gauge("process_open_fds", "Files and connections that are open.", open),
      gauge("process_max_fds", "How many may be open.", limitOf("open files")),
      gauge("os_fd_used", "Same as process_open_fds.", open),
      gauge("os_fd_limit", "Same as process_max_fds.", limitOf("open files")),
      gauge("process_virtual_memory_bytes", "Address space of this process. Node reserves far more than it uses.", virtualKib * 1024),
      gauge("process_virtual_memory_max_bytes", "Its limit.", limitOf("address space")),
    ];
  } catch {
    return [];
  }
}
