/** Keeps one write and one sync of a file under way while the caller makes the next bytes. A failure rejects a later call, `drain` at last. */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { File } from "../../ports/file.ts";
import { writeAt } from "../directory/layout.ts";

export class WriteBehind {
  private readonly file: File;
  private room: Uint8Array = EMPTY_BYTES;
  private writing: Promise<void> = Promise.resolve();
  private syncing: Promise<void> = Promise.resolve();

  constructor(file: File) {
    this.file = file;
  }

  /** `bytes` may be reused once this resolves. */
  async write(position: number, bytes: Uint8Array): Promise<void> {
    await this.writing;
    this.room = this.room.length < bytes.length ? new Uint8Array(2 * bytes.length) : this.room;
    this.room.set(bytes);
    this.writing = awaitedLater(writeAt(this.file, position, this.room.subarray(0, bytes.length)));
  }

  /** Only lightens a later sync: nothing is known to be on disk when it resolves. */
  async beginSync(): Promise<void> {
    await this.syncing;
    this.syncing = awaitedLater(this.file.sync());
  }

  /** Waits until nothing is under way. Rejects if anything has failed. */
  async drain(): Promise<void> {
    await Promise.allSettled([this.writing, this.syncing]);
    await this.writing;
    await this.syncing;
  }
}

function awaitedLater(work: Promise<void>): Promise<void> {
  work.catch(() => "the next call gets the failure");
  return work;
}
