/** An exclusive lock on a file, which a network file system passes on to its server. No child inherits it: Node opens files with O_CLOEXEC. */
import { constants } from "node:fs";
import { type FileHandle, open, readdir, stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { codeOf, messageOf } from "../../base/errors.ts";
import { flock } from "./libc.ts";

/** NFS locks a file exclusively only if it is open for writing. */
const FLAGS = constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW;
const READ_ONLY = constants.O_RDONLY | constants.O_NOFOLLOW;
const MODE = 0o600;
/** How `flock` fails where files cannot be locked at all: on such a file system, or under a filter of system calls. */
const NO_LOCKS: readonly unknown[] = ["ENOLCK", "ENOSYS", "ENOTSUP", "EINVAL", "EBADF", "EPERM"];
/** How it fails if another process has the lock. The second is of SMB. */
const TAKEN: readonly unknown[] = ["EAGAIN", "EACCES"];

/** The files whose lock was taken at the last attempt. Locks work there, so a failure now does not mean that the holder has gone. */
const taken = new Set<string>();

/** Closing the file frees the lock. `lack` says why the file is open without one. */
export type FileLock = { readonly file: FileHandle; readonly lack: string | null };

/** Makes the file if it is missing, and locks it. Null if another process has the lock, or had it a moment ago. */
export async function lockFile(path: string): Promise<FileLock | null> {
  let lock: FileLock | null = null;
  try {
    lock = await tryLock(path, FLAGS);
    if (lock === null || (lock.lack !== null && taken.has(path))) {
      taken.add(path);
      await lock?.file.close();
      return null;
    }
    taken.delete(path);
    // A holder removes the file before it closes it, and the lock of a removed file excludes nobody. A listing passes the system's caches.
    const isListed = (await readdir(dirname(path))).includes(basename(path));
    if (isListed && (await stat(path)).ino === (await lock.file.stat()).ino) {
      return lock;
    }
  } catch (error) {
    if (codeOf(error) !== "ENOENT" && codeOf(error) !== "ESTALE") {
      await lock?.file.close();
      throw error;
    }
  }
  await lock?.file.close();
  return null;
}

/** Whether another process has the lock. It writes nothing, so it also works on a read-only mount. False if that cannot be found out. */
export async function isLocked(path: string): Promise<boolean> {
  const lock = await tryLock(path, READ_ONLY).catch(() => undefined);
  await lock?.file.close();
  return lock === null;
}

async function tryLock(path: string, flags: number): Promise<FileLock | null> {
  const file = await open(path, flags, MODE);
  try {
    flock(file.fd, flags === READ_ONLY ? "shared" : "exclusive");
    return { file, lack: null };
  } catch (error) {
    if (NO_LOCKS.includes(codeOf(error))) {
      return { file, lack: messageOf(error) };
    }
    await file.close();
    if (TAKEN.includes(codeOf(error))) {
      return null;
    }
    throw error;
  }
}
