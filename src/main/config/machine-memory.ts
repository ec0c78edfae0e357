import { totalmem } from "node:os";

/** The memory of this machine, or of the container where that has less. */
export function machineMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
