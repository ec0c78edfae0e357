/** etcd's part in a move. Its own tool makes its files, because only that knows the format of its release. */
import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { camelCase, progressLine, reasonOf, textFlag } from "#client";
import { NodeFileSystem } from "../../adapters/node-file-system.js";
import { asksForTls, urlOf } from "../../base/address.js";
import { MalformedBytes } from "../../base/bytes.js";
import { formatBytes } from "../../base/quantities.js";
import { type Change, entriesOf, writerOf } from "../../etcd-file/log.js";
import { MEMBER } from "../../main/directory/data-directory.js";
import { differenceOf, type Summary, summaryOfFile } from "../../offline/state-summary.js";
import { flagOf, SETTINGS } from "../../settings/settings.js";
import { ETCD_FLAGS } from "../../settings/sources/etcd/flags.js";
import { checkSpace, isLocked } from "./files.js";
import type { Member, Peer, Store } from "./member.js";
import { logFilesIn } from "./move.js";
import { refusal } from "./refusal.js";
import { checkCertificateFiles } from "./start-checks.js";

const QUOTA_BYTES_DEFAULT = 2 * 1024 ** 3;
const OWN_TOOL = "--etcdutl PROGRAM\nwith the etcdutl of the etcd that you will start, or its etcdctl before 3.5";

export const ETCD: Store = {
  name: "etcd",
  program: "etcd",

  async checkFiles({ folders }, { own }) {
    const newest = logFilesIn(folders.log).at(-1);
    if (newest === undefined || writerOf(readFileSync(newest)) !== own.id) {
      throw refusal(`${folders.log} does not hold the log of the member ${own.name}`, "the --data-dir and --wal-dir that etcd runs with");
    }
    accessSync(folders.log, constants.W_OK);
  },

  async checkStart({ config, serverFlags, etcdFlags, folders: { walDir } }) {
    const unknown = ["--config", ...SETTINGS.map(flagOf)].filter(
      (flag) => camelCase(flag.slice(2)) in serverFlags && !ETCD_FLAGS.some(({ name }) => flag === `--${name}`),
    );
    if (unknown.length > 0) {
      throw refusal(`etcd would not start with ${unknown.join(", ")}`, "the flags that etcd will get, without Synod's own");
    }
    const { clientCertificate: client, peerCertificate: peer } = config;
    const inUse = {
      "cert-file": config.selfSigned !== "true" && client?.cert,
      "trusted-ca-file": client?.ca,
      "peer-trusted-ca-file": peer?.ca,
    };
    const [missing] = Object.entries(inUse).find(([flag, file]) => file && !etcdFlags.has(flag)) ?? [];
    if (missing !== undefined) {
      throw refusal(
        "etcd does not read Synod's settings for TLS, and would be open",
        `https URLs, --${missing} and the flags that go with it`,
      );
    }
    checkCertificateFiles(config);
    if (walDir !== undefined) {
      const place = existsSync(walDir) ? walDir : dirname(walDir);
      accessSync(place, constants.W_OK);
      checkSpace(place, 0);
    }
    return String(hasPeerTls(config));
  },

  async build(member, { clusterId, own, peers }, { path, summary }, directory) {
    const { config, folders } = member;
    const { size } = statSync(path);
    if (size >= (config.isSet.quotaBytes ? config.quotaBytes : QUOTA_BYTES_DEFAULT)) {
      throw refusal(`etcd's database would take ${formatBytes(size)}, more than its quota`, "a larger --quota-backend-bytes");
    }
    // Members announce their own names when they start. Ours need not be unique.
    const nameOf = ({ id }: Peer): string => id.toString(16);
    const urlTo = ({ address }: Peer): string => urlOf(address, hasPeerTls(config));
    runTool(member, [
      ...["snapshot", "restore", path, `--data-dir=${directory}`, `--name=${nameOf(own)}`, `--initial-advertise-peer-urls=${urlTo(own)}`],
      `--initial-cluster=${peers.map((peer) => `${nameOf(peer)}=${urlTo(peer)}`)}`,
      // etcd derives the cluster's id from the token, so members with different copies never form one cluster.
      `--initial-cluster-token=${[clusterId, ...Object.values(summary)].join("-")}`,
      ...(folders.walDir === undefined ? [] : [`--wal-dir=${join(directory, "wal")}`]),
    ]);
    if (!existsSync(databaseIn(join(directory, MEMBER)))) {
      throw refusal("etcdutl made no database of etcd: it may be Synod under that name", OWN_TOOL);
    }
    return await readSummary(join(directory, MEMBER));
  },

  holdsFiles: async ({ folders }) => isLocked(databaseIn(folders.member)),

  async changeSince({ folders }, summary, fencedAt) {
    // The database lags behind the log after a kill. A fence refuses all data, and a restored log begins by adding the members.
    const [after, harmless] = fencedAt === undefined ? [0, "members" as const] : [fencedAt, "data" as const];
    return differenceOf(summary, await readSummary(folders.member)) ?? changeInLog(folders.log, after, harmless);
  },
};

function hasPeerTls({ peerUrls }: Member["config"]): boolean {
  return asksForTls(peerUrls[0] ?? "");
}

function databaseIn(member: string): string {
  return join(member, "snap", "db");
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
          return `its log has a later change of ${change}`;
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

function runTool({ flags }: Member, words: readonly string[]): void {
  const named = textFlag(flags, "etcdutl");
  // etcdctl reads its flags from variables too, and refuses one that is given both ways.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("ETCDCTL_")));
  for (const program of named === undefined ? ["etcdutl", "etcdctl"] : [named]) {
    const { error, status, stderr } = spawnSync(program, words, { env, encoding: "utf8" });
    if (status === 0) {
      return;
    }
    if (reasonOf(error) !== "ENOENT") {
      throw refusal(`${program} snapshot restore failed: ${error?.message ?? stderr.trim().split("\n").at(-1)}`, OWN_TOOL);
    }
  }
  throw refusal(`${named ?? "etcdutl"} was not found`, OWN_TOOL);
}
