/** Saves a backup whose format is newer than this build, byte for byte. */
import { equalBytes } from "../../base/bytes.js";
import { sha256 } from "../../base/native.js";
import type { FileSystem } from "../ports/file.js";
import { removeIfThere, writeAt } from "../storage/directory/layout.js";
import { SNAPSHOT_CHUNK_MAX } from "../storage/limits.js";
import { guard, StorageFailure } from "../storage/storage-failure.js";

export type Copy = {
  push(bytes: Uint8Array): Promise<void>;
  /** Called once all bytes have come, and match the checksum. */
  finish(checksum: Uint8Array): Promise<void>;
  abort(): Promise<void>;
};

/** The file gets its name only after it is synced and read back. Rejects with a StorageFailure. */
export async function fileCopy(fileSystem: FileSystem, directory: string, path: string): Promise<Copy> {
  const temporary = `${path}.tmp`;
  const step = <T>(work: () => Promise<T>): Promise<T> => guard(temporary, "write a backup", work);
  await step(() => removeIfThere(fileSystem, temporary));
  const file = await step(() => fileSystem.open(temporary, { mode: "create", durable: false }));
  let size = 0;
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closed ??= file.close();
    return closed;
  };
  return {
    push: async (bytes) => {
      await step(() => writeAt(file, size, bytes));
      size += bytes.length;
    },
    finish: (checksum) =>
      step(async () => {
        await file.sync();
        const read = sha256();
        for (let at = 0; at < size; at += SNAPSHOT_CHUNK_MAX) {
          read.update(await file.read(at, Math.min(SNAPSHOT_CHUNK_MAX, size - at)));
        }
        if (!equalBytes(read.digest(), checksum)) {
          throw new StorageFailure("corrupt", "the disk returns other bytes than it was given", { path, remedy: "Use another disk." });
        }
        await close();
        await fileSystem.rename(temporary, path);
        await fileSystem.syncDirectory(directory);
      }),
    abort: () => step(() => close().then(() => removeIfThere(fileSystem, temporary))),
  };
}

/** The last bytes are held back until the checksum matches, so that no reader takes a broken backup for a whole one. */
export function pipedCopy(write: (bytes: Uint8Array) => Promise<void>): Copy {
  let held: Uint8Array = new Uint8Array();
  const push = async (bytes: Uint8Array): Promise<void> => {
    await write(held);
    held = bytes;
  };
  return { push, finish: () => write(held), abort: async () => {} };
}
