/** Opens the data directory of a server and finds out which server it belongs to. It must never start anything. */
import { NodeClock } from "../adapters/node-clock.js";
import { NodeRandom } from "../adapters/node-random.js";
import { fingerprintOf } from "../paxos/membership/restored.js";
import { type Configuration, levelOf, MOVE_LEVEL } from "../paxos/terms/configuration.js";
import { UNASSIGNED } from "../paxos/terms/ids.js";
import type { Durable } from "../paxos/terms/record.js";
import type { FileSystem } from "../ports/file.js";
import type { ServerConfig } from "../server/config.js";
import { BLOCK_BYTES } from "../storage/limits.js";
import { openStorage, type Storage } from "../storage/storage.js";
import { failureOf, StorageFailure } from "../storage/storage-failure.js";
import { finishForcing, forceNewCluster, markUsed, USED_FILE } from "./force-new-cluster.js";

/** An open data directory. */
export type Disk = {
  readonly storage: Storage;
  /** The Paxos address of the server that wrote it; null if it holds no data yet. */
  readonly owner: string | null;
  /** Sets the listener for a failure of the disk, and calls it at once if the disk has failed already. */
  onFailure(listener: (failure: StorageFailure) => void): void;
};

/** Rejects with a StorageFailure if the directory is locked, foreign, damaged or of a newer version. */
export async function openDisk(config: ServerConfig, fileSystem: FileSystem): Promise<Disk> {
  const { dataDir } = config;
  await refuseEtcdData(dataDir, fileSystem);
  try {
    await finishForcing(fileSystem, dataDir);
    return await openAsForced(config, fileSystem);
  } catch (error) {
    throw failureOf(error, dataDir, "open the data directory");
  }
}

/** Obeys `force_new_cluster` at the first start that has it. Only a start without it allows the next use. */
async function openAsForced(config: ServerConfig, fileSystem: FileSystem): Promise<Disk> {
  const { dataDir } = config;
  const isAsked = config.forceNewCluster === "true";
  let disk = await open(config, fileSystem);
  const wasUsed = (await fileSystem.list(dataDir)).includes(USED_FILE);
  const { durable } = disk.storage;
  let note = wasUsed
    ? `force_new_cluster is ignored, because the last start had it too. Remove the setting. To force again, delete ${dataDir}/${USED_FILE}.`
    : "force_new_cluster changes nothing: this server shares no cluster with others yet. Remove the setting: later starts ignore it.";
  const hasOthers = newestConfiguration(durable)?.roster.some(({ diskId }) => diskId !== durable.diskId) === true;
  if (isAsked && !wasUsed && hasOthers && durable.replica !== UNASSIGNED && disk.owner !== null) {
    await disk.storage.close();
    note = await forceNewCluster(fileSystem, dataDir, disk.owner);
    disk = await open(config, fileSystem);
  }
  if (isAsked !== wasUsed) {
    await markUsed(fileSystem, dataDir, isAsked).catch((error: unknown) => disk.storage.close().then(() => Promise.reject(error)));
  }
  return isAsked ? { ...disk, storage: { ...disk.storage, warnings: [...disk.storage.warnings, note] } } : disk;
}

async function open({ dataDir, segmentBytes }: ServerConfig, fileSystem: FileSystem): Promise<Disk> {
  let early: StorageFailure | null = null;
  let report = (failure: StorageFailure): void => {
    early = failure;
  };
  const storage = await openStorage({
    fileSystem,
    clock: new NodeClock(),
    random: new NodeRandom(),
    directory: dataDir,
    segmentBytes: Math.ceil(segmentBytes / BLOCK_BYTES) * BLOCK_BYTES,
    isLean: true,
    onFailure: (failure) => report(failure),
  });
  return {
    storage,
    owner: ownerOf(storage.durable),
    onFailure(listener) {
      report = listener;
      if (early !== null) {
        listener(early);
      }
    },
  };
}

/** Runs before the directory is locked, because the lock is a file in it and etcd's data must stay untouched. */
async function refuseEtcdData(dataDir: string, fileSystem: FileSystem): Promise<void> {
  const names = await fileSystem.list(`${dataDir}/member`).catch((): readonly string[] => []);
  if (names.includes("wal") || names.includes("snap")) {
    throw new StorageFailure("foreign", "this directory holds the data of etcd, which Synod cannot read", {
      path: dataDir,
      remedy: "Nothing was changed. Make a new directory from a snapshot of etcd with `synod snapshot restore`: see docs/MIGRATING.md.",
    });
  }
}

/** The settings, with the founders that a restored directory names. As in etcd they beat the settings' list, unless it names only itself. */
export function withFounders(config: ServerConfig, { storage: { durable } }: Disk): ServerConfig {
  if (fingerprintOf(durable) === undefined) {
    return config;
  }
  const stored = durable.trimmedConfiguration?.roster.map(({ address }) => address) ?? [];
  const listed = config.forceNewCluster === "true" ? [config.paxosAddress] : [...new Set([...config.replicas, ...config.join])];
  return { ...config, replicas: stored.length > 1 ? stored : listed, join: [] };
}

/** Throws a StorageFailure if the directory belongs to another server, or cannot belong to the cluster that the settings describe. */
export function checkDirectory({ owner, storage }: Disk, config: ServerConfig): void {
  const { paxosAddress, dataDir, replicas, join } = config;
  if (owner !== null && owner !== paxosAddress && !mayHaveMoved(storage.durable, config)) {
    throw new StorageFailure("foreign", `this directory belongs to the server ${owner}, not to ${paxosAddress}`, {
      path: dataDir,
      remedy: `Start it with my_paxos '${owner}', or give this server a data_dir of its own. docs/MEMBERSHIP.md says how a server moves.`,
    });
  }
  // etcd's operators restore a backup on every member. After `synod restore`, each copy would be a cluster of its own, and accept writes.
  if (owner !== null && replicas.length + join.length > 1 && wasAlwaysAlone(storage.durable)) {
    throw new StorageFailure("foreign", "this directory holds a cluster of one server, but the settings list other servers", {
      path: dataDir,
      remedy:
        "List only this server in replica (or --initial-cluster) until another has joined. Start the others empty, with join (or --initial-cluster-state existing). To restore a backup on every server, use `synod snapshot restore`.",
    });
  }
}

/** A member that was down during its move does not know of it. But another member's address is a sign of a wrong directory. */
function mayHaveMoved(durable: Durable, config: ServerConfig): boolean {
  const { paxosAddress, replicas, join } = config;
  if (fingerprintOf(durable) !== undefined) {
    return durable.trimmedConfiguration?.roster.length === 1;
  }
  const newest = newestConfiguration(durable);
  if (newest === undefined || levelOf(newest) < MOVE_LEVEL) {
    return false;
  }
  const isMeantAlone = replicas.length + join.length === 1 || config.forceNewCluster === "true";
  return newest.roster.length === 1 ? isMeantAlone : newest.roster.every(({ address }) => address !== paxosAddress);
}

/** Searches every configuration on the disk, since a server that joined or was recovered is not in the first, nor a removed one in the last. */
function ownerOf(durable: Durable): string | null {
  const members = configurationsOf(durable).flatMap(({ roster }) => roster);
  return members.findLast(({ diskId }) => diskId === durable.diskId)?.address ?? null;
}

/** The members as far as this disk knows; undefined for an empty one. The entry may not be decided yet. */
function newestConfiguration(durable: Durable): Configuration | undefined {
  return configurationsOf(durable).at(-1);
}

/** Whether the cluster was founded or restored with one member, and has never had another. */
function wasAlwaysAlone(durable: Durable): boolean {
  const isFirstOfOne = ({ prevEpoch, roster }: Configuration): boolean => prevEpoch === 0 && roster.length === 1;
  return fingerprintOf(durable) === undefined && configurationsOf(durable).every(isFirstOfOne);
}

/** Oldest first. */
function configurationsOf({ trimmedConfiguration, snapshot, learned, accepted }: Durable): readonly Configuration[] {
  const batches = [...learned.values(), ...[...accepted.values()].map(({ batch }) => batch)];
  const logged = batches.flatMap((batch) => (batch.kind === "configuration" ? [batch.configuration] : []));
  const all = [trimmedConfiguration, snapshot?.configuration, ...logged].flatMap((configuration) => configuration ?? []);
  return all.sort((a, b) => a.epoch - b.epoch);
}
