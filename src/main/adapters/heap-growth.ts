/**
 * Keeps the garbage of a long-running process in proportion to what lives. The launcher lets V8 put off full collections until the heap has
 * 256 MiB, which saves a fifth of the CPU time at saturation. Under a light load that takes hours, and dropped arrays wait as long.
 */
import { promptCollection } from "../../base/native.ts";

/** A light load leaves a few MiB of garbage in this time. Under a heavy one, a collection at every second look costs next to nothing. */
const LOOK_MS = 60_000;
/** A collection takes time in proportion to the heap, so it waits until the heap and the arrays have grown by this share of it. */
const GROWTH_SHARE = 1 / 2;

/** `heapBytes` leaves out young objects, which V8 collects often by itself. */
export type HeapUse = { readonly heapBytes: number; readonly arrayBytes: number };

export function heapUse(): HeapUse {
  const v8 = process.getBuiltinModule("node:v8");
  const old = v8.getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith("new_"));
  return { heapBytes: old.reduce((sum, space) => sum + space.space_used_size, 0), arrayBytes: v8.getHeapStatistics().external_memory };
}

/** Keeps no process alive. */
export function collectAsHeapGrows(read: () => HeapUse = heapUse, collect: () => void = promptCollection): void {
  let leastBytes = Number.POSITIVE_INFINITY;
  setInterval(() => {
    const { heapBytes, arrayBytes } = read();
    leastBytes = Math.min(leastBytes, heapBytes + arrayBytes);
    if (heapBytes + arrayBytes - leastBytes >= heapBytes * GROWTH_SHARE) {
      leastBytes = Number.POSITIVE_INFINITY; // the next look finds what is left
      collect();
    }
  }, LOOK_MS).unref();
}
