/**
 * `synod member` and `synod handover`. The coordinator decides whether a change is safe. This file requests the change, waits until it is
 * settled, and reports it.
 */

import type { StatusResponse } from "../../api/gen/admin_pb.ts";
import { joinCommand, joinNeeds, withAllRestrictions } from "../../api/operator/join-command.ts";
import { describeMember, membersOf, newestAt } from "../../api/operator/members.ts";
import { StoreError } from "../../client/error.ts";
import type { MemberChange } from "../../connect/admin-client.ts";
import { operatorOptions, statusOptions } from "../../connect/client-options.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { badInput, CliError, EXIT } from "../../terminal/errors.ts";
import { type Flags, isSet, parseTimeout, textFlag } from "../../terminal/flags.ts";
import { painter } from "../../terminal/output/table.ts";
import { arrive, newAddress } from "./arrive.ts";
import { etcdIdOf, findMember, idOf, isIdentity, isNobody, noMember } from "./names.ts";
import { Operator } from "./operator.ts";
import { type MembersFormat, renderChange, renderMembers } from "./view.ts";

/** How long to wait until a change is settled, and until a new server has copied the data and votes. Milliseconds. */
const SETTLE_MS = 30_000;
const ARRIVE_MS = 600_000;

/** Prints the members as the coordinator knows them. The status is 5 if the cluster is blocked. */
export async function runMemberList(flags: Flags): Promise<number> {
  using operator = new Operator(await statusOptions(flags));
  const view = await operator.view();
  process.stdout.write(asTyped(renderMembers(view, formatOf(flags), painter(process.stdout, process.env))));
  return view.blocked === "" ? EXIT.ok : EXIT.unhealthy;
}

export async function runMemberChange(kind: "remove" | "promote", name: string, flags: Flags): Promise<number> {
  const waitMs = waitOf(flags, SETTLE_MS);
  using operator = await operatorOf(flags);
  const view = await operator.view();
  const replica = idOf(view, name, await operator.self());
  const member = membersOf(view).find(({ replicaId }) => replicaId === BigInt(replica));
  const who = member === undefined ? String(replica) : describeMember(member);
  const [done, wasSo] = kind === "remove" ? [`removed ${who}`, `${who} is not a member`] : [`${who} votes`, `${who} votes already`];
  return change(operator, flags, { change: { kind, replica }, done, wasSo, waitMs });
}

/** Tells the cluster a member's new address. */
export async function runMemberUpdate(name: string, text: string, flags: Flags): Promise<number> {
  const waitMs = waitOf(flags, SETTLE_MS);
  using operator = await operatorOf(flags);
  const view = await operator.view();
  const replica = idOf(view, name, await operator.self());
  const address = newAddress(view, text);
  const done = `server ${replica} is listed at ${address}; start it with that my_paxos`;
  try {
    return await change(operator, flags, { change: { kind: "move", replica, address }, done, wasSo: done, waitMs });
  } catch (error) {
    // The id and the address are checked, so only a server that does not know this change calls it invalid.
    if (!(error instanceof StoreError && error.code === "invalid-argument")) {
      throw error;
    }
    const words = `member update ${etcdIdOf(view, replica).toString(16)} --peer-urls http://${address} --endpoints ${error.endpoint}`;
    throw new CliError(`${error.endpoint} runs a release before 0.8.0, which lacks this command`, {
      exitCode: EXIT.serverError,
      hint: `synodctl ${words}\nwith synodctl of the package synod-client, or etcd's etcdctl; or upgrade the servers first`,
      cause: error,
    });
  }
}

/** Waits for a new server and makes it a voter; without an address it says how to start one. */
export async function runMemberAdd(text: string | undefined, flags: Flags): Promise<number> {
  const waitMs = waitOf(flags, ARRIVE_MS);
  using operator = await operatorOf(flags);
  const view = await operator.view();
  const staysObserver = isSet(flags, "observer");
  if (text === undefined) {
    const all = withAllRestrictions(view, await operator.answers());
    process.stdout.write(asTyped(`${joinCommand(all, undefined, staysObserver)}\n`));
    say(joinNeeds(all));
    return EXIT.ok;
  }
  const address = newAddress(view, text);
  const { member, slot } = await arrive(operator, { address, staysObserver, waitMs, say });
  const done = `${describeMember(member)} ${staysObserver && member.kind !== "voter" ? "has caught up, and observes" : "votes"}`;
  return report(operator, flags, { done, slot, waitMs });
}

/** The new server votes before the old one is removed, so the cluster tolerates as many failures throughout. */
export async function runMemberReplace(oldName: string, newText: string, flags: Flags): Promise<number> {
  const waitMs = waitOf(flags, ARRIVE_MS);
  using operator = await operatorOf(flags);
  const view = await operator.view();
  const address = newAddress(view, newText);
  const self = await operator.self();
  const successor = newestAt(view, address);
  if (successor?.kind === "voter" && isNobody(view, oldName, self)) {
    const wasSo = `${describeMember(successor)} votes already, and ${oldName} is not a member`;
    // The coordinator can tell a removed id from a mistyped one. It keeps no such record of addresses.
    return isIdentity(oldName)
      ? change(operator, flags, { change: { kind: "remove", replica: idOf(view, oldName, self) }, done: wasSo, wasSo, waitMs })
      : report(operator, flags, { done: wasSo, slot: 0, waitMs });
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
  const { member } = await arrive(operator, { address, staysObserver: false, waitMs, say });
  await operator.settled(0, waitMs);
  return change(operator, flags, {
    change: { kind: "remove", replica: Number(old.replicaId) },
    done: `${describeMember(member)} replaces ${describeMember(old)}`,
    wasSo: `${describeMember(member)} votes, and ${describeMember(old)} is not a member`,
    waitMs,
  });
}

/** Lets another voter coordinate. */
export async function runHandover(name: string | undefined, flags: Flags): Promise<number> {
  using operator = await operatorOf(flags);
  const view = await operator.view();
  const successor = name === undefined ? undefined : await addressOf(operator, view, name);
  const coordinator = await operator.handover(successor);
  process.stderr.write(priorityNote(view, coordinator));
  process.stdout.write(formatOf(flags) === "json" ? `${JSON.stringify({ result: "OK", coordinator })}\n` : `${coordinator} coordinates\n`);
  return EXIT.ok;
}

/** Says for how long a coordinator stays although another has a higher priority. `before`: the view before the handover. */
function priorityNote(before: StatusResponse, chosen: string): string {
  const priorityAt = (address: string): number => newestAt(before, address)?.coordinatorPriority ?? 0;
  if (priorityAt(before.coordinator) > priorityAt(chosen)) {
    return `${chosen} has a lower coordinator_priority. It stays for 5 minutes, or until ${before.coordinator} stops.\n`;
  }
  const preferred = membersOf(before).find(({ coordinatorPriority }) => coordinatorPriority > priorityAt(chosen));
  return preferred === undefined ? "" : `${preferred.paxosAddress} has a higher coordinator_priority, and will take over when it is due.\n`;
}

async function addressOf(operator: Operator, view: StatusResponse, name: string): Promise<string> {
  const member = findMember(view, name, await operator.self());
  if (member === undefined) {
    throw noMember(view, name, "synod member list");
  }
  return member.paxosAddress;
}

type Wanted = { readonly change: MemberChange; readonly done: string; readonly wasSo: string; readonly waitMs: number };
type Done = { readonly done: string; readonly slot: number; readonly waitMs: number };

async function change(operator: Operator, flags: Flags, wanted: Wanted): Promise<number> {
  const slot = await operator.change(wanted.change);
  return report(operator, flags, { done: slot === 0 ? wanted.wasSo : wanted.done, slot, waitMs: wanted.waitMs });
}

/** Reports a change once it is settled. Before that, a power loss of all servers could leave voters that do not know it. */
async function report(operator: Operator, flags: Flags, { done, slot, waitMs }: Done): Promise<number> {
  const { isSettled, view } = await operator.settled(slot, waitMs);
  process.stdout.write(asTyped(renderChange({ text: done, slot, settled: isSettled, view }, formatOf(flags))));
  if (!isSettled) {
    process.stderr.write(asTyped(`${unsettledText(view, slot)}\n`));
  }
  return isSettled ? EXIT.ok : EXIT.unhealthy;
}

function unsettledText(view: StatusResponse, slot: number): string {
  const reason = view.blocked === "" ? "it is not on the disks of all voters that answer" : view.blocked;
  return `Decided at slot ${slot}, and not settled yet: ${reason}. synod member list shows when it is.`;
}

function say(line: string): void {
  process.stderr.write(asTyped(`${line}\n`));
}

async function operatorOf(flags: Flags): Promise<Operator> {
  return new Operator(await operatorOptions(flags));
}

function waitOf(flags: Flags, usualMs: number): number {
  return parseTimeout(textFlag(flags, "wait") ?? `${usualMs}ms`, "--wait", usualMs);
}

function formatOf(flags: Flags): MembersFormat {
  const format = textFlag(flags, "writeOut");
  return format === "json" || format === "simple" ? format : "table";
}
