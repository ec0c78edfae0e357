/** The command that starts a further server of a cluster. It must hold for the cluster as it is now: addresses of servers that answer. */

import { isLoopback, splitAddress } from "../../base/address.ts";
import { shellWord } from "../../base/shell-word.ts";
import type { StatusResponse } from "../gen/admin_pb.ts";
import { differIn } from "./differences.ts";
import { membersOf } from "./members.ts";

/** The most addresses shown in the command. One is enough as long as it answers. */
const JOIN_ADDRESSES_SHOWN = 3;
const PORTS_APART = 1000;
const PORT_MAX = 65_535;

/** Whether the servers can be reached only from their own machine, as those of `synod up`. */
export function isLocal(view: StatusResponse): boolean {
  return isLoopback(splitAddress(view.paxosAddress).host);
}

/** The command to run on the new server's machine. */
export function joinCommand(view: StatusResponse, address: string | undefined, staysObserver: boolean): string {
  const live = membersOf(view).filter((member) => member.live && member.paxosAddress !== address);
  const join = live.slice(0, JOIN_ADDRESSES_SHOWN).map((member) => member.paxosAddress);
  const portsApart = portOf(view.clientAddress) - portOf(view.paxosAddress);
  const paxos = address ?? (isLocal(view) ? nextAddress(view, portsApart) : "THIS_MACHINE:9000");
  const quorum = view.quorum === "majority" ? " --quorum majority" : "";
  const observer = staysObserver ? " --electable false" : "";
  // Members that serve only their own machines may have no other protection.
  const isForOwnMachine = isLoopback(splitAddress(view.clientAddress).host) && !isLocal(view);
  const client = clientAddressBeside(isForOwnMachine ? `127.0.0.1:${portOf(paxos)}` : paxos, portsApart);
  const directory = address === undefined && isLocal(view) ? ` --data-dir ${newDirectory(view)}` : "";
  return `synod server --join ${join.join(",")} --my-paxos ${paxos} --my-addr ${client}${directory}${quorum}${observer}${accessFlags(view)}`;
}

/** What the operator must add to `joinCommand`, in sentences. */
export function joinNeeds({ access, clusterSettings }: StatusResponse): string {
  const secret = access["secret_file"] === undefined ? "~/.synod_secret or SYNOD_SECRET" : "the file of --secret-file";
  return [
    access["peer_ca"] === undefined
      ? `The new server needs the members' secret, in ${secret}.`
      : `If you run commands with the members' secret, the new server needs that too, in ${secret}.`,
    Object.values(access).includes("") && "Put its own files and values in place of the words in capitals.",
    access["plain_text"] === undefined && "Add the members' settings for TLS, if they have any: their release does not tell them.",
    clusterSettings.length === 0 && 'The command may lack settings that are "the same on every server" in docs/reference/settings.md.',
  ]
    .filter(Boolean)
    .join(" ");
}

/** `view` with the settings of all servers, since its own may lack or not tell one. Where they differ, the operator has to choose. */
export function withAllRestrictions(view: StatusResponse, answers: readonly StatusResponse[]): StatusResponse {
  const all = [...answers.filter(({ clusterId }) => clusterId === view.clusterId), view];
  const told = all.flatMap(({ access }) => Object.entries(access));
  const access = Object.fromEntries(told.map(([name, value]) => [name, differIn(name, all) ? "" : value]));
  const forTls = all.some((one) => one.access["plain_text"] === "false") && { plain_text: "false" };
  const quorum = all.some((one) => one.quorum === "majority") ? "majority" : view.quorum;
  return { ...view, quorum, access: { ...access, ...forTls }, clusterSettings: [...new Set(all.flatMap((one) => one.clusterSettings))] };
}

function accessFlags({ access: { plain_text, ...others } }: StatusResponse): string {
  const hasBoth = plain_text === "true" && "cert" in others && !("client_ca" in others);
  const settings = Object.entries({ ...others, ...(hasBoth && { plain_text }) }).filter(([name]) => /^\w+$/.test(name));
  return settings.map(([name, value]) => ` --${name.replaceAll("_", "-")} ${shellWord(value || name.toUpperCase())}`).join("");
}

/** The next Paxos address on this machine for which neither port is a member's. */
function nextAddress({ members, paxosAddress }: StatusResponse, portsApart: number): string {
  const taken = new Set(members.flatMap((member) => [portOf(member.paxosAddress), portOf(member.clientAddress)]));
  let port = Math.max(portOf(paxosAddress), ...members.map((member) => portOf(member.paxosAddress))) + 1;
  while (taken.has(port) || taken.has(port + portsApart)) {
    port++;
  }
  return `${paxosAddress.slice(0, paxosAddress.lastIndexOf(":"))}:${port}`;
}

/** The default directory is named after the address, which a removed server may have had, or one of an earlier cluster. */
function newDirectory({ clusterId, configuration }: StatusResponse): string {
  return `synod-data/joined_${clusterId}_${configuration?.epoch ?? 0}`;
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1));
}

/** Suggests a client address for the server at `paxos`, with the same port offset as the other servers. The port is 0 if there are none. */
export function clientAddressBeside(paxos: string, portsApart: number): string {
  const port = portOf(paxos) + (portsApart || -PORTS_APART);
  return `${paxos.slice(0, paxos.lastIndexOf(":"))}:${port >= 1 && port <= PORT_MAX ? port : portOf(paxos) + 1}`;
}
