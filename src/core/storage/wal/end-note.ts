/**
 * The note of how far the log is synced, in a file of its own (STORAGE §2). The log alone cannot tell a lost end from a torn write.
 * The note may lag, be torn or be missing. It must never claim a batch before that is on disk, and no commit may wait for it.
 */
import { ByteReader, ByteWriter } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { codeOf, isUnreadable } from "../../../base/errors.ts";
import { readDiskId, writeDiskId } from "../../../paxos/codec/message-fields.ts";
import type { Durable } from "../../../paxos/terms/record.ts";
import type { File, FileSystem } from "../../ports/file.ts";
import { END_NOTE_FILE, pathIn, writeAt } from "../directory/layout.ts";
import { BLOCK_BYTES } from "../limits.ts";
import { corrupt, failureOf, isNoSpace, type StorageFailure } from "../storage-failure.ts";
import type { RecoveredLog } from "./recovery.ts";

/** The start that has written the log last, its newest segment, and the last batch on disk. A seal does not count: it holds nothing. */
export type SyncedEnd = Pick<Durable, "diskId" | "boot" | "start"> & {
  readonly generation: number;
  readonly salt: number;
  readonly lsn: number;
};

/** `inode`: that of the note's own file while the log is still written, by which a copy is known. ANY_INODE once the log is closed. */
export type EndNote = SyncedEnd & { readonly inode: bigint };

const ANY_INODE = 0n;
/** The bytes before the checksum (format). */
const FIELD_BYTES = 56;

/** A whole block, so that the system need not read the old one first. */
function encodeEndNote(note: EndNote): Uint8Array {
  const writer = new ByteWriter();
  writeDiskId(writer, note.diskId);
  writer.u64(note.boot).u32(note.start).u32(note.salt).u64(note.generation).u64(note.lsn).big64(note.inode);
  const fields = writer.finish();
  const block = new Uint8Array(BLOCK_BYTES);
  block.set(new ByteWriter().raw(fields).u32(crc32c(fields)).finish());
  return block;
}

/** Null unless the checksum holds. */
export function decodeEndNote(bytes: Uint8Array): EndNote | null {
  if (bytes.length < BLOCK_BYTES || new ByteReader(bytes.subarray(FIELD_BYTES)).u32() !== crc32c(bytes, 0, FIELD_BYTES)) {
    return null;
  }
  const reader = new ByteReader(bytes);
  return {
    diskId: readDiskId(reader),
    boot: reader.u64(),
    start: reader.u32(),
    salt: reader.u32(),
    generation: reader.u64(),
    lsn: reader.u64(),
    inode: reader.big64(),
  };
}

/** Throws a StorageFailure if the log ends before the noted batch. Returns a warning instead for a copy that was not made at one moment. */
export async function checkEnd(fileSystem: FileSystem, directory: string, log: RecoveredLog): Promise<readonly string[]> {
  const found = await readEndNote(fileSystem, pathIn(directory, END_NOTE_FILE));
  if (found === null || isStale(found.note, log.durable) || !endsBefore(log, found.note)) {
    return [];
  }
  const { path, position } = log.newest;
  const finding = `the log ends at byte ${position}, but ${END_NOTE_FILE} shows that more was synced`;
  if (found.isCopy) {
    return [`${path}: ${finding}. The directory was copied from a server that had not stopped, and lacks its last writes.`];
  }
  throw corrupt(path, `${finding}: its end is lost`);
}

/** Whether the note is of another store, or the log has gone on under a release that keeps no note. */
function isStale(note: EndNote, { diskId, boot, start }: Durable): boolean {
  return diskId !== note.diskId || boot > note.boot || (boot === note.boot && start !== note.start);
}

/** A segment with another salt was rewound, and counts its batches anew. */
function endsBefore({ newest, lastLsn }: RecoveredLog, note: EndNote): boolean {
  return newest.generation === note.generation ? newest.salt === note.salt && lastLsn < note.lsn : newest.generation < note.generation;
}

/** `isCopy`: the note may have been copied later than the log, while both were written. */
async function readEndNote(fileSystem: FileSystem, path: string): Promise<{ readonly note: EndNote; readonly isCopy: boolean } | null> {
  try {
    await using file = await fileSystem.open(path, { mode: "read", durable: false });
    const note = decodeEndNote(await file.read(0, BLOCK_BYTES));
    return note && { note, isCopy: note.inode !== ANY_INODE && note.inode !== (await file.inodeNumber?.()) };
  } catch (error) {
    if (codeOf(error) === "ENOENT" || isUnreadable(error)) {
      return null;
    }
    throw error;
  }
}

export type EndNoteKeeperOptions = {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  /** Null once the storage has failed. */
  readonly syncedEnd: () => SyncedEnd | null;
  /** While it is, no file is made: the log needs what the ballast frees. */
  readonly isSpaceLow: () => boolean;
  readonly onFailure: (failure: StorageFailure) => void;
};

/** Rewrites the note in place. Until the stop it leaves the sync to the system, so that it does not slow the log's. */
export class EndNoteKeeper {
  private readonly options: EndNoteKeeperOptions;
  private readonly path: string;
  private file: File | null = null;
  private inode = ANY_INODE;
  private notedLsn = 0;
  private writing: Promise<void> | null = null;

  constructor(options: EndNoteKeeperOptions) {
    this.options = options;
    this.path = pathIn(options.directory, END_NOTE_FILE);
  }

  /** Begins to note the end, if that has moved. */
  update(): void {
    if (this.writing === null && this.options.syncedEnd()?.lsn !== this.notedLsn) {
      this.writing = this.write({ isLast: false }).finally(() => {
        this.writing = null;
      });
    }
  }

  /** Notes the end of a log that is closed. */
  async close(): Promise<void> {
    await this.writing;
    await this.write({ isLast: true });
    await this.file?.close();
  }

  private async write({ isLast }: { readonly isLast: boolean }): Promise<void> {
    const end = this.options.syncedEnd();
    try {
      const file = end && (this.file ?? (await this.open()));
      if (end === null || file === null) {
        return;
      }
      await writeAt(file, 0, encodeEndNote({ ...end, inode: isLast ? ANY_INODE : this.inode }));
      this.notedLsn = end.lsn;
      if (isLast) {
        await file.sync();
      }
    } catch (error) {
      // A server goes on with a full disk or a deleted directory, and the note then lags.
      if (!isNoSpace(error) && codeOf(error) !== "ENOENT") {
        this.options.onFailure(failureOf(error, this.path, "note the end of the log"));
      }
    }
  }

  private async open(): Promise<File | null> {
    const { fileSystem, directory, isSpaceLow } = this.options;
    const isNew = !(await fileSystem.list(directory)).includes(END_NOTE_FILE);
    if (isNew && isSpaceLow()) {
      return null;
    }
    this.file = await fileSystem.open(this.path, { mode: isNew ? "create" : "update", durable: false });
    this.inode = (await this.file.inodeNumber?.()) ?? ANY_INODE;
    if (isNew) {
      await fileSystem.syncDirectory(directory);
    }
    return this.file;
  }
}
