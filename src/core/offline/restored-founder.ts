/**
 * Restores a snapshot as the disk of one founder of a new cluster (PROTOCOL §4.8). The state must depend only on the file and the bump,
 * never on this machine: the founders compare its fingerprint.
 */
import type { Hash64 } from "../../base/hash64.ts";
import { LEVEL_SERVING } from "../../base/levels.ts";
import { foundersConfiguration, jumpingFingerprint } from "../../paxos/membership/restored.ts";
import type { RosterEntry } from "../../paxos/terms/configuration.ts";
import { type Address, slot } from "../../paxos/terms/ids.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { takeOrigin } from "../server/lifecycle/origin.ts";
import { restoredChain } from "../server/start/founding-jump.ts";
import { applyEntries } from "../server/start/replay.ts";
import { CLOCK_REVISION_MAX, repeatWarning } from "../server/start/revision-skip.ts";
import { createDirectory, refuseOccupied } from "../storage/directory/new-directory.ts";
import { StorageFailure } from "../storage/storage-failure.ts";
import { openToRestore } from "./backup-file.ts";
import type { OpenOptions } from "./etcd-snapshot.ts";
import { firstEntries } from "./first-entries.ts";
import { copySnapshot, type Tools } from "./forced-recovery.ts";
import { chunksOfStore } from "./state.ts";

export type FounderOptions = Tools &
  OpenOptions & {
    readonly path: string;
    readonly to: string;
    readonly address: Address;
    /** All founders, this one included. */
    readonly founders: readonly Address[];
    /** Whether the operator listed the founders. Otherwise the settings of the first start do. */
    readonly isListed?: boolean;
    /** How far to move the revision, which also compacts the history; 0 keeps both. Without it, they jump at the founding. */
    readonly bump?: number | undefined;
    /** Whether etcd's tool has just restored the file. A bump that it made is then the operator's. */
    readonly isRestoredByEtcd?: boolean;
    /** Gets the members that the snapshot names, and may throw before anything is written. etcd's format names none. */
    readonly checkRoster?: (roster: readonly RosterEntry[]) => void;
    /** Called as the snapshot is written. `bytesInAll` is an estimate until the last call. */
    readonly onWritten?: (bytes: number, bytesInAll: number) => void;
  };

export type RestoredFounder = {
  readonly store: KvStore;
  readonly fingerprint: Hash64;
  /** What becomes of the revisions, for the operator. */
  readonly outlook: string;
  readonly warnings: readonly string[];
};

const JUMPS = "Revisions jump forward when the cluster forms, and the history is dropped, so that clients notice the restore.";

/** Creates the data directory `to`. Rejects with a StorageFailure. */
export async function restoreFounder(options: FounderOptions): Promise<RestoredFounder> {
  const { fileSystem, path, to, bump = 0 } = options;
  await refuseOccupied(fileSystem, to);
  const { store, meta, isBumped, warnings } = await openToRestore(fileSystem, path, options);
  options.checkRoster?.(meta?.configuration.roster ?? []);
  if (bump > 0 && store.revision + bump > CLOCK_REVISION_MAX) {
    const remedy = `Bump it by at most ${Math.max(0, CLOCK_REVISION_MAX - store.revision)}.`;
    throw new StorageFailure("foreign", `its revision ${store.revision} cannot move forward by ${bump}`, { path, remedy });
  }
  takeOrigin(store, { trimmedConfiguration: meta?.configuration ?? null });
  const isChosen = options.bump !== undefined || (isBumped && options.isRestoredByEtcd === true);
  const jumps = !isChosen;
  // Also without a bump, so that even an empty store has a slot for its snapshot.
  for (const entry of firstEntries(store, bump)) {
    applyEntries(store, [entry], [LEVEL_SERVING]);
  }
  const state = { index: slot(store.appliedSlot), stateHash: store.stateHash() };
  const chain = restoredChain(state, store.revision, jumps);
  await createDirectory({ ...options, directory: to }, async ({ diskId, createSnapshot }) => {
    const configuration = foundersConfiguration(options.founders, options.address, diskId, options.isListed === true);
    const base = { ...state, chain, configuration };
    return [
      { kind: "boot", diskId, boot: 1, start: 0 },
      { kind: "snapshotInstalled", meta: await copySnapshot({ diskId, createSnapshot }, base, reported(store, options)) },
    ];
  });
  const outlook = jumps ? JUMPS : repeatWarning(store.revision);
  return { store, fingerprint: jumps ? jumpingFingerprint(chain) : chain, outlook, warnings };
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
