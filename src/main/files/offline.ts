/** Connects the work of core/offline to this machine's files and randomness, for the command line. It must never start a server. */

import { hash64, lowWord } from "../../base/hash64.ts";
import { aboutBackup, type OpenedBackup, openBackup } from "../../core/offline/backup-file.ts";
import { type OpenOptions, type SnapshotStatus, statusOfEtcdSnapshot } from "../../core/offline/etcd-snapshot.ts";
import { prepareRecovery, type Recovery } from "../../core/offline/forced-recovery.ts";
import type { Tools } from "../../core/offline/new-disk.ts";
import { recoveryReport } from "../../core/offline/recovery-report.ts";
import { type Restored, type RestoreOptions, type RestoreRequest, restore } from "../../core/offline/restore.ts";
import { refuseOccupied } from "../../core/storage/directory/new-directory.ts";
import { failureOf } from "../../core/storage/storage-failure.ts";
import { machineMemoryBytes } from "../../grpc/machine-memory.ts";
import { address as addressOf } from "../../paxos/terms/ids.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { findStore, guard, MEMBER } from "../directory/data-directory.ts";
import { CommandFiles, type CommandFilesOptions } from "./command-files.ts";

/** How a command shows its progress, and learns of Ctrl-C. */
type Watching = Omit<CommandFilesOptions, "input">;

/** The store in a backup or in a snapshot of etcd, verified. Rejects with a StorageFailure. */
export function loadBackup(path: string, options: Watching & OpenOptions): Promise<OpenedBackup> {
  return withInput(path, options, (tools) => openBackup(tools.fileSystem, path, { ...tools, ...options }));
}

/** The same without its long values: the store only counts. */
export function verifyBackup(path: string, options: Watching & OpenOptions): Promise<OpenedBackup> {
  return loadBackup(path, { ...options, keptBytesMax: "short" });
}

/** The status of a file in etcd's format. A backup of Synod is loaded, and its hash is half of the state hash. */
export function inspectSnapshot(path: string, options: Watching & OpenOptions): Promise<SnapshotStatus> {
  return withInput(path, options, async ({ fileSystem, memoryBytesMax }) => {
    const limited = { memoryBytesMax, ...options };
    const status = await aboutBackup(path, () => statusOfEtcdSnapshot(fileSystem, path, limited));
    if (status !== undefined) {
      return status;
    }
    const { store, hash, meta, bytes, warnings } = await openBackup(fileSystem, path, { ...limited, keptBytesMax: "short" });
    const { revision, keys } = store.stats();
    return { hash: lowWord(hash64(hash)) >>> 0, revision, keys, bytes: meta?.bytes ?? bytes, version: "", warnings };
  });
}

/** Restores into the folder `member` of the request's directory, and keeps etcd out of it. Rejects with a StorageFailure. */
export async function restoreDataDirectory(
  request: RestoreRequest,
  options: RestoreOptions & Pick<Watching, "onUnpacked" | "catchSignals">,
): Promise<Restored> {
  const directory = await memberOfNew(request.directory);
  const { onWritten: _, ...watching } = options; // the restore reports its writing itself, since it knows the size
  const restored = await withInput(request.file, watching, (tools) => restore({ ...request, directory }, { ...tools, ...options }));
  await guardNew(request.directory, directory);
  return restored;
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
  { bump, salvages = false, ...watching }: Watching & { readonly bump?: number | undefined; readonly salvages?: boolean },
): Promise<PreparedRecovery> {
  const tools = toolsOf(watching);
  const stores = await Promise.all(from.map((directory) => findStore(tools.fileSystem, directory, "flat")));
  const store = stores.every((one) => from.includes(one)) ? to : await memberOfNew(to);
  const recovery = await prepareRecovery({ ...tools, bump, salvages, from: stores, to: store, address: addressOf(address) });
  return {
    report: recoveryReport(recovery, to, address),
    replica: recovery.replica,
    carryOut: () => tools.fileSystem.run(() => recovery.carryOut()).then(() => guardNew(to, store)),
    release: () => recovery.release(),
  };
}

function toolsOf(options: CommandFilesOptions): Tools & { readonly fileSystem: CommandFiles } {
  return { fileSystem: new CommandFiles(options), clock: new NodeClock(), random: new NodeRandom() };
}

/** Runs `work` with tools that unpack the backup `input`. */
function withInput<T>(input: string, watching: Watching, work: (tools: Tools & { memoryBytesMax: number }) => Promise<T>): Promise<T> {
  const tools = toolsOf({ ...watching, input });
  return tools.fileSystem.run(() => work({ ...tools, memoryBytesMax: machineMemoryBytes() }));
}

/** The folder `member` of a directory that is to be made. An empty one may be left from an attempt that failed. */
async function memberOfNew(dataDir: string): Promise<string> {
  await refuseOccupied(new NodeFileSystem(), dataDir, MEMBER);
  return `${dataDir}/${MEMBER}`;
}

function guardNew(dataDir: string, store: string): Promise<void> {
  return guard(new NodeFileSystem(), dataDir, store).catch((error) => Promise.reject(failureOf(error, dataDir, "make the data directory")));
}
