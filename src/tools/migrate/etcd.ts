/** etcd's part in a move. Its own tool makes its files, because only that knows the format of its release. */
import { accessSync, constants, createReadStream, existsSync, readFileSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { asksForTls, urlOf } from "../../base/address.ts";
import { MalformedBytes } from "../../base/bytes.ts";
import { formatBytes } from "../../base/quantities.ts";
import { type Change, entriesOf, writerOf } from "../../core/etcd-file/log.ts";
import { differenceOf, type Summary, summaryOfFile } from "../../core/offline/state-summary.ts";
import { lockFile } from "../../main/adapters/file-lock.ts";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { MEMBER, MOVED_TO_ETCD } from "../../main/directory/data-directory.ts";
import { refusal } from "../../terminal/errors.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { checkPrograms, restoreSnapshot } from "./etcd-programs.ts";
import { tryEtcd } from "./etcd-trial.ts";
import { checkSpace, isLocked } from "./files.ts";
import { databaseIn } from "./folders.ts";
import type { Member } from "./member.ts";
import { logFilesIn } from "./move.ts";
import { checkNamedFiles } from "./start-checks.ts";
import type { Peer, Store } from "./task.ts";

const SHA256_BYTES = 32;
const MARK_TEXT = "synod migrate has made these files for etcd. This file keeps Synod from taking them over.\n";

export const ETCD: Store = {
  name: "etcd",
  program: "etcd",

  async checkFiles({ folders }, { own }) {
    const newest = logFilesIn(folders.log).at(-1);
    if (newest === undefined || writerOf(readFileSync(newest)) !== own.id) {
      throw refusal(`${folders.log} does not hold the log of the member ${own.name}`, "the --data-dir and --wal-dir that etcd runs with");
    }
  },

  async checkStart(member, _roster, connection) {
    const { config, start, flags } = member;
    const { walDir } = member.folders;
    const { etcd, differences, lines } = checkPrograms(flags, start);
    await checkNamedFiles(config);
    if (walDir !== undefined) {
      const place = existsSync(walDir) ? walDir : dirname(walDir);
      accessSync(place, constants.W_OK);
      checkSpace(place, 0);
    }
    const ofTrial = await tryEtcd(etcd, member, connection);
    const passed = etcd !== undefined && ofTrial.length === 0 ? ["That etcd has served with these settings in a trial."] : [];
    return { differences: [...differences, ...ofTrial], lines: [...lines, ...passed], shared: String(hasPeerTls(config)) };
  },

  async build(member, { clusterId, own, peers }, { path }, directory) {
    const { config, folders } = member;
    const { size } = statSync(path);
    if (size >= config.quotaBytes) {
      const problem = `etcd's database would take ${formatBytes(size)}, more than its quota of ${formatBytes(config.quotaBytes)}`;
      throw refusal(problem, "a larger --quota-backend-bytes");
    }
    const fingerprint = await checksumOf(path, size);
    // Members announce their own names when they start. Ours need not be unique.
    const nameOf = ({ id }: Peer): string => id.toString(16);
    const urlTo = ({ address }: Peer): string => urlOf(address, hasPeerTls(config));
    restoreSnapshot(member.flags, [
      ...[path, `--data-dir=${directory}`, `--name=${nameOf(own)}`, `--initial-advertise-peer-urls=${urlTo(own)}`],
      `--initial-cluster=${peers.map((peer) => `${nameOf(peer)}=${urlTo(peer)}`)}`,
      // etcd derives the cluster's id from the token, so members with different copies never form one cluster.
      `--initial-cluster-token=${clusterId}-${fingerprint}`,
      ...(folders.walDir === undefined ? [] : [`--wal-dir=${join(directory, "wal")}`]),
    ]);
    writeFileSync(join(directory, MEMBER, MOVED_TO_ETCD), MARK_TEXT);
    return { summary: await readSummary(join(directory, MEMBER)), differences: [], fingerprint };
  },

  async lock({ folders }) {
    const path = realpathSync(folders.database);
    const lock = await lockFile(path);
    if (lock !== null && lock.lack !== null && isLocked(path)) {
      await lock.file.close();
      return undefined;
    }
    return lock?.file;
  },

  async changeSince({ folders }, summary, copy) {
    // The database lags behind the log after a kill. A fence refuses all data, and a restored log begins by adding the members.
    const [after, harmless] = copy?.fencedAt === undefined ? [0, "members" as const] : [copy.fencedAt, "data" as const];
    return differenceOf(summary, await readSummary(folders.member)) ?? changeInLog(folders.log, after, harmless);
  },
};

/** A snapshot ends with its SHA-256, which etcd's tool verifies. */
async function checksumOf(path: string, size: number): Promise<string> {
  return (await buffer(createReadStream(path, { start: size - SHA256_BYTES }))).toString("hex");
}

function hasPeerTls({ peerUrls }: Member["config"]): boolean {
  return asksForTls(peerUrls[0] ?? "");
}

function readSummary(member: string): Promise<Summary> {
  return summaryOfFile(new NodeFileSystem(), databaseIn(member), progressLine("Reading etcd's database"));
}

/** The first change after an index, as a clause. The log must hold that index and each later one. */
function changeInLog(folder: string, after: number, harmless: Change): string | undefined {
  const files = logFilesIn(folder);
  const firstIndexOf = (path: string): number => Number.parseInt(basename(path).split("-")[1] ?? "", 16);
  const from = Math.max(1, after);
  let next = from;
  try {
    for (const path of files.slice(
      Math.max(
        0,
        files.findLastIndex((one) => firstIndexOf(one) <= from),
      ),
    )) {
      for (const { index, change } of entriesOf(readFileSync(path), from - 1)) {
        if (index > next) {
          return `its log lacks entry ${next}`;
        }
        if (index > after && change !== undefined && change !== harmless) {
          return `its log has a later change of ${change}, or a request for one that etcd refused`;
        }
        next = index + 1;
      }
    }
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return `its log cannot be read to the end (${error.message})`;
    }
    throw error;
  }
  return next === from ? `its log lacks entry ${next}` : undefined;
}
