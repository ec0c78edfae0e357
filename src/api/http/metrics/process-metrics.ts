/** The metrics of a process that every program on Prometheus has. */
import { readdirSync, readFileSync } from "node:fs";
import { MICROS_A_SECOND, MILLIS_A_SECOND } from "../../../base/time.js";
import { counter, type Family, gauge } from "./family.js";

export function processMetrics(): readonly Family[] {
  const { user, system } = process.cpuUsage();
  return [
    gauge("process_resident_memory_bytes", "Memory of this process.", process.memoryUsage.rss()),
    counter("process_cpu_seconds_total", "CPU time of this process.", (user + system) / MICROS_A_SECOND),
    gauge("process_start_time_seconds", "When this process began, since 1970.", performance.timeOrigin / MILLIS_A_SECOND),
    ...files(),
  ];
}

/** The metrics of open files, on systems that report them, such as Linux. */
function files(): readonly Family[] {
  try {
    const open = readdirSync("/proc/self/fd").length - 1; // without the one that reads the folder
    const limit = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
    return [
      gauge("process_open_fds", "Files and connections that are open.", open),
      gauge("process_max_fds", "How many may be open.", limit === undefined ? Number.POSITIVE_INFINITY : Number(limit)),
    ];
  } catch {
    return [];
  }
}
