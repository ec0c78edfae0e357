/** Lets a server wait for the process that has its data directory, as a successor on a shared volume must. */
import { setTimeout as pause } from "node:timers/promises";
import type { Logger } from "../../core/server/terms/logger.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import type { Disk } from "./disk.ts";

/** Each attempt starts a process. */
const RETRY_MS = 250;

/** Repeats all of `open` until it gets the lock: the holder may have changed anything that an earlier attempt saw. */
export async function openWhenFree(open: () => Promise<Disk>, log: Logger, onProgress: (progress: () => string) => void): Promise<Disk> {
  for (let hasWaited = false; ; hasWaited = true) {
    try {
      const disk = await open();
      if (hasWaited) {
        log.log("info", "locked", "The data directory is free, and this server has taken it over.");
      }
      return disk;
    } catch (error) {
      if (!(error instanceof StorageFailure && error.kind === "locked")) {
        throw error;
      }
      if (!hasWaited) {
        log.log("warn", "locked", `This server waits, because ${error.finding}. It starts when that process has ended.`);
      }
      onProgress(() => "This server waits for the lock of its data directory, and then reads its log.");
    }
    await pause(RETRY_MS);
  }
}
