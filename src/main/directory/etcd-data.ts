/**
 * etcd's files in a data directory. Those that its `snapshot restore` has just made are converted, and set aside, unless a move to etcd has
 * made them. Any others are refused and never touched, not even by a lock: once etcd has run, its database may lack writes that only its
 * log has.
 */

import { lowestAddress } from "../../base/address.ts";
import type { RestoredMember } from "../../core/etcd-file/restored-log.ts";
import type { RestoreRequest } from "../../core/offline/restore.ts";
import type { FileSystem } from "../../core/ports/file.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { GUARDS_EXPECTED, guardMember, holdsStore, MEMBER, MOVED_TO_ETCD, namesIn } from "./data-directory.ts";
import { BUILT, OLD, replaceFiles } from "./force-new-cluster.ts";

const ETCD_FILE = /^db$|\.(snap|db|wal|tmp)$/;
const FIRST_LOG = "0000000000000000-0000000000000000.wal";
/** Far more than a restore writes. */
const LOG_BYTES_MAX = 1024 * 1024;
/** The list of a restore that was given none. */
const DEFAULT_LIST = "default=http://localhost:2380";

/** Resolves to sentences for the log. Rejects with a StorageFailure. */
export async function takeEtcdData(config: ServerConfig, fileSystem: FileSystem, store: string): Promise<readonly string[]> {
  const { dataDir } = config;
  const member = `${dataDir}/${MEMBER}`;
  const etcdsIn = async (folder: string) =>
    (await namesIn(fileSystem, `${member}/${folder}`))?.filter((name) => ETCD_FILE.test(name)) ?? [];
  const [snap, wal] = [await etcdsIn("snap"), await etcdsIn("wal")];
  if (snap.length + wal.length === 0) {
    return [];
  }
  const names = await fileSystem.list(store);
  const members = snap.includes("db") && wal.join() === FIRST_LOG ? await readMembers(fileSystem, `${member}/wal`) : undefined;
  if (store === member && names.includes(BUILT) && (snap.length === 0 || members !== undefined)) {
    return []; // the files were being set aside, and `finishForcing` goes on with that
  }
  if (holdsStore(names)) {
    const etcds = store === member ? `${MEMBER}/snap and ${MEMBER}/wal` : `${MEMBER}/`;
    const mark = names.includes(GUARDS_EXPECTED) ? `, and delete ${MEMBER}/${GUARDS_EXPECTED}` : "";
    throw new StorageFailure("foreign", `this directory holds the data of Synod, and also the data of etcd, in ${etcds}`, {
      path: dataDir,
      remedy:
        `Nothing was changed. To go on with Synod's data, move ${etcds} away${mark}: what etcd has written is not in it. ` +
        "To go on with etcd's, make a new directory from a snapshot of etcd with `synod snapshot restore`.",
    });
  }
  if (names.includes(MOVED_TO_ETCD)) {
    throw new StorageFailure("foreign", "this directory holds the data of etcd, to which `synod migrate` has moved this member", {
      path: dataDir,
      remedy:
        "Nothing was changed. Start etcd, and disable Synod's service. To give that move up, run `synod migrate undo --to etcd`. " +
        `Move a running etcd with \`synod migrate\`. If you have restored a snapshot here since, delete ${member}/${MOVED_TO_ETCD}.`,
    });
  }
  const ifSocket = members?.length === 1 ? config.paxosAddress : []; // only a lone server may have one as its peer URL
  const founders = members?.flatMap(({ peerUrls }) => lowestAddress(peerUrls) ?? ifSocket) ?? [];
  const own = founders[members?.findIndex(({ isOwn }) => isOwn) ?? -1];
  if (own === undefined || founders.length !== members?.length) {
    throw new StorageFailure("foreign", "this directory holds the data of etcd, which Synod cannot read", {
      path: dataDir,
      remedy:
        "Nothing was changed. Move a running etcd with `synod migrate` (docs/etcd/migration.md), or its snapshot with `synod snapshot restore`.",
    });
  }
  const { restore } = await import("../../core/offline/restore.ts");
  const { NO_CHECKSUM } = await import("../../core/offline/etcd-snapshot.ts");
  const isListed = members.map(({ name, peerUrls }) => `${name}=${peerUrls}`).join() !== DEFAULT_LIST;
  // This server is about to hold all values, so data that do not fit are refused before any file is replaced.
  const memory = { memoryBytesMax: config.maxMemoryBytes, keptBytesMax: Number.POSITIVE_INFINITY };
  const tools = { fileSystem, clock: new NodeClock(), random: new NodeRandom(), ...memory };
  const request = {
    file: `${member}/snap/db`,
    address: own,
    members: isListed ? founders : undefined,
    revisions: revisionsOf(config),
    skipHashCheck: true, // etcd's tool has verified the checksum, and cut it off
  };
  const notes = [`The snapshot that etcd's tool restored here was converted. Its files are in ${member}/${OLD}-*, and may be deleted.`];
  const lock = await fileSystem.lock(dataDir);
  await replaceFiles(fileSystem, member, async (to) => {
    const { outlook, warnings } = await restore({ ...request, directory: to }, tools);
    notes.push(outlook, ...warnings.filter((text) => text !== NO_CHECKSUM));
    await guardMember(fileSystem, to);
  }).finally(() => lock.release());
  return notes;
}

/** A `bump_revision` of 0 stands for the clock. */
function revisionsOf({ bumpRevision, keepRevisions }: ServerConfig): RestoreRequest["revisions"] {
  return bumpRevision > 0 || keepRevisions === "true" ? bumpRevision : "clock-unless-bumped";
}

async function readMembers(fileSystem: FileSystem, folder: string): Promise<readonly RestoredMember[] | undefined> {
  const { restoredMembers } = await import("../../core/etcd-file/restored-log.ts");
  const file = await fileSystem.open(`${folder}/${FIRST_LOG}`, { mode: "read", durable: false });
  return restoredMembers(await file.read(0, LOG_BYTES_MAX).finally(() => file.close()));
}
