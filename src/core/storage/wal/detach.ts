/**
 * Takes the log out of the reach of a former holder that may still live. That one starts no further write once it has lost the lock, but
 * one may be on its way, and arrive at any time. It goes to a file that is open there: the newest segment, or a spare. So those are replaced.
 */
import type { FileSystem } from "../../ports/file.ts";
import { pathIn, removeIfThere, SEGMENT_TEMP, writeAt } from "../directory/layout.ts";
import { PREFILL_URGENT_BYTES } from "../limits.ts";
import { isNoSpace } from "../storage-failure.ts";
import type { RecoveredLog, SegmentEnd } from "./recovery.ts";

/** Removes the spares, and puts a copy in the place of the newest segment unless the disk is too full for that. */
export async function detach(fileSystem: FileSystem, directory: string, log: RecoveredLog): Promise<RecoveredLog> {
  for (const { path } of log.dead) {
    await removeIfThere(fileSystem, path);
  }
  const temporary = pathIn(directory, SEGMENT_TEMP);
  try {
    await copy(fileSystem, log.newest, temporary);
    await fileSystem.rename(temporary, log.newest.path);
  } catch (error) {
    if (!isNoSpace(error)) {
      throw error;
    }
    await removeIfThere(fileSystem, temporary);
  }
  await fileSystem.syncDirectory(directory);
  return { ...log, dead: [] };
}

async function copy(fileSystem: FileSystem, { path, bytes }: SegmentEnd, to: string): Promise<void> {
  await using source = await fileSystem.open(path, { mode: "read", durable: false });
  await using target = await fileSystem.open(to, { mode: "create", durable: false });
  for (let at = 0; at < bytes; at += PREFILL_URGENT_BYTES) {
    await writeAt(target, at, await source.read(at, Math.min(PREFILL_URGENT_BYTES, bytes - at)));
  }
  await target.sync();
}
