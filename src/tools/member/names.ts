/**
 * Resolves the name of a member: its ReplicaId, its id in etcd's API, its Paxos address, its client address, its setting `name`, or `self`
 * for the server that is asked. It must never guess between two members.
 */

import { memberIdOf } from "../../api/etcd/header.ts";
import type { Member, StatusResponse } from "../../api/gen/admin_pb.ts";
import { describeMember, membersOf } from "../../api/operator/members.ts";
import { canonicalOf, parseAddress } from "../../base/address.ts";
import { clusterId as clusterIdOf, replicaId as replicaIdOf } from "../../paxos/terms/ids.ts";
import { badInput, type CliError } from "../../terminal/errors.ts";

const REPLICA_ID = /^[0-9]{1,15}$/;

/** The member with this name; undefined for an unused ReplicaId. Throws `CliError` if any other name matches no member, or two. */
export function findMember(view: StatusResponse, name: string, self: bigint): Member | undefined {
  const members = membersOf(view);
  if (name === "self") {
    return members.find(({ replicaId }) => replicaId === self);
  }
  const byEtcdId = members.find((member) => etcdIdsOf(view, member).includes(name.toLowerCase().replace(/^0+/, "")));
  if (byEtcdId !== undefined) {
    return byEtcdId;
  }
  if (REPLICA_ID.test(name)) {
    return members.find(({ replicaId }) => replicaId === BigInt(name));
  }
  const found = members.filter((member) => isAt(member, canonicalOf(name)) || (name !== "" && member.name === name));
  const [first, second] = found;
  if (first === undefined) {
    throw noMember(view, name, "synod member list; a removed member can be named by its id alone, as that list showed it");
  }
  if (second !== undefined && second.paxosAddress !== first.paxosAddress) {
    throw badInput(`'${name}' is several members: ${found.map(describeMember).join(", ")}`, "the id of one of them");
  }
  if (second !== undefined) {
    throw badInput(
      `'${name}' is two members, ${found.map(({ replicaId }) => replicaId).join(" and ")}: its disk was lost, and the new one joined under a new id`,
      `the id: ${first.replicaId} is the lost disk`,
    );
  }
  return first;
}

export function noMember(view: StatusResponse, name: string, hint: string): CliError {
  return badInput(`'${name}' is not a member; the members are ${membersOf(view).map(describeMember).join(", ")}`, hint);
}

/** Whether `name` is an id or address that no member has, for example after a removal. */
export function isNobody(view: StatusResponse, name: string, self: bigint): boolean {
  if (isIdentity(name)) {
    return findMember(view, name, self) === undefined;
  }
  const address = parseAddress(name);
  return "canonical" in address && !membersOf(view).some((member) => isAt(member, address.canonical));
}

/** Whether `name` is a ReplicaId, or `self`: such a name keeps its meaning when its member has gone. */
export function isIdentity(name: string): boolean {
  return name === "self" || REPLICA_ID.test(name);
}

/** The ReplicaId for `name`, whether or not it belongs to a member. */
export function idOf(view: StatusResponse, name: string, self: bigint): number {
  const id = findMember(view, name, self)?.replicaId ?? (name === "self" ? self : BigInt(name));
  if (id === 0n) {
    throw badInput(`'${name}' is not a member id; expected a whole number above 0`, "synod member list");
  }
  return Number(id);
}

/** A member's id in etcd's API, as etcdctl prints it: hexadecimal in tables, decimal in JSON. */
function etcdIdsOf({ clusterId }: StatusResponse, member: Member): readonly string[] {
  const id = memberIdOf(clusterIdOf(BigInt(`0x0${clusterId}`)), replicaIdOf(Number(member.replicaId)));
  return [id.toString(16), id.toString(10)];
}

function isAt({ paxosAddress, clientAddress }: Member, address: string): boolean {
  return paxosAddress === address || clientAddress === address;
}
