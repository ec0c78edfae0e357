/**
 * Loaded into a server before its program. Each connection to the socket COST_PROBE gets the cost since the one before. Resident memory
 * would not show it: a request may use what the garbage of earlier ones has left.
 */
import { createServer } from "node:net";
import { GCProfiler, getHeapSpaceStatistics, getHeapStatistics } from "node:v8";

/** `bytes`: the most that the heap and arrays have grown, without young objects that no collection has seen. */
export type Cost = { readonly bytes: number; readonly cpuMs: number };

function heldBytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  const { used_heap_size: heap, external_memory: arrays } = getHeapStatistics();
  return heap - (young?.space_used_size ?? 0) + arrays;
}

function begin(): () => Cost {
  globalThis.gc?.();
  globalThis.gc?.(); // the first leaves arrays to another thread
  const profiler = new GCProfiler();
  const [bytes, cpu] = [heldBytes(), process.cpuUsage()];
  profiler.start();
  return () => {
    const { user, system } = process.cpuUsage(cpu);
    const seen = profiler.stop().statistics.flatMap(({ gcType, beforeGC, afterGC }) => {
      const young = beforeGC.heapSpaceStatistics.find(({ spaceName }) => spaceName === "new_space")?.spaceUsedSize ?? 0;
      const [before, after] = [beforeGC.heapStatistics, afterGC.heapStatistics];
      const unseen = gcType === "IncrementalMarking" ? young : 0; // the start of marking collects nothing
      return [before.usedHeapSize - young + before.externalMemory, after.usedHeapSize - unseen + after.externalMemory];
    });
    return { bytes: Math.max(heldBytes(), ...seen) - bytes, cpuMs: (user + system) / 1000 };
  };
}

let end = begin();
createServer((socket) => {
  const cost = end();
  end = begin();
  socket.end(JSON.stringify(cost));
})
  .listen(process.env["COST_PROBE"])
  .unref();
