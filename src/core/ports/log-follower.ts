/**
 * Takes decided commands while a start reads the log, just before they are left on disk, so that they need not be read again.
 * Their checksums hold. But the rest of the log is unread: it may be refused, or replace them. Neither method may reject or change a state.
 */
import type { Slot } from "../../paxos/terms/ids.ts";
import type { Durable } from "../../paxos/terms/record.ts";
import type { SnapshotStore } from "./snapshot-store.ts";

export interface LogFollower {
  /** `outlook` returns the state that the newest segment describes, without values, or throws if its records cannot be read. */
  begin(outlook: () => Durable, snapshots: Pick<SnapshotStore, "chunks">): Promise<void>;
  /** `durable` is the state so far. Its slots up to `last` are decided. */
  follow(durable: Durable, last: Slot): Promise<void>;
}
