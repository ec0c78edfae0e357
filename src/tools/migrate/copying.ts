/** The steps that talk to a running store: `check` and `copy` to the old one, `verify` to the new one. */
import { join } from "node:path";
import { hasCode } from "../../client/checks.ts";
import { Maintenance } from "../../client/wire/etcd.ts";
import { toCliError } from "../../connect/synod-failures.ts";
import { Authentication } from "../../connect/wire.ts";
import { checkNoOtherAlarm, fenceWarning, raiseFence, readFence } from "../../mirror/fence.ts";
import { hexId, loadInventory } from "../../mirror/inventory.ts";
import { EXIT, refusal } from "../../terminal/errors.ts";
import { note, warn } from "../../terminal/output/print.ts";
import { compareWith } from "../compare.ts";
import { connectionFlags, liftCommand, readRoster, type Source, takenAddress } from "./cluster.ts";
import { checkDifferences } from "./comparing.ts";
import { convert, describe, keepCopy } from "./convert.ts";
import { refuseUnaccepted } from "./differences.ts";
import { makeFolder, remove } from "./files.ts";
import { clearMarks, setMark, unchecked } from "./marks.ts";
import { changesOf, type Member, planOf } from "./member.ts";
import { compareMemberHashes } from "./member-hashes.ts";
import type { Converted } from "./move.ts";
import { convertStopped, othersOf } from "./stopped.ts";
import { probeServer } from "./stranger.ts";
import { checkCanLeave } from "./synod.ts";
import type { StartCheck, Task } from "./task.ts";

/** Compares the two services, and rehearses all but the fence and the switch. */
export async function check(task: Task): Promise<readonly string[]> {
  const { member, to } = task;
  const lines = (await isStoppedSynod(task))
    ? await convertStopped(task, "check")
    : await checkRunning(task).catch((error: unknown) => Promise.reject(withWayOut(error, task)));
  const changes = changesOf(member);
  return [
    ...lines.slice(0, -1),
    ...(changes.length > 0 ? [`Before you start ${to.name}, give its service what this command was given: ${changes.join(", ")}.`] : []),
    "An archiver that runs through the move goes on. One that starts later needs --new-cluster, with the id that verify prints.",
    ...(to.name === "Synod" ? ["From another host, it may need --secret-file or root's login for Synod's snapshots."] : []),
    ...lines.slice(-1),
  ];
}

/** Makes the new store's files from the old one's last state. */
export async function copy(task: Task): Promise<readonly string[]> {
  return (await isStoppedSynod(task)) ? await convertStopped(task, "copy") : await copyRunning(task);
}

/** Throws unless the directory holds the old store, in files that `switch` can use. */
async function isStoppedSynod({ member, from }: Task): Promise<boolean> {
  const { kind, dataDir } = member.folders;
  if (kind !== from.name) {
    const hint =
      kind === undefined ? "the --data-dir that the server runs with" : `--to ${from.name.toLowerCase()}\nto move away from ${kind}`;
    throw refusal(`${dataDir} holds ${kind === undefined ? "no store" : `the data of ${kind} already`}`, hint);
  }
  member.folders.checkRights();
  await using lock = kind === "Synod" ? await from.lock(member) : undefined;
  const isStopped = lock !== undefined && (await takenAddress(member)) === undefined;
  if (!isStopped && othersOf(member).length > 0) {
    throw refusal("Synod still runs on this member", "stopping it on all members, or leaving out --from");
  }
  return isStopped;
}

function withWayOut(error: unknown, { from }: Task): unknown {
  const hint = "synod status\nif the quorum is lost for good, stop all servers, and give the other members' directories to --from";
  return from.name === "Synod" && (hasCode(error, "unavailable") || hasCode(error, "timeout")) ? toCliError(error).with({ hint }) : error;
}

async function checkRunning(task: Task): Promise<readonly string[]> {
  const { member, to, isDry, commandFor } = task;
  const source = await openSource(task);
  await using caller = source.caller;
  const { roster } = source;
  if (!isDry) {
    if ((await readFence(caller)) !== undefined) {
      throw refusal("the store is fenced already", `${commandFor("copy")}\nto go on; to begin again, first run ${liftCommand(task)}`);
    }
    await clearMarks(caller, { ...roster, peers: [roster.own] });
  }
  const start = await checkMember(task, source);
  const trial = makeFolder(join(member.folders.moves, "trial"));
  const startMs = performance.now();
  const { own, made, differences } = await convert(task, source, trial).finally(() => remove(trial));
  const checked = { own, made };
  const seconds = Math.ceil((performance.now() - startMs) / 1000);
  checkDifferences(task, checked.made, [...start.differences, ...differences]);
  const found = [`${roster.own.name} can move to ${to.name}: a trial copy of ${describe(checked.made)} took ${seconds} s.`, ...start.lines];
  if (isDry) {
    return [...found, `Nothing was changed. Next, on every member: ${commandFor("check")}`];
  }
  const { record } = task.move;
  if (record?.to === to.name && record.checked.own.users !== checked.own.users) {
    warn("users, roles or quotas have changed since the last check. If the store was fenced in between, review them.");
  }
  task.move.orNext().save({ to: to.name, checked, plan: planOf(member, task.accepted) });
  await setMark(caller, roster, sharedText(start, checked));
  const missing = await unchecked(caller, roster, sharedText(start, checked));
  return missing.length > 0
    ? [...found, `Next, on ${missing.join(", ")}: ${commandFor("check")}`]
    : [...found, `All members are checked. Next, on all at once, which stops all writes: ${commandFor("copy")}`];
}

/** Fences the old store, and makes the new store's files from its last state. */
async function copyRunning(task: Task): Promise<readonly string[]> {
  const { member, from, to, commandFor } = task;
  const source = await openSource(task);
  await using caller = source.caller;
  const move = task.move.orNext();
  const checked = await checkReady({ ...task, move }, source);
  if (task.isDry) {
    return [`All members are checked. Without --dry-run this stops all writes to ${from.name}, and copies it into ${move.folder}.`];
  }
  const record = { to: to.name, checked, plan: planOf(member, task.accepted) };
  move.save(record);
  const revision = await raiseFence(caller, connectionFlags(member));
  note(`Fenced at revision ${revision}: ${from.name} refuses writes. To give up: ${liftCommand(task)}`);
  const { raftAppliedIndex: fencedAt } = await caller.read(Maintenance.status, {});
  const { own, made, differences, fingerprint } = await convert(task, source, move.folder);
  if (own.revision !== revision || (await readFence(caller)) !== revision) {
    throw refusal("the fence was opened during the copy", `${commandFor("copy")}\non every member, after pausing jobs that disarm alarms`);
  }
  if (made.revision !== revision || made.keys !== own.keys) {
    throw refusal(
      `the members of ${from.name} hold different keys`,
      `${liftCommand(task)}\nthen find the wrong one with endpoint hashkv --cluster`,
    );
  }
  if (own.users !== checked.own.users || made.users !== checked.made.users) {
    throw usersChanged(task);
  }
  refuseUnaccepted(
    differences,
    task.accepted,
    "the store has grown since the check",
    `${liftCommand(task)}\nthen compact it, and check again`,
  );
  keepCopy(task, move, record, { own, made, fencedAt, roster: source.roster });
  return [
    `Copied ${describe(made)}. Its fingerprint is ${fingerprint}.`,
    `Next, when every member shows that fingerprint: stop ${from.name} on all, then on each: ${commandFor("switch")}`,
  ];
}

/** Throws unless the checks of all members still hold. Gives this member's. */
async function checkReady(task: Task, source: Source): Promise<Converted> {
  const { caller, roster } = source;
  const { record } = task.move;
  const checked = record?.to === task.to.name ? record.checked : undefined;
  const start = await checkMember(task, source);
  const missing = checked ? await unchecked(caller, roster, sharedText(start, checked)) : [roster.own.name];
  if (checked === undefined || missing.length > 0) {
    throw refusal(`no check has passed in the last hour on ${missing.join(", ")}`, `${task.commandFor("check")}\nthere`);
  }
  checkDifferences(task, checked.made, start.differences);
  // etcd 3.4 cannot tell. There a change shows only in the copy.
  const auth = await caller
    .read(Authentication.status, {})
    .catch((error: unknown) => (hasCode(error, "unsupported") ? undefined : Promise.reject(error)));
  if (auth?.enabled === true && auth.authRevision !== checked.own.authRevision) {
    throw usersChanged(task);
  }
  return checked;
}

/** Compares what this member serves with what the old store served behind its fence. */
export async function verify(task: Task): Promise<readonly string[]> {
  const { member, connection, from, to, move, isDry, commandFor } = task;
  const { record } = move;
  if (!move.isSwitched || record?.to !== to.name || record.copy === undefined) {
    throw refusal(`this member has not switched to ${to.name}`, "the earlier steps, with the same --to: see synod migrate --help");
  }
  const { made } = record.copy;
  const compareService = async (now: Member): Promise<void> =>
    checkDifferences({ ...task, member: now }, made, await probeServer(now.service, connection, true));
  await compareService(member);
  const caller = connection.dial(connection);
  const status = await compareWith(
    { caller, flags: { ignoreLater: true } },
    await loadInventory(move.path("keys")),
    `in ${from.name}`,
  ).catch((error: unknown) => {
    const hint = "going on without it: copy and switch have compared the files of both stores";
    throw hasCode(error, "compacted") ? refusal("the revision of the move is compacted, and cannot be read any more", hint) : error;
  });
  await compareService(task.readAgain()); // at first the server may have been starting
  const roster = await readRoster(caller, member);
  const { clusterId, peers } = roster;
  const lost = record.copy.peers.filter((old) => !peers.some(({ address }) => address === old.address));
  if (status !== EXIT.ok || String(clusterId) === record.copy.clusterId || lost.length > 0) {
    const problem = status !== EXIT.ok ? `does not hold the last state of ${from.name}` : "is not the one that this move has made";
    throw refusal(
      `the cluster at ${caller.endpoints} ${problem}`,
      `stopping it, and checking the flags of its service, or ${commandFor("undo")}`,
    );
  }
  const hashes = await compareMemberHashes({ connection, caller, roster });
  await checkNoOtherAlarm(caller, connectionFlags(member));
  if (!isDry) {
    await clearMarks(caller, record.copy);
  }
  return [
    ...hashes,
    `An archiver that starts from now on needs --new-cluster ${hexId(clusterId).padStart(16, "0")} once.`,
    `This member has moved to ${to.name}. Delete ${move.oldFiles.join(" and ")} when you no longer need the old files.`,
  ];
}

async function openSource({ member, connection, from }: Task): Promise<Source> {
  if (from.name === "Synod") {
    await checkCanLeave(connection);
  }
  const caller = connection.dial(connection);
  return { connection, caller, roster: await readRoster(caller, member) };
}

/** The quick checks. */
async function checkMember({ member, connection, from, to }: Task, { caller, roster }: Source): Promise<StartCheck> {
  await checkNoOtherAlarm(caller, connectionFlags(member));
  await from.checkFiles(member, roster);
  const start = await to.checkStart(member, roster, connection);
  const warning = await fenceWarning(caller);
  if (warning !== undefined) {
    warn(warning);
  }
  return { ...start, differences: [...start.differences, ...(await probeServer(member.old, connection))] };
}

/** What all members must agree on: how they authenticate each other, and the users of their copies. */
function sharedText({ shared }: StartCheck, { made }: Converted): string {
  return [shared, made.users, made.authRevision].join();
}

/** A fenced etcd 3.4 or 3.5 lets anybody change its users. */
function usersChanged(task: Task): Error {
  return refusal(
    "users, roles or quotas have changed since the check",
    `${liftCommand(task)}\nthen review them, and check every member again`,
  );
}
