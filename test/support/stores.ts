/**
 * Real clusters of Synod and of etcd behind one interface, for tests, scenarios and benchmarks. It learns the state of a cluster through
 * etcd's JSON gateway, never through the client under test.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ONLY_IN_FULL } from "../../src/base/testing/run-settings.ts";
import { Cluster, type ClusterOptions } from "./cluster.ts";
import type { CutNetwork } from "./cut-network.ts";
import { etcdFlags, LACKS_ETCD } from "./etcd.ts";
import { askHttp, type HttpAsk } from "./http-ask.ts";
import { Relay } from "./relay.ts";
import type { Settings } from "./server-process.ts";
import { until, within } from "./wait.ts";

/** The stores that can be started. */
export const KINDS = ["Synod", "etcd"] as const;
/** One of `KINDS`. */
export type Kind = (typeof KINDS)[number];

/** The password that `enableUsers` gives to root. */
export const ROOT_PASSWORD = "root's secret";
/** Options under which a login takes next to no time. */
export const CHEAP_LOGINS = { settings: { bcrypt_cost: 4 }, etcdFlags: ["--bcrypt-cost", "4"] } as const;

const ASK_MS = 2000;
const TEST_MS = 300_000;

/** How to set a cluster up. */
export type StoreOptions = Pick<ClusterOptions, "dataDirOf"> &
  Pick<HttpAsk, "own"> & {
    /** The number of servers; default 1. */
    readonly size?: number;
    /** The words that start a server, before its settings. By default `node bin/synod.cjs server`, and the `etcd` on the PATH. */
    readonly program?: readonly string[];
    /** For Synod's servers. */
    readonly settings?: Settings;
    /** For etcd's servers. With `--cert-file` they serve clients by TLS. */
    readonly etcdFlags?: readonly string[];
    /** Starts Synod by the same flags as etcd, in place of its own argument. */
    readonly byEtcdFlags?: boolean;
    /** Under etcd's flags, where server `index` is dialled by its peers. By default where it listens. */
    readonly advertised?: (index: number) => string;
    /** The authority in PEM form, if the servers use TLS. */
    readonly ca?: string;
    /** Whether `start` waits for a leader; default true. Servers that demand a client certificate can be asked only with `own`. */
    readonly waits?: boolean;
    /** Puts each server on a host of its own, which `isolate` needs. Only inside a `networkTest`. */
    readonly network?: CutNetwork;
  };

/** etcd's `--initial-cluster`, which lists the first `members` servers, and `--initial-cluster-state`. */
export type InitialCluster = { readonly members: number; readonly state: "new" | "existing" };

/** The answer to `maintenance/status`, as far as it is used. */
export type Status = {
  readonly leader?: string;
  readonly raftTerm?: string;
  readonly header: { readonly member_id: string; readonly revision?: string };
};

/** The reason to skip the tests of `kind`, or false. */
export function lacks(kind: Kind): string | false {
  return kind === "etcd" && LACKS_ETCD;
}

/** A running cluster. Servers are named by their index in `endpoints`. */
export class Servers {
  readonly kind: Kind;
  /** The processes, their folders and logs. Its calls of Synod's own API work only for Synod. */
  readonly cluster: Cluster;
  /** The token that `ask` sends; "" for none. */
  token = "";
  private readonly options: StoreOptions;
  /** The servers that are killed, paused or isolated. */
  private readonly away = new Set<number>();
  private readonly relays: Relay[] = [];
  /** The servers that do not start as one founder among all. */
  private readonly initial = new Map<number, InitialCluster>();

  private constructor(kind: Kind, cluster: Cluster, options: StoreOptions) {
    this.kind = kind;
    this.cluster = cluster;
    this.options = options;
  }

  /** Draws ports and a folder, and starts nothing. The caller must close it. */
  static async create(kind: Kind, options: StoreOptions = {}): Promise<Servers> {
    const { size = 1, network, program, advertised } = options;
    const commandOf = (usual: readonly string[], index: number): readonly string[] => {
      const words = program ?? (kind === "etcd" ? ["etcd"] : usual.slice(0, -1));
      if (kind === "Synod" && !options.byEtcdFlags) {
        return [...words, ...usual.slice(-1)];
      }
      const { dataDir, clientAddress, paxosAddress: peerAddress } = cluster.server(index);
      const initial = servers.initial.get(index);
      const peers = cluster.servers.slice(0, initial?.members).map((peer) => advertised?.(peer.index) ?? peer.paxosAddress);
      const more = [...(options.etcdFlags ?? []), ...(initial === undefined ? [] : ["--initial-cluster-state", initial.state])];
      return [...words, ...etcdFlags({ index, dataDir, clientAddress, peerAddress, advertised: peers }, more)];
    };
    const cluster: Cluster = await Cluster.create({ ...options, size, commandOf, ...(network && { machines: network }) });
    const servers: Servers = new Servers(kind, cluster, options);
    return servers;
  }

  /** Starts a cluster and waits until it has a leader. The caller must close it. */
  static async start(kind: Kind, options: StoreOptions = {}): Promise<Servers> {
    const servers = await Servers.create(kind, options);
    servers.cluster.start();
    try {
      await (options.waits !== false && servers.leader());
    } catch (error) {
      servers.cluster.showLogs();
      await servers.close();
      throw error;
    }
    return servers;
  }

  /** `host:port` of each server. */
  get endpoints(): readonly string[] {
    return this.cluster.endpoints;
  }

  /** The process ids of the servers that run. */
  get pids(): readonly number[] {
    return this.cluster.servers.flatMap((server) => server.pid ?? []);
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
      const statuses = await Promise.all(present.map((index) => this.ask<Status>(index, "maintenance/status")));
      return present[statuses.findIndex(({ header }) => statuses.every(({ leader }) => leader === header.member_id))] ?? null;
    });
  }

  /** The highest term that a server names. It rises with each election. */
  async term(): Promise<number> {
    const ask = (index: number) => until("a status", () => this.ask<Status>(index, "maintenance/status"));
    const statuses = await Promise.all(this.cluster.servers.flatMap(({ index, running }) => (running ? ask(index) : [])));
    return Math.max(...statuses.map(({ raftTerm }) => Number(raftTerm)));
  }

  /** Calls the JSON gateway of a server, such as `ask(0, "kv/compaction", { revision })`. */
  async ask<Answer>(index: number, path: string, request: object = {}): Promise<Answer> {
    const { ca, own } = this.options;
    const headers = this.token === "" ? {} : { authorization: this.token };
    const asked = askHttp(this.endpoint(index), `/v3/${path}`, JSON.stringify(request), {
      headers,
      ...(ca !== undefined && { ca }),
      ...(own && { own }),
    });
    const { status, text } = await within(`an answer to ${path}`, asked, path === "maintenance/status" ? ASK_MS : undefined);
    assert.equal(status, 200, text);
    return JSON.parse(text);
  }

  /** Logs in, so that `ask` and `leader` call as that user from now on. */
  async logIn(name: string, password: string): Promise<void> {
    this.token = "";
    this.token = (await this.ask<{ token: string }>(0, "auth/authenticate", { name, password })).token;
  }

  /** Adds a user with a role of the same name, which may read and write the keys that begin with `prefix`, an ASCII text. */
  async addUser(name: string, password: string, prefix?: string): Promise<void> {
    await this.ask(0, "auth/user/add", { name, password });
    await this.ask(0, "auth/role/add", { name });
    await this.ask(0, "auth/user/grant", { user: name, role: name });
    if (prefix !== undefined) {
      const end = prefix.replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1));
      const perm = { permType: "READWRITE", key: btoa(prefix || "\0"), range_end: btoa(end || "\0") };
      await this.ask(0, "auth/role/grant", { name, perm });
    }
  }

  /** Adds root, turns users on, and logs in as root. */
  async enableUsers(): Promise<void> {
    await this.addUser("root", ROOT_PASSWORD);
    await this.ask(0, "auth/enable");
    await this.logIn("root", ROOT_PASSWORD);
  }

  /** kill -9, and waits for the end. */
  async kill(index: number): Promise<void> {
    this.away.add(index);
    await this.cluster.server(index).kill();
  }

  /** SIGTERM, and waits for the end. */
  async stop(index: number): Promise<void> {
    this.away.add(index);
    await this.cluster.server(index).stop();
  }

  /** Starts a server that does not run, with its data. `leader` waits until it is back. */
  restart(index: number): void {
    this.away.delete(index);
    this.cluster.server(index).start();
  }

  /** Starts a server under etcd's flags, with this initial cluster from now on. */
  startWith(index: number, initial: InitialCluster): void {
    this.initial.set(index, initial);
    this.restart(index);
  }

  /** SIGSTOP: the connections stay open, and nothing is answered. */
  pause(index: number): void {
    this.away.add(index);
    this.cluster.server(index).signal("SIGSTOP");
  }

  resume(index: number): void {
    this.away.delete(index);
    this.cluster.server(index).signal("SIGCONT");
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

  /** Ends every process and removes the data, or keeps and names its folder. */
  async close(keep = false): Promise<void> {
    for (const relay of this.relays) {
      relay.close();
    }
    await this.cluster.close(keep);
  }
}

/** Runs `body` with a cluster of its own, and shows the servers' logs if it fails. */
export async function withServers(kind: Kind, options: StoreOptions, body: (servers: Servers) => Promise<void>): Promise<void> {
  const servers = await Servers.start(kind, options);
  try {
    await body(servers);
    servers.cluster.assertNoCrash();
  } catch (error) {
    servers.cluster.showLogs();
    throw error;
  } finally {
    await servers.close();
  }
}

/** Runs `body` with one new server of each kind, and a temporary folder. `program` starts etcd. */
export function withBoth(
  body: (endpoints: readonly [synod: string, etcd: string], folder: string) => Promise<void>,
  program = "etcd",
): Promise<void> {
  return withServers("etcd", { ...CHEAP_LOGINS, program: [program], waits: false }, (etcd) =>
    withServers("Synod", CHEAP_LOGINS, async (synod) => {
      await etcd.leader();
      await body([synod.endpoint(0), etcd.endpoint(0)], synod.cluster.folder);
    }),
  );
}

/** Registers a test that runs `body` on a cluster of each kind, both at the same time; in a short run only on Synod. Subtests of `t` share the cluster. */
export function testOnBoth(title: string, options: StoreOptions, body: (servers: Servers, t: TestContext) => Promise<void>): void {
  test(title, { concurrency: KINDS.length, timeout: TEST_MS }, async (both) => {
    const run = (kind: Kind): Promise<void> =>
      both.test(`on ${kind}`, { skip: (kind === "etcd" && ONLY_IN_FULL) || lacks(kind) }, (t) =>
        withServers(kind, options, (servers) => body(servers, t)),
      );
    await Promise.all(KINDS.map(run));
  });
}
