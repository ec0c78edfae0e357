/**
 * Connects backup, restore and forced recovery to this machine's files and randomness, for the command line. It must never start a server.
 */

import { hash64, lowWord } from "../../base/hash64.ts";
import { LEASE_OVERHEAD_BYTES, VERSION_OVERHEAD_BYTES } from "../../core/kv/limits.ts";
import { aboutBackup, type OpenedBackup, openBackup, restoreBackup } from "../../core/offline/backup-file.ts";
import { type OpenOptions, type SnapshotStatus, statusOfEtcdSnapshot } from "../../core/offline/etcd-snapshot.ts";
import { prepareRecovery, type Recovery, type Tools } from "../../core/offline/forced-recovery.ts";
import { recoveryReport } from "../../core/offline/recovery-report.ts";
import { type FounderOptions, type RestoredFounder, restoreFounder } from "../../core/offline/restored-founder.ts";
import type { RevisionSkip } from "../../core/server/start/revision-skip.ts";
import { refuseOccupied } from "../../core/storage/directory/new-directory.ts";
import { failureOf } from "../../core/storage/storage-failure.ts";
import { machineMemoryBytes } from "../../grpc/machine-memory.ts";
import { address as addressOf, formatClusterId } from "../../paxos/terms/ids.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { findStore, guard, MEMBER } from "../directory/data-directory.ts";
import { CommandFiles, type CommandFilesOptions } from "./command-files.ts";

/** How a command shows its progress, and learns of Ctrl-C. */
type Watching = Omit<CommandFilesOptions, "input">;
type Bump = { readonly bump?: number | undefined };
type Reading = Watching & OpenOptions;

function toolsOf(options: CommandFilesOptions): Tools & { readonly fileSystem: CommandFiles } {
  return { fileSystem: new CommandFiles(options), clock: new NodeClock(), random: new NodeRandom() };
}

function withTools<T>(options: CommandFilesOptions, work: (tools: Tools) => Promise<T>): Promise<T> {
  const tools = toolsOf(options);
  return tools.fileSystem.run(() => work(tools));
}

/** A planned recovery, with the report that the operator sees before confirming it. */
export type PreparedRecovery = Pick<Recovery, "carryOut" | "release"> & {
  readonly report: readonly string[];
  readonly replica: number;
};

/** Paths are absolute. Rejects with a StorageFailure or RecoveryRefused. */
export async function prepare(
  from: readonly string[],
  to: string,
  address: string,
  { bump, salvages = false, ...watching }: Watching & Bump & { readonly salvages?: boolean },
): Promise<PreparedRecovery> {
  const tools = toolsOf(watching);
  const stores = await Promise.all(from.map((directory) => findStore(tools.fileSystem, directory, "flat")));
  const store = stores.every((one) => from.includes(one)) ? to : await memberOfNew(tools.fileSystem, to);
  const recovery = await prepareRecovery({ ...tools, bump, salvages, from: stores, to: store, address: addressOf(address) });
  return {
    report: recoveryReport(recovery, to, address),
    replica: recovery.replica,
    carryOut: () => tools.fileSystem.run(() => recovery.carryOut()).then(() => guardNew(to, store)),
    release: () => recovery.release(),
  };
}

/** A summary of a backup, for the operator. */
export type BackupFacts = {
  readonly kind: OpenedBackup["kind"];
  readonly slot: number;
  readonly revision: number;
  readonly keys: number;
  /** The size of the current keys and their values. */
  readonly pairBytes: number;
  /** The size of earlier versions, as the quota counts it. */
  readonly historyBytes: number;
  readonly sessions: number;
  readonly leases: number;
  readonly users: number;
  /** The size of the file, without its table. */
  readonly bytes: number;
  readonly stateHash: string;
  /** Paxos addresses of the members at that time. */
  readonly members: readonly string[];
  readonly isVerified: boolean;
  readonly warnings: readonly string[];
};

/** Reads and verifies a whole backup of either store. Rejects with a StorageFailure. */
export function inspectBackup(path: string, options: Reading): Promise<BackupFacts> {
  return withTools({ ...options, input: path }, (tools) => inspect(tools, path, options));
}

async function inspect({ fileSystem }: Tools, path: string, options: OpenOptions): Promise<BackupFacts> {
  return factsOf(await openBackup(fileSystem, path, { memoryBytesMax: machineMemoryBytes(), ...options }));
}

/** The status of a file in etcd's format. A backup of Synod is loaded, and its hash is half of the state hash. */
export function inspectSnapshot(path: string, options: Reading): Promise<SnapshotStatus> {
  return withTools({ ...options, input: path }, async (tools) => {
    const limited = { memoryBytesMax: machineMemoryBytes(), ...options };
    const status = await aboutBackup(path, () => statusOfEtcdSnapshot(tools.fileSystem, path, limited));
    if (status !== undefined) {
      return status;
    }
    const facts = await inspect(tools, path, options);
    return { ...facts, hash: lowWord(hash64(facts.stateHash)) >>> 0, version: "" };
  });
}

/** The store in a backup or in a snapshot of etcd. Rejects with a StorageFailure. */
export function loadBackup(path: string, options: Reading): Promise<OpenedBackup> {
  return withTools({ ...options, input: path }, ({ fileSystem }) =>
    openBackup(fileSystem, path, { memoryBytesMax: machineMemoryBytes(), ...options }),
  );
}

/** Makes the first data directory of a new cluster. Rejects with a StorageFailure. */
export async function restore(
  path: string,
  to: string,
  address: string,
  options: Reading & Bump,
): Promise<BackupFacts & { readonly clusterId: string; readonly skip: RevisionSkip }> {
  const given = { memoryBytesMax: machineMemoryBytes(), ...options, path, to, address: addressOf(address) };
  const restored = await withTools({ ...options, input: path }, (tools) => restoreBackup({ ...tools, ...given }));
  await guardNew(to, to);
  return { ...factsOf(restored), clusterId: formatClusterId(restored.clusterId), skip: restored.skip };
}

/** Makes the data directory of one founder of a new cluster. Rejects with a StorageFailure. */
export async function restoreAsFounder(
  options: Omit<FounderOptions, keyof Tools | "address" | "founders"> & { readonly address: string; readonly founders: readonly string[] },
  watching: Watching,
): Promise<RestoredFounder> {
  const members = { address: addressOf(options.address), founders: options.founders.map(addressOf) };
  const to = await memberOfNew(new NodeFileSystem(), options.to);
  const given = { memoryBytesMax: machineMemoryBytes(), ...options, ...members, to };
  const restored = await withTools({ ...watching, input: options.path }, (tools) => restoreFounder({ ...tools, ...given }));
  await guardNew(options.to, to);
  return restored;
}

/** The folder `member` of a directory that is to be made. An empty one may be left from an attempt that failed. */
async function memberOfNew(fileSystem: NodeFileSystem, dataDir: string): Promise<string> {
  await refuseOccupied(fileSystem, dataDir, MEMBER);
  return `${dataDir}/${MEMBER}`;
}

function guardNew(dataDir: string, store: string): Promise<void> {
  return guard(new NodeFileSystem(), dataDir, store).catch((error) => Promise.reject(failureOf(error, dataDir, "make the data directory")));
}

function factsOf({ kind, store, hash, meta, bytes, isVerified, warnings }: OpenedBackup): BackupFacts {
  const { revision, keys, liveBytes, historyBytes, sessions } = store.stats();
  const members = meta?.configuration.roster.map(({ address }) => String(address)) ?? [];
  const leases = store.leases.size;
  const pairBytes = liveBytes - keys * VERSION_OVERHEAD_BYTES - leases * LEASE_OVERHEAD_BYTES;
  const counts = { keys, pairBytes, historyBytes, sessions, leases, users: store.auth.users.size };
  return {
    kind,
    slot: store.appliedSlot,
    revision,
    ...counts,
    bytes: meta?.bytes ?? bytes,
    stateHash: hash,
    members,
    isVerified,
    warnings,
  };
}
