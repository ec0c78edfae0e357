/** Translates between the roster and etcd's members. A member that has joined must never look unstarted, because tools remove those. */
import { parseAddress, urlOf } from "../../../base/address.js";
import type { Caller } from "../../../grpc/caller.js";
import { type Address, address } from "../../../paxos/terms/ids.js";
import type { ServerConfig } from "../../../server/config.js";
import type { Server } from "../../../server/server.js";
import { memberIdOf } from "../header.js";
import { refused } from "./refusals.js";

/** A member of the roster, with its id in etcd's API. */
export type Member = ReturnType<Server["replicaStatus"]>["members"][number] & { readonly id: bigint };

/** The settings that decide how members are shown. */
export type MemberConfig = Pick<ServerConfig, "peerCertificate" | "quorum" | "removeAfterMs"> &
  Partial<Pick<ServerConfig, "paxosAddress" | "clientUrls">>;

/** The members as `server` knows them, oldest first. */
export function membersOf(server: Pick<Server, "replicaStatus">): readonly Member[] {
  const { clusterId, members } = server.replicaStatus();
  return members.filter(({ kind }) => kind !== "other").map((member) => ({ ...member, id: memberIdOf(clusterId, member.replica) }));
}

/** A learner needs an operator to get a vote. A member that the autopilot will promote, such as a dead voter, is not a learner. */
export function isLearner({ kind, electable }: Member, { quorum, removeAfterMs }: MemberConfig): boolean {
  return kind !== "voter" && !(electable && (quorum === "majority" || removeAfterMs > 0));
}

/** The fields of etcd's message Member. */
export function memberFields(member: Member, config: MemberConfig, caller: Caller) {
  // Servers always use TLS, but scripts search for the URL that they configured: that has https if there are peer certificates.
  const peerScheme = config.peerCertificate === null ? "http" : "https";
  // Every client address accepts TLS, with or without plain text, so the caller can keep its scheme.
  // The addresses of plain_listen are not advertised, so their callers need TLS at the listed ones.
  const known = member.clientAddress === "" ? [] : [urlOf(member.clientAddress, caller.isEncrypted || caller.isExempt === true)];
  // Servers tell each other one client address. Only its own further URLs are known to a server.
  const own = member.address === config.paxosAddress ? (config.clientUrls ?? []) : [];
  return {
    ID: member.id,
    name: member.kind === "unstarted" ? "" : member.name || member.address,
    peerURLs: [`${peerScheme}://${member.address}`],
    clientURLs: own.length > 0 ? [...own] : known,
    isLearner: isLearner(member, config),
  };
}

/** The Paxos address for a member's peer URLs. Of several it is the lowest, which a server that is started with them picks too. */
export function paxosAddressOf(peerUrls: readonly string[]): Address {
  const [lowest] = peerUrls.map(addressOfUrl).sort();
  if (lowest === undefined) {
    throw refused("invalid-urls", "peerURLs is empty; expected http://host:port or https://host:port.");
  }
  return lowest;
}

function addressOfUrl(url: string, at: number): Address {
  const parsed = parseAddress(url, { allowScheme: true });
  if ("problem" in parsed || !/^https?:\/\//i.test(url)) {
    throw refused("invalid-urls", `peerURLs[${at}] is not of the form http://host:port or https://host:port.`);
  }
  return address(parsed.canonical);
}
