/** A cluster that was founded with a root password has its users before slot 1 is applied, and before a read is answered (PROTOCOL §4.8). */

import type { Configuration } from "../../../paxos/terms/configuration.ts";
import type { Durable } from "../../../paxos/terms/record.ts";
import { onlyRoot } from "../../kv/auth/listing.ts";
import type { KvStore } from "../../kv/kv-store.ts";

/** Loads the origin of the first configuration into a store that is still empty. Returns whether it did. */
export function takeOrigin(store: KvStore, durable: Pick<Durable, "trimmedConfiguration">): boolean {
  const origin = store.appliedSlot === 0 && store.auth.isUnused ? durable.trimmedConfiguration?.origin : undefined;
  if (origin !== undefined) {
    store.loadUsers(onlyRoot(origin));
  }
  return origin !== undefined;
}

/** The configuration for a backup of the state at `slot`. From slot 1 on that state has the users, and the first hash may be outdated. */
export function withoutSpentOrigin(configuration: Configuration, slot: number): Configuration {
  const { origin: _, ...lasting } = configuration;
  return slot === 0 ? configuration : lasting;
}
