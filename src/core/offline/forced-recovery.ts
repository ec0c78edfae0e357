/**
 * Forced recovery, for when a majority of the voters is lost for good (PROTOCOL §4.7): reads the directories that are left, reports the
 * expected result, and makes one new directory of them. It must never write to what it reads, and write nothing before it is confirmed.
 */

import { chainHash, ZERO_HASH } from "../../base/hash64.ts";
import { LEVEL_MIN } from "../../base/levels.ts";
import { hasSkippedSnapshot } from "../../paxos/safety/log.ts";
import { type Batch, configurationBatch, NOOP_BATCH } from "../../paxos/terms/batch.ts";
import { MEMBERS_MAX } from "../../paxos/terms/configuration.ts";
import { type Address, type ClusterId, type Lineage, type ReplicaId, SLOT_ZERO, slot } from "../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import { heldValue } from "../../paxos/terms/record.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { SnapshotFailure } from "../kv/snapshot/snapshot-format.ts";
import { Store } from "../kv/store.ts";
import { TornSessions } from "../kv/torn-sessions.ts";
import type { Random } from "../ports/random.ts";
import { takeOrigin } from "../server/lifecycle/origin.ts";
import { applyEntries, levelsOf } from "../server/start/replay.ts";
import { type RevisionSkip, revisionSkip } from "../server/start/revision-skip.ts";
import { createDirectory, type NewDisk, refuseOccupied } from "../storage/directory/new-directory.ts";
import { type ReadDirectory, readDirectory } from "../storage/directory/read-directory.ts";
import { type Merged, mergeSurvivors } from "./merge.ts";
import { copySnapshot, firstEntries, type Tools } from "./new-disk.ts";
import { onlyVoter, recordsOfNewLife } from "./new-life.ts";
import { chunksOfStore, stateOf, stopsServers, TORN } from "./state.ts";

export type RecoveryOptions = Tools & {
  /** Directories of the servers that are left, each once. */
  readonly from: readonly string[];
  /** The directory to make; missing or empty. */
  readonly to: string;
  /** The Paxos address of the server that will run on it. */
  readonly address: Address;
  /** Whether the other members leave the roster, as with etcd's --force-new-cluster. By default they stay as observers. */
  readonly isAlone?: boolean;
  /** Whether what is sound in a damaged directory is used. By default such a directory is refused. */
  readonly salvages?: boolean;
  /** See `revisionSkip`. */
  readonly bump?: number | undefined;
};

/** The directories cannot be merged; the message says why, for people. */
export class RecoveryRefused extends Error {
  override readonly name = "RecoveryRefused";
}

/** The plan of a recovery. The directories are locked until `release`. */
export type Recovery = {
  readonly merged: Merged;
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  /** The ReplicaId in the new lineage. */
  readonly replica: ReplicaId;
  readonly skip: RevisionSkip;
  /** Whether a directory is damaged. */
  readonly isSalvaged: boolean;
  /** Of the state that is kept. */
  readonly state: { readonly revision: number; readonly keys: number; readonly hasAuthentication: boolean };
  /** Whether a disk is read-only, full or damaged, so that no server can start on it. */
  readonly hasUnusableDisk: boolean;
  /** Warnings about the directories, for the operator. */
  readonly warnings: readonly string[];
  /** Makes the new directory; once. */
  carryOut(): Promise<void>;
  release(): Promise<void>;
};

/** Reads and checks everything, and writes nothing. Rejects with a StorageFailure or RecoveryRefused; then nothing is held. */
export async function prepareRecovery(options: RecoveryOptions): Promise<Recovery> {
  const read: ReadDirectory[] = [];
  const release = async (): Promise<void> => {
    await Promise.all(read.map((directory) => directory.release()));
  };
  try {
    await refuseOccupied(options.fileSystem, options.to);
    for (const directory of options.from) {
      read.push(await readDirectory(options.fileSystem, directory, options));
    }
    return { ...(await plan(options, read)), release };
  } catch (error) {
    await release();
    throw error;
  }
}

/** Merges directories, and replays the result. Rejects with a StorageFailure or RecoveryRefused. */
export async function mergeDirectories(read: readonly ReadDirectory[]): Promise<MergedState> {
  const found = mergeSurvivors(read.map(({ directory, durable, decidedLast }) => ({ name: directory, durable, decidedLast })));
  const differing = read.flatMap(quarantineText);
  if (found.kind === "refused") {
    throw new RecoveryRefused([found.text, ...differing].join(" "));
  }
  const { merged, dropped } = withoutUnreadable(found);
  const source = read.find(({ directory }) => directory === merged.base?.survivor.name);
  if (merged.base !== null) {
    await source?.verify(merged.base.snapshot);
  }
  const { store, isTorn } = await rehearse(merged, source);
  const mended = isTorn ? [`${source?.directory}: ${TORN}`] : [];
  const skipped = read.filter(hasSkippedSnapshot).map((one) => skippedText(one, merged));
  const warnings = [...read.flatMap((one) => one.warnings), ...differing, ...skipped, ...dropped, ...mended];
  return { merged, source, store, isTorn, warnings };
}

async function plan(options: RecoveryOptions, read: readonly ReadDirectory[]): Promise<Omit<Recovery, "release">> {
  const { merged, source, store, isTorn, warnings } = await mergeDirectories(read);
  refuseOneTooMany(merged, options.address);
  const own = merged.survivor.durable;
  const skip = revisionSkip(options.clock.wallMillis(), store.revision, options.bump);
  const first = firstEntries(store, skip.by);
  return {
    merged,
    skip,
    isSalvaged: read.some(({ decidedLast }) => decidedLast !== undefined),
    state: { revision: store.revision, keys: store.stats().keys, hasAuthentication: store.auth.isEnabled },
    clusterId: own.clusterId,
    lineage: own.lineage,
    replica: merged.configuration.nextReplicaId,
    hasUnusableDisk: read.some(({ isUnlocked }) => isUnlocked === true),
    warnings,
    carryOut: () => carryOut(options, { merged, first, isTorn }, source),
  };
}

/** Replaces each batch that would stop the new server by a no-op, and says so. */
function withoutUnreadable(merged: Merged): { readonly merged: Merged; readonly dropped: readonly string[] } {
  const levels = levelsOf(merged.baseConfiguration, merged.entries);
  const entries = merged.entries.map((batch, i) => (stopsServers(batch, levels[i] ?? LEVEL_MIN) ? NOOP_BATCH : batch));
  const first = merged.last - entries.length + 1;
  const dropped = entries.flatMap((batch, i) =>
    batch === merged.entries[i] ? [] : [`Slot ${first + i} holds a command that cannot be read. All writes of that slot are left out.`],
  );
  return { merged: { ...merged, entries }, dropped };
}

type Rehearsal = { readonly store: KvStore; readonly isTorn: boolean };

/** `source` is the directory whose snapshot the state starts from. */
export type MergedState = Rehearsal & Pick<Recovery, "merged" | "warnings"> & { readonly source: ReadDirectory | undefined };

/** Loads and replays everything that is kept, as the new server will. */
async function rehearse({ base, baseConfiguration, entries }: Merged, source: ReadDirectory | undefined): Promise<Rehearsal> {
  try {
    const { store, torn } =
      base === null || source === undefined ? { store: Store.empty(), torn: undefined } : await loadMended(source, base.snapshot);
    takeOrigin(store, { trimmedConfiguration: baseConfiguration });
    applyEntries(store, entries, levelsOf(baseConfiguration, entries), torn);
    return { store, isTorn: torn !== undefined && torn.count > 0 };
  } catch (error) {
    throw error instanceof SnapshotFailure
      ? new RecoveryRefused(`${source?.directory}: its snapshot cannot be loaded (${error.message}). Leave it out.`, { cause: error })
      : error;
  }
}

/** The state of a snapshot. Torn sessions are rewound by the log that the directory has kept behind it. */
async function loadMended(
  source: ReadDirectory,
  snapshot: SnapshotMeta,
): Promise<{ readonly store: KvStore; readonly torn: TornSessions }> {
  const { durable } = source;
  const past = Array.from({ length: snapshot.index - durable.trimmed }, (_, i) => heldValue(durable, slot(durable.trimmed + 1 + i)));
  const torn = new TornSessions(past.flatMap((batch) => (batch?.kind === "commands" ? [batch.payload] : [])));
  return { store: await stateOf(source, snapshot, torn), torn };
}

async function copyMended(disk: NewDisk, base: SnapshotMeta, source: ReadDirectory): Promise<SnapshotMeta> {
  const { store } = await loadMended(source, base);
  return await copySnapshot(disk, { ...base, stateHash: store.stateHash() }, chunksOfStore(store));
}

/** Tells the operator which directory's state differed from the majority's, and whether it is used anyway. */
function quarantineText({ directory, durable: { quarantinedAt } }: ReadDirectory): readonly string[] {
  return quarantinedAt === SLOT_ZERO
    ? []
    : [`${directory}: the state after slot ${quarantinedAt} is not what the other servers had, and is used only if no other is given.`];
}

function skippedText({ directory }: ReadDirectory, { survivor }: Merged): string {
  const outcome = hasSkippedSnapshot(survivor)
    ? "and no healthy state is given. AUTHENTICATION MAY BE DISABLED: check `synod auth status` before clients can connect."
    : "so its state is not used. Writes that only it allowed, such as those without a login, are left out.";
  return `${directory}: its server joined without a snapshot, ${outcome}`;
}

/** Exceeding the member limit would produce a log that no server can read. */
function refuseOneTooMany({ configuration: { roster } }: Merged, address: Address): void {
  if (roster.length >= MEMBERS_MAX && !roster.some((entry) => entry.address === address)) {
    throw new RecoveryRefused(
      `There are ${roster.length} members, which is the limit, and none at ${address}: give the address of one of them.`,
    );
  }
}

function carryOut(
  options: RecoveryOptions,
  { merged, first, isTorn }: Pick<Rehearsal, "isTorn"> & { readonly merged: Merged; readonly first: readonly Batch[] },
  source: ReadDirectory | undefined,
): Promise<void> {
  const { clusterId, lineage } = merged.survivor.durable;
  return createDirectory({ ...options, directory: options.to }, async (disk) => {
    const base = merged.base?.snapshot ?? null;
    const before = options.isAlone === true ? { ...merged.configuration, roster: [] } : merged.configuration;
    const configuration = onlyVoter(before, options.address, disk.diskId);
    const snapshot =
      base === null || source === undefined
        ? await firstSnapshot(disk, merged)
        : await (isTorn ? copyMended(disk, base, source) : copySnapshot(disk, base, source.chunks(base)));
    return recordsOfNewLife({
      clusterId,
      lineage: { number: lineage.number + 1, random: draw64(options.random) },
      diskId: disk.diskId,
      replica: configuration.tieBreak,
      snapshot,
      baseConfiguration: merged.baseConfiguration,
      entries: [...(base === null && snapshot !== null ? [] : merged.entries), ...first, configurationBatch(configuration)],
      round: merged.promised.round,
    });
  });
}

/** A log that skipped its first snapshot lacks the configuration of slot 1, so the new one begins after its last slot. Null for any other. */
async function firstSnapshot(disk: NewDisk, merged: Merged): Promise<SnapshotMeta | null> {
  if (!hasSkippedSnapshot(merged.survivor)) {
    return null;
  }
  const { store } = await rehearse(merged, undefined);
  const chain = merged.entries.reduce((before, { digest }) => chainHash(before, digest), ZERO_HASH);
  const base = { index: merged.last, chain, stateHash: store.stateHash(), configuration: merged.configuration };
  return await copySnapshot(disk, base, chunksOfStore(store));
}

/** 64 unpredictable bits. */
function draw64(random: Random): bigint {
  return random.bytes(8).reduce((bits, byte) => (bits << 8n) | BigInt(byte), 0n);
}
