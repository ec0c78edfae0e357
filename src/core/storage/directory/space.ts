/**
 * Monitors free space, and keeps a ballast file that is deleted when the disk is full, so that promises can still be written.
 * The caller decides whether to refuse work or to stop.
 */

import { codeOf } from "../../../base/errors.ts";
import type { Clock, TimerHandle } from "../../ports/clock.ts";
import type { File, FileSystem } from "../../ports/file.ts";
import { PREFILL_SLICE_BYTES, SPACE_POLL_MS } from "../limits.ts";
import { failureOf, isNoSpace, type StorageFailure } from "../storage-failure.ts";
import { BALLAST_FILE, FORMAT_FILE, pathIn, removeIfThere, writeAt } from "./layout.ts";

/** After a refusal, space counts as low for this many checks. A coordinator needs that time to hand over. */
const REFUSED_CHECKS = 4;

export type SpaceOptions = {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly directory: string;
  /** Size of the ballast file, in bytes; 0 for none. */
  readonly ballastBytes: number;
  /** Below this many free bytes space is low. */
  readonly reserveBytes: number;
  /** The time between two checks. Default: SPACE_POLL_MS. */
  readonly pollMs?: number | undefined;
  readonly onFailure: (failure: StorageFailure) => void;
  /** Called after each check of the disk. */
  readonly onCheck: () => void;
};

export class SpaceKeeper {
  private readonly options: SpaceOptions;
  private free: number;
  private hasBallast: boolean;
  private refusedChecks = 0;
  private gone = false;
  private timer: TimerHandle | null = null;
  private looking: Promise<void> = Promise.resolve();
  private closed = false;
  /** As many as the largest slice so far. */
  private zeros: Uint8Array = new Uint8Array(0);

  /** `free`: bytes free at the start. */
  constructor(options: SpaceOptions, free: number, hasBallast: boolean) {
    this.options = options;
    this.free = free;
    this.hasBallast = hasBallast;
  }

  /** Free bytes at the last check. */
  get freeBytes(): number {
    return this.free;
  }

  get ballastBytes(): number {
    return this.hasBallast ? this.options.ballastBytes : 0;
  }

  /** Whether somebody deleted the directory or its files, as of the last check. */
  get isGone(): boolean {
    return this.gone;
  }

  /**
   * Whether new values should be refused: little is free, the disk has lately refused space, or the directory is gone.
   */
  get low(): boolean {
    return this.gone || this.refusedChecks > 0 || this.free < this.options.reserveBytes;
  }

  /** Starts the periodic checks, the first one at once. */
  start(): void {
    this.looking = this.look();
  }

  /** The disk refused a write. A used-up quota shows in no other way. */
  markRefused(): void {
    this.refusedChecks = REFUSED_CHECKS;
  }

  /** Deletes the ballast file. Returns whether there was one. */
  async dropBallast(): Promise<boolean> {
    this.markRefused();
    if (!this.hasBallast) {
      return false;
    }
    this.hasBallast = false;
    await this.options.fileSystem.remove(pathIn(this.options.directory, BALLAST_FILE));
    return true;
  }

  /** Writes the ballast, which must be missing, if it fits. */
  async makeBallast(): Promise<void> {
    const { directory, ballastBytes } = this.options;
    this.hasBallast = await this.makeFile(pathIn(directory, BALLAST_FILE), ballastBytes);
  }

  /**
   * Creates a file of `bytes` zeros; the caller syncs the directory if needed.
   * Returns false and leaves no file if space runs out or `pause` stops it (see fillZeros).
   */
  async makeFile(path: string, bytes: number, pause?: Pause): Promise<boolean> {
    const { fileSystem } = this.options;
    let complete = false;
    try {
      await using file = await fileSystem.open(path, { mode: "create", durable: true });
      complete = await this.fillZeros(file, bytes, pause);
    } catch (error) {
      if (!isNoSpace(error)) {
        throw error;
      }
      complete = false;
      this.markRefused();
    }
    if (!complete) {
      await removeIfThere(fileSystem, path);
    }
    return complete;
  }

  async close(): Promise<void> {
    this.closed = true;
    this.timer?.cancel();
    await this.looking;
  }

  /** Fills a new file with `bytes` zeros, slice by slice. Returns false if `pause` has stopped that. */
  private async fillZeros(file: File, bytes: number, pause?: Pause): Promise<boolean> {
    let sliceBytes = PREFILL_SLICE_BYTES;
    for (let at = 0; at < bytes && sliceBytes > 0;) {
      const length = Math.min(sliceBytes, bytes - at);
      if (this.zeros.length < length) {
        this.zeros = this.options.fileSystem.allocate?.(length) ?? new Uint8Array(length);
      }
      await writeAt(file, at, this.zeros.subarray(0, length));
      at += length;
      sliceBytes = pause === undefined ? sliceBytes : await pause();
    }
    return sliceBytes > 0;
  }

  private async look(): Promise<void> {
    const { fileSystem, directory } = this.options;
    try {
      // Ask about a file that must exist, to detect deletion: an open log stays writable when deleted, but is lost with the process.
      this.free = await fileSystem.freeBytes(pathIn(directory, FORMAT_FILE));
      this.refusedChecks = Math.max(0, this.refusedChecks - 1);
      this.gone = false;
      if (!this.low && !this.closed) {
        await this.keepBallast();
      }
      this.options.onCheck();
    } catch (error) {
      if (codeOf(error) !== "ENOENT") {
        this.options.onFailure(failureOf(error, directory, "look at the free space"));
        return;
      }
      this.gone = true;
    }
    if (!this.closed) {
      this.timer = this.options.clock.after(this.options.pollMs ?? SPACE_POLL_MS, () => this.start(), "poll");
    }
  }

  /** Writes the ballast where it is missing and there is plenty of space besides. */
  private async keepBallast(): Promise<void> {
    const { ballastBytes, reserveBytes } = this.options;
    if (!this.hasBallast && ballastBytes > 0 && this.free >= reserveBytes + 2 * ballastBytes) {
      await this.makeBallast();
    }
  }
}

/** Runs after each slice of zeros, and resolves with the bytes of the next one; 0 stops. */
export type Pause = () => Promise<number>;
