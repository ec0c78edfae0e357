/**
 * Restores a snapshot as the disk of one founder of a new cluster (PROTOCOL §4.8). The state must depend only on the file and the bump,
 * never on this machine: the founders compare its fingerprint.
 */
import { ByteWriter } from "../../base/bytes.js";
import { chainHash, type Hash64, hashBytes } from "../../base/hash64.js";
import { foundersConfiguration } from "../../paxos/membership/restored.js";
import { type Batch, commandsBatch, NOOP_BATCH } from "../../paxos/terms/batch.js";
import { type Address, slot } from "../../paxos/terms/ids.js";
import { SERVER } from "../kv/auth/model.js";
import type { KvStore } from "../kv/kv-store.js";
import { NO_SESSION } from "../kv/model.js";
import { BatchBuilder } from "../kv/operations/batch.js";
import { type Command, encodeSigned } from "../kv/operations/command.js";
import { takeOrigin } from "../server/lifecycle/origin.js";
import { applyEntries } from "../server/start/replay.js";
import { createDirectory, refuseOccupied } from "../storage/directory/new-directory.js";
import { StorageFailure } from "../storage/storage-failure.js";
import { openBackup } from "./backup-file.js";
import type { OpenOptions } from "./etcd-snapshot.js";
import { copySnapshot, type Tools } from "./forced-recovery.js";
import { CLOCK_REVISION_MAX, skipRevisions } from "./revision-skip.js";
import { chunksOfStore } from "./state.js";

export type FounderOptions = Tools &
  OpenOptions & {
    readonly path: string;
    readonly to: string;
    readonly address: Address;
    /** All founders, this one included. */
    readonly founders: readonly Address[];
    /** Whether the operator listed the founders. Otherwise the settings of the first start do. */
    readonly isListed?: boolean;
    /** How far to move the revision, which also compacts the history; 0 keeps both. */
    readonly bump: number;
    /** Called as the snapshot is written. `bytesInAll` is an estimate until the last call. */
    readonly onWritten?: (bytes: number, bytesInAll: number) => void;
  };

export type RestoredFounder = { readonly store: KvStore; readonly fingerprint: Hash64; readonly warnings: readonly string[] };

/** Creates the data directory `to`. Rejects with a StorageFailure. */
export async function restoreFounder(options: FounderOptions): Promise<RestoredFounder> {
  const { fileSystem, path, to, bump } = options;
  await refuseOccupied(fileSystem, to);
  const { store, meta, level, warnings } = await openBackup(fileSystem, path, options);
  if (bump > 0 && store.revision + bump > CLOCK_REVISION_MAX) {
    const remedy = `Bump it by at most ${Math.max(0, CLOCK_REVISION_MAX - store.revision)}.`;
    throw new StorageFailure("foreign", `its revision ${store.revision} cannot move forward by ${bump}`, { path, remedy });
  }
  takeOrigin(store, { trimmedConfiguration: meta?.configuration ?? null });
  // Also without a bump, so that even an empty store has a slot for its snapshot.
  applyEntries(store, [bump > 0 ? skipRevisions({ by: bump, warning: null }) : endTokens(store)], [level]);
  if (store.isFenced) {
    applyEntries(store, [ownBatch({ kind: "setFence", isRaised: false })], [level]);
  }
  const stateHash = store.stateHash();
  const fingerprint = chainHash(stateHash, hashBytes(new ByteWriter().u64(store.appliedSlot).u64(store.revision).finish()));
  await createDirectory({ ...options, directory: to }, async ({ diskId, createSnapshot }) => {
    const configuration = foundersConfiguration(options.founders, options.address, diskId, options.isListed === true);
    const base = { index: slot(store.appliedSlot), chain: fingerprint, stateHash, configuration };
    return [
      { kind: "boot", diskId, boot: 1, start: 0 },
      { kind: "snapshotInstalled", meta: await copySnapshot({ diskId, createSnapshot }, base, reported(store, options)) },
    ];
  });
  return { store, fingerprint, warnings };
}

/** The old cluster may have ended some tokens since the snapshot, so all end. A bump does that by itself. */
function endTokens({ auth }: KvStore): Batch {
  if (auth.tokens.size === 0) {
    return NOOP_BATCH;
  }
  const change = { kind: "endTokens", digests: [...auth.tokens.keys()] } as const;
  return ownBatch({ kind: "auth", change });
}

function ownBatch(command: Command): Batch {
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 0, 0, encodeSigned({ caller: SERVER, passwordStamp: 0 }, command));
  return commandsBatch(builder.finish());
}

async function* reported(store: KvStore, { onWritten }: FounderOptions): AsyncIterable<Uint8Array> {
  const { dataBytes } = store.stats();
  let bytes = 0;
  for await (const chunk of chunksOfStore(store)) {
    bytes += chunk.length;
    onWritten?.(bytes, Math.max(dataBytes, bytes + 1));
    yield chunk;
  }
  onWritten?.(bytes, bytes);
}
