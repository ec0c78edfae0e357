/** The directories, files and locks of one disk. It knows nothing of time, processes or faults: SimDisk adds those. */
import { Directory } from "./directory.ts";
import { DiskError } from "./disk-error.ts";
import { Inode } from "./inode.ts";

/** All files of a disk as a backup has them: the content by name, by directory. */
export type DiskCopy = ReadonlyMap<string, ReadonlyMap<string, Uint8Array>>;

/** The contents of a disk. */
export class Volume {
  /** Bytes that all files together may take. */
  capacity = Number.POSITIVE_INFINITY;
  /** The directories that are locked. */
  readonly locks = new Set<string>();
  protected readonly directories = new Map<string, Directory>();

  /** Bytes that all files together take. */
  used(): number {
    let used = 0;
    for (const inode of this.inodes()) {
      used += inode.size;
    }
    return used;
  }

  inode(path: string): Inode {
    const { directory, name } = splitPath(path);
    const inode = this.directoryOf(directory).names.get(name);
    if (inode === undefined) {
      throw new DiskError("ENOENT", path);
    }
    return inode;
  }

  /** All files as the system sees them now. */
  copy(): DiskCopy {
    const copyOf = ({ names }: Directory): ReadonlyMap<string, Uint8Array> =>
      new Map([...names].map(([name, inode]) => [name, inode.read(0, inode.size)]));
    return new Map([...this.directories].map(([path, directory]) => [path, copyOf(directory)]));
  }

  /** Files that were brought here from another disk, in a directory of their own, all of them on disk. Only while no process runs. */
  place(path: string, files: ReadonlyMap<string, Uint8Array>): void {
    this.makeDirectory(path);
    this.directoryOf(path).replace(new Map([...files].map(([name, content]) => [name, Inode.of(content)])));
  }

  findDirectory(path: string): Directory | undefined {
    return this.directories.get(path);
  }

  directoryOf(path: string): Directory {
    const found = this.findDirectory(path);
    if (found === undefined) {
      throw new DiskError("ENOENT", path);
    }
    return found;
  }

  makeDirectory(path: string): void {
    if (!this.directories.has(path)) {
      this.directories.set(path, new Directory());
    }
  }

  /** Takes the lock of a directory; false if it is held. */
  lock(path: string): boolean {
    if (this.locks.has(path)) {
      return false;
    }
    this.locks.add(path);
    return true;
  }

  unlock(path: string): void {
    this.locks.delete(path);
  }

  /** Each file once, in the order of its names. */
  protected inodes(): Set<Inode> {
    const inodes = new Set<Inode>();
    for (const { names } of this.directories.values()) {
      for (const inode of names.values()) {
        inodes.add(inode);
      }
    }
    return inodes;
  }
}

/** Splits a path at its last slash. */
export function splitPath(path: string): { readonly directory: string; readonly name: string } {
  const at = path.lastIndexOf("/");
  return { directory: path.slice(0, at), name: path.slice(at + 1) };
}
