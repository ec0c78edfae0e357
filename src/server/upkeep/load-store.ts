/** Loads the state machine from a snapshot at start-up. No requests wait yet, so it does not work in slices. */
import type { KvStore, Restore } from "../../kv/kv-store.js";
import type { SnapshotMeta } from "../../paxos/terms/message.js";
import type { SnapshotStore } from "../../ports/snapshot-store.js";

/** Fills `restore` with all chunks of the snapshot. Throws what the storage or the state machine finds wrong. */
export async function loadStore(snapshots: SnapshotStore, meta: SnapshotMeta, restore: Restore): Promise<KvStore> {
  for await (const chunk of snapshots.chunks(meta.index)) {
    restore.write(chunk);
    let done = restore.step(Number.MAX_SAFE_INTEGER);
    while (!done) {
      done = restore.step(Number.MAX_SAFE_INTEGER);
    }
  }
  return restore.finish();
}
