/** The steps that work on the files of a stopped server: `switch` and `undo`. */
import { existsSync } from "node:fs";
import { messageOf } from "../../client/checks.ts";
import { asTyped, shellWord } from "../../terminal/as-typed.ts";
import { refusal } from "../../terminal/errors.ts";
import { checkNoneServes, liftCommand, takenAddress } from "./cluster.ts";
import { checkDifferences } from "./comparing.ts";
import { refuseUnaccepted } from "./differences.ts";
import type { Member } from "./member.ts";
import type { Store, Task } from "./task.ts";

/** Puts the copy in place, if it is still the old store's last state. */
export async function switchOver(task: Task): Promise<readonly string[]> {
  const { member, from, to, move, isDry, commandFor } = task;
  const { record, isSwitched } = move;
  checkNotReplaced(task);
  if (record?.to !== to.name || record.copy === undefined || !(isSwitched || move.hasCopy)) {
    throw refusal(`this member has no copy for ${to.name}`, `${commandFor("copy")}\nwhile ${from.name} runs`);
  }
  const { own: summary, made } = record.copy;
  if (!isSwitched) {
    await using _ = await lockStopped(member, from);
    await checkNoneServes(task, { ...record.copy, peers: [...record.copy.peers, ...(record.copy.leftOut ?? [])] });
    checkDifferences(task, made); // a file of settings may have been edited
    const change = await from.changeSince(member, summary, record.copy);
    if (change !== undefined) {
      const again = `${commandFor("undo")}\non every member; then begin again with check, which moves the later changes too`;
      throw refusal(`${from.name} may have changed after the copy: ${change}. Nothing was switched. Start ${to.name} on no member`, again);
    }
    if (isDry) {
      return [`The copy is the last state of ${from.name}. Without --dry-run the old files go to ${move.oldFiles.join(" and ")}.`];
    }
    await checkSilent(member, from); // where files cannot be locked, a supervisor may have started it meanwhile
    move.switchOver();
  }
  return [
    `Switched at revision ${summary.revision}. The files of ${from.name} are in ${move.oldFiles.join(" and ")}.`,
    `Next, when every member has switched: start ${asTyped(to.program)} with the checked flags and variables on all, then: ${commandFor("verify")}`,
  ];
}

/** Gives the move up, unless that would lose a write that the operator has not given up too. */
export async function undo(task: Task): Promise<readonly string[]> {
  const { member, from, to, move, isDry, accepted } = task;
  const { record } = move;
  const command = `synod migrate check --to ${from.name.toLowerCase()} --data-dir ${shellWord(member.folders.dataDir)}`;
  const wayBack = `${command}\n${to.name === "etcd" ? "while etcd runs" : "whether Synod runs or not"}; that way back keeps all writes`;
  let change: string | undefined;
  checkNotReplaced(task);
  const { isSwitched } = move;
  if (record?.to === to.name && record.copy !== undefined && (isSwitched || move.hasSetAside)) {
    await using _ = isSwitched ? await lockStopped(member, to) : undefined;
    const problem = `the move to ${to.name} cannot be undone`;
    if (!move.hasOldFiles) {
      throw refusal(`${problem}: the old files are gone`, wayBack);
    }
    change = isSwitched
      ? await to.changeSince(member, record.copy.made).catch((error: unknown) => `its files cannot be read (${messageOf(error)})`)
      : "its files are gone";
    const loss = `${to.name} may hold changes after revision ${record.copy.made.revision}: ${change}`;
    refuseUnaccepted(
      change === undefined ? [] : [{ name: "later-writes", text: loss }],
      accepted,
      `${problem} without a loss`,
      `${wayBack}\nif another member has undone it, run switch there again`,
    );
    if (!isDry) {
      await checkSilent(member, to);
      move.switchBack(record);
    }
  } else if (isSwitched) {
    const other = `synod migrate undo --to ${from.name.toLowerCase()} --data-dir ${shellWord(member.folders.dataDir)}`;
    throw refusal(`the last move of this member was to ${from.name}, not to ${to.name}`, `${asTyped(other)}\nto give that one up`);
  } else if (member.folders.kind !== from.name) {
    throw refusal(`found no move to ${to.name} that can be undone`, wayBack);
  } else if (!isDry && move.orNext() === move) {
    move.dropCopy();
  }
  return isDry
    ? [`The move can be undone${change === undefined ? " without losing a write" : ", with that loss"}.`]
    : [
        `The files of ${from.name} are in place.${from.name === "etcd" ? " Review its users: up to 3.5, a fence lets anybody change them." : ""}`,
        `Next, when every member says so: start ${from.name} where it is stopped, then once: ${liftCommand(task)}`,
      ];
}

/** Throws if the old files are set aside, and others than the new store's have taken their place. */
function checkNotReplaced({ member: { folders }, from, to, move, commandFor }: Task): void {
  const isFlat = folders.store === folders.dataDir;
  if (move.record?.to === to.name && move.hasSetAside && !move.isSwitched && (isFlat || existsSync(folders.member))) {
    const others = isFlat ? `the files of Synod in ${folders.dataDir}` : folders.member;
    throw refusal(
      `the files that the switch has placed for ${to.name} were replaced. Those of ${from.name} are still in ${move.path("old")}`,
      `stopping the server, and moving ${others} away\nthen, to put the old files back: ${commandFor("undo")} --accept later-writes`,
    );
  }
}

const STOP = "stopping it so that nothing starts it again";

/** Keeps a server from starting on the files until they have been moved. */
async function lockStopped(member: Member, store: Store): Promise<AsyncDisposable> {
  await checkSilent(member, store);
  const lock = await store.lock(member);
  if (lock === undefined) {
    throw refusal(`${store.name} still runs on this member: it holds its files`, STOP);
  }
  return lock;
}

async function checkSilent(member: Member, store: Store): Promise<void> {
  const taken = await takenAddress(member);
  if (taken !== undefined) {
    throw refusal(`${store.name} still runs on this member: it listens on ${taken}`, STOP);
  }
}
