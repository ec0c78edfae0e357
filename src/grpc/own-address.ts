/** Whether a connection comes from this machine, by any of its addresses. */
import { existsSync } from "node:fs";
import type { Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { SIDECAR_HOSTS } from "./terms/caller.ts";

/**
 * Podman's port forwarder and a pod's sidecar, such as Linkerd's, run inside the container's network. The strangers whose calls they pass
 * on have the container's own address. Docker forwards from outside.
 */
const MAY_HAVE_FORWARDER = existsSync("/run/.containerenv") || process.env["KUBERNETES_SERVICE_HOST"] !== undefined;

/** Listing the interfaces takes long on a machine with many, so a flood of connections shares one list. */
const LIST_AGE_MS_MAX = 1000;

let listed = { at: Number.NEGATIVE_INFINITY, addresses: new Set<string>() };

export function isFromThisMachine({ remoteAddress, localAddress }: Pick<Socket, "remoteAddress" | "localAddress">): boolean {
  const host = remoteAddress?.replace(/^::ffff:(?=\d+\.)/, "");
  if (host === undefined || MAY_HAVE_FORWARDER || SIDECAR_HOSTS.includes(host)) {
    return false;
  }
  return remoteAddress === localAddress || ownAddresses().has(host);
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
