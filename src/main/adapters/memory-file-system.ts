/**
 * Files in memory, for an embedded server that keeps nothing. Files are sparse, so the zeros that the log writes ahead of use take no
 * memory. It must never touch a disk or imitate a fault: the simulator has a disk for that.
 */
import { basename, dirname } from "node:path/posix";
import type { DirectoryLock, File, FileSystem, OpenOptions } from "../../core/ports/file.ts";

const PAGE_BYTES = 64 * 1024;
const ZEROS = new Uint8Array(PAGE_BYTES);

/** The contents of a file. A missing page holds zeros. */
type Contents = { size: number; readonly pages: Map<number, Uint8Array> };

/** An empty file system that lives as long as this object. */
export class MemoryFileSystem implements FileSystem {
  private readonly directories = new Map<string, Map<string, Contents>>();
  private readonly locked = new Set<string>();

  async list(directory: string): Promise<readonly string[]> {
    const below = [...this.directories.keys()].filter((path) => path !== directory && dirname(path) === directory);
    return [...this.filesIn(directory).keys(), ...below.map((path) => basename(path))];
  }

  async makeDirectory(directory: string): Promise<void> {
    for (let path = directory; !this.directories.has(path); path = dirname(path)) {
      this.directories.set(path, new Map());
    }
  }

  async open(path: string, { mode }: OpenOptions): Promise<File> {
    if (mode === "create") {
      const files = this.filesIn(dirname(path));
      if (files.has(basename(path))) {
        throw failure("EEXIST", path);
      }
      files.set(basename(path), { size: 0, pages: new Map() });
    }
    return new MemoryFile(this.contentsOf(path), mode !== "read");
  }

  async rename(from: string, to: string): Promise<void> {
    const contents = this.contentsOf(from);
    this.filesIn(dirname(from)).delete(basename(from));
    this.filesIn(dirname(to)).set(basename(to), contents);
  }

  async remove(path: string): Promise<void> {
    if (!this.filesIn(dirname(path)).delete(basename(path))) {
      throw failure("ENOENT", path);
    }
  }

  async syncDirectory(): Promise<void> {}

  /** Never full: the quota of the store is the bound. */
  async freeBytes(): Promise<number> {
    return Number.MAX_SAFE_INTEGER;
  }

  async lock(directory: string): Promise<DirectoryLock> {
    if (this.locked.has(directory)) {
      throw failure("ELOCKED", directory);
    }
    this.locked.add(directory);
    return { release: async () => void this.locked.delete(directory) };
  }

  private filesIn(directory: string): Map<string, Contents> {
    return found(this.directories.get(directory), directory);
  }

  private contentsOf(path: string): Contents {
    return found(this.filesIn(dirname(path)).get(basename(path)), path);
  }
}

class MemoryFile implements File {
  private readonly contents: Contents;
  private readonly isWritable: boolean;

  constructor(contents: Contents, isWritable: boolean) {
    this.contents = contents;
    this.isWritable = isWritable;
  }

  write(position: number, bytes: Uint8Array, done: (error: Error | null) => void): void {
    if (!this.isWritable) {
      setImmediate(done, failure("EBADF", "the file is open for reading"));
      return;
    }
    const { pages, size } = this.contents;
    for (const { number, offset, piece } of piecesOf(bytes, position)) {
      if (!pages.has(number) && Buffer.compare(piece, ZEROS.subarray(0, piece.length)) !== 0) {
        pages.set(number, new Uint8Array(PAGE_BYTES));
      }
      pages.get(number)?.set(piece, offset);
    }
    this.contents.size = Math.max(size, position + bytes.length);
    setImmediate(done, null);
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    const { pages, size } = this.contents;
    const bytes = new Uint8Array(Math.max(0, Math.min(length, size - position)));
    for (const { number, offset, piece } of piecesOf(bytes, position)) {
      piece.set((pages.get(number) ?? ZEROS).subarray(offset, offset + piece.length));
    }
    return bytes;
  }

  async size(): Promise<number> {
    return this.contents.size;
  }

  async truncate(size: number): Promise<void> {
    for (const [number, page] of this.contents.pages) {
      page.fill(0, Math.max(0, size - number * PAGE_BYTES));
    }
    this.contents.size = size;
  }

  async sync(): Promise<void> {}

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {}
}

/** Cuts `bytes`, which belong at `position` of a file, at the borders of its pages. */
function* piecesOf(bytes: Uint8Array, position: number) {
  for (let from = 0; from < bytes.length;) {
    const offset = (position + from) % PAGE_BYTES;
    const piece = bytes.subarray(from, from + PAGE_BYTES - offset);
    yield { number: Math.floor((position + from) / PAGE_BYTES), offset, piece };
    from += piece.length;
  }
}

function found<T>(entry: T | undefined, path: string): T {
  if (entry === undefined) {
    throw failure("ENOENT", path);
  }
  return entry;
}

function failure(code: string, detail: string): Error {
  return Object.assign(new Error(`${code}: ${detail}`), { code });
}
