/** The command that starts a further server of a cluster. It must hold for the cluster as it is now: addresses of servers that answer. */

import type { StatusResponse } from "../../../api/gen/admin_pb.js";
import { isLoopback, splitAddress } from "../../../base/address.js";
import { membersOf } from "./members.js";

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
  return `synod server --join ${join.join(",")} --my-paxos ${paxos} --my-addr ${clientAddressBeside(paxos, portsApart)}${quorum}${observer}`;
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

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1));
}

/** Suggests a client address for the server at `paxos`, with the same port offset as the other servers. The port is 0 if there are none. */
export function clientAddressBeside(paxos: string, portsApart: number): string {
  const port = portOf(paxos) + (portsApart || -PORTS_APART);
  return `${paxos.slice(0, paxos.lastIndexOf(":"))}:${port >= 1 && port <= PORT_MAX ? port : portOf(paxos) + 1}`;
}
