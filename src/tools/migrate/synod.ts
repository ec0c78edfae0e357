/** Synod's part in a move. */
import { existsSync, realpathSync } from "node:fs";
import { formatBytes } from "../../base/quantities.ts";
import { canShrink, type QuorumSettings } from "../../base/shrinking.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";
import { differenceOf, summaryOfStore } from "../../core/offline/state-summary.ts";
import { lastStateOf, stampOf } from "../../core/offline/stopped-state.ts";
import type { DirectoryLock } from "../../core/ports/file.ts";
import { dataBytesWithin, historyBytesWithin } from "../../core/server/terms/memory.ts";
import { readDirectory } from "../../core/storage/directory/read-directory.ts";
import { freeMemoryBytes } from "../../grpc/machine-memory.ts";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { restoreDataDirectory } from "../../main/files/offline.ts";
import { reasonOf, refusal } from "../../terminal/errors.ts";
import { warn } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import type { Difference } from "./differences.ts";
import type { Member } from "./member.ts";
import { checkNamedFiles, checkPeerCertificate, checkSecret } from "./start-checks.ts";
import type { Connection, Store } from "./task.ts";

/** For reading a directory whose lock the step holds already. */
class LockedFileSystem extends NodeFileSystem {
  override async lock(): Promise<DirectoryLock> {
    return { release: async () => {}, isHeld: () => true, mayHaveEvicted: false, lack: null };
  }
}

export const SYNOD: Store = {
  name: "Synod",
  program: "synod server",

  async checkFiles(member) {
    await using lock = await this.lock(member);
    if (lock !== undefined) {
      throw refusal(`no server runs on ${member.folders.store}`, "the --data-dir that Synod runs with");
    }
  },

  async checkStart({ config, notes, folders }, { own, peers }) {
    const { log, member, walDir } = folders;
    const isLinked = walDir === undefined && existsSync(log) && !realpathSync(log).startsWith(realpathSync(member));
    for (const warning of [...notes, ...config.warnings, ...(isLinked ? [`${log} is a link. Synod keeps its log in ${member}.`] : [])]) {
      warn(warning);
    }
    if (peers.length === 1 && config.replicas.length + config.join.length > 1) {
      throw refusal("--initial-cluster lists other members, but the cluster has only this one", "listing only this member");
    }
    checkMajority(config, peers.length);
    await checkNamedFiles(config);
    const sharesSecret = peers.length > 1 && config.peerCertificate === null;
    const fingerprint = checkSecret(config, sharesSecret);
    if (peers.length > 1 && !sharesSecret) {
      await checkPeerCertificate(config, own.address);
    }
    return { shared: sharesSecret ? String(fingerprint) : "", differences: [], lines: [] };
  },

  async build(member, { own, peers }, { path }, to) {
    const { config } = member;
    // The old server still runs, and must not be starved.
    const memoryBytesMax = Math.min(config.maxMemoryBytes, freeMemoryBytes());
    const request = { file: path, directory: to, address: own.address, members: peers.map(({ address }) => address), revisions: 0 };
    const progress = { onProgress: progressLine("Loading"), onWritten: progressLine("Writing") };
    const keptBytesMax = Number.POSITIVE_INFINITY; // the summary reads every value
    const { store, warnings, fingerprint } = await restoreDataDirectory(request, { memoryBytesMax, keptBytesMax, ...progress });
    const room = Math.min(config.quotaBytes, dataBytesWithin(config.maxMemoryBytes));
    if (store.liveBytes >= room) {
      const problem = `the data take ${formatBytes(store.liveBytes)}, and Synod would refuse writes above ${formatBytes(room)}`;
      throw refusal(problem, "a larger --quota-backend-bytes, or more memory: see docs/reference/limits.md");
    }
    for (const warning of warnings) {
      warn(warning);
    }
    return { summary: summaryOfStore(store), differences: historyLoss(store, member), fingerprint };
  },

  async lock({ folders }) {
    try {
      const lock = await new NodeFileSystem().lock(folders.store);
      return { [Symbol.asyncDispose]: () => lock.release() };
    } catch (error) {
      return reasonOf(error) === "ELOCKED" ? undefined : Promise.reject(error);
    }
  },

  async changeSince({ folders }, summary, copy) {
    const read = await readDirectory(new LockedFileSystem(), folders.store);
    if (copy?.stamp !== undefined) {
      return stampOf(read.durable) === copy.stamp ? undefined : "it has run again";
    }
    const store = await lastStateOf(read);
    return differenceOf(summary, summaryOfStore(store)) ?? (copy === undefined || store.isFenced ? undefined : "its fence was lifted");
  },
};

/** What the coordinator would compact as soon as it starts, by the limits of `Retention`. */
function historyLoss(store: KvStore, { config, service }: Member): readonly Difference[] {
  const { historyBytes, liveBytes } = store.stats();
  const limits = {
    history_max_bytes: service.historyBytes ?? Number.POSITIVE_INFINITY,
    "--quota-backend-bytes": config.quotaBytes,
    "the memory (max_memory_bytes)": historyBytesWithin(config.maxMemoryBytes, liveBytes),
  };
  const exceeded = Object.entries(limits).flatMap(([name, bytes]) => (historyBytes > bytes ? `${name} allows ${formatBytes(bytes)}` : []));
  const text = `Synod would compact at once: old versions take ${formatBytes(historyBytes)}, and ${exceeded.join(", and ")}`;
  return exceeded.length === 0 ? [] : [{ name: "history", text }];
}

/** Throws unless the running cluster needs a majority of its members for each write. */
export async function checkCanLeave(connection: Connection): Promise<void> {
  using admin = await connection.dialAdmin(connection);
  const status = await admin.status();
  checkMajority(status, status.members.filter(({ kind }) => kind !== "other").length);
  const waiting = status.members.find(({ kind, electable }) => kind === "observer" && electable);
  if (waiting !== undefined) {
    throw refusal(`the member at ${waiting.paxosAddress} has no vote yet`, "again once synod status shows it as a voter");
  }
}

/** With a shrunk quorum, a write can be on a minority alone. The other members would switch, or undo, and form an etcd without it. */
function checkMajority(settings: QuorumSettings, memberCount: number): void {
  if (memberCount > 1 && canShrink(settings, memberCount)) {
    throw refusal(
      `with quorum: ${settings.quorum} a move could lose a late write`,
      "quorum: majority on all servers until the move is over; restart running ones one at a time",
    );
  }
}
