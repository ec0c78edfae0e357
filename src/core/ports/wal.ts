/** The log of one replica. Either a commit is on disk when its callback runs, or the server ends. */
import type { Hash64 } from "../../base/hash64.ts";
import type { Batch } from "../../paxos/terms/batch.ts";
import type { Slot } from "../../paxos/terms/ids.ts";
import type { WalRecord } from "../../paxos/terms/record.ts";

export interface Wal {
  /**
   * Appends `records` (at least one) as one batch and syncs it; then calls `done`, never from inside the call. One commit is in flight at a time. A failure of the
   * disk goes to the `onFailure` given when the storage was opened and to nobody else: `done` is then never called, nothing is
   * tried again, and the caller must send nothing more. A `trim` record frees what lies at or below its slot.
   */
  commit(records: readonly WalRecord[], done: () => void): void;
  /**
   * Reads back the batches of the slots from `from` on, one for each digest; their commits have ended. Resolves with null if they were
   * trimmed meanwhile, if their file cannot be opened, or if the disk has lost one: see `Storage.logDamage`.
   */
  read(from: Slot, digests: readonly Hash64[]): Promise<readonly Batch[] | null>;
  /** The size of the log on disk, including spare segments, in bytes. */
  diskBytes(): number;
}
