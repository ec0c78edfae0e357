/**
 * An exclusive lock on a file, which a network file system passes on to its server. Node has no call for it. macOS locks a file as it opens
 * it. Elsewhere the program `flock` locks a descriptor of ours: the lock belongs to the open file, and so outlasts that program. No other
 * child inherits it, because Node opens every file with O_CLOEXEC.
 */
import { constants } from "node:fs";
import { type FileHandle, open, readdir, stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { codeOf, messageOf } from "../../base/errors.ts";

/** NFS locks a file exclusively only if it is open for writing. */
const FLAGS = constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW;
const READ_ONLY = constants.O_RDONLY | constants.O_NOFOLLOW;
const MODE = 0o600;
/** Of macOS; Node does not name it. */
const O_EXLOCK = 0x20;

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

function tryLock(path: string, flags: number): Promise<FileLock | null> {
  return process.platform === "darwin" ? openLocked(path, flags) : openAndLock(path, flags);
}

async function openLocked(path: string, flags: number): Promise<FileLock | null> {
  try {
    return { file: await open(path, flags | O_EXLOCK | constants.O_NONBLOCK, MODE), lack: null };
  } catch (error) {
    return codeOf(error) === "EAGAIN" ? null : { file: await open(path, flags, MODE), lack: messageOf(error) };
  }
}

async function openAndLock(path: string, flags: number): Promise<FileLock | null> {
  const file = await open(path, flags, MODE);
  const { status, complaint } = await runFlock(file.fd, flags === READ_ONLY).catch((error: unknown) => ({
    status: -1,
    complaint: codeOf(error) === "ENOENT" ? "the program flock is not installed" : `flock cannot be run: ${messageOf(error)}`,
  }));
  // util-linux and BusyBox both report a taken lock by a silent 1. A program that was killed has not shown that the lock is free.
  if (status === null || (status === 1 && complaint === "")) {
    await file.close();
    return null;
  }
  return { file, lack: status === 0 ? null : complaint || `flock ended with ${status}` };
}

function runFlock(descriptor: number, isShared: boolean): Promise<{ readonly status: number | null; readonly complaint: string }> {
  return new Promise((resolve, reject) => {
    const { spawn } = process.getBuiltinModule("node:child_process");
    // Other variables could make the loader or the locale complain, and a taken lock would pass for a missing one.
    const child = spawn("flock", [isShared ? "-sn" : "-n", "3"], {
      stdio: ["ignore", "ignore", "pipe", descriptor],
      env: { PATH: process.env["PATH"] },
    });
    let complaint = "";
    child.stderr?.on("data", (text) => {
      complaint += text;
    });
    child.on("error", reject).on("close", (status) => resolve({ status, complaint: complaint.trim() }));
  });
}
