/** Whether a connection comes from this machine, by any of its addresses. */
import type { Socket } from "node:net";
import { networkInterfaces } from "node:os";

/** Listing the interfaces takes long on a machine with many, so a flood of connections shares one list. */
const LIST_AGE_MS_MAX = 1000;

let listed = { at: Number.NEGATIVE_INFINITY, addresses: new Set<string>() };

export function isFromThisMachine({ remoteAddress, localAddress }: Pick<Socket, "remoteAddress" | "localAddress">): boolean {
  if (remoteAddress === undefined) {
    return false;
  }
  return remoteAddress === localAddress || ownAddresses().has(remoteAddress.replace(/^::ffff:(?=\d+\.)/, ""));
}

function ownAddresses(): ReadonlySet<string> {
  if (performance.now() - listed.at > LIST_AGE_MS_MAX) {
    listed = { at: performance.now(), addresses: new Set(listAddresses()) };
  }
  return listed.addresses;
}

/** An address of one link has the name of its interface, as on a socket: on another link it is another machine's. */
function listAddresses(): readonly string[] {
  try {
    return Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
      all.map(({ address, scopeid }) => (scopeid ? `${address}%${name}` : address)),
    );
  } catch {
    return []; // a sandbox may forbid the list
  }
}
