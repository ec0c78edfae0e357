/**
 * The File port over Node's fs: the thin end of the storage layer. It decides nothing, retries nothing but a write or read
 * that the system cut short, and passes every error on as it came.
 */
import * as fs from "node:fs";
import * as fsPromises from "node:fs/promises";
import { dirname } from "node:path";
import { performance } from "node:perf_hooks";
import { returnable } from "../../base/native.ts";
import type { DirectoryLock, File, FileSystem, OpenOptions } from "../../core/ports/file.ts";
import { alignedBytes, isAligned } from "./aligned-memory.ts";
import { FlushPace } from "./flush-pace.ts";
import { lockDirectory } from "./node-directory-lock.ts";
import { startThread } from "./own-programs.ts";
import type { Sha256Job } from "./sha256-worker.ts";

const { O_RDONLY, O_RDWR, O_CREAT, O_EXCL, O_DSYNC, O_DIRECT } = fs.constants;
/** Only the server's user may read the files, which hold clients' data and the secrets of their sessions. */
const FILE_MODE = 0o600;
export const DIRECTORY_MODE = 0o700;

/**
 * On Linux O_DSYNC makes write and sync one system call and one hop through the pool. Elsewhere it does not reach
 * the medium (on macOS only F_FULLFSYNC does, which is what Node's fdatasync calls there), so the sync is a call of its own.
 */
const SYNCS_ON_WRITE = process.platform === "linux";

/** After this much time in blocking reads, the thread pool is used: the event loop gets a turn, and a slow disk several reads at once. */
const BLOCKING_MS_MAX = 5;

export class NodeFileSystem implements FileSystem {
  readonly allocate = alignedBytes;
  /** The pace of durable writes, which are the log's commits and zeros. */
  private readonly pace: FlushPace;

  constructor(pace = new FlushPace()) {
    this.pace = pace;
  }

  async list(directory: string): Promise<readonly string[]> {
    return await fsPromises.readdir(directory);
  }

  /** Makes one level at a time. Node's recursive mkdir loops for ever on a file system that refuses with ENOENT, such as /proc. */
  async makeDirectory(directory: string): Promise<void> {
    const levels = [directory];
    for (let above = dirname(directory); await isMissing(above); above = dirname(above)) {
      levels.unshift(above);
    }
    for (const level of levels) {
      if (await makeOne(level, level === directory ? DIRECTORY_MODE : undefined)) {
        await this.syncDirectory(dirname(level));
      }
    }
  }

  async open(path: string, { mode, durable, mayBlock }: OpenOptions): Promise<File> {
    const flags = mode === "read" ? O_RDONLY : mode === "create" ? O_RDWR | O_CREAT | O_EXCL : O_RDWR;
    const sync = durable && mode !== "read";
    const handle = await open(path, sync && SYNCS_ON_WRITE ? flags | O_DSYNC : flags);
    if (mode === "read" && mayBlock === true) {
      return new BlockingFile(handle, false);
    }
    if (sync && SYNCS_ON_WRITE) {
      const direct = await open(path, O_RDWR | O_DSYNC | O_DIRECT).catch(() => undefined); // not every file system has it
      return new LogFile(handle, direct, this.pace);
    }
    return new NodeFile(handle, sync);
  }

  async rename(from: string, to: string): Promise<void> {
    await fsPromises.rename(from, to);
  }

  async remove(path: string): Promise<void> {
    await fsPromises.unlink(path);
  }

  async syncDirectory(directory: string): Promise<void> {
    await using handle = await fsPromises.open(directory, "r");
    await handle.sync();
  }

  async freeBytes(path: string): Promise<number> {
    // `bsize` is only the best size for a transfer, which on virtiofs is 256 blocks.
    const { bavail, frsize } = await fsPromises.statfs(path);
    return bavail * frsize;
  }

  async lock(directory: string): Promise<DirectoryLock> {
    return await lockDirectory(directory);
  }
}

/** Descriptors and callbacks, not FileHandle: the write is the hot path of the whole server. */
class NodeFile implements File {
  protected readonly descriptor: number;
  private readonly syncsAfterWrite: boolean;
  private closed = false;

  constructor(descriptor: number, syncsAfterWrite: boolean) {
    this.descriptor = descriptor;
    this.syncsAfterWrite = syncsAfterWrite;
  }

  write(position: number, bytes: Uint8Array, done: (error: Error | null) => void): void {
    fs.write(this.descriptor, bytes, 0, bytes.length, position, (error, written) => {
      if (error !== null) {
        done(error);
      } else if (written < bytes.length) {
        this.write(position + written, bytes.subarray(written), done);
      } else if (this.syncsAfterWrite) {
        fs.fdatasync(this.descriptor, done);
      } else {
        done(null);
      }
    });
  }

  async read(position: number, length: number, room: Uint8Array = returnable(length)): Promise<Uint8Array> {
    let filled = 0;
    while (filled < length) {
      const count = await this.readSome(room.subarray(filled, length), position + filled);
      if (count === 0) {
        break;
      }
      filled += count;
    }
    return room.subarray(0, filled);
  }

  protected readSome(into: Uint8Array, position: number): Promise<number> | number {
    return read(this.descriptor, into, position);
  }

  async sha256(end: number): Promise<Uint8Array> {
    const worker = startThread("sha256-worker", { descriptor: this.descriptor, end } satisfies Sha256Job);
    return await new Promise((resolve, reject) => worker.once("message", resolve).once("error", reject));
  }

  sync(): Promise<void> {
    return settled((done) => fs.fdatasync(this.descriptor, done));
  }

  size(): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.fstat(this.descriptor, (error, stats) => (error === null ? resolve(stats.size) : reject(error)));
    });
  }

  inodeNumber(): Promise<bigint> {
    return new Promise((resolve, reject) => {
      fs.fstat(this.descriptor, { bigint: true }, (error, stats) => (error === null ? resolve(stats.ino) : reject(error)));
    });
  }

  truncate(size: number): Promise<void> {
    return settled((done) => fs.ftruncate(this.descriptor, size, done));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {
    if (!this.closed) {
      this.closed = true;
      await settled((done) => fs.close(this.descriptor, done));
    }
  }
}

/** A file that is read on the main thread. From the system's cache, that is several times as fast. */
class BlockingFile extends NodeFile {
  private blockedMs = 0;

  protected override readSome(into: Uint8Array, position: number): Promise<number> | number {
    if (this.blockedMs > BLOCKING_MS_MAX) {
      return read(this.descriptor, into, position).finally(() => {
        this.blockedMs = 0;
      });
    }
    const from = performance.now();
    const count = fs.readSync(this.descriptor, into, 0, into.length, position);
    this.blockedMs += performance.now() - from;
    return count;
  }
}

/**
 * A file of the log. Its writes are on disk when they return, and run on the main thread if the disk is quick. Aligned ones bypass the
 * page cache, which saves a third of their CPU time. So a restart and a catch-up read the disk. Linux keeps the cache consistent with them.
 */
class LogFile extends NodeFile {
  private readonly pace: FlushPace;
  /** The same file with O_DIRECT. */
  private direct: number | undefined;
  /** The file system has refused a direct write, because it needs a larger alignment. */
  private isDirectRefused = false;

  constructor(descriptor: number, direct: number | undefined, pace: FlushPace) {
    super(descriptor, false);
    this.direct = direct;
    this.pace = pace;
  }

  override write(position: number, bytes: Uint8Array, done: (error: Error | null) => void): void {
    const direct = !this.isDirectRefused && isAligned(bytes, position) ? this.direct : undefined;
    const descriptor = direct ?? this.descriptor;
    const onWritten: OnWritten = (error, written) => {
      if (direct !== undefined && error?.code === "EINVAL") {
        this.isDirectRefused = true;
        this.write(position, bytes, done);
      } else if (error === null && written < bytes.length) {
        this.write(position + written, bytes.subarray(written), done);
      } else {
        done(error);
      }
    };
    if (this.pace.allows(bytes.length)) {
      // The write runs after this turn's messages have left: their microtasks were queued earlier.
      queueMicrotask(() => this.writeNow(descriptor, position, bytes, onWritten));
      return;
    }
    const from = performance.now();
    fs.write(descriptor, bytes, 0, bytes.length, position, (error, written) => {
      this.pace.note(performance.now() - from);
      onWritten(error, written);
    });
  }

  override async close(): Promise<void> {
    const { direct } = this;
    this.direct = undefined;
    await Promise.all([super.close(), direct !== undefined && settled((done) => fs.close(direct, done))]);
  }

  private writeNow(descriptor: number, position: number, bytes: Uint8Array, onWritten: OnWritten): void {
    const from = performance.now();
    let written: number;
    try {
      written = fs.writeSync(descriptor, bytes, 0, bytes.length, position);
    } catch (error) {
      onWritten(error as Error, 0);
      return;
    }
    this.pace.note(performance.now() - from);
    onWritten(null, written);
  }
}

type OnWritten = (error: NodeJS.ErrnoException | null, written: number) => void;

async function isMissing(path: string): Promise<boolean> {
  return await fsPromises.stat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === "ENOENT",
  );
}

/** Makes one directory; returns false if it existed. */
async function makeOne(directory: string, mode?: number): Promise<boolean> {
  try {
    await fsPromises.mkdir(directory, mode);
    return true;
  } catch (error) {
    const isThere = await fsPromises.stat(directory).then(
      (found) => found.isDirectory(),
      () => false,
    );
    if (isThere) {
      return false;
    }
    throw error;
  }
}

function open(path: string, flags: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.open(path, flags, FILE_MODE, (error, descriptor) => (error === null ? resolve(descriptor) : reject(error)));
  });
}

function read(descriptor: number, into: Uint8Array, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.read(descriptor, into, 0, into.length, position, (error, count) => (error === null ? resolve(count) : reject(error)));
  });
}

function settled(start: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => (error === null || error === undefined ? resolve() : reject(error)));
  });
}
