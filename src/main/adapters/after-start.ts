/** Work that a long-running command does once after its start. It stops the process for some milliseconds, so it waits for a quiet time. */
import { shrinkHeap } from "../../base/native.ts";
import { heapUse } from "./heap-growth.ts";

const LOOK_MS = 5000;
/** Of one core. The start of a small server takes less, so its first look finds it quiet. */
const QUIET_SHARE = 1 / 4;
/** The heap of an empty server is about half of this. A larger one would stand still for too long. */
const SMALL_HEAP_BYTES = 32 * 1024 * 1024;

function usedCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Runs `work` once, when the process has used little CPU time for a few seconds. Keeps no process alive. */
export function onceQuiet(work: () => void, readCpuMs: () => number = usedCpuMs): void {
  const beforeMs = readCpuMs();
  setTimeout(() => {
    const isQuiet = readCpuMs() - beforeMs <= LOOK_MS * QUIET_SHARE;
    isQuiet ? work() : onceQuiet(work, readCpuMs);
  }, LOOK_MS).unref();
}

/** Gives the free part of a small heap back. A start leaves garbage and a grown heap, which V8 gives back only late and in part. */
export function shrinkSmallHeap(heapBytes: number = heapUse().heapBytes, shrink: () => void = shrinkHeap): void {
  if (heapBytes <= SMALL_HEAP_BYTES) {
    shrink();
  }
}
