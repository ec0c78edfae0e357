import { isSameAddress } from "../../../base/address.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import type { Address } from "../../../paxos/terms/ids.ts";
import type { MembershipChange } from "../../../paxos/terms/message.ts";
import { Cluster, Maintenance, type MemberAddRequest, type MemberUpdateRequest } from "../../gen/etcd/rpc_pb.ts";
import { inSteps, type LocalClient, type LocalOptions } from "../../rpc/local-client.ts";
import { decode } from "../../rpc/messages.ts";
import type { Rpc, RpcOptions } from "../../rpc/rpc.ts";
import { headerOf } from "../header.ts";
import { isLearner, type Member, type MemberConfig, memberFields, membersOf, paxosAddressOf } from "./members.ts";
import { type RefusalKind, refused, timedOut } from "./refusals.ts";

/** The parts of a server that these calls use. */
export type ClusterOptions = LocalOptions & {
  readonly server: Pick<Server, "replicaStatus" | "change" | "address" | "elect" | "waitForCoordinator">;
  readonly config: MemberConfig & Partial<Pick<ServerConfig, "openMemberList">>;
};

/** `urls` holds the peer URLs of the members that were added or updated through this server, as given, until it stops. */
type Call = ClusterOptions & { readonly client: LocalClient; readonly urls: Map<bigint, readonly string[]> };

/** The handlers of all calls about members. */
export function clusterService(given: ClusterOptions): readonly Rpc[] {
  const options = { ...given, urls: new Map() };
  const { memberList, memberAdd, memberRemove, memberUpdate, memberPromote } = Cluster.method;
  const declare = inSteps(options);
  const admin = (name: string): RpcOptions => ({ access: "admin", needs: "caught-up", http: `/v3/${name}` });
  const access = options.config.openMemberList === "true" ? "everybody" : "reader";
  const needsQuorum = (message: Uint8Array): boolean => decode(memberList.input, message).linearizable;
  return [
    declare(memberList, { access, needs: "data", needsQuorum, http: "/v3/cluster/member/list" }, ({ linearizable }, client) =>
      list({ ...options, client }, linearizable),
    ),
    declare(memberAdd, { ...admin("cluster/member/add"), audit: ({ peerURLs }) => peerURLs.join(",") }, (request, client) =>
      add({ ...options, client }, request),
    ),
    declare(memberRemove, { ...admin("cluster/member/remove"), audit: ({ ID }) => idText(ID) }, ({ ID }, client) =>
      remove({ ...options, client }, ID),
    ),
    declare(memberUpdate, { ...admin("cluster/member/update"), audit: ({ ID }) => idText(ID) }, (request, client) =>
      update({ ...options, client }, request),
    ),
    declare(memberPromote, { ...admin("cluster/member/promote"), audit: ({ ID }) => idText(ID) }, ({ ID }, client) =>
      promote({ ...options, client }, ID),
    ),
    declare(
      Maintenance.method.moveLeader,
      { ...admin("maintenance/transfer-leadership"), audit: ({ targetID }) => idText(targetID) },
      ({ targetID }, client) => moveLeader({ ...options, client }, targetID),
    ),
  ];
}

/** As etcdctl shows it. */
function idText(id: bigint): string {
  return id.toString(16);
}

async function list(call: Call, isLinearizable: boolean) {
  if (call.config.openMemberList === "true") {
    await call.client.require(() => undefined, { key: new Uint8Array() }); // otherwise the read round asks for a user
  }
  if (isLinearizable) {
    await call.client.catchUp();
  }
  return listing(call);
}

async function add(call: Call, request: MemberAddRequest) {
  const address = paxosAddressOf(request.peerURLs);
  await call.client.catchUp();
  if (memberAt(call, address) !== undefined) {
    throw refused("urls-exist");
  }
  await change(call, { kind: "reserve", address, electable: !request.isLearner }, "unhealthy");
  const member = memberAt(call, address);
  if (member === undefined) {
    throw refused("not-found", "Another operator has removed the new member already.");
  }
  call.urls.set(member.id, request.peerURLs);
  return { ...listing(call), member: memberFields(member, call.config, call.client.caller, request.peerURLs) };
}

async function remove(call: Call, id: bigint) {
  const { replica } = await find(call, id);
  if (call.server.replicaStatus().voters.every((voter) => voter.replica === replica)) {
    throw refused("last-voter");
  }
  await change(call, { kind: "remove", replica }, "unhealthy");
  return listing(call);
}

/** Tools also send an update to change only the scheme, or nothing, and that succeeds. */
async function update(call: Call, { ID, peerURLs }: MemberUpdateRequest) {
  const address = paxosAddressOf(peerURLs);
  const member = await find(call, ID);
  if (!isSameAddress(member.address, address)) {
    if (memberAt(call, address) !== undefined) {
      throw refused("urls-exist");
    }
    await change(call, { kind: "move", replica: member.replica, address }, "unhealthy");
  }
  call.urls.set(ID, peerURLs);
  return listing(call);
}

async function promote(call: Call, id: bigint) {
  const { kind, replica } = await find(call, id);
  if (kind === "voter") {
    throw refused("not-learner");
  }
  await change(call, { kind: "promote", replica }, "not-in-sync");
  return listing(call);
}

async function moveLeader(call: Call, id: bigint) {
  const { server, config, client } = call;
  await client.catchUp(); // each change of the members is followed by a moment without a coordinator
  if (server.replicaStatus().role !== "coordinator") {
    throw refused("not-leader");
  }
  const successor = membersOf(server).find((member) => member.id === id);
  if (successor === undefined || isLearner(successor, config) || !successor.live) {
    throw refused("bad-transferee", "The new leader must be a running member, and not a learner.");
  }
  // A member that has just started may still wait for its vote, which MemberList does not show.
  if (successor.kind !== "voter") {
    await change(call, { kind: "promote", replica: successor.replica }, "bad-transferee");
  }
  server.elect(successor.address);
  if (!(await server.waitForCoordinator(successor.address, config.requestTimeoutMs))) {
    throw timedOut(`${successor.address} does not coordinate yet.`);
  }
  return {}; // without a header, as in etcd
}

/** Resolves when this server has applied `wanted`. If the coordinator objects, the call ends with `refusal`. */
async function change({ server, config, client }: Call, wanted: MembershipChange, refusal: RefusalKind): Promise<void> {
  const outcome = await server.change(wanted, config.requestTimeoutMs);
  if (!outcome.ok) {
    throw outcome.isOpen ? timedOut(outcome.text) : refused(refusal, outcome.text);
  }
  await client.catchUp().catch(() => {
    throw timedOut("The change was made, but this server could not read the new members.");
  });
}

/** The member with this id, among the members of this moment. */
async function find({ server, client }: Call, id: bigint): Promise<Member> {
  await client.catchUp();
  const found = membersOf(server).find((member) => member.id === id);
  if (found === undefined) {
    throw refused("not-found");
  }
  return found;
}

function memberAt({ server }: Call, address: Address): Member | undefined {
  return membersOf(server).find((member) => isSameAddress(member.address, address));
}

function listing({ server, config, client, urls }: Call) {
  const shown = { ...config, paxosAddress: server.address };
  const members = membersOf(server).map((member) => memberFields(member, shown, client.caller, urls.get(member.id)));
  return { header: headerOf(server, 0), members };
}
