/**
 * Tells which members of the source have stopped. Silence proves nothing, and neither does an address at which the member never answered:
 * it has stopped only if its own address now refuses connections.
 */
import { parseAddress } from "../base/address.ts";
import { Cluster, type ResponseHeader } from "../client/wire/etcd.ts";
import { printable } from "../terminal/output/text.ts";
import type { Mirror } from "./mirror.ts";
import { ANSWER_MS } from "./side.ts";

/** A firewall may drop what is sent to the port for peers. */
const PEER_ANSWER_MS = 200;

/** `address`: where it has answered. */
export type OldServer = {
  readonly id: bigint;
  readonly name: string;
  readonly isLearner: boolean;
  readonly address: string | undefined;
  readonly peers: readonly string[];
};
/** `closing`: it takes no new clients, but may still serve the watches and renewals of others. `answer`: of whoever is there. */
export type Sighting = OldServer & {
  readonly state: "serves" | "closing" | "stopped" | "silent" | "another server answers" | "never reached";
  readonly answer?: ResponseHeader;
};

/** All members, each with its advertised address or else a given one. A member that is down keeps its address from `known`. */
export async function findServers({ source, knock }: Mirror, known: readonly OldServer[]): Promise<readonly OldServer[]> {
  const { members, header } = await source.read(Cluster.memberList, {});
  const addressOf = (id: bigint): string | undefined => known.find((server) => server.id === id)?.address;
  const sought = members.filter(({ id }) => addressOf(id) === undefined);
  // A balancer may have stood for a member that was silent for a moment. Writes are paused, so its own address gets little time.
  const unused = members.flatMap(({ id, clientUrls }) => {
    const [own, address] = [addressesOf(clientUrls), addressOf(id)];
    return address === undefined || own.includes(address) ? [] : own;
  });
  const open = await Promise.all(unused.map(async (address) => ((await knock(address, PEER_ANSWER_MS)) === "open" ? address : [])));
  const candidates = new Set(
    [...open.flat(), ...sought.flatMap(({ clientUrls }) => addressesOf(clientUrls))].concat(
      sought.length > 0 ? source.caller.endpoints : [],
    ),
  );
  // A balancer must not stand for one member after another.
  const free = [...candidates].filter((address) => !members.some(({ id }) => addressOf(id) === address));
  const answers = await Promise.all(free.map((address) => source.headerAt(address)));
  return members.map(({ id, name, isLearner, clientUrls, peerUrls }) => {
    const found = free.filter((_, at) => answers[at]?.memberId === id && answers[at].clusterId === header.clusterId);
    const address = found.find((one) => addressesOf(clientUrls).includes(one)) ?? addressOf(id) ?? found[0];
    return { id, isLearner, name: printable(name) || id.toString(16), address, peers: addressesOf(peerUrls) };
  });
}

export async function lookAt({ source, knock }: Mirror, server: OldServer): Promise<Sighting> {
  const { address, id, peers } = server;
  if (address === undefined) {
    return { ...server, state: "never reached" };
  }
  const answer = await source.headerAt(address);
  if (answer !== undefined) {
    return { ...server, state: answer.memberId === id ? "serves" : "another server answers", answer };
  }
  if ((await knock(address, ANSWER_MS)) !== "refused") {
    return { ...server, state: "silent" };
  }
  // An etcd that is told to stop closes the port for clients first, and that for peers last.
  const ports = await Promise.all(peers.map((peer) => knock(peer, PEER_ANSWER_MS)));
  return { ...server, state: ports.includes("open") ? "closing" : "stopped" };
}

export function describe({ name, address, state }: Sighting): string {
  return `${name}${address === undefined ? "" : ` at ${address}`} (${state})`;
}

function addressesOf(urls: readonly string[]): string[] {
  return urls.map((url) => parseAddress(url, { allowScheme: true })).flatMap((address) => ("problem" in address ? [] : address.canonical));
}
