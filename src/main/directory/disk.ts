/** Opens the data directory of a server and finds out which server it belongs to. It must never start anything. */

import type { FileSystem } from "../../core/ports/file.ts";
import type { MemoryLimit } from "../../core/ports/memory-limit.ts";
import { newestConfiguration, ownerOf } from "../../core/server/start/directory-checks.ts";
import { EarlyReplay, type EarlyReplayOptions } from "../../core/server/start/early-replay.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { BLOCK_BYTES } from "../../core/storage/limits.ts";
import { openStorage, type Storage } from "../../core/storage/storage.ts";
import { failureOf, type StorageFailure } from "../../core/storage/storage-failure.ts";
import { UNASSIGNED } from "../../paxos/terms/ids.ts";
import { Collector } from "../adapters/collector.ts";
import { followMemory } from "../adapters/memory-reading.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { findStore, guard, refuseMistaken, refusePartial } from "./data-directory.ts";
import { takeEtcdData } from "./etcd-data.ts";
import { finishForcing, forceNewCluster, markUsed, USED_FILE } from "./force-new-cluster.ts";
import { refuseOldMembers } from "./old-members.ts";
import { type OtherClusters, openOtherClusters } from "./other-clusters.ts";

type OnProgress = EarlyReplayOptions["onProgress"];

/** An open data directory. */
export type Disk = {
  readonly storage: Storage;
  /** It may have loaded the state while the log was read. */
  readonly replay: EarlyReplay;
  readonly memoryLimit: MemoryLimit;
  /** The Paxos address of the server that wrote it; null if it holds no data yet. */
  readonly owner: string | null;
  readonly otherClusters: OtherClusters;
  /** Sets the listener for a failure of the disk, and calls it at once if the disk has failed already. */
  onFailure(listener: (failure: StorageFailure) => void): void;
};

/** Rejects with a StorageFailure if the directory is locked, foreign, damaged or of a newer version. */
export async function openDisk(config: ServerConfig, fileSystem: FileSystem, onProgress?: OnProgress): Promise<Disk> {
  const { dataDir, dataLayout } = config;
  try {
    await refuseMistaken(fileSystem, config);
    const store = await findStore(fileSystem, dataDir, dataLayout);
    const notes = await takeEtcdData(config, fileSystem, store);
    await finishForcing(fileSystem, store);
    await refusePartial(fileSystem, dataDir, store);
    const disk = await openAsForced({ ...config, dataDir: store }, fileSystem, onProgress);
    // A full disk must not prevent the start.
    const unguarded = await guard(fileSystem, dataDir, store, dataLayout).then(
      () => [],
      (error: Error) => [`etcd could start on ${dataDir} with an empty store: ${error.message}.`],
    );
    return withWarnings(disk, [...notes, ...unguarded]);
  } catch (error) {
    throw failureOf(error, dataDir, "open the data directory");
  }
}

/** Obeys `force_new_cluster` at the first start that has it. Only a start without it allows the next use. */
async function openAsForced(config: ServerConfig, fileSystem: FileSystem, onProgress: OnProgress): Promise<Disk> {
  const { dataDir } = config;
  const isAsked = config.forceNewCluster === "true";
  let disk = await open(config, fileSystem, onProgress);
  const wasUsed = (await fileSystem.list(dataDir)).includes(USED_FILE);
  const { durable } = disk.storage;
  let note = wasUsed
    ? `force_new_cluster is ignored, because the last start had it too. Remove the setting. To force again, delete ${dataDir}/${USED_FILE}.`
    : "force_new_cluster changes nothing: this server shares no cluster with others yet. Remove the setting: later starts ignore it.";
  const hasOthers = newestConfiguration(durable)?.roster.some(({ diskId }) => diskId !== durable.diskId) === true;
  if (isAsked && !wasUsed && hasOthers && durable.replica !== UNASSIGNED && disk.owner !== null) {
    await disk.storage.close();
    note = await forceNewCluster(fileSystem, dataDir, disk.owner, config.bumpRevision);
    disk = await open(config, fileSystem, onProgress);
  }
  if (isAsked !== wasUsed) {
    await markUsed(fileSystem, dataDir, isAsked).catch((error: unknown) => disk.storage.close().then(() => Promise.reject(error)));
  }
  return withWarnings(disk, isAsked ? [note] : []);
}

function withWarnings(disk: Disk, more: readonly string[]): Disk {
  return { ...disk, storage: { ...disk.storage, warnings: [...disk.storage.warnings, ...more] } };
}

async function open(config: ServerConfig, fileSystem: FileSystem, onProgress: OnProgress): Promise<Disk> {
  const { dataDir, segmentBytes } = config;
  let early: StorageFailure | null = null;
  let report = (failure: StorageFailure): void => {
    early = failure;
  };
  const clock = new NodeClock();
  const memoryLimit = new Collector(followMemory(config));
  const replay = new EarlyReplay({ clock, onProgress, memoryLimit });
  const storage = await openStorage({
    fileSystem,
    clock,
    random: new NodeRandom(),
    directory: dataDir,
    segmentBytes: Math.ceil(segmentBytes / BLOCK_BYTES) * BLOCK_BYTES,
    isLean: true,
    follower: config.forceNewCluster === "true" ? null : replay, // forcing loads a state of its own
    check: (durable, level) => refuseOldMembers(config, durable, level),
    onFailure: (failure) => report(failure),
  });
  return {
    storage,
    replay,
    memoryLimit,
    owner: ownerOf(storage.durable),
    otherClusters: await openOtherClusters(fileSystem, dataDir),
    onFailure(listener) {
      report = listener;
      if (early !== null) {
        listener(early);
      }
    },
  };
}
