/** Builds the state machine from files, all at once: no requests wait. */
import { MalformedBytes } from "../base/bytes.js";
import { rulesOf } from "../base/levels.js";
import type { KvStore } from "../kv/kv-store.js";
import { BatchCursor } from "../kv/operations/batch.js";
import { decodeCommand } from "../kv/operations/command.js";
import { Store } from "../kv/store.js";
import type { Batch } from "../paxos/terms/batch.js";
import { type Configuration, levelOf } from "../paxos/terms/configuration.js";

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

/** The level of each of `entries`, which follow the configuration `base`. */
export function levelsOf(base: Configuration, entries: readonly Batch[]): readonly number[] {
  let configuration = base;
  return entries.map((batch) => {
    const level = levelOf(configuration);
    configuration =
      batch.kind === "configuration" && batch.configuration.prevEpoch === configuration.epoch ? batch.configuration : configuration;
    return level;
  });
}

/** Whether a server would stop at this batch, because it cannot read it. */
export function stopsServers({ kind, payload }: Batch, level: number): boolean {
  try {
    if (kind === "commands" && !rulesOf(level).skipsUnreadable) {
      const cursor = new BatchCursor(payload);
      while (cursor.nextGroup()) {
        while (cursor.nextCommand()) {
          decodeCommand(payload.subarray(cursor.commandFrom, cursor.commandEnd));
        }
      }
    }
    return false;
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return true;
    }
    throw error;
  }
}

/** Applies the values of the next slots as a server does: a batch that cannot be read is cut short. */
export function applyEntries(store: KvStore, entries: readonly Batch[], levels: readonly number[] = []): void {
  for (const [i, { kind, payload }] of entries.entries()) {
    const slot = store.appliedSlot + 1;
    try {
      kind === "commands" ? store.applyBatch(slot, payload, { onReply: () => {} }, levels[i]) : store.skipSlot(slot);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      store.abandonBatch(slot);
    }
  }
}
