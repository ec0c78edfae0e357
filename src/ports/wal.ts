/** The log of one replica. Either a commit is on disk when its callback runs, or the server ends. */
import type { WalRecord } from "../paxos/terms/record.js";

export interface Wal {
  /**
   * Appends `records` (at least one) as one batch and syncs it; then calls `done`, never from inside the call. One commit is in flight at a time. A failure of the
   * disk goes to the `onFailure` given when the storage was opened and to nobody else: `done` is then never called, nothing is
   * tried again, and the caller must send nothing more. A `trim` record frees what lies at or below its slot.
   */
  commit(records: readonly WalRecord[], done: () => void): void;
  /** The size of the log on disk, including spare segments, in bytes. */
  diskBytes(): number;
}
