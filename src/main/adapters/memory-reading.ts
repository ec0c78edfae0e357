/** The memory that a running server may use. Kubernetes, Docker and systemd can all change the limit of a running process. */
import { machineMemoryBytes } from "../../grpc/machine-memory.ts";

const READ_EVERY_MS = 1000;
/** Smaller changes are left out. The memory of a virtual machine can drift, and each change reopens the streams to the peers. */
const CHANGE_SHARE_MIN = 1 / 32;

type Setting = { readonly maxMemoryBytes: number; readonly isMemorySet?: boolean };

/** Gives a function that is cheap to call. A set max_memory_bytes is never exceeded, and is taken at its word if it exceeds the machine. */
export function followMemory(
  { maxMemoryBytes, isMemorySet = true }: Setting,
  readBytes: () => number = machineMemoryBytes,
  nowMs: () => number = () => performance.now(),
): () => number {
  let bytes = maxMemoryBytes;
  let dueMs = isMemorySet && bytes > readBytes() * (1 + CHANGE_SHARE_MIN) ? Number.POSITIVE_INFINITY : 0;
  return () => {
    if (nowMs() >= dueMs) {
      dueMs = nowMs() + READ_EVERY_MS;
      try {
        const found = isMemorySet ? Math.min(maxMemoryBytes, readBytes()) : readBytes();
        bytes = Math.abs(found - bytes) >= bytes * CHANGE_SHARE_MIN ? found : bytes;
      } catch {
        return bytes; // no file descriptor is free
      }
    }
    return bytes;
  };
}
