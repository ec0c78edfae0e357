/**
 * `force_new_cluster`: a forced recovery of the data directory, in place. It must never act twice for one request: the setting is often
 * left in a manifest, and would then split the cluster that has grown again. The old files are kept.
 */
import { mkdir, rm } from "node:fs/promises";
import type { FileSystem } from "../../core/ports/file.ts";
import { whileHeld } from "../../core/storage/directory/held-directory.ts";
import { FORMAT_FILE, isOurs, listContent, removeIfThere } from "../../core/storage/directory/layout.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { address } from "../../paxos/terms/ids.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import { NodeRandom } from "../adapters/node-random.ts";

/** Exists while every start since the last one without the setting has had it. */
export const USED_FILE = "force-new-cluster.used";

/** The folder of the new files is renamed after each phase, so that a start after a crash knows how to go on. */
const BUILDING = "forced.building";
export const BUILT = "forced.built";
const CLEARED = "forced.cleared";
export const OLD = "before-force";

/** Replaces the directory's files by those of a cluster of one at `owner`. Resolves to the report for the log. */
export async function forceNewCluster(fileSystem: FileSystem, directory: string, owner: string, bump = 0): Promise<string> {
  const { prepareRecovery, RecoveryRefused } = await import("../../core/offline/forced-recovery.ts");
  const { merged, skip, warnings } = await replaceFiles(fileSystem, directory, async (to, held) => {
    const tools = { bump: bump > 0 ? bump : undefined, fileSystem: held, clock: new NodeClock(), random: new NodeRandom() };
    const recovery = await prepareRecovery({ ...tools, from: [directory], to, address: address(owner), isAlone: true }).catch((error) => {
      const remedy = "Nothing was changed. Force the new cluster on another member, or restore a backup.";
      throw error instanceof RecoveryRefused
        ? new StorageFailure("foreign", error.message, { path: directory, remedy, cause: error })
        : error;
    });
    await recovery.carryOut().finally(() => recovery.release());
    return recovery;
  });
  return [
    `A new cluster was forced: this server is its only member, with everything up to slot ${merged.last}.`,
    merged.absentQuorum ? "Writes that only the other members held are lost." : [],
    `Revisions have moved forward by ${skip.by}.`,
    skip.warning ?? [],
    warnings,
    `The old files are in ${directory}/${OLD}-*. Stop the other servers, and start them with empty data directories and --join ${owner} in place of their replica (with etcd's flags: --initial-cluster-state existing).`,
  ]
    .flat()
    .join(" ");
}

/**
 * Replaces the directory's files by those that `build` makes in the folder that it is given. A crash leaves the old ones or the new.
 * One lock covers all of it, so that no server starts on files that are about to go.
 */
export function replaceFiles<T>(
  fileSystem: FileSystem,
  directory: string,
  build: (to: string, held: FileSystem) => Promise<T>,
): Promise<T> {
  return withLock(fileSystem, directory, async (held) => {
    const to = `${directory}/${BUILDING}`;
    await rm(to, { recursive: true, force: true });
    const built = await build(to, held);
    await mkdir(`${to}/${OLD}`);
    await advance(held, directory, BUILDING, BUILT);
    await finishForcing(held, directory);
    return built;
  });
}

/** Moves the old files aside and the new ones in, if that is due. Every step may be repeated. */
export async function finishForcing(fileSystem: FileSystem, directory: string): Promise<void> {
  const has = async (name: string): Promise<boolean> =>
    (await fileSystem.list(directory).catch((): readonly string[] => [])).includes(name);
  if (!(await has(BUILT)) && !(await has(CLEARED))) {
    return;
  }
  await withLock(fileSystem, directory, async (held) => {
    if (await has(BUILT)) {
      const coming = await held.list(`${directory}/${BUILT}`);
      // In order, so that etcd's `snap` never stays behind without its `wal`.
      for (const name of (await listContent(held, directory)).toSorted()) {
        // Other files, such as certificates, stay where they are.
        if (name === FORMAT_FILE || isOurs(name) || (name !== OLD && coming.includes(name))) {
          await held.rename(`${directory}/${name}`, `${directory}/${BUILT}/${OLD}/${name}`);
        }
      }
      await held.syncDirectory(`${directory}/${BUILT}/${OLD}`);
      await advance(held, directory, BUILT, CLEARED);
    }
    // The last holder of the lock may have finished meanwhile.
    if (await has(CLEARED)) {
      for (const name of await listContent(held, `${directory}/${CLEARED}`)) {
        await held.rename(`${directory}/${CLEARED}/${name}`, `${directory}/${name === OLD ? `${OLD}-${Date.now()}` : name}`);
      }
      await held.syncDirectory(directory);
      await rm(`${directory}/${CLEARED}`, { recursive: true });
    }
  });
}

async function withLock<T>(fileSystem: FileSystem, directory: string, work: (held: FileSystem) => Promise<T>): Promise<T> {
  const lock = await fileSystem.lock(directory);
  return work(whileHeld({ fileSystem, directory, lock })).finally(() => lock.release());
}

async function advance(fileSystem: FileSystem, directory: string, from: string, to: string): Promise<void> {
  await fileSystem.syncDirectory(`${directory}/${from}`);
  await fileSystem.syncDirectory(directory);
  await fileSystem.rename(`${directory}/${from}`, `${directory}/${to}`);
  await fileSystem.syncDirectory(directory);
}

/** Makes or removes USED_FILE, durably. */
export async function markUsed(fileSystem: FileSystem, directory: string, isUsed: boolean): Promise<void> {
  const path = `${directory}/${USED_FILE}`;
  await (isUsed ? (await fileSystem.open(path, { mode: "create", durable: false })).close() : removeIfThere(fileSystem, path));
  await fileSystem.syncDirectory(directory);
}
