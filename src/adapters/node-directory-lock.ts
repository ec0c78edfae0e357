/**
 * Allows one process per data directory. Node has no flock, and process ids are reused, so the holder listens on a Unix socket in the
 * directory instead. The kernel closes the socket when the process ends, so a refused connection marks a stale lock.
 *
 * Each contender listens under a unique name, then renames it into view, and only then checks for others. The later of two therefore sees
 * the earlier, and both can never hold the lock. A name is never reused, so a stale one can be removed without a race.
 *
 * This covers all processes of one machine, containers included. A directory shared over a network is not protected.
 */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdtemp, open, readdir, rename, rm, symlink, unlink } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { whenLate } from "../grpc/patience.js";
import type { DirectoryLock } from "../ports/file.js";

/** lock.<process id>.<time><random>: a contender or holder. Of two contenders, the lower name wins. */
const LOCK_NAME = /^lock\.(\d+)\.[0-9a-f]{24}$/;
/** A socket's path has 108 bytes on Linux, 104 on macOS; the name takes some. */
const SOCKET_PATH_MAX = 100;
const SOCKET_NAME_MAX = 50;
const DESCRIPTORS = "/proc/self/fd";
/** A live process answers at once; one that is stopped counts as alive all the same. */
const ANSWER_MS = 300;
/** How long to wait for another contender to give way. */
const GIVE_WAY_MS = 2000;
const GIVE_WAY_STEP_MS = 10;

type Neighbour = "dead" | "holds" | "contends";

/** Takes the lock of `directory`, which exists. Rejects with code ELOCKED, naming the process that has it. */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const shortcut = await shortPath(directory);
  const contender = new Contender(directory, shortcut?.path ?? directory);
  try {
    await contender.appear();
    await contender.win();
    return { release: () => contender.leave() };
  } catch (error) {
    await contender.leave();
    throw error;
  } finally {
    await shortcut?.remove();
  }
}

class Contender {
  private readonly directory: string;
  /** The directory by a name that is short enough for sockets; good until the lock is taken. */
  private readonly socketDirectory: string;
  private readonly name = `lock.${process.pid}.${Date.now().toString(16).padStart(12, "0")}${randomBytes(6).toString("hex")}`;
  private readonly server: Server;
  private holds = false;

  constructor(directory: string, socketDirectory: string) {
    this.directory = directory;
    this.socketDirectory = socketDirectory;
    this.server = createServer((socket) => {
      socket.on("error", () => socket.destroy());
      socket.end(this.holds ? "holds" : "contends");
    });
    this.server.unref();
  }

  /** Listens, then becomes visible. */
  async appear(): Promise<void> {
    const hidden = `${this.name}.new`;
    await new Promise<void>((done, fail) => {
      this.server.once("error", fail);
      this.server.listen(join(this.socketDirectory, hidden), () => done());
    });
    await rename(join(this.directory, hidden), join(this.directory, this.name));
  }

  /** Takes the lock once no other contender is alive. */
  async win(): Promise<void> {
    for (let waited = 0; ; waited += GIVE_WAY_STEP_MS) {
      const rival = await this.strongestRival();
      if (rival === null) {
        this.holds = true;
        return;
      }
      const mustYield = rival.state === "holds" || rival.name < this.name || waited >= GIVE_WAY_MS;
      if (mustYield) {
        const owner = Number(LOCK_NAME.exec(rival.name)?.[1]);
        // Each container has a process 1 of its own.
        const who = owner === process.pid && owner !== 1 ? "this very process" : `process ${owner}`;
        throw Object.assign(new Error(`the data directory ${this.directory} is in use by ${who}`), { code: "ELOCKED" });
      }
      await new Promise((done) => setTimeout(done, GIVE_WAY_STEP_MS));
    }
  }

  async leave(): Promise<void> {
    // Other processes never remove a name that answers. The hidden name exists only if `appear` failed.
    for (const name of [this.name, `${this.name}.new`]) {
      await rm(join(this.directory, name), { force: true });
    }
    await new Promise<void>((done) => {
      this.server.close(() => done());
    });
  }

  /** The first other process that is alive: a holder if there is one, else the contender with the lowest name. Removes the dead. */
  private async strongestRival(): Promise<{ readonly name: string; readonly state: Neighbour } | null> {
    let strongest: { readonly name: string; readonly state: Neighbour } | null = null;
    for (const name of (await readdir(this.directory)).filter((other) => LOCK_NAME.test(other) && other !== this.name).sort()) {
      const state = await ask(join(this.socketDirectory, name));
      if (state === "dead") {
        await unlink(join(this.directory, name)).catch(ignoreMissing);
      } else if (strongest === null || (state === "holds" && strongest.state !== "holds")) {
        strongest = { name, state };
      }
    }
    return strongest;
  }
}

/** Asks the process behind a socket for its state. Silence counts as holding the lock. */
function ask(path: string): Promise<Neighbour> {
  return new Promise((done, fail) => {
    let text = "";
    const socket = connect(path);
    const endTimeout = whenLate(ANSWER_MS, () => finish("holds"));
    const finish = (state: Neighbour): void => {
      endTimeout();
      socket.destroy();
      done(state);
    };
    socket.setEncoding("utf8");
    socket.on("data", (data) => {
      text += data;
    });
    socket.on("end", () => finish(text === "contends" ? "contends" : "holds"));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "ECONNREFUSED" || error.code === "ENOENT") {
        finish("dead");
      } else if (error.code === "EACCES" || error.code === "EPERM") {
        endTimeout();
        fail(error);
      } else {
        finish("holds");
      }
    });
  });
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
  const folder = await mkdtemp(join(tmpdir(), "synod-"));
  const path = join(folder, "d");
  await symlink(resolve(directory), path);
  return { path, remove: () => rm(folder, { recursive: true, force: true }) };
}

function ignoreMissing(error: NodeJS.ErrnoException): void {
  if (error.code !== "ENOENT") {
    throw error;
  }
}
