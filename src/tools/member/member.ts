/**
 * `synod member` and `synod handover`. The coordinator decides whether a change is safe. This file requests the change, waits until it is
 * settled, and reports it.
 */

import type { StatusResponse } from "../../api/gen/admin_pb.ts";
import { joinCommand, joinNeeds, withAllRestrictions } from "../../api/operator/join-command.ts";
import { describeMember, membersOf, newestAt } from "../../api/operator/members.ts";
import type { AdminClient, MemberChange } from "../../connect/admin-client.ts";
import { allAnswers, findCoordinator, waitUntilSettled } from "../../connect/coordinator.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { badInput, EXIT } from "../../terminal/errors.ts";
import { type Flags, isSet, parseTimeout, textFlag } from "../../terminal/flags.ts";
import { note, print } from "../../terminal/output/print.ts";
import { stdoutPainter } from "../../terminal/output/screen.ts";
import type { AdminJob } from "../frame/command.ts";
import { arrive, newAddress } from "./arrive.ts";
import { findMember, idOf, isIdentity, isNobody, noMember } from "./names.ts";
import { type MembersFormat, renderChange, renderMembers } from "./view.ts";

/** How long to wait until a change is settled, and until a new server has copied the data and votes. Milliseconds. */
const SETTLE_MS = 30_000;
const ARRIVE_MS = 600_000;

/** A change under way. `view` is the status that it is based on, and `self` the server that was asked. */
type Changing = {
  readonly admin: AdminClient;
  readonly view: StatusResponse;
  readonly self: bigint;
  readonly waitMs: number;
  readonly format: MembersFormat;
};

/** Prints the members as the coordinator knows them. The status is 5 if the cluster is blocked. */
export async function runMemberList(job: AdminJob): Promise<number> {
  const { view } = await findCoordinator(await job.admin("status"));
  await print(renderMembers(view, formatOf(job.flags), stdoutPainter()));
  return view.blocked === "" ? EXIT.ok : EXIT.unhealthy;
}

export async function runMemberChange(job: AdminJob, kind: "remove" | "promote"): Promise<number> {
  const [name = ""] = job.args;
  const changing = await begin(job, SETTLE_MS);
  const { view, self } = changing;
  const replica = idOf(view, name, self);
  const member = membersOf(view).find(({ replicaId }) => replicaId === BigInt(replica));
  const who = member === undefined ? String(replica) : describeMember(member);
  const [done, wasSo] = kind === "remove" ? [`removed ${who}`, `${who} is not a member`] : [`${who} votes`, `${who} votes already`];
  return change(changing, { kind, replica }, { done, wasSo });
}

/** Tells the cluster a member's new address. */
export async function runMemberUpdate(job: AdminJob): Promise<number> {
  const [name = "", text = ""] = job.args;
  const changing = await begin(job, SETTLE_MS);
  const replica = idOf(changing.view, name, changing.self);
  const address = newAddress(changing.view, text);
  const done = `server ${replica} is listed at ${address}; start it with that my_paxos`;
  return change(changing, { kind: "move", replica, address }, { done });
}

/** Waits for a new server and makes it a voter; without an address it says how to start one. */
export async function runMemberAdd(job: AdminJob): Promise<number> {
  const [text] = job.args;
  const changing = await begin(job, ARRIVE_MS);
  const { admin, view, waitMs } = changing;
  const staysObserver = isSet(job.flags, "observer");
  if (text === undefined) {
    const all = withAllRestrictions(view, await allAnswers(admin));
    await print([asTyped(joinCommand(all, undefined, staysObserver))]);
    say(joinNeeds(all));
    return EXIT.ok;
  }
  const address = newAddress(view, text);
  const { member, slot } = await arrive(admin, { address, staysObserver, waitMs, say });
  const done = `${describeMember(member)} ${staysObserver && member.kind !== "voter" ? "has caught up, and observes" : "votes"}`;
  return report(changing, done, slot);
}

/** The new server votes before the old one is removed, so the cluster tolerates as many failures throughout. */
export async function runMemberReplace(job: AdminJob): Promise<number> {
  const [oldName = "", newText = ""] = job.args;
  const changing = await begin(job, ARRIVE_MS);
  const { admin, view, self, waitMs } = changing;
  const address = newAddress(view, newText);
  const successor = newestAt(view, address);
  if (successor?.kind === "voter" && isNobody(view, oldName, self)) {
    const done = `${describeMember(successor)} votes already, and ${oldName} is not a member`;
    // The coordinator can tell a removed id from a mistyped one. It keeps no such record of addresses.
    return isIdentity(oldName)
      ? change(changing, { kind: "remove", replica: idOf(view, oldName, self) }, { done })
      : report(changing, done, 0);
  }
  const old = findMember(view, oldName, self);
  if (old === undefined) {
    throw noMember(view, oldName, "synod member list; synod member add, if the old one is gone already");
  }
  if (old.replicaId === newestAt(view, address)?.replicaId) {
    throw badInput(
      `${describeMember(old)} cannot replace itself; expected the my_paxos of another server`,
      "synod member replace OLD NEW; a server whose disk was lost comes back by itself, under a new id",
    );
  }
  const { member } = await arrive(admin, { address, staysObserver: false, waitMs, say });
  const promoted = await waitUntilSettled(admin, 0, waitMs);
  const done = `${describeMember(member)} replaces ${describeMember(old)}`;
  const wasSo = `${describeMember(member)} votes, and ${describeMember(old)} is not a member`;
  return change({ ...changing, view: promoted.view }, { kind: "remove", replica: Number(old.replicaId) }, { done, wasSo });
}

/** Lets another voter coordinate. */
export async function runHandover(job: AdminJob): Promise<void> {
  const [name] = job.args;
  const admin = await job.admin();
  const { view, self } = await findCoordinator(admin);
  const coordinator = await admin.handover(name === undefined ? undefined : addressOf(view, name, self), { seen: view });
  notePriority(view, coordinator);
  await job.show({ simple: () => [`${coordinator} coordinates`], json: () => ({ result: "OK", coordinator }) });
}

/** Says for how long a coordinator stays although another has a higher priority. `before`: the view before the handover. */
function notePriority(before: StatusResponse, chosen: string): void {
  const priorityAt = (address: string): number => newestAt(before, address)?.coordinatorPriority ?? 0;
  const preferred = membersOf(before).find(({ coordinatorPriority }) => coordinatorPriority > priorityAt(chosen));
  if (priorityAt(before.coordinator) > priorityAt(chosen)) {
    note(`${chosen} has a lower coordinator_priority. It stays for 5 minutes, or until ${before.coordinator} stops.`);
  } else if (preferred !== undefined) {
    note(`${preferred.paxosAddress} has a higher coordinator_priority, and will take over when it is due.`);
  }
}

function addressOf(view: StatusResponse, name: string, self: bigint): string {
  const member = findMember(view, name, self);
  if (member === undefined) {
    throw noMember(view, name, "synod member list");
  }
  return member.paxosAddress;
}

async function begin(job: AdminJob, usualWaitMs: number): Promise<Changing> {
  const waitMs = parseTimeout(textFlag(job.flags, "wait") ?? `${usualWaitMs}ms`, "--wait", usualWaitMs);
  const admin = await job.admin();
  return { admin, waitMs, format: formatOf(job.flags), ...(await findCoordinator(admin)) };
}

/** `wasSo` is reported in place of `done` if nothing had to change. */
async function change(
  changing: Changing,
  wanted: MemberChange,
  texts: { readonly done: string; readonly wasSo?: string },
): Promise<number> {
  const { done, wasSo = done } = texts;
  const slot = await changing.admin.changeMembers(wanted, { seen: changing.view });
  return report(changing, slot === 0 ? wasSo : done, slot);
}

/** Reports a change once it is settled. Before that, a power loss of all servers could leave voters that do not know it. */
async function report({ admin, waitMs, format }: Changing, text: string, slot: number): Promise<number> {
  const { isReached: settled, view } = await waitUntilSettled(admin, slot, waitMs);
  await print([asTyped(renderChange({ text, slot, settled, view }, format))]);
  if (!settled) {
    say(unsettledText(view, slot));
  }
  return settled ? EXIT.ok : EXIT.unhealthy;
}

function unsettledText(view: StatusResponse, slot: number): string {
  const reason = view.blocked === "" ? "it is not on the disks of all voters that answer" : view.blocked;
  return `Decided at slot ${slot}, and not settled yet: ${reason}. synod member list shows when it is.`;
}

function say(line: string): void {
  note(asTyped(line));
}

function formatOf(flags: Flags): MembersFormat {
  const format = textFlag(flags, "writeOut");
  return format === "json" || format === "simple" ? format : "table";
}
