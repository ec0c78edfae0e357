/** The systems that are measured: Synod from any checkout, and etcd. Both are started as a user would, and speak TLS between servers. */
import { readFileSync } from "node:fs";
import { splitAddress } from "../../src/base/address.ts";
import { etcdToCompare } from "../../test/support/etcd.ts";
import { measuredSynod, pemPath } from "../../test/support/measured.ts";
import type { Settings } from "../../test/support/server-process.ts";
import { type Kind, Servers, type Status, type StoreOptions } from "../../test/support/stores.ts";
import type { Job } from "./load/job.ts";
import { CLIENT_PAIR } from "./load/socket.ts";

/** etcd stops taking writes at 2 GiB of history; Synod compacts its own in time. */
const QUOTA_FLAG = `--quota-backend-bytes=${8 * 2 ** 30}`;

/** How the load generator speaks to a cluster. */
export type Protocol = Pick<Job, "api" | "isEncrypted">;

/** A system that can be measured. */
export type System = {
  readonly name: string;
  readonly version: string;
  readonly protocol: Protocol;
  readonly kind: Kind;
  readonly options: StoreOptions;
  /** The version of the servers' Node.js, and the words that start it alone. */
  readonly node?: { readonly version: string; readonly program: readonly string[] };
};

export type Server = { readonly port: number; readonly pid: number };

/** The state of a cluster. The coordinator is the first of its servers. */
export type View = { readonly revision: number; readonly servers: readonly Server[] };

/** Starts a cluster and waits for its coordinator. The caller must close it. */
export function start({ kind, options }: System, size: number): Promise<Servers> {
  return Servers.start(kind, { ...options, size });
}

/** How a client of a system in production proves itself, and checks the server. */
export const PRODUCTION_ACCESS = { ca: readFileSync(pemPath("ca"), "utf8"), own: CLIENT_PAIR };

/** The system as production runs it: started by etcd's flags, the same for both kinds, with mutual TLS for clients and peers. */
export function inProduction(system: System): System {
  const tls = ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${pemPath("server")}`,
    `--${side}key-file=${pemPath("server-key")}`,
    `--${side}trusted-ca-file=${pemPath("ca")}`,
    `--${side}client-cert-auth`,
  ]);
  const options = { ...system.options, ...PRODUCTION_ACCESS, byEtcdFlags: true, etcdFlags: [...tls, QUOTA_FLAG] };
  return { ...system, protocol: { api: "etcd", isEncrypted: true }, options };
}

/** Waits until one server coordinates. */
export async function viewOf(servers: Servers): Promise<View> {
  const first = await servers.leader();
  const { header } = await servers.ask<Status>(first, "maintenance/status");
  const inOrder = [servers.cluster.server(first), ...servers.cluster.others(first)];
  return {
    revision: Number(header.revision),
    servers: inOrder.map(({ clientAddress, pid = 0 }) => ({ port: splitAddress(clientAddress).port, pid })),
  };
}

/** Deletes all keys, and waits until their history is gone. */
export async function empty(servers: Servers): Promise<void> {
  const first = await servers.leader();
  const { header } = await servers.ask<Status>(first, "kv/deleterange", { key: btoa("\0"), range_end: btoa("\0") });
  await servers.ask(first, "kv/compaction", { revision: header.revision, physical: true });
}

type SynodOptions = Partial<Protocol> & { readonly settings?: Settings; readonly node?: string };

/** The Synod of the checkout at `root`. By default it has etcd's quorums, and clients use etcd's API without TLS. */
export function synodAt(root: string, chosen: SynodOptions = {}): System {
  const { api = "etcd", isEncrypted = false, settings = { quorum: "majority" } } = chosen;
  const { commit, nodeVersion, program, bareNode } = measuredSynod(root, chosen.node);
  const tls = isEncrypted ? { cert: pemPath("server"), key: pemPath("server-key"), plain_text: "true" } : {};
  const options = { program, settings: { ...settings, ...tls } };
  const node = { version: nodeVersion, program: bareNode };
  return { name: "Synod", version: commit, protocol: { api, isEncrypted }, kind: "Synod", options, node };
}

/** etcd with default settings but for TLS and the quota. The list is empty where there is none. */
export function etcdIfAny(): readonly System[] {
  const etcd = etcdToCompare();
  if (etcd === null) {
    return [];
  }
  const options = { program: [etcd.program], etcdFlags: ["--peer-auto-tls", QUOTA_FLAG] };
  return [{ name: "etcd", version: etcd.version, protocol: { api: "etcd", isEncrypted: false }, kind: "etcd", options }];
}
