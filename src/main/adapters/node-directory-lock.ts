/**
 * Allows one process per data directory (docs/internals/storage.md §1). The holder has a file lock, which reaches other machines. It also
 * listens on a Unix socket in the directory, which is all that earlier releases know, and all there is where files cannot be locked.
 *
 * A process listens under a name that is never used again, and only then connects to the other sockets. It gives up if one accepts, and
 * removes those that refuse: their processes are dead, or on another machine. So no process of any release gets the directory while another
 * one's name is in it, and a holder that still finds its own name has had no successor.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, open, readdir, rm, statfs, symlink, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { codeOf, isUnreadable } from "../../base/errors.ts";
import type { DirectoryLock } from "../../core/ports/file.ts";
import { type FileLock, isLocked, lockFile } from "./file-lock.ts";

/** Every release ignores the names that begin with "lock.". */
const LOCK_FILE = "lock.file";
/** lock.<process id>.<time><random> */
const SOCKET_NAME = /^lock\.(\d+)\.[0-9a-f]{24}$/;
/** A socket's path has 108 bytes on Linux, 104 on macOS; the name takes some. */
const SOCKET_PATH_MAX = 100;
const SOCKET_NAME_MAX = 50;
/** Of the 103 bytes on macOS, the link below TMPDIR takes 16, and the socket's name up to 37. */
const TMPDIR_BYTES_MAX = 50;
/** How a sandbox refuses all Unix sockets, as under systemd's RestrictAddressFamilies. */
const SOCKETS_FORBIDDEN = "EAFNOSUPPORT";
/** That, and how file systems without sockets refuse one. */
const NO_SOCKETS = [SOCKETS_FORBIDDEN, "EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL"];
/** How a connection fails if no holder is known behind the name. Without sockets, the file lock has shown that there is none. */
const NO_HOLDER = [SOCKETS_FORBIDDEN, "ECONNREFUSED", "ENOENT", "ENOTSOCK"];
const DESCRIPTORS = "/proc/self/fd";
const DESCRIPTOR_WAIT_MS = 20;
/** ext4, XFS, Btrfs, ZFS, F2FS, tmpfs and overlayfs, as Linux numbers them. Any other may be shared, and answer from a stale cache. */
const LOCAL_TYPES = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0x01021994, 0x794c7630];

/** Takes the lock of `directory`, which exists. Rejects with code ELOCKED, naming the process that has it. */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const shortcut = await shortPath(directory);
  try {
    return await take(directory, shortcut?.path ?? directory);
  } finally {
    await shortcut?.remove();
  }
}

/** `socketDirectory`: the directory by a name that is short enough for sockets. */
async function take(directory: string, socketDirectory: string): Promise<DirectoryLock> {
  const isLocal = LOCAL_TYPES.includes((await statfs(directory)).type);
  const name = `lock.${process.pid}.${Date.now().toString(16).padStart(12, "0")}${randomBytes(6).toString("hex")}`;
  const path = join(directory, name);
  const fileLock = await lockFile(join(directory, LOCK_FILE)).catch(async (error: unknown) => {
    // A read-only mount may show a directory that is in use through another.
    const others = await otherSockets(socketDirectory, name).catch(() => undefined);
    return others?.alive !== undefined || (await isLocked(join(directory, LOCK_FILE))) ? null : Promise.reject(error);
  });
  if (fileLock === null) {
    throw inUse(directory, (await otherSockets(socketDirectory, name)).alive);
  }
  const server = createServer((socket) => socket.destroy()).unref();
  const isHeld = (): true | Promise<boolean> => (isLocal && existsSync(path)) || isListed(directory, name);
  const leave = async (ownsFile: boolean | Promise<boolean>): Promise<void> => {
    try {
      if (await ownsFile) {
        await rm(join(directory, LOCK_FILE), { force: true });
      }
      await rm(path, { force: true });
    } catch (error) {
      // A file system may turn read-only when it meets damage. The files then stay as after a kill, and the first error is the one to tell.
      if (codeOf(error) !== "EROFS" && !isUnreadable(error)) {
        throw error;
      }
    } finally {
      server.close();
      await fileLock.file.close();
    }
  };
  try {
    await once(server.listen(join(socketDirectory, name)), "listening").catch((error) => markWithoutSocket(path, fileLock, error));
    const { alive, refusing } = await otherSockets(socketDirectory, name);
    if (alive !== undefined || !(await isHeld())) {
      throw inUse(directory, alive);
    }
    await Promise.all(refusing.map((other) => rm(join(directory, other), { force: true })));
    return { release: () => leave(isHeld()), isHeld, mayHaveEvicted: !isLocal && refusing.length > 0, lack: fileLock.lack };
  } catch (error) {
    await leave(fileLock.lack === null).catch(() => "the first error says more");
    throw error;
  }
}

/** Some file systems, such as SMB, have no sockets. The file lock then excludes the others, and a plain file bears the holder's name. */
async function markWithoutSocket(path: string, { lack }: FileLock, cause: unknown): Promise<void> {
  if (!NO_SOCKETS.includes(codeOf(cause))) {
    throw cause;
  }
  if (lack !== null) {
    const who = codeOf(cause) === SOCKETS_FORBIDDEN ? "this process may have" : "its file system takes";
    throw Object.assign(new Error(`${who} no socket, and no file lock: ${lack}`, { cause }), { code: "ENOLCK" });
  }
  await writeFile(path, "");
}

/** Opening a directory makes a network file system ask its server. That needs a descriptor, for which it waits. */
async function isListed(directory: string, name: string): Promise<boolean> {
  for (;;) {
    try {
      return (await readdir(directory)).includes(name);
    } catch (error) {
      if (codeOf(error) !== "EMFILE" && codeOf(error) !== "ENFILE") {
        return codeOf(error) === "ENOENT" ? false : Promise.reject(error);
      }
      await delay(DESCRIPTOR_WAIT_MS);
    }
  }
}

function inUse(directory: string, socket: string | undefined): Error {
  const owner = Number(SOCKET_NAME.exec(socket ?? "")?.[1]);
  // Each container has a process 1 of its own.
  const known = owner === process.pid && owner !== 1 ? "this very process" : `process ${owner}`;
  const who = socket === undefined ? "another process, perhaps on another machine" : known;
  return Object.assign(new Error(`the data directory ${directory} is in use by ${who}`), { code: "ELOCKED" });
}

async function otherSockets(directory: string, own: string): Promise<{ alive: string | undefined; refusing: readonly string[] }> {
  const names = (await readdir(directory)).filter((name) => SOCKET_NAME.test(name) && name !== own);
  const refuses = await Promise.all(names.map((name) => isRefusing(join(directory, name))));
  return { alive: names.find((_, at) => !refuses[at]), refusing: names.filter((_, at) => refuses[at]) };
}

/** The kernel accepts for a process that is stopped, too. */
async function isRefusing(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return false;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === "EACCES" || code === "EPERM" ? Promise.reject(error) : NO_HOLDER.includes(code ?? "") || isUnreadable(error);
  } finally {
    socket.destroy();
  }
}

/**
 * A temporary name for a directory whose path is too long for a socket. A bound socket does not need it any more. Linux has one for each
 * open descriptor, so nothing is written outside the directory.
 */
async function shortPath(directory: string): Promise<{ readonly path: string; readonly remove: () => Promise<void> } | null> {
  if (Buffer.byteLength(directory) + SOCKET_NAME_MAX <= SOCKET_PATH_MAX) {
    return null;
  }
  if (existsSync(DESCRIPTORS)) {
    const handle = await open(directory);
    return { path: `${DESCRIPTORS}/${handle.fd}`, remove: () => handle.close() };
  }
  const folder = await mkdtemp(join(Buffer.byteLength(tmpdir()) <= TMPDIR_BYTES_MAX ? tmpdir() : "/tmp", "synod-"));
  const path = join(folder, "d");
  await symlink(resolve(directory), path);
  return { path, remove: () => rm(folder, { recursive: true, force: true }) };
}
