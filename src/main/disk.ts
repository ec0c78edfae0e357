/** Opens the data directory of a server and finds out which server it belongs to. It must never start anything. */
import { NodeClock } from "../adapters/node-clock.js";
import { NodeRandom } from "../adapters/node-random.js";
import type { Configuration } from "../paxos/terms/configuration.js";
import type { Durable } from "../paxos/terms/record.js";
import type { FileSystem } from "../ports/file.js";
import type { ServerConfig } from "../server/config.js";
import { BLOCK_BYTES } from "../storage/limits.js";
import { openStorage, type Storage } from "../storage/storage.js";
import { StorageFailure } from "../storage/storage-failure.js";

/** An open data directory. */
export type Disk = {
  readonly storage: Storage;
  /** The Paxos address of the server that wrote it; null if it is not part of a cluster yet. */
  readonly owner: string | null;
  /** Sets the listener for a failure of the disk, and calls it at once if the disk has failed already. */
  onFailure(listener: (failure: StorageFailure) => void): void;
};

/** Rejects with a StorageFailure if the directory is locked, foreign, damaged or of a newer version. */
export async function openDisk({ dataDir, segmentBytes }: ServerConfig, fileSystem: FileSystem): Promise<Disk> {
  await refuseEtcdData(dataDir, fileSystem);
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
      remedy: "Nothing was changed. Give Synod a new directory, and copy the keys as docs/MIGRATING.md describes.",
    });
  }
}

/** Throws a StorageFailure if the directory belongs to another server, or cannot belong to the cluster that the settings describe. */
export function checkDirectory({ owner, storage }: Disk, { paxosAddress, dataDir, replicas, join }: ServerConfig): void {
  if (owner !== null && owner !== paxosAddress) {
    throw new StorageFailure("foreign", `this directory belongs to the server ${owner}, not to ${paxosAddress}`, {
      path: dataDir,
      remedy: `Start it with my_paxos '${owner}', or give this server a data_dir of its own.`,
    });
  }
  // etcd's operators restore a backup on every member. Here each copy would be a cluster of its own, and accept writes.
  if (owner !== null && replicas.length + join.length > 1 && wasAlwaysAlone(storage.durable)) {
    throw new StorageFailure("foreign", "this directory holds a cluster of one server, but the settings list other servers", {
      path: dataDir,
      remedy:
        "List only this server in replica (or --initial-cluster) until another has joined. Unlike with etcd, restore a backup on one server only. Start the others empty, with join (or --initial-cluster-state existing).",
    });
  }
}

/** Searches every configuration on the disk, since a server that joined or was recovered is not in the first. An id never changes its address. */
function ownerOf(durable: Durable): string | null {
  const members = configurationsOf(durable).flatMap(({ roster }) => roster);
  return members.find((member) => member.replica === durable.replica)?.address ?? null;
}

/** Whether the cluster was founded or restored with one member, and has never had another. */
function wasAlwaysAlone(durable: Durable): boolean {
  return configurationsOf(durable).every(({ prevEpoch, roster }) => prevEpoch === 0 && roster.length === 1);
}

function configurationsOf({ trimmedConfiguration, snapshot, learned, accepted }: Durable): readonly Configuration[] {
  const batches = [...learned.values(), ...[...accepted.values()].map(({ batch }) => batch)];
  const logged = batches.flatMap((batch) => (batch.kind === "configuration" ? [batch.configuration] : []));
  return [trimmedConfiguration, snapshot?.configuration, ...logged].flatMap((configuration) => configuration ?? []);
}
