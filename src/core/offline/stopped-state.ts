/** The state of a server that has stopped, read from its files. It must never change them. */

import { NOOP_BATCH } from "../../paxos/terms/batch.ts";
import { slot } from "../../paxos/terms/ids.ts";
import { type Durable, heldValue, highestHeld } from "../../paxos/terms/record.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { Store } from "../kv/store.ts";
import { takeOrigin } from "../server/lifecycle/origin.ts";
import { applyEntries, levelsOf } from "../server/start/replay.ts";
import type { ReadDirectory } from "../storage/directory/read-directory.ts";
import { stateOf } from "./state.ts";

/** Applies all that the server has accepted, because it may not have learned what was decided. Rejects with a StorageFailure. */
export async function lastStateOf({ durable, chunks }: ReadDirectory): Promise<KvStore> {
  const store = durable.snapshot === null ? Store.empty() : await stateOf({ chunks }, durable.snapshot);
  takeOrigin(store, durable);
  const { appliedSlot } = store;
  const last = [...durable.accepted.keys(), ...durable.learned.keys()].reduce<number>((a, b) => Math.max(a, b), appliedSlot);
  const entries = Array.from({ length: last - appliedSlot }, (_, i) => heldValue(durable, slot(appliedSlot + 1 + i)) ?? NOOP_BATCH);
  const configuration = durable.snapshot?.configuration ?? durable.trimmedConfiguration;
  if (configuration !== null) {
    applyEntries(store, entries, levelsOf(configuration, entries));
  }
  return store;
}

/** A text that changes whenever a server starts on the disk, promises a higher ballot, or takes a further slot. */
export function stampOf(durable: Durable): string {
  const { diskId, boot, start, promised, accepted, learned } = durable;
  return [diskId, boot, start, promised.round, highestHeld(durable), accepted.size, learned.size].join("-");
}
