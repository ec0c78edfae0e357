/** Loads the state machine from a snapshot at start-up. No requests wait yet, so it does not work in slices. */
import type { KvStore, Restore } from "../../kv/kv-store.js";
import type { SnapshotMeta } from "../../paxos/terms/message.js";
import type { SnapshotStore } from "../../ports/snapshot-store.js";

/** Fills `restore` with all chunks of the snapshot. Throws what the storage or the state machine finds wrong. */
export async function loadStore(snapshots: SnapshotStore, meta: SnapshotMeta, restore: Restore): Promise<KvStore> {
  const chunks = snapshots.chunks(meta.index)[Symbol.asyncIterator]();
  try {
    let next = await chunks.next();
    while (next.done !== true) {
      [next] = await Promise.all([chunks.next(), consume(restore, next.value)]); // the disk reads ahead meanwhile
    }
  } finally {
    await chunks.return?.();
  }
  return restore.finish();
}

/** Asynchronous only so that its failure is awaited together with that of the read. */
async function consume(restore: Restore, chunk: Uint8Array): Promise<void> {
  restore.write(chunk);
  while (!restore.step(Number.MAX_SAFE_INTEGER)) {
    // A slice of this size ends only with the chunk.
  }
}
