/**
 * The disk, as the storage layer sees it. Only the log's write is on the hot path, so it alone takes a callback; everything
 * rare returns a promise. An implementation never hides a failure and never tries again: whether to go on is not its decision.
 *
 * Failures are `Error`s with a POSIX name in `code`: ENOENT, EEXIST, ENOSPC, EIO and so on, and ELOCKED for a directory
 * that another process holds. Paths use "/"; a file is durable under its name only after its directory was synced.
 */

/**
 * read: an existing file, reading only. update: an existing file, reading and writing. create: a new file, reading and writing;
 * fails with EEXIST where there is one.
 */
export type OpenMode = "read" | "update" | "create";

export type OpenOptions = {
  readonly mode: OpenMode;
  /** Every write is on disk, data and what is needed to read it back, when its callback runs (O_DSYNC or as good). */
  readonly durable: boolean;
  /** In the mode read: no requests wait, so reads may hold up the event loop for a moment. That saves a round trip for each. */
  readonly mayBlock?: boolean;
};

/** Disposing of a file closes it. */
export interface File extends AsyncDisposable {
  /**
   * Writes all of `bytes` at byte `position`, extending the file if needed. `done` is called once, never from inside the call, and `bytes`
   * must not change until then. After an error, the content of the range is unknown.
   */
  write(position: number, bytes: Uint8Array, done: (error: Error | null) => void): void;
  /**
   * Up to `length` bytes from byte `position`: fewer only where the file ends. The array is the caller's own.
   * It may be a view of `room`, which must have at least `length` bytes.
   */
  read(position: number, length: number, room?: Uint8Array): Promise<Uint8Array>;
  /** The SHA-256 of the bytes before `end`, from another thread. The file must stay open until it settles. */
  readonly sha256?: ((end: number) => Promise<Uint8Array>) | undefined;
  /** The file's number on its file system, which a copy does not share. */
  readonly inodeNumber?: (() => Promise<bigint>) | undefined;
  /** Resolves when all written data is on disk. After a rejection the file's content is unknown. */
  sync(): Promise<void>;
  /** Bytes. */
  size(): Promise<number>;
  /** Cuts the file, or extends it with zeros. */
  truncate(size: number): Promise<void>;
  /** Closing again changes nothing. */
  close(): Promise<void>;
}

/** A held lock. The operating system frees it when the process ends, however it ends. */
export interface DirectoryLock {
  release(): Promise<void>;
  /**
   * True if no other process has got the directory since the lock was taken. It is asked around each write of the log, so the answer is a
   * promise only where it takes time. Absent if the lock cannot be lost.
   */
  readonly isHeld?: () => true | Promise<boolean>;
  /** The last holder did not release the lock, and may live on another machine with a write under way. */
  readonly mayHaveEvicted?: boolean;
  /** Why the lock excludes only the processes of this machine, if so. */
  readonly lack?: string | null;
}

export interface FileSystem {
  /** Names of files and directories in `directory`, in no order. */
  list(directory: string): Promise<readonly string[]>;
  /** Makes the directory and its parents, durably. Does nothing if it exists. */
  makeDirectory(directory: string): Promise<void>;
  open(path: string, options: OpenOptions): Promise<File>;
  /** Renames atomically within one directory, replacing any file at `to`. */
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Names made, renamed and removed in `directory` are on disk when it resolves. */
  syncDirectory(directory: string): Promise<void>;
  /** Bytes that an ordinary process may still use on the file system of `path`. */
  freeBytes(path: string): Promise<number>;
  /** Excludes every other process from `directory`, which exists. A lock left by a dead process is ignored. */
  lock(directory: string): Promise<DirectoryLock>;
  /** Returns `length` zeros, in memory from which durable writes of whole blocks are cheapest. Absent if any memory is as good. */
  readonly allocate?: ((length: number) => Uint8Array) | undefined;
}
