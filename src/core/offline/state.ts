/** Builds the state machine from files, all at once: no requests wait. */
import { MalformedBytes } from "../../base/bytes.ts";
import type { Batch } from "../../paxos/terms/batch.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { rulesOf } from "../kv/old-rules.ts";
import { Store } from "../kv/store.ts";
import type { TornSessions } from "../kv/torn-sessions.ts";
import type { Gap } from "../kv/versions/left-values.ts";
import { loadStore } from "../server/lifecycle/load-store.ts";
import { readForward } from "../server/requests/forwards.ts";
import type { ReadDirectory } from "../storage/directory/read-directory.ts";

/** What the operator is told of a snapshot with torn sessions. */
export const TORN =
  "The state hash cannot be checked, because a release up to 0.2.0 wrote a client's session too late, and cannot load this state. " +
  "All checksums and counts hold. Keys, leases and users are kept, and that session ends.";

/** The state that the chunks of a snapshot hold. Throws a SnapshotFailure if they are not one. Only `torn` lets torn sessions pass. */
export function stateOf({ chunks }: Pick<ReadDirectory, "chunks">, meta: SnapshotMeta, torn?: TornSessions): Promise<KvStore> {
  return loadStore({ chunks: (_, roomFor) => chunks(meta, roomFor) }, meta, Store.rescue({ mend: torn?.mend }));
}

/** Fetches values that a store has left in a file. */
export type Fill = (gaps: readonly Gap[]) => Promise<void>;

/** The chunks of a snapshot of `store`. Each is valid until the next. */
export async function* chunksOfStore(store: KvStore, fill?: Fill): AsyncIterable<Uint8Array> {
  const view = store.openReadView();
  while (!view.done) {
    const chunk = view.next(Number.MAX_SAFE_INTEGER);
    await fill?.(view.takeGaps());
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
