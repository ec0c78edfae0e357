/** The servers that the runbooks are followed on, and the operator's own way to them. */

import { sized } from "../../../src/base/testing/run-settings.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import type { Client, ConnectOptions } from "../../../src/client/index.ts";
import { KV, Lease } from "../../../src/client/wire/etcd.ts";
import { Cluster, type ClusterOptions } from "../../support/cluster.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

/** Of the commands' leases. Each check waits for a renewal, so a short run, in which no server restarts, has shorter ones. */
export const TTL_SECONDS = sized({ short: 12, full: 24 });

type Access = Pick<ConnectOptions, "tls" | "login">;
type Options = Pick<ClusterOptions, "size" | "founders" | "settings"> & Pick<ConnectOptions, "tls">;

export class Site {
  readonly cluster: Cluster;
  /** The stores of exact mirrors. They have the settings of the cluster. */
  readonly targets: Cluster[] = [];
  /** The addresses that the commands are given. */
  readonly firstEndpoints: readonly string[];
  db: Client;
  private caller: Caller;
  private readonly options: Options;

  private constructor(cluster: Cluster, options: Options) {
    this.cluster = cluster;
    this.options = options;
    this.firstEndpoints = cluster.endpoints.slice(0, options.founders);
    this.db = this.clientOf(cluster);
    this.caller = callerOf(cluster, { tls: options.tls });
  }

  /** Resolves when the cluster serves. */
  static async start(options: Options): Promise<Site> {
    return new Site(await startCluster(options), options);
  }

  get folder(): string {
    return this.cluster.folder;
  }

  /** For the operator of a cluster that was open at first. */
  connectBy(access: Access): void {
    this.db = this.cluster.client(access);
    this.caller = callerOf(this.cluster, access);
  }

  async addTarget(): Promise<Cluster> {
    const target = await startCluster({ ...this.options, size: 1, founders: 1 });
    this.targets.push(target);
    return target;
  }

  clientOf(cluster: Cluster): Client {
    return cluster.client({ tls: this.options.tls });
  }

  /** A lease that nobody renews. */
  async grant(ttl: number): Promise<bigint> {
    return (await this.caller.write(Lease.grant, { ttl })).id;
  }

  async putWithLease(key: string, value: string, lease: bigint): Promise<void> {
    await this.caller.write(KV.put, { key: Buffer.from(key), value: Buffer.from(value), lease });
  }

  async secondsLeft(id: bigint): Promise<number> {
    return (await this.caller.read(Lease.timeToLive, { id })).ttl;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.cluster, ...this.targets].map((cluster) => cluster.close()));
  }
}

function callerOf(cluster: Cluster, access: Access): Caller {
  return cluster.own(new Caller(cluster.endpoints, { ...access, timeoutMs: PATIENCE_MS }));
}

async function startCluster({ tls, ...options }: Options): Promise<Cluster> {
  const cluster = await Cluster.create({ ...options, observer: { tls } });
  cluster.start();
  await cluster.awaitCoordinator();
  return cluster;
}
