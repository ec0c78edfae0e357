/** The state of a server that has stopped, read from its files. It must never change them. */
import type { KvStore } from "../kv/kv-store.js";
import { Store } from "../kv/store.js";
import { NOOP_BATCH } from "../paxos/terms/batch.js";
import { slot } from "../paxos/terms/ids.js";
import { heldValue } from "../paxos/terms/record.js";
import type { FileSystem } from "../ports/file.js";
import { takeOrigin } from "../server/lifecycle/origin.js";
import { applyEntries, levelsOf } from "../server/lifecycle/replay.js";
import { readDirectory } from "../storage/directory/read-directory.js";
import { stateOf } from "./state.js";

/** Applies all that the server has accepted, because it may not have learned what was decided. Rejects with a StorageFailure. */
export async function lastStateOf(fileSystem: FileSystem, directory: string): Promise<KvStore> {
  const read = await readDirectory(fileSystem, directory);
  try {
    const { durable } = read;
    const store = durable.snapshot === null ? Store.empty() : await stateOf(read.chunks(durable.snapshot));
    takeOrigin(store, durable);
    const { appliedSlot } = store;
    const last = [...durable.accepted.keys(), ...durable.learned.keys()].reduce<number>((a, b) => Math.max(a, b), appliedSlot);
    const entries = Array.from({ length: last - appliedSlot }, (_, i) => heldValue(durable, slot(appliedSlot + 1 + i)) ?? NOOP_BATCH);
    const configuration = durable.snapshot?.configuration ?? durable.trimmedConfiguration;
    if (configuration !== null) {
      applyEntries(store, entries, levelsOf(configuration, entries));
    }
    return store;
  } finally {
    await read.release();
  }
}
