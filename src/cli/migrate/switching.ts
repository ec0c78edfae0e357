/** The steps that work on the files of a stopped server: `switch` and `undo`. */
import { asTyped } from "#client";
import { stillServing, takenAddresses } from "./cluster.js";
import type { Member, Store, Task } from "./member.js";
import { refusal } from "./refusal.js";

/** Puts the copy in place, if it is still the old store's last state. */
export async function switchOver({ member, connection, from, to, move, isDry, commandFor }: Task): Promise<readonly string[]> {
  const { record, isSwitched } = move;
  if (record?.to !== to.name || record.copy === undefined || !(isSwitched || move.hasCopy)) {
    throw refusal(`this member has no copy for ${to.name}`, `${commandFor("copy")}\nwhile ${from.name} runs`);
  }
  const { own: summary, fencedAt } = record.copy;
  if (!isSwitched) {
    await checkStopped(member, from);
    const serving = await stillServing(connection, record.copy);
    if (serving.length > 0) {
      throw refusal(`a server still runs on ${serving.join(", ")}`, "stopping the servers of all members");
    }
    const change = await from.changeSince(member, summary, fencedAt);
    if (change !== undefined) {
      const again = `${commandFor("undo")}\non every member; then begin again with check, which moves the later changes too`;
      throw refusal(`${from.name} may have changed after the copy: ${change}. Nothing was switched. Start ${to.name} on no member`, again);
    }
    if (isDry) {
      return [`The copy is the last state of ${from.name}. Without --dry-run the old files go to ${move.oldFiles.join(" and ")}.`];
    }
    await checkStopped(member, from); // a supervisor may have started it meanwhile
    move.switchOver();
  }
  return [
    `Switched at revision ${summary.revision}. The files of ${from.name} are in ${move.oldFiles.join(" and ")}.`,
    `Next, when every member has switched: start ${asTyped(to.program)} with the same flags on all, then: ${commandFor("verify")}`,
  ];
}

/** Gives the move up, unless that would lose a write. */
export async function undo({ member, from, to, move, isDry }: Task): Promise<readonly string[]> {
  const { record } = move;
  const wayBack = `synod migrate check --to ${from.name.toLowerCase()} -- FLAGS\nwhile ${to.name} runs; that way back keeps all writes`;
  if (record?.to === to.name && record.copy !== undefined && move.isSwitched) {
    await checkStopped(member, to);
    const change = move.hasOldFiles ? await to.changeSince(member, record.copy.made) : "the old files are gone";
    if (change !== undefined) {
      throw refusal(
        `the move to ${to.name} cannot be undone: ${change}`,
        `${wayBack}\nif another member has undone it, run switch there again`,
      );
    }
    if (!isDry) {
      await checkStopped(member, to);
      move.switchBack(record);
    }
  } else if (member.folders.kind !== from.name) {
    throw refusal(`found no move to ${to.name} that can be undone`, wayBack);
  } else if (!isDry && move.orNext() === move) {
    move.dropCopy();
  }
  return isDry
    ? ["The move can be undone without losing a write."]
    : [
        `The files of ${from.name} are in place.${from.name === "etcd" ? " Review its users: a fence lets anybody change them." : ""}`,
        asTyped(`Next, when every member says so: start ${from.name} where it is stopped, then once: synod fence --lift`),
      ];
}

async function checkStopped(member: Member, store: Store): Promise<void> {
  const [taken] = await takenAddresses(member);
  if (taken !== undefined || (await store.holdsFiles(member))) {
    const sign = taken === undefined ? "it holds its files" : `it listens on ${taken}`;
    throw refusal(`${store.name} still runs on this member: ${sign}`, "stopping it so that nothing starts it again");
  }
}
