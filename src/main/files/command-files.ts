/**
 * This machine's files as one command of the operator uses them. Its backup appears unpacked, and the bytes that it moves are counted.
 * After Ctrl-C its reads and writes fail, so that the work ends and cleans up as it does after an error of the disk.
 */
import { existsSync } from "node:fs";
import { rmdir } from "node:fs/promises";
import { dirname } from "node:path";
import type { File, OpenOptions } from "../../core/ports/file.ts";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { openUnpacked } from "./unpack.ts";

/** The listeners get the bytes so far. */
export type CommandFilesOptions = {
  /** The backup that the command reads: an absolute path, or "stdin". */
  readonly input?: string;
  /** Called once, before the first file is made. Until then there is nothing to clean up, and a signal may end the process. */
  readonly catchSignals?: () => AbortSignal;
  readonly onUnpacked?: (bytes: number) => void;
  readonly onRead?: (bytes: number) => void;
  readonly onWritten?: (bytes: number) => void;
};

export class CommandFiles extends NodeFileSystem {
  private readonly options: CommandFilesOptions;
  private signal: AbortSignal | undefined;
  /** It is kept open, because a pipe can be read only once. */
  private input: File | undefined;
  /** The innermost first. */
  private readonly madeDirectories: string[] = [];
  private bytesRead = 0;
  private bytesWritten = 0;

  constructor(options: CommandFilesOptions) {
    super();
    this.options = options;
  }

  /** Runs the command's work. If a signal made that fail, rejects with the signal's reason. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (this.signal?.aborted !== true) {
        throw error;
      }
      for (const directory of this.madeDirectories) {
        await rmdir(directory).catch(() => "another process has put something there");
      }
      throw this.signal.reason;
    } finally {
      await this.input?.close();
    }
  }

  override async makeDirectory(directory: string): Promise<void> {
    this.signal ??= this.options.catchSignals?.();
    for (let level = directory; !existsSync(level); level = dirname(level)) {
      this.madeDirectories.push(level);
    }
    await super.makeDirectory(directory);
  }

  override async open(path: string, options: OpenOptions): Promise<File> {
    if (path === this.options.input) {
      this.input ??= await openUnpacked({ ...this.options, fileSystem: new NodeFileSystem(), path });
      return { ...this.watched(this.input), close: async () => {} };
    }
    if (options.mode === "create") {
      this.signal ??= this.options.catchSignals?.();
    }
    const file = await super.open(path, options);
    return options.durable ? file : this.watched(file); // the log is short, and is the last to be written
  }

  private watched(file: File): File {
    return {
      read: async (position, length, room) => {
        this.signal?.throwIfAborted();
        const bytes = await file.read(position, length, room);
        this.bytesRead += bytes.length;
        this.options.onRead?.(this.bytesRead);
        return bytes;
      },
      write: (position, bytes, done) => {
        this.bytesWritten += bytes.length;
        this.options.onWritten?.(this.bytesWritten);
        file.write(position, bytes, (error) => done(this.signal?.aborted === true ? this.signal.reason : error));
      },
      sha256: file.sha256?.bind(file),
      sync: () => file.sync(),
      size: () => file.size(),
      truncate: (size) => file.truncate(size),
      close: () => file.close(),
      [Symbol.asyncDispose]() {
        return this.close();
      },
    };
  }
}
