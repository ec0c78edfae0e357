/** Translates between the roster and etcd's members. A member that has joined must never look unstarted, because tools remove those. */
import { asksForTls, lowestAddress, urlOf } from "../../../base/address.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import type { Caller } from "../../../grpc/terms/caller.ts";
import { type Address, address } from "../../../paxos/terms/ids.ts";
import { memberIdOf } from "../header.ts";
import { refused } from "./refusals.ts";

/** A member of the roster, with its id in etcd's API. */
export type Member = ReturnType<Server["replicaStatus"]>["members"][number] & { readonly id: bigint };

/** The settings that decide how members are shown. */
export type MemberConfig = Pick<ServerConfig, "peerCertificate" | "quorum" | "removeAfterMs"> &
  Partial<Pick<ServerConfig, "paxosAddress" | "clientUrls" | "peerUrls">>;

/** The members as `server` knows them, oldest first. */
export function membersOf(server: Pick<Server, "replicaStatus">): readonly Member[] {
  const { clusterId, members } = server.replicaStatus();
  return members.filter(({ kind }) => kind !== "other").map((member) => ({ ...member, id: memberIdOf(clusterId, member.replica) }));
}

/** A learner needs an operator to get a vote. A member that the autopilot will promote, such as a dead voter, is not a learner. */
export function isLearner({ kind, electable }: Member, { quorum, removeAfterMs }: MemberConfig): boolean {
  return kind !== "voter" && !(electable && (quorum === "majority" || removeAfterMs > 0));
}

/**
 * Scripts search for the URL that they configured, but the roster holds only the address. The scheme is that of this server's own URL,
 * because the list in its flags may be from before a change to https.
 */
function peerUrlOf({ address }: Member, { peerUrls = [], peerCertificate }: MemberConfig): string {
  const written = peerUrls.find((url) => lowestAddress([url]) === address)?.replace(/^\w+:\/\//, "");
  return urlOf(written ?? address, peerUrls[0] === undefined ? peerCertificate !== null : asksForTls(peerUrls[0]));
}

/**
 * The roster has no schemes, so the others are taken to be set up like this server. With a certificate every client address accepts TLS.
 * The addresses of plain_listen are not advertised unless client_urls has them, so their callers need TLS at the listed ones.
 */
function listsTls({ clientUrls = [] }: MemberConfig, { isEncrypted, isExempt }: Caller): boolean {
  return isEncrypted || (clientUrls.length > 0 ? clientUrls.some(asksForTls) : isExempt === true);
}

/** The fields of etcd's message Member. `given` are the peer URLs of a call that added or updated it, unless it has moved since. */
export function memberFields(member: Member, config: MemberConfig, caller: Caller, given: readonly string[] = []) {
  const known = member.clientAddress === "" ? [] : [urlOf(member.clientAddress, listsTls(config, caller))];
  // Servers tell each other one client address. Only its own further URLs are known to a server.
  const own = member.address === config.paxosAddress ? (config.clientUrls ?? []) : [];
  return {
    ID: member.id,
    name: member.kind === "unstarted" ? "" : member.name || member.address,
    peerURLs: lowestAddress(given) === member.address ? [...given] : [peerUrlOf(member, config)],
    clientURLs: own.length > 0 ? [...own] : known,
    isLearner: isLearner(member, config),
  };
}

/** The Paxos address for a member's peer URLs. Of several it is the lowest, which a server that is started with them picks too. */
export function paxosAddressOf(peerUrls: readonly string[]): Address {
  const wrong = peerUrls.findIndex((url) => !/^https?:\/\//i.test(url) || lowestAddress([url]) === undefined);
  const lowest = lowestAddress(peerUrls);
  if (wrong >= 0 || lowest === undefined) {
    const problem = wrong < 0 ? "peerURLs is empty; expected" : `peerURLs[${wrong}] is not of the form`;
    throw refused("invalid-urls", `${problem} http://host:port or https://host:port.`);
  }
  return address(lowest);
}
