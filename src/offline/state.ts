/** Builds the state machine from files, all at once: no requests wait. */
import { MalformedBytes } from "../base/bytes.js";
import type { KvStore } from "../kv/kv-store.js";
import { Store } from "../kv/store.js";
import type { Batch } from "../paxos/terms/batch.js";

/** The state that the chunks of a snapshot hold. Throws a SnapshotFailure if they are not one. */
export async function stateOf(chunks: AsyncIterable<Uint8Array>): Promise<KvStore> {
  const restore = Store.restore();
  for await (const chunk of chunks) {
    restore.write(chunk);
    while (!restore.step(Number.MAX_SAFE_INTEGER)) {
      // A slice of this size ends only with the chunk.
    }
  }
  return restore.finish();
}

/** Applies the values of the next slots as a server does: a batch that cannot be read is cut short. */
export function applyEntries(store: KvStore, entries: readonly Batch[]): void {
  for (const { kind, payload } of entries) {
    const slot = store.appliedSlot + 1;
    try {
      kind === "commands" ? store.applyBatch(slot, payload, { onReply: () => {} }) : store.skipSlot(slot);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      store.abandonBatch(slot);
    }
  }
}
