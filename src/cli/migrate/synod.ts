/** Synod's part in a move. */
import { existsSync, realpathSync } from "node:fs";
import { type ConnectionOptions, progressLine, reasonOf, warn } from "#client";
import { NodeFileSystem } from "../../adapters/node-file-system.js";
import { LEVEL_MIN, rulesOf } from "../../base/levels.js";
import { formatBytes } from "../../base/quantities.js";
import { AdminClient } from "../../client/admin-client.js";
import { freeMemoryBytes } from "../../grpc/machine-memory.js";
import { restoreAsFounder } from "../../main/files/last-resort.js";
import { openUserParts } from "../../main/user-parts.js";
import { differenceOf, summaryOfStore } from "../../offline/state-summary.js";
import { lastStateOf } from "../../offline/stopped-state.js";
import { SILENT_LOGGER } from "../../server/logger.js";
import { dataBytesWithin } from "../../server/memory.js";
import type { Store } from "./member.js";
import { refusal } from "./refusal.js";
import { checkCertificateFiles, checkPeerCertificate, checkSecret } from "./start-checks.js";

export const SYNOD: Store = {
  name: "Synod",
  program: "synod server",

  async checkFiles(member) {
    if (!(await this.holdsFiles(member))) {
      throw refusal(`no server runs on ${member.folders.store}`, "the --data-dir that Synod runs with");
    }
  },

  async checkStart({ config, etcdFlags, notes, folders }, { own, peers }) {
    const { log, member, walDir } = folders;
    const isLinked = walDir === undefined && existsSync(log) && !realpathSync(log).startsWith(realpathSync(member));
    for (const warning of [...notes, ...config.warnings, ...(isLinked ? [`${log} is a link. Synod keeps its log in ${member}.`] : [])]) {
      warn(warning);
    }
    if (etcdFlags.get("enable-v2")?.text === "true") {
      throw refusal("the keys of the v2 API are neither fenced nor moved", "leaving out --enable-v2, once no program uses that API");
    }
    if (peers.length === 1 && config.replicas.length + config.join.length > 1) {
      throw refusal("--initial-cluster lists other members, but the cluster has only this one", "listing only this member");
    }
    checkMajority(config.quorum, peers.length);
    checkCertificateFiles(config);
    await openUserParts({ ...config, auditLog: null }, SILENT_LOGGER, false);
    const sharesSecret = peers.length > 1 && config.peerCertificate === null;
    const fingerprint = checkSecret(config, sharesSecret);
    if (peers.length > 1 && !sharesSecret) {
      await checkPeerCertificate(config, own.address);
    }
    return sharesSecret ? String(fingerprint) : "";
  },

  async build({ config }, { own, peers }, { path }, to) {
    // The old server still runs, and must not be starved.
    const memoryBytesMax = Math.min(config.maxMemoryBytes, freeMemoryBytes());
    const members = { address: own.address, founders: peers.map(({ address }) => address), isListed: true };
    const progress = { onProgress: progressLine("Loading"), onWritten: progressLine("Writing") };
    const { store, warnings } = await restoreAsFounder({ path, to, bump: 0, memoryBytesMax, ...members, ...progress }, {});
    const room = Math.min(config.quotaBytes, dataBytesWithin(config.maxMemoryBytes));
    if (store.liveBytes >= room) {
      const problem = `the data take ${formatBytes(store.liveBytes)}, and Synod would refuse writes above ${formatBytes(room)}`;
      throw refusal(problem, "a larger --quota-backend-bytes, or more memory: see docs/reference/limits.md");
    }
    for (const warning of warnings) {
      warn(warning);
    }
    return summaryOfStore(store);
  },

  async holdsFiles({ folders }) {
    try {
      await (await new NodeFileSystem().lock(folders.store)).release();
      return false;
    } catch (error) {
      return reasonOf(error) === "ELOCKED" || Promise.reject(error);
    }
  },

  async changeSince({ folders }, summary, fencedAt) {
    const store = await lastStateOf(new NodeFileSystem(), folders.store);
    return differenceOf(summary, summaryOfStore(store)) ?? (fencedAt === undefined || store.isFenced ? undefined : "its fence was lifted");
  },
};

/** Throws unless the running cluster can be fenced, and needs a majority of its members for each write. */
export async function checkCanLeave(connection: ConnectionOptions): Promise<void> {
  const admin = new AdminClient(connection);
  const status = await admin.status().finally(() => admin.close());
  if (!rulesOf(status.level || LEVEL_MIN).hasFence) {
    throw refusal("this cluster cannot be fenced at its level", "synod upgrade finish\nonce all servers run this release");
  }
  checkMajority(status.quorum, status.members.filter(({ kind }) => kind !== "other").length);
  const waiting = status.members.find(({ kind, electable }) => kind === "observer" && electable);
  if (waiting !== undefined) {
    throw refusal(`the member at ${waiting.paxosAddress} has no vote yet`, "again once synod status shows it as a voter");
  }
}

/** With a shrunk quorum, a write can be on a minority alone. The other members would switch, or undo, and form an etcd without it. */
function checkMajority(quorum: string, memberCount: number): void {
  if (quorum !== "majority" && memberCount > 1) {
    throw refusal(
      `with quorum: ${quorum} a move could lose a late write`,
      "quorum: majority on all servers until the move is over; restart running ones one at a time",
    );
  }
}
