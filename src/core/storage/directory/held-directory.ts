/**
 * The disk for the holder of a lock that can be lost (docs/internals/storage.md §1). Each change asks for the lock first, so that it does
 * not harm a successor's files. A durable write asks again before it counts as done: if the lock is held then, every successor will read
 * that write.
 */

import { codeOf } from "../../../base/errors.ts";
import type { Clock } from "../../ports/clock.ts";
import type { DirectoryLock, File, FileSystem } from "../../ports/file.ts";
import { StorageFailure } from "../storage-failure.ts";
import { FORMAT_FILE } from "./layout.ts";

/** How long the deletion of a directory's files may take, from those of the lock to the format file. */
const DELETION_MS = 1000;

export type Holder = {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly lock: DirectoryLock;
  /** Whether to go on although the lock is lost. */
  readonly isExcused?: () => Promise<boolean>;
};

/** Returns nothing, or resolves, if the holder may go on. */
type Check = () => Promise<void> | undefined;
type Done = (error: Error | null) => void;

/** Once the lock is lost, changes fail with a StorageFailure. So does `freeBytes`, by which an idle server notices. */
export function whileHeld({ fileSystem, directory, lock: { isHeld }, isExcused }: Holder): FileSystem {
  if (isHeld === undefined) {
    return fileSystem;
  }
  let isLost = false;
  const judge = async (answer: boolean | Promise<boolean>): Promise<void> => {
    if (!(await answer) && !(!isLost && (await isExcused?.()))) {
      isLost = true;
      throw new StorageFailure("locked", "the lock of the data directory was lost, so another process may have taken it over", {
        path: directory,
        remedy: "Keep the directory, and start one server on it. Never delete its files lock.* while a process uses it.",
      });
    }
  };
  const check: Check = () => {
    const answer = !isLost && isHeld();
    return answer === true ? undefined : judge(answer);
  };
  const checked = async <T>(work: () => Promise<T>): Promise<T> => {
    await check();
    return work();
  };
  return {
    list: (path) => fileSystem.list(path),
    makeDirectory: (path) => checked(() => fileSystem.makeDirectory(path)),
    open: (path, options) =>
      options.mode === "read"
        ? fileSystem.open(path, options)
        : checked(async () => heldFile(await fileSystem.open(path, options), check, options.durable)),
    rename: (from, to) => checked(() => fileSystem.rename(from, to)),
    remove: (path) => checked(() => fileSystem.remove(path)),
    syncDirectory: (path) => fileSystem.syncDirectory(path).then(check),
    freeBytes: (path) => checked(() => fileSystem.freeBytes(path)),
    allocate: fileSystem.allocate,
    // The holder has this directory already.
    lock: async (path) => (path === directory ? { release: async () => {} } : fileSystem.lock(path)),
  };
}

function heldFile(file: File, check: Check, isDurable: boolean): File {
  const ifHeld = (work: () => void, done: Done): void => {
    const checking = check();
    if (checking === undefined) {
      work();
    } else {
      void checking.then(work, done);
    }
  };
  return {
    write(position, bytes, done) {
      const written: Done = (error) => (error === null && isDurable ? ifHeld(() => done(null), done) : done(error));
      ifHeld(() => file.write(position, bytes, written), done);
    },
    read: (position, length, room) => file.read(position, length, room),
    sha256: file.sha256?.bind(file),
    inodeNumber: file.inodeNumber?.bind(file),
    sync: () => file.sync(),
    size: () => file.size(),
    async truncate(size) {
      await check();
      await file.truncate(size);
    },
    close: () => file.close(),
    [Symbol.asyncDispose]: () => file.close(),
  };
}

/** Whether the store's files are gone, or go within a moment, and nothing shows that a successor is exchanging them. */
export async function isDeleted({ fileSystem, directory, clock }: Omit<Holder, "lock"> & { readonly clock: Clock }): Promise<boolean> {
  const isMissing = (): Promise<boolean> =>
    fileSystem.list(directory).then(
      (names) => !names.some((name) => name === FORMAT_FILE || /^(lock|forced)\./.test(name)),
      (error: unknown) => codeOf(error) === "ENOENT",
    );
  return (await isMissing()) || new Promise<void>((resolve) => clock.after(DELETION_MS, resolve)).then(isMissing);
}

/** For the operator, if the lock does not reach other machines. */
export function lockWarnings({ lack }: DirectoryLock, directory: string): readonly string[] {
  const remedy = "If the volume is shared, mount it with locks.";
  return lack == null
    ? []
    : [`${directory} has no file lock (${lack}), so a server on another machine would not wait for this one. ${remedy}`];
}
