/**
 * Real clusters of Synod and of etcd behind one interface, so that each test of the client runs against both. The harness must never use
 * the client under test to learn the state of a cluster.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { EtcdProcess, LACKS_ETCD } from "../etcd/etcd-process.js";
import { Cluster } from "../support/cluster.js";
import type { CutNetwork } from "../support/cut-network.js";
import { askHttp } from "../support/http-ask.js";
import type { Settings } from "../support/server-process.js";
import { until, within } from "../support/wait.js";
import { Relay } from "./relay.js";

/** The kinds of servers that the client works with. */
export const KINDS = ["Synod", "etcd"] as const;
/** One of `KINDS`. */
export type Kind = (typeof KINDS)[number];

const ASK_MS = 2000;
const TEST_MS = 300_000;

/** How to set a cluster up. */
export type StoreOptions = {
  /** The number of servers; default 1. */
  readonly size?: number;
  /** For Synod's servers. */
  readonly settings?: Settings;
  /** For etcd's servers. With `--cert-file` they serve clients by TLS. */
  readonly etcdFlags?: readonly string[];
  /** The authority in PEM form, if the servers use TLS. */
  readonly ca?: string;
  /** Whether `start` waits for a leader; default true. The harness cannot ask servers that demand a client certificate. */
  readonly waits?: boolean;
  /** Puts each server on a host of its own, which `isolate` needs. Only inside a `networkTest`. */
  readonly network?: CutNetwork;
};

/** The reason to skip the tests of `kind`, or false. */
export function lacks(kind: Kind): string | false {
  return kind === "etcd" && LACKS_ETCD;
}

/** A running cluster. Servers are named by their index in `endpoints`. */
export class Servers {
  readonly kind: Kind;
  /** Supplies addresses and folders to both kinds. Its own processes run only for Synod. */
  readonly cluster: Cluster;
  private readonly options: StoreOptions;
  private readonly processes: ReadonlyArray<Pick<EtcdProcess, "start" | "signal" | "kill" | "log">>;
  /** The servers that are killed, paused or isolated. */
  private readonly away = new Set<number>();
  private readonly relays: Relay[] = [];

  private constructor(kind: Kind, cluster: Cluster, options: StoreOptions) {
    this.kind = kind;
    this.cluster = cluster;
    this.options = options;
    const shared = { peerAddresses: cluster.servers.map((one) => one.paxosAddress), flags: options.etcdFlags, machines: options.network };
    this.processes = kind === "Synod" ? cluster.servers : cluster.servers.map((server) => new EtcdProcess({ ...server, ...shared }));
  }

  /** Starts a cluster and waits until it has a leader. The caller must close it. */
  static async start(kind: Kind, options: StoreOptions = {}): Promise<Servers> {
    const { size = 1, settings = {}, network, waits = true } = options;
    const servers = new Servers(kind, await Cluster.create({ size, settings, ...(network && { machines: network }) }), options);
    for (const server of servers.processes) {
      server.start();
    }
    try {
      await (waits && servers.leader());
    } catch (error) {
      servers.showLogs();
      await servers.close();
      throw error;
    }
    return servers;
  }

  /** `host:port` of each server. */
  get endpoints(): readonly string[] {
    return this.cluster.endpoints;
  }

  /** `host:port` of one server. */
  endpoint(index: number): string {
    return this.cluster.server(index).clientAddress;
  }

  /** The endpoints of all servers but one. */
  endpointsWithout(index: number): readonly string[] {
    return this.endpoints.toSpliced(index, 1);
  }

  /** Waits until all servers that are not away follow one of them, and returns its index. */
  leader(): Promise<number> {
    const present = [...this.endpoints.keys()].filter((index) => !this.away.has(index));
    return until(`a leader among the ${this.kind} servers ${present.join(", ")}`, async () => {
      this.cluster.assertNoCrash();
      type Status = { readonly leader?: string; readonly header: { readonly member_id: string } };
      const statuses = await Promise.all(present.map((index) => this.ask<Status>(index, "maintenance/status")));
      return present[statuses.findIndex(({ header }) => statuses.every(({ leader }) => leader === header.member_id))] ?? null;
    });
  }

  /** Calls the JSON gateway of a server, such as `ask(0, "kv/compaction", { revision })`. */
  async ask<Answer>(index: number, path: string, request: object = {}): Promise<Answer> {
    const { ca } = this.options;
    const asked = askHttp(this.endpoint(index), `/v3/${path}`, JSON.stringify(request), ca === undefined ? {} : { ca });
    const { status, text } = await within(`an answer to ${path}`, asked, path === "maintenance/status" ? ASK_MS : undefined);
    assert.equal(status, 200, text);
    return JSON.parse(text);
  }

  /** kill -9, and waits for the end. */
  async kill(index: number): Promise<void> {
    this.away.add(index);
    await this.processes[index]?.kill();
  }

  /** Starts a killed server with its data. `leader` waits until it is back. */
  restart(index: number): void {
    this.away.delete(index);
    this.processes[index]?.start();
  }

  /** SIGSTOP: the connections stay open, and nothing is answered. */
  pause(index: number): void {
    this.away.add(index);
    this.processes[index]?.signal("SIGSTOP");
  }

  resume(index: number): void {
    this.away.delete(index);
    this.processes[index]?.signal("SIGCONT");
  }

  /** Drops the packets between a server and its peers, or all of its packets. Nobody is told. */
  isolate(index: number, from: "peers" | "everybody"): void {
    const { network } = this.options;
    assert.ok(network !== undefined, "isolating a server needs the option `network`");
    this.away.add(index);
    if (from === "everybody") {
      network.pull(index);
    }
    for (const peer of this.cluster.others(index)) {
      network.cutWay(index, peer.index);
      network.cutWay(peer.index, index);
    }
  }

  /** Undoes `isolate`. */
  rejoin(index: number): void {
    this.away.delete(index);
    this.options.network?.healAll();
  }

  /** A new relay to a server, to cut one client off. It is closed with the cluster. */
  async relay(index = 0): Promise<Relay> {
    const relay = await Relay.to(this.endpoint(index));
    this.relays.push(relay);
    return relay;
  }

  /** Prints the end of each server's log, for a test that failed. */
  showLogs(): void {
    if (this.kind === "Synod") {
      this.cluster.showLogs();
    } else {
      console.error(this.processes.map(({ log }, index) => `etcd ${index}, the end of its log:\n${log}`).join("\n"));
    }
  }

  /** Ends every process and removes the data. */
  async close(): Promise<void> {
    for (const relay of this.relays) {
      relay.close();
    }
    await Promise.all(this.processes.map((server) => server.kill()));
    await this.cluster.close();
  }
}

/** Runs `body` with a cluster of its own, and shows the servers' logs if it fails. */
export async function withServers(kind: Kind, options: StoreOptions, body: (servers: Servers) => Promise<void>): Promise<void> {
  const servers = await Servers.start(kind, options);
  try {
    await body(servers);
    servers.cluster.assertNoCrash();
  } catch (error) {
    servers.showLogs();
    throw error;
  } finally {
    await servers.close();
  }
}

/** Registers a test that runs `body` on a cluster of each kind, both at the same time. Subtests of `t` share the cluster. */
export function testOnBoth(title: string, options: StoreOptions, body: (servers: Servers, t: TestContext) => Promise<void>): void {
  test(title, { concurrency: KINDS.length, timeout: TEST_MS }, async (both) => {
    const run = (kind: Kind): Promise<void> =>
      both.test(`on ${kind}`, { skip: lacks(kind) }, (t) => withServers(kind, options, (servers) => body(servers, t)));
    await Promise.all(KINDS.map(run));
  });
}
