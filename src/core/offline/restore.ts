/**
 * The one restore: a backup becomes the disk of one founder of a new cluster (PROTOCOL §4.8). The state must depend only on the file and
 * the request's `revisions`, never on this machine: the founders compare its fingerprint.
 */
import type { Hash64 } from "../../base/hash64.ts";
import { LEVEL_PREFIX_QUOTAS, LEVEL_SERVING } from "../../base/levels.ts";
import { foundersConfiguration, jumpingFingerprint } from "../../paxos/membership/restored.ts";
import { atLevel, type RosterEntry } from "../../paxos/terms/configuration.ts";
import { address as addressOf, slot } from "../../paxos/terms/ids.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { takeOrigin } from "../server/lifecycle/origin.ts";
import { restoredChain } from "../server/start/founding-jump.ts";
import { applyEntries } from "../server/start/replay.ts";
import { CLOCK_REVISION_MAX, repeatWarning } from "../server/start/revision-skip.ts";
import { createDirectory, refuseOccupied } from "../storage/directory/new-directory.ts";
import { StorageFailure } from "../storage/storage-failure.ts";
import { chunksOfBackup } from "./backup-chunks.ts";
import { type OpenedBackup, openBackup } from "./backup-file.ts";
import type { OpenOptions } from "./etcd-snapshot.ts";
import { copySnapshot, firstEntries, type Tools } from "./new-disk.ts";

export type RestoreRequest = {
  /** A backup of Synod, or a snapshot of etcd. */
  readonly file: string;
  /** The directory to make; missing or empty. */
  readonly directory: string;
  /** The peer address of the server that will run on it. */
  readonly address: string;
  /**
   * The peer addresses of all founders, with this one. They win over the server's settings. Without them the disk lists only this server,
   * and the settings of its first start name the founders: servers that list each other must never each form a cluster.
   */
  readonly members?: readonly string[] | undefined;
  /**
   * - "clock": they jump when the cluster forms.
   * - A number: they move forward by so much, which compacts the history. 0 keeps both.
   * - "clock-unless-bumped": for a file that etcd's tool has just restored. A bump that it made is the operator's.
   */
  readonly revisions: "clock" | number | "clock-unless-bumped";
  /** Takes a file of etcd's whose checksum is wrong or missing. */
  readonly skipHashCheck?: boolean;
  /** Gets the members that the file names, and may throw before anything is written. etcd's format names none. */
  readonly checkRoster?: (roster: readonly RosterEntry[]) => void;
};

/** Unless `keptBytesMax` says otherwise, long values never enter the memory: the file is read once to check it, and once to copy them. */
export type RestoreOptions = Omit<OpenOptions, "skipHashCheck"> & {
  /** Called as the snapshot is written. `bytesInAll` is an estimate until the last call. */
  readonly onWritten?: (bytes: number, bytesInAll: number) => void;
};

export type Restored = {
  /** It answers reads only if it has kept all values. */
  readonly store: KvStore;
  readonly fingerprint: Hash64;
  /** What becomes of the revisions, for the operator. */
  readonly outlook: string;
  readonly warnings: readonly string[];
};

/** How far the revision moves now, and whether it jumps when the cluster forms. */
type RevisionPlan = { readonly step: number; readonly jumps: boolean };

const JUMPS = "Revisions jump forward when the cluster forms, and the history is dropped, so that clients notice the restore.";

/** Rejects with a StorageFailure, or with what `checkRoster` threw. */
export async function restore(request: RestoreRequest, tools: Tools & RestoreOptions): Promise<Restored> {
  await refuseOccupied(tools.fileSystem, request.directory);
  const backup = await openVerified(request, tools);
  request.checkRoster?.(backup.meta?.configuration.roster ?? []);
  const { step, jumps } = planRevisions(request, backup);
  const { store } = backup;
  applyFirstEntries(backup, step);
  const chain = await writeDisk(request, backup, jumps, tools);
  const outlook = jumps ? JUMPS : repeatWarning(store.revision);
  return { store, fingerprint: jumps ? jumpingFingerprint(chain) : chain, outlook, warnings: backup.warnings };
}

/** Like etcdutl, it takes a file of etcd's without a checksum only with `skipHashCheck`. */
async function openVerified({ file, skipHashCheck = false }: RestoreRequest, tools: Tools & RestoreOptions): Promise<OpenedBackup> {
  const backup = await openBackup(tools.fileSystem, file, { keptBytesMax: "short", ...tools, skipHashCheck });
  if (backup.kind === "etcd" && !backup.isVerified && !skipHashCheck) {
    const finding = "it has no checksum, like the member/snap/db of a stopped etcd, and may lack the last writes of etcd's log";
    const remedy = "If etcd can still run, use `etcdctl snapshot save`. Otherwise add --skip-hash-check.";
    throw new StorageFailure("foreign", finding, { path: file, remedy });
  }
  return backup;
}

function planRevisions({ file, revisions }: RestoreRequest, { store, isBumped }: OpenedBackup): RevisionPlan {
  if (typeof revisions !== "number") {
    return { step: 0, jumps: revisions === "clock" || !isBumped };
  }
  if (revisions > 0 && store.revision + revisions > CLOCK_REVISION_MAX) {
    const remedy = `Bump it by at most ${Math.max(0, CLOCK_REVISION_MAX - store.revision)}.`;
    throw new StorageFailure("foreign", `its revision ${store.revision} cannot move forward by ${revisions}`, { path: file, remedy });
  }
  return { step: revisions, jumps: false };
}

/** There is an entry even without a step, so that an empty store has a slot for its snapshot. */
function applyFirstEntries({ store, meta }: OpenedBackup, step: number): void {
  takeOrigin(store, { trimmedConfiguration: meta?.configuration ?? null });
  for (const entry of firstEntries(store, step)) {
    applyEntries(store, [entry], [LEVEL_SERVING]);
  }
}

/** Writes a snapshot of the store, and a log without an identity. Resolves to the snapshot's chain, which also marks the jump. */
async function writeDisk(request: RestoreRequest, backup: OpenedBackup, jumps: boolean, tools: Tools & RestoreOptions): Promise<Hash64> {
  const { file, directory, address, members } = request;
  const { store } = backup;
  const founders = (members ?? [address]).map(addressOf);
  const state = { index: slot(store.appliedSlot), stateHash: store.stateHash() };
  const chain = restoredChain(state, store.revision, jumps);
  // The lowest level whose releases can read the state. No older one can be a founder, so the cluster gets at least this level.
  const level = store.quotas.all.length > 0 ? LEVEL_PREFIX_QUOTAS : LEVEL_SERVING;
  await createDirectory({ ...tools, directory }, async (disk) => {
    const configuration = atLevel(foundersConfiguration(founders, addressOf(address), disk.diskId, members !== undefined), level);
    const chunks = reported(chunksOfBackup(tools.fileSystem, file, backup), store, tools);
    const meta = await copySnapshot(disk, { ...state, chain, configuration }, chunks);
    return [
      { kind: "boot", diskId: disk.diskId, boot: 1, start: 0 },
      { kind: "snapshotInstalled", meta },
    ];
  });
  return chain;
}

async function* reported(chunks: AsyncIterable<Uint8Array>, store: KvStore, { onWritten }: RestoreOptions): AsyncIterable<Uint8Array> {
  const { dataBytes } = store.stats();
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    onWritten?.(bytes, Math.max(dataBytes, bytes + 1));
    yield chunk;
  }
  onWritten?.(bytes, bytes);
}
