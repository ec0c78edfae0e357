/** Builds the state machine from files, all at once: no requests wait. */
import { MalformedBytes } from "../base/bytes.js";
import { rulesOf } from "../base/levels.js";
import type { KvStore } from "../kv/kv-store.js";
import { Store } from "../kv/store.js";
import type { Batch } from "../paxos/terms/batch.js";
import { loadChunks } from "../server/lifecycle/load-store.js";
import { readForward } from "../server/requests/forwards.js";

/** The state that the chunks of a snapshot hold. Throws a SnapshotFailure if they are not one. */
export function stateOf(chunks: AsyncIterable<Uint8Array>): Promise<KvStore> {
  return loadChunks(chunks, Store.restore());
}

/** The chunks of a snapshot of `store`. Each is valid until the next. */
export async function* chunksOfStore(store: KvStore): AsyncIterable<Uint8Array> {
  const view = store.openReadView();
  while (!view.done) {
    const chunk = view.next(Number.MAX_SAFE_INTEGER);
    if (chunk !== undefined) {
      yield chunk;
    }
  }
}

/** Whether a server would stop at this batch, because it cannot read it. */
export function stopsServers({ kind, payload }: Batch, level: number): boolean {
  try {
    if (kind === "commands" && !rulesOf(level).skipsUnreadable) {
      readForward(payload);
    }
    return false;
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return true;
    }
    throw error;
  }
}
