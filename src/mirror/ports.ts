/** All that an exact mirror knows of the world: two stores, the network and the time. A simulation brings its own. */
import { connect } from "node:net";
import { socketPathOf, splitAddress } from "../base/address.ts";
import type { Caller } from "../client/calls/caller.ts";
import { type Clock, runtime } from "../client/runtime.ts";
import type { SourceCluster } from "../follow/cluster.ts";
import { etcdCluster } from "../follow/etcd-cluster.ts";

/** What the mirror uses of a `Caller`. */
export type Calls = Pick<Caller, "read" | "write" | "writeIdempotent" | "at" | "endpoint" | "endpoints" | "hasSession"> & {
  readonly settings: Pick<Caller["settings"], "endpoints">;
  readonly servers: Pick<Caller["servers"], "disconnect">;
};

export type StorePort = { readonly caller: Calls; readonly cluster: Pick<SourceCluster, "find"> };

export type Ports = {
  readonly source: StorePort;
  readonly target: StorePort;
  /** Reaches the target at the source's addresses, where it may have another kind of TLS. */
  readonly successor: StorePort;
  readonly knock: typeof knock;
  /** `wallMs` is the time of day, and only shown. */
  readonly clock: Clock & { wallMs(): number };
};

export function realPorts(source: Caller, target: Caller, successor: Caller = source): Ports {
  const portOf = (caller: Caller): StorePort => ({ caller, cluster: etcdCluster(caller) });
  return {
    source: portOf(source),
    target: portOf(target),
    successor: portOf(successor),
    knock,
    clock: runtime,
  };
}

/** Whether something listens at an address. `timeout` is in milliseconds. */
export function knock(address: string, timeout: number): Promise<"open" | "refused" | "unknown"> {
  const { host, port } = splitAddress(address);
  const path = socketPathOf(host);
  const socket = connect(path === undefined ? { host, port, timeout } : { path, timeout });
  return new Promise<"open" | "refused" | "unknown">((resolve) => {
    socket.on("connect", () => resolve("open"));
    socket.on("timeout", () => resolve("unknown"));
    socket.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "ECONNREFUSED" || code === "ENOENT" ? "refused" : "unknown"));
  }).finally(() => socket.destroy());
}
