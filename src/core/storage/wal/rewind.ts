/**
 * Rewinds a segment that starts have filled without storing a value: it is replaced by one that says the same in a single batch.
 * The log cannot drop it, because its generations have no gaps, so restarts on a full disk would otherwise use up the last segment.
 */
import type { Durable, WalRecord } from "../../../paxos/terms/record.ts";
import type { FileSystem } from "../../ports/file.ts";
import { pathIn, SEGMENT_TEMP, writeAt } from "../directory/layout.ts";
import type { SpaceKeeper } from "../directory/space.ts";
import { CommitBuffer } from "./commit-buffer.ts";
import type { RecoveredLog } from "./recovery.ts";
import { encodeSegmentHeader } from "./segment-header.ts";

/** `salt`: that of the new segment. The old one's blocks may come back in another file, and must not pass for ours. */
export type RewindOptions = {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly space: SpaceKeeper;
  readonly salt: number;
};

/** Rewinds the newest segment if it is half full, holds no value, and the ballast can make room. Returns whether it tried. */
export async function rewind(log: RecoveredLog, { fileSystem, directory, space, salt }: RewindOptions): Promise<boolean> {
  const { newest, resumable, durable, oldestLive } = log;
  if (resumable?.valueless == null || 2 * newest.position < newest.bytes) {
    return false;
  }
  const path = pathIn(directory, SEGMENT_TEMP);
  const isMade = await space.makeFile(path, newest.bytes);
  const isBorrowed = !isMade && (await space.dropBallast());
  if (isMade || (isBorrowed && (await space.makeFile(path, newest.bytes)))) {
    const { header, valueless } = resumable;
    const { generation, firstLsn: lsn } = header;
    const { promised } = durable;
    const batch = new CommitBuffer();
    batch.start(summaryOf(valueless, durable));
    const place = { salt, generation, lsn, previousEnd: header.bytes, promised, oldestLive, continued: false };
    const file = await fileSystem.open(path, { mode: "update", durable: true });
    await writeAt(file, 0, encodeSegmentHeader({ ...header, salt }));
    await writeAt(file, header.bytes, batch.finish(place));
    await file.close();
    await fileSystem.rename(path, newest.path);
    await fileSystem.syncDirectory(directory);
  }
  if (isBorrowed) {
    await space.makeBallast(); // at once, before whatever filled the disk takes the space
  }
  return isMade || isBorrowed;
}

/** Records with the same effect. Of the starts, the state knows the last two. */
function summaryOf(records: readonly WalRecord[], { promised, hint }: Durable): readonly WalRecord[] {
  return [
    ...records.filter(({ kind }) => kind === "boot").slice(-2),
    ...records.filter(({ kind }) => kind !== "boot" && kind !== "promise" && kind !== "decided"),
    { kind: "promise", ballot: promised },
    { kind: "decided", slot: hint },
  ];
}
