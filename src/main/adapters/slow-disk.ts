/**
 * A file system whose syncs can be made to take longer, as on a slow disk, for trying out faults.
 * It must never say that something is on disk before it is.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { DirectoryLock, File, FileSystem, OpenOptions } from "../../core/ports/file.ts";

export class SlowDisk implements FileSystem {
  /** How much longer each sync takes. Milliseconds. */
  delayMs = 0;
  readonly allocate: FileSystem["allocate"];
  private readonly inner: FileSystem;

  constructor(inner: FileSystem) {
    this.allocate = inner.allocate;
    this.inner = inner;
  }

  list(directory: string): Promise<readonly string[]> {
    return this.inner.list(directory);
  }

  makeDirectory(directory: string): Promise<void> {
    return this.inner.makeDirectory(directory);
  }

  async open(path: string, options: OpenOptions): Promise<File> {
    return new SlowFile(await this.inner.open(path, options), this, options.durable);
  }

  rename(from: string, to: string): Promise<void> {
    return this.inner.rename(from, to);
  }

  remove(path: string): Promise<void> {
    return this.inner.remove(path);
  }

  syncDirectory(directory: string): Promise<void> {
    return this.inner.syncDirectory(directory);
  }

  freeBytes(path: string): Promise<number> {
    return this.inner.freeBytes(path);
  }

  lock(directory: string): Promise<DirectoryLock> {
    return this.inner.lock(directory);
  }
}

class SlowFile implements File {
  private readonly inner: File;
  private readonly disk: SlowDisk;
  private readonly isDurable: boolean;

  constructor(inner: File, disk: SlowDisk, isDurable: boolean) {
    this.inner = inner;
    this.disk = disk;
    this.isDurable = isDurable;
  }

  write(position: number, bytes: Uint8Array, done: (error: Error | null) => void): void {
    const { delayMs } = this.disk;
    const isSlow = this.isDurable && delayMs > 0;
    this.inner.write(position, bytes, isSlow ? (error) => void setTimeout(done, delayMs, error) : done);
  }

  read(position: number, length: number, room?: Uint8Array): Promise<Uint8Array> {
    return this.inner.read(position, length, room);
  }

  async sync(): Promise<void> {
    await this.inner.sync();
    const { delayMs } = this.disk;
    if (delayMs > 0) {
      await delay(delayMs);
    }
  }

  size(): Promise<number> {
    return this.inner.size();
  }

  truncate(size: number): Promise<void> {
    return this.inner.truncate(size);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}
