import { access } from "node:fs";
import { pollEvery } from "../../grpc/polls.ts";

const NUDGE_EVERY_MS = 1000;

/**
 * glibc before 2.41 can lose the signal that wakes one of Node's worker threads (its bug 25847). A command that waits for one file operation
 * at a time then hangs for good. The next request wakes a thread, which does both, so this makes one each second. It keeps no process alive.
 */
export function keepThreadPoolAwake(): void {
  pollEvery(NUDGE_EVERY_MS, () => access(process.execPath, () => {}));
}
