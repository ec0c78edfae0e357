/** Binds a listener to its address. It must never remove a file other than a Unix socket on which nobody listens. */
import { once } from "node:events";
import { lstat, unlink } from "node:fs/promises";
import { createConnection, type Server } from "node:net";
import { socketPathOf } from "../base/address.ts";

/** `host` and `port` are those of an `Address`. Rejects with the system's error, e.g. EADDRINUSE. */
export async function bind(listener: Server, host: string, port: number): Promise<void> {
  const path = socketPathOf(host);
  if (path !== undefined && (await isAbandoned(path))) {
    await unlink(path);
  }
  // Without a host Node takes both IP families, or IPv4 alone where the machine has no IPv6.
  const address = path === undefined ? { port, host: host === "::" ? undefined : host } : { path: pathForNode(path) };
  await once(listener.listen(address), "listening");
}

/** Node takes a path of digits for a port. */
function pathForNode(path: string): string {
  return Number.isNaN(Number(path)) ? path : `./${path}`;
}

/** A server that was killed leaves its socket behind. */
async function isAbandoned(path: string): Promise<boolean> {
  const file = await lstat(path).catch(() => undefined); // `listen` reports what is wrong with the path
  if (file?.isSocket() !== true) {
    return false;
  }
  const probe = createConnection({ path });
  return once(probe, "connect")
    .then(
      () => false,
      ({ code }: NodeJS.ErrnoException) => code === "ECONNREFUSED",
    )
    .finally(() => probe.destroy());
}
