/** The steps that talk to a running store: `check` and `copy` to the old one, `verify` to the new one. */
import { join } from "node:path";
import {
  Authentication,
  asTyped,
  Caller,
  checkNoOtherAlarm,
  compareWith,
  EXIT,
  fenceWarning,
  hasCode,
  keyCount,
  loadInventory,
  Maintenance,
  note,
  raiseFence,
  readFence,
  warn,
} from "#client";
import type { Summary } from "../../offline/state-summary.js";
import { readRoster } from "./cluster.js";
import { convert, type Source } from "./convert.js";
import { makeFolder, remove, sync, syncAll } from "./files.js";
import { clearMarks, setMark, unchecked } from "./marks.js";
import type { Task } from "./member.js";
import type { Converted } from "./move.js";
import { refusal } from "./refusal.js";
import { checkCanLeave } from "./synod.js";

/** Rehearses all but the fence and the switch. */
export async function check(task: Task): Promise<readonly string[]> {
  const { member, to, isDry, commandFor } = task;
  const source = await openSource(task);
  await using caller = source.caller;
  const { roster } = source;
  if (!isDry) {
    if ((await readFence(caller)) !== undefined) {
      throw refusal("the store is fenced already", `${commandFor("copy")}\nto go on; to begin again, first run synod fence --lift`);
    }
    await clearMarks(caller, { ...roster, peers: [roster.own] });
  }
  const security = await checkMember(task, source);
  const trial = makeFolder(join(member.folders.moves, "trial"));
  const startMs = performance.now();
  const checked = await convert(task, source, trial).finally(() => remove(trial));
  const seconds = Math.ceil((performance.now() - startMs) / 1000);
  const found = `${roster.own.name} can move to ${to.name}: a trial copy of ${describe(checked.made)} took ${seconds} s.`;
  if (isDry) {
    return [found, `Nothing was changed. Next, on every member: ${commandFor("check")}`];
  }
  const { record } = task.move;
  if (record?.to === to.name && record.checked.own.users !== checked.own.users) {
    warn("users or roles have changed since the last check. If the store was fenced in between, review them.");
  }
  task.move.orNext().save({ to: to.name, checked });
  await setMark(caller, roster, sharedText(security, checked));
  const missing = await unchecked(caller, roster, sharedText(security, checked));
  return missing.length > 0
    ? [found, `Next, on ${missing.join(", ")}: ${commandFor("check")}`]
    : [found, `All members are checked. Next, on all at once, which stops all writes: ${commandFor("copy")}`];
}

/** Fences the old store, and makes the new store's files from its last state. */
export async function copy(task: Task): Promise<readonly string[]> {
  const { member, from, to, commandFor } = task;
  const source = await openSource(task);
  await using caller = source.caller;
  const move = task.move.orNext();
  const checked = await checkReady({ ...task, move }, source);
  if (task.isDry) {
    return [`All members are checked. Without --dry-run this stops all writes to ${from.name}, and copies it into ${move.folder}.`];
  }
  move.save({ to: to.name, checked });
  const revision = await raiseFence(caller);
  note(asTyped(`Fenced at revision ${revision}: ${from.name} refuses writes. To give up: synod fence --lift`));
  const { raftAppliedIndex: fencedAt } = await caller.read(Maintenance.status, {});
  const { own, made } = await convert(task, source, move.folder);
  if (own.revision !== revision || (await readFence(caller)) !== revision) {
    throw refusal("the fence was opened during the copy", `${commandFor("copy")}\non every member, after pausing jobs that disarm alarms`);
  }
  if (made.revision !== revision || made.keys !== own.keys) {
    throw refusal(
      `the members of ${from.name} hold different keys`,
      "synod fence --lift\nthen find the wrong one with endpoint hashkv --cluster",
    );
  }
  if (own.users !== checked.own.users || made.users !== checked.made.users) {
    throw usersChanged();
  }
  syncAll(move.path("new"));
  sync(move.path("keys"));
  const peers = source.roster.peers.map(({ name, address, clientUrls }) => ({ name, address, clientUrls }));
  const clusterId = String(source.roster.clusterId);
  move.save({ to: to.name, checked, copy: { own, made, fencedAt, clusterId, peers, walDir: member.folders.walDir } });
  return [
    `Copied ${describe(made)}.`,
    `Next, when every member has its copy: stop ${from.name} on all, then on each: ${commandFor("switch")}`,
  ];
}

/** Throws unless the checks of all members still hold. Gives this member's. */
async function checkReady(task: Task, source: Source): Promise<Converted> {
  const { caller, roster } = source;
  const { record } = task.move;
  const checked = record?.to === task.to.name ? record.checked : undefined;
  const missing = checked ? await unchecked(caller, roster, sharedText(await checkMember(task, source), checked)) : [roster.own.name];
  if (checked === undefined || missing.length > 0) {
    throw refusal(`no check has passed in the last hour on ${missing.join(", ")}`, `${task.commandFor("check")}\nthere`);
  }
  // etcd 3.4 cannot tell. There a change shows only in the copy.
  const auth = await caller
    .read(Authentication.status, {})
    .catch((error: unknown) => (hasCode(error, "unsupported") ? undefined : Promise.reject(error)));
  if (auth?.enabled === true && auth.authRevision !== checked.own.authRevision) {
    throw usersChanged();
  }
  return checked;
}

/** Compares what this member serves with what the old store served behind its fence. */
export async function verify({ member, connection, from, to, move, isDry, commandFor }: Task): Promise<readonly string[]> {
  const { record } = move;
  if (!move.isSwitched || record?.to !== to.name || record.copy === undefined) {
    throw refusal(`this member has not switched to ${to.name}`, "the earlier steps, with the same --to: see synod migrate --help");
  }
  await using caller = new Caller(connection.endpoints, connection);
  const status = await compareWith(
    { caller, flags: { ignoreLater: true } },
    await loadInventory(move.path("keys")),
    `in ${from.name}`,
  ).catch((error: unknown) => {
    const hint = "going on without it: copy and switch have compared the files of both stores";
    throw hasCode(error, "compacted") ? refusal("the revision of the move is compacted, and cannot be read any more", hint) : error;
  });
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

async function openSource({ member, connection, from }: Task): Promise<Source> {
  const { kind, dataDir } = member.folders;
  if (kind !== from.name) {
    const hint =
      kind === undefined ? "the --data-dir that the server runs with" : `--to ${from.name.toLowerCase()}\nto move away from ${kind}`;
    throw refusal(`${dataDir} holds ${kind === undefined ? "no store" : `the data of ${kind} already`}`, hint);
  }
  if (kind === "Synod") {
    await checkCanLeave(connection);
  }
  const caller = new Caller(connection.endpoints, connection);
  return { connection, caller, roster: await readRoster(caller, member) };
}

/** The quick checks. Gives the text of `checkStart`. */
async function checkMember({ member, from, to }: Task, { caller, roster }: Source): Promise<string> {
  await checkNoOtherAlarm(caller);
  await from.checkFiles(member, roster);
  const shared = await to.checkStart(member, roster);
  const warning = await fenceWarning(caller);
  if (warning !== undefined) {
    warn(warning);
  }
  return shared;
}

/** What all members must agree on: how they authenticate each other, and the users of their copies. */
function sharedText(security: string, { made }: Converted): string {
  return [security, made.users, made.authRevision].join();
}

/** A fenced etcd lets anybody change its users. */
function usersChanged(): Error {
  return refusal("users or roles have changed since the check", "synod fence --lift\nthen review them, and check every member again");
}

function describe({ keyCount: count, revision }: Summary): string {
  return `${keyCount(count)} at revision ${revision}`;
}
