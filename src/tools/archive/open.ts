/** Opens an archive for a command that reads it, as its flags say. */

import { openBucket } from "../../archive/bucket/open.ts";
import { decryptWith } from "../../archive/format/encryption.ts";
import { SKEW_MS_MAX } from "../../archive/read/clock.ts";
import { isoTime, NO_HEAD, type Point, resolvePoint } from "../../archive/read/point.ts";
import { type ArchiveReader, openArchive } from "../../archive/read/reader.ts";
import { counted } from "../../base/quantities.ts";
import { pageBytesFor, storeBytesWithin } from "../../core/server/terms/memory.ts";
import { machineMemoryBytes } from "../../grpc/machine-memory.ts";
import { type Flags, listFlag, textFlag } from "../../terminal/flags.ts";
import { warn } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { pointFlag } from "./options.ts";

/** Reads --identity. */
export async function openFor(url: string, flags: Flags): Promise<ArchiveReader> {
  const identities = listFlag(flags, "identity");
  return await openArchive(await openBucket(url), {
    decrypt: identities.length === 0 ? undefined : await decryptWith(identities),
    nowMs: Date.now() + SKEW_MS_MAX,
    warn,
    progress: progressLine,
    memoryBytesMax: pageBytesFor(storeBytesWithin(machineMemoryBytes())),
  });
}

/** Reads --at, --rev and --timeline. Without them it is the newest revision. */
export function pointFor(archive: ArchiveReader, flags: Flags): Promise<Point> {
  return resolvePoint(archive, { ...pointFlag(flags), timeline: textFlag(flags, "timeline") });
}

/** Warns of what is in the bucket and restores nothing, and of a head that is not there. */
export function warnOfStrays(archive: ArchiveReader): void {
  const { head, timelines, foreign } = archive.catalog;
  for (const { timeline, timeMs } of timelines.flatMap(({ unfinished }) => unfinished)) {
    archive.warn(`The base of ${timeline} from ${isoTime(timeMs)} is not finished, and is ignored.`);
  }
  if (foreign.length > 0) {
    archive.warn(`Ignored: ${counted(foreign.length, "object")} that no archiver wrote, such as ${foreign[0]}`);
  }
  if (head === undefined) {
    archive.warn(NO_HEAD);
  }
}
