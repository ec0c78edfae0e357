/**
 * `check` and `copy` for a Synod that does not run. They merge this member's directory with those of --from, as a forced recovery does.
 *
 * Why no acknowledged write is lost: such a write was accepted by a quorum, and so was each slot before it. If the directories meet every
 * quorum, of each configuration that may have been in force, then one of them holds each of those slots. The value of the highest ballot is
 * the chosen one, even if none of them knew that (Paxos Made Simple, P2c). Writes that nobody acknowledged may be kept too.
 *
 * The files of other members could be stale copies. But etcd forms only of a majority with the same copy, and each of those has merged its
 * own real directory, which `switch` finds untouched. If all members vote, that majority meets every quorum by itself, and
 * leaves Synod none. Once the voters have shrunk it may not, and nothing shows whether the copy of a voter is its last state.
 */

import { join, resolve } from "node:path";
import { memberIdOf } from "../../api/etcd/header.ts";
import { snapshotOf } from "../../archive/read/extract.ts";
import { pairsOf } from "../../archive/read/pairs.ts";
import { urlOf } from "../../base/address.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";
import { mergeDirectories, RecoveryRefused } from "../../core/offline/forced-recovery.ts";
import type { Merged } from "../../core/offline/merge.ts";
import { summaryOfStore } from "../../core/offline/state-summary.ts";
import { stampOf } from "../../core/offline/stopped-state.ts";
import { type ReadDirectory, readDirectory } from "../../core/storage/directory/read-directory.ts";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { findStore } from "../../main/directory/data-directory.ts";
import { hexId, type Inventory, itemOf, saveInventory } from "../../mirror/inventory.ts";
import { refusal } from "../../terminal/errors.ts";
import { listFlag } from "../../terminal/flags.ts";
import { readPath } from "../../terminal/input/path.ts";
import { warn } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { checkNoneServes, checkOwnAddress } from "./cluster.ts";
import { checkDifferences } from "./comparing.ts";
import { buildFrom, describe, keepCopy, saveSnapshot } from "./convert.ts";
import type { Difference } from "./differences.ts";
import { checkSpace, makeFolder, remove } from "./files.ts";
import { type Member, planOf } from "./member.ts";
import type { Peer, Roster, Task } from "./task.ts";

/** The directories of --from. */
export function othersOf({ flags }: Member): readonly string[] {
  return listFlag(flags, "from").map((path) => resolve(readPath(path, "--from")));
}

/** `step` is `check` or `copy`. */
export async function convertStopped(task: Task, step: "check" | "copy"): Promise<readonly string[]> {
  const { member, to, accepted, isDry, commandFor } = task;
  const { merged, store, own, stamp } = await readMerged(member);
  const { roster, everyone, differences } = await rosterOf(merged, own, member);
  await checkNoneServes(task, { clusterId: String(roster.clusterId), peers: everyone });
  const start = await to.checkStart(member, roster, task.connection);
  const summary = summaryOfStore(store);
  checkDifferences(task, summary, [...start.differences, ...differences, ...unknownSettings(member)]);
  const move = task.move.orNext();
  const checked = { own: summary, made: summary };
  const record = { to: to.name, checked, plan: planOf(member, accepted) };
  const isKept = step === "copy" && !isDry;
  if (!isDry) {
    move.save(record);
  }
  const folder = isKept ? move.folder : makeFolder(join(member.folders.moves, "trial"));
  const path = join(folder, "snapshot.db");
  function* pieces(): Generator<Uint8Array> {
    checkSpace(folder, 2 * store.stats().dataBytes); // only now are the files of a killed step gone
    yield* snapshotOf(store, progressLine("Writing"));
  }
  let fingerprint: string;
  try {
    await saveSnapshot(path, pieces());
    ({ fingerprint } = await buildFrom(task, roster, { path, summary }, folder));
  } finally {
    remove(isKept ? path : folder);
  }
  const names = roster.peers.map(({ name }) => name).join(", ");
  const found = `${describe(summary)}, for the members ${names}. Its fingerprint is ${fingerprint}.`;
  if (!isKept) {
    return [
      `Synod is stopped. Its directories hold ${found}`,
      ...start.lines,
      "No server has shown its settings, so those that were given stand for Synod's. What they lack was not compared.",
      `Next, on each of them: ${commandFor(isDry ? step : "copy")}`,
    ];
  }
  await saveInventory(inventoryOf(store), move.path("keys"));
  const leftOut = everyone.flatMap(({ id: _, ...peer }) => (roster.peers.some(({ address }) => address === peer.address) ? [] : peer));
  keepCopy(task, move, record, { ...checked, roster, stamp, leftOut });
  return [`Copied ${found}`, `Next, when all of them show that fingerprint, on each: ${commandFor("switch")}`];
}

/** A server that keeps its files flat was started with Synod's own settings, and etcd's flags cannot describe those. */
function unknownSettings({ folders: { store, dataDir } }: Member): readonly Difference[] {
  const text = "Synod ran with settings of its own, so TLS, addresses and limits cannot be compared";
  return store === dataDir ? [{ name: "unknown-settings", text }] : [];
}

async function readMerged(member: Member) {
  const fileSystem = new NodeFileSystem();
  const own = await readDirectory(fileSystem, member.folders.store);
  const read: ReadDirectory[] = [own];
  try {
    for (const path of othersOf(member)) {
      const store = await findStore(fileSystem, path, "flat");
      if (!read.some(({ directory }) => directory === store)) {
        read.push(await readDirectory(fileSystem, store));
      }
    }
    // All members may be given the same list, which then has a copy of this one.
    const copies = read.filter((one) => one !== own && one.durable.diskId === own.durable.diskId);
    const stale = copies.find(({ durable }) => stampOf(durable) !== stampOf(own.durable));
    if (stale !== undefined) {
      throw refusal(
        `${stale.directory} is a copy of this member, but not of its last state`,
        "copying the directory again, to all members",
      );
    }
    const { merged, store, warnings } = await mergeDirectories(read.filter((one) => !copies.includes(one)));
    for (const warning of warnings) {
      warn(warning);
    }
    return { merged, store, own: own.durable.replica, stamp: stampOf(own.durable) };
  } catch (error) {
    throw error instanceof RecoveryRefused ? refusal(error.message, "--from with one directory of each other member") : error;
  } finally {
    await Promise.all(read.map((directory) => directory.release()));
  }
}

/** With too few directories, etcd gets only their members. It could not elect a leader among all. */
async function rosterOf({ configuration, possible, knowledge, survivor, canStart }: Merged, replica: number, member: Member) {
  const { clusterId } = survivor.durable;
  const entries = configuration.roster.filter(({ diskId, electable }) => diskId !== null && electable);
  const everyone = entries.map(
    ({ replica: id, address, label }): Peer => ({
      id: memberIdOf(clusterId, id),
      name: label?.name || address,
      address,
      clientUrls: label?.clientAddress ? [urlOf(label.clientAddress, member.old.cert !== undefined)] : [],
    }),
  );
  const own = everyone[entries.findIndex((entry) => entry.replica === replica)];
  if (own === undefined) {
    throw refusal("this member is a learner, or was removed", "moving the others, and adding it to etcd afterwards");
  }
  await checkOwnAddress(own, member, `the directory ${member.folders.dataDir}`);
  const present = everyone.filter(({ address }) => knowledge.some((known) => known.address === address));
  const isShrunk = possible.some(({ voters }) => entries.some((entry) => !voters.includes(entry.replica)));
  const isEnough = canStart && !isShrunk && 2 * present.length > everyone.length;
  const absent = everyone.filter((peer) => !present.includes(peer)).map(({ name }) => name);
  const doubt = isShrunk
    ? "not all members had a vote, so if a voter's copy is not its last state"
    : "with a member in quarantine or in removal, or without its first snapshot or the end of its log";
  const lack = absent.length > 0 ? `without --from DIR for ${absent.join(", ")}` : doubt;
  const text = `${lack}, acknowledged writes may be lost, and etcd gets only ${present.map(({ name }) => name).join(", ")}`;
  const peers = (isEnough ? everyone : present).toSorted((a, b) => (a.address < b.address ? -1 : 1));
  const [roster, differences]: [Roster, readonly Difference[]] = [
    { clusterId, own, peers },
    isEnough ? [] : [{ name: "lost-quorum", text }],
  ];
  return { roster, everyone, differences };
}

/** The current keys as `verify` will read them from etcd. */
function inventoryOf(store: KvStore): Inventory {
  const image = store.openHistoryImage();
  const leases = Object.fromEntries([...image.leases()].flatMap((lease) => (lease ? [[hexId(lease.id), lease.ttlSeconds]] : [])));
  image.close();
  async function* items(): Inventory["items"] {
    for (const pair of pairsOf(store, prefixSpan(EMPTY_BYTES))) {
      yield itemOf(pair);
    }
  }
  return { prefix: "", revision: image.revision, leases, items: items() };
}
