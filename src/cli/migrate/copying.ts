/** The steps that talk to a running store: `check` and `copy` to the old one, `verify` to the new one. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  Authentication,
  Caller,
  type ConnectionOptions,
  checkNoOtherAlarm,
  compareWith,
  EXIT,
  fenceWarning,
  hasCode,
  type Inventory,
  keyCount,
  loadInventory,
  Maintenance,
  note,
  progressLine,
  raiseFence,
  readFence,
  saveInventory,
  snapshotBlobs,
  takeInventory,
  warn,
} from "#client";
import { NodeFileSystem } from "../../adapters/node-file-system.js";
import { LEVEL_MIN, rulesOf } from "../../base/levels.js";
import { AdminClient } from "../../client/admin-client.js";
import { differenceOf, type Summary, summaryOfFile } from "../../offline/state-summary.js";
import { connectionTo, readRoster } from "./cluster.js";
import { checkSpace, handOver, makeFolder, remove } from "./files.js";
import { clearMarks, marksOf, setMark, unchecked } from "./marks.js";
import type { Roster, Task } from "./member.js";
import { refusal } from "./refusal.js";

/** Rehearses all but the fence and the switch. */
export async function check(task: Task): Promise<readonly string[]> {
  const { member, to, isDry, commandFor } = task;
  const { folders } = member;
  await using caller = await oldStore(task);
  const roster = await readRoster(caller, member);
  if (!isDry) {
    if ((await readFence(caller)) !== undefined) {
      throw refusal(
        "the store is fenced already",
        `${commandFor("copy")}\nto go on; to begin again, lift the fence with synod fence --lift`,
      );
    }
    await clearMarks(caller, { ...roster, peers: [roster.own] });
  }
  const shared = await checkMember(task, caller, roster);
  const trial = makeFolder(join(folders.moves, "trial"), folders.owner);
  const startMs = performance.now();
  const checked = await convert(task, caller, roster, trial).finally(() => remove(trial));
  const seconds = Math.ceil((performance.now() - startMs) / 1000);
  const found = `${roster.own.name} can move to ${to.name}: a trial copy of ${describe(checked)} took ${seconds} s.`;
  if (isDry) {
    return [found, `Nothing was changed. Next, on every member: ${commandFor("check")}`];
  }
  task.move.orNext().save({ to: to.name, checked });
  await setMark(caller, roster, shared);
  const missing = await unchecked(caller, roster, shared);
  return missing.length > 0
    ? [found, `Next, on ${missing.join(", ")}: ${commandFor("check")}`]
    : [found, `All members are checked. Next, on all at once, which stops all writes: ${commandFor("copy")}`];
}

/** Fences the old store, and makes the new store's files from its last state. */
export async function copy(task: Task): Promise<readonly string[]> {
  const { member, from, to, commandFor } = task;
  await using caller = await oldStore(task);
  const roster = await readRoster(caller, member);
  const missing = await unchecked(caller, roster, await checkMember(task, caller, roster));
  const move = task.move.orNext();
  const { record } = move;
  if (missing.length > 0 || record?.to !== to.name) {
    throw refusal(`no check has passed in the last hour on ${missing.join(", ") || roster.own.name}`, `${commandFor("check")}\nthere`);
  }
  const { checked } = record;
  // A fenced etcd lets anybody change its users. etcd 3.4 does not tell their revision, so the snapshot is compared too.
  const newUsers = refusal(
    "users or roles have changed since the check",
    "synod fence --lift\nthen review them, and check every member again",
  );
  const auth = await caller
    .read(Authentication.status, {})
    .catch((error) => (hasCode(error, "unsupported") ? undefined : Promise.reject(error)));
  if (auth?.enabled === true && auth.authRevision !== checked.authRevision) {
    throw newUsers;
  }
  if (task.isDry) {
    return [`All members are checked. Without --dry-run this stops all writes to ${from.name}, and copies it into ${move.folder}.`];
  }
  move.save({ to: to.name, checked });
  const revision = await raiseFence(caller);
  note(`Fenced at revision ${revision}: ${from.name} refuses writes. To give up: synod fence --lift`);
  const { raftAppliedIndex: fencedAt } = await caller.read(Maintenance.status, {});
  await saveKeys(caller, roster, revision, move.path("keys"));
  const summary = await convert(task, caller, roster, move.folder);
  if (summary.revision !== revision || (await readFence(caller)) !== revision) {
    throw refusal("the fence was opened during the copy", `${commandFor("copy")}\non every member, after pausing jobs that disarm alarms`);
  }
  if (summary.users !== checked.users) {
    throw newUsers;
  }
  handOver(move.folder, member.folders.owner);
  const peers = roster.peers.map(({ name, address, clientUrls }) => ({ name, address, clientUrls }));
  move.save({
    to: to.name,
    checked,
    walDir: member.folders.walDir,
    copy: { summary, fencedAt, clusterId: String(roster.clusterId), peers },
  });
  return [
    `Copied ${describe(summary)}.`,
    `Next, when every member has its copy: stop ${from.name} on all, then on each: ${commandFor("switch")}`,
  ];
}

/** Compares what this member serves with what the old store served behind its fence. */
export async function verify({ member, from, to, move, isDry, commandFor }: Task): Promise<readonly string[]> {
  const { record } = move;
  if (!move.isSwitched || record?.to !== to.name || record.copy === undefined) {
    throw refusal(`this member has not switched to ${to.name}`, "the earlier steps, with the same --to: see synod migrate --help");
  }
  const connection = await connectionTo(member);
  await using caller = new Caller(connection.endpoints, connection);
  const status = await compareWith({ caller, flags: { ignoreLater: true } }, await loadInventory(move.path("keys")), `in ${from.name}`);
  const { clusterId, peers } = await readRoster(caller, member);
  const lost = record.copy.peers.filter((old) => !peers.some(({ address }) => address === old.address));
  if (status !== EXIT.ok || String(clusterId) === record.copy.clusterId || lost.length > 0) {
    const problem = status !== EXIT.ok ? `does not hold the last state of ${from.name}` : "is not the one that this move has made";
    throw refusal(
      `the cluster at ${caller.endpoints} ${problem}`,
      `stopping it, and checking the flags of its service, or ${commandFor("undo")}`,
    );
  }
  if (!isDry) {
    await clearMarks(caller, record.copy);
  }
  return [`This member has moved to ${to.name}. Delete ${move.oldFiles.join(" and ")} when you no longer need the old files.`];
}

async function oldStore({ member, from }: Task): Promise<Caller> {
  const { kind, dataDir } = member.folders;
  if (kind !== from.name) {
    const hint =
      kind === undefined ? "the --data-dir that the server runs with" : `--to ${from.name.toLowerCase()}\nto move away from ${kind}`;
    throw refusal(`${dataDir} holds ${kind === undefined ? "no store" : `the data of ${kind} already`}`, hint);
  }
  const connection = await connectionTo(member);
  if (kind === "Synod") {
    await checkLevel(connection);
  }
  return new Caller(connection.endpoints, connection);
}

async function checkLevel(connection: ConnectionOptions): Promise<void> {
  const admin = new AdminClient(connection);
  const { level } = await admin.status().finally(() => admin.close());
  if (!rulesOf(level || LEVEL_MIN).hasFence) {
    throw refusal("this cluster cannot be fenced at its level", "synod upgrade finish\nonce all servers run this release");
  }
}

/** The quick checks. Gives the text that all members must share. */
async function checkMember({ member, from, to }: Task, caller: Caller, roster: Roster): Promise<string> {
  await checkNoOtherAlarm(caller);
  await from.checkFiles(member, roster);
  const shared = await to.checkStart(member, roster);
  const warning = await fenceWarning(caller);
  if (warning !== undefined) {
    warn(warning);
  }
  return shared;
}

/** Makes `folder`/new from a snapshot, and checks that it holds the same. */
async function convert({ member, to }: Task, caller: Caller, roster: Roster, folder: string): Promise<Summary> {
  const [path, directory] = [join(folder, "snapshot.db"), join(folder, "new")];
  remove(directory);
  try {
    await writeFile(path, snapshotBlobs(caller, { onSize: (bytes) => checkSpace(folder, 2 * bytes) }), { mode: 0o600 });
    const summary = await summaryOfFile(new NodeFileSystem(), path, progressLine("Reading"));
    const difference = differenceOf(summary, await to.build(member, roster, { path, summary }, directory));
    if (difference !== undefined) {
      throw refusal(`the copy for ${to.name} is not the same as the snapshot: ${difference}`, "reporting this as a bug");
    }
    return summary;
  } finally {
    remove(path);
  }
}

/** Reads the keys as a client does, so that `verify` relies on no code that has made the copy. */
async function saveKeys(caller: Caller, roster: Roster, revision: number, path: string): Promise<void> {
  const inventory = await takeInventory(caller, "", revision);
  const marks = (await marksOf(caller, roster)).map((id) => id.toString(16));
  const leases = Object.fromEntries(Object.entries(inventory.leases).filter(([id]) => !marks.includes(id)));
  await saveInventory({ ...inventory, leases, items: withoutLostLeases(inventory) }, path);
}

/** etcd can have keys whose lease is gone. Synod's copy of them has none. */
async function* withoutLostLeases({ items, leases }: Inventory): Inventory["items"] {
  for await (const item of items) {
    yield item.lease in leases ? item : { ...item, lease: "0" };
  }
}

function describe({ keyCount: count, revision }: Summary): string {
  return `${keyCount(count)} at revision ${revision}`;
}
