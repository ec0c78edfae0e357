/**
 * Raises the format of a data directory before the first record of a higher level is written (PROTOCOL §4.10). So a release that does
 * not know that level refuses the directory by its format file, and never takes the new bytes for damage.
 */
import type { Hash64 } from "../../../base/hash64.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import type { Slot } from "../../../paxos/terms/ids.ts";
import { levelOfRecords, type WalRecord } from "../../../paxos/terms/record.ts";
import type { FileSystem } from "../../ports/file.ts";
import type { Wal } from "../../ports/wal.ts";
import { failureOf, type StorageFailure } from "../storage-failure.ts";
import { writeFormat } from "./layout.ts";

export type PinningWalOptions = {
  readonly wal: Wal;
  readonly fileSystem: FileSystem;
  readonly directory: string;
  /** The level that the format file names at the start. */
  readonly level: number;
  readonly onFailure: (failure: StorageFailure) => void;
};

export class PinningWal implements Wal {
  private readonly options: PinningWalOptions;
  private level: number;
  private pinning: Promise<void> | null = null;

  constructor(options: PinningWalOptions) {
    this.options = options;
    this.level = options.level;
  }

  commit(records: readonly WalRecord[], done: () => void): void {
    const { wal, fileSystem, directory, onFailure } = this.options;
    const level = levelOfRecords(records);
    if (level <= this.level) {
      wal.commit(records, done);
      return;
    }
    this.level = level;
    this.pinning = writeFormat(fileSystem, directory, level).then(
      () => wal.commit(records, done),
      (error: unknown) => onFailure(failureOf(error, directory, "raise the format of the data directory")),
    );
  }

  read(from: Slot, digests: readonly Hash64[]): Promise<readonly Batch[] | null> {
    return this.options.wal.read(from, digests);
  }

  diskBytes(): number {
    return this.options.wal.diskBytes();
  }

  /** Resolves once every commit has reached the log, which may then be closed. */
  async drain(): Promise<void> {
    await this.pinning;
  }
}
