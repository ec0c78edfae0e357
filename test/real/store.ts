/**
 * Three servers of Synod or of etcd behind one interface, and the resources that they use. Both run with their default settings: a
 * scenario must never get a store that is tuned for it.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpuMicros, residentBytes } from "../../bench/processes.js";
import { EtcdProcess } from "../etcd/etcd-process.js";
import type { Cluster } from "../support/cluster.js";
import { askHttp } from "../support/http-ask.js";
import { pause, until } from "../support/wait.js";

const SAMPLE_EVERY_MS = 250;
const ASK_PAUSE_MS = 250;
const SETTLE_MS_MAX = 120_000;

/** The indices of the servers. */
export const SERVERS = [0, 1, 2] as const;

/** The systems that a scenario can run on. */
export type StoreName = "synod" | "etcd";

type Server = Pick<EtcdProcess, "pid" | "start" | "signal">;
type Status = { readonly header: { readonly member_id: string }; readonly leader?: string };
type Pair = { readonly create_revision: string; readonly lease?: string };

/** Like `until`, but it asks less often, so that the questions add little to the measured CPU time. */
export function eventually<T>(what: string, ask: () => Promise<T | null>): Promise<T> {
  let asked = 0;
  return until(what, () => pause(asked++ === 0 ? 0 : ASK_PAUSE_MS).then(ask), SETTLE_MS_MAX);
}

/** The store of a scenario. etcd runs at the addresses and in the directories that `cluster` has drawn for Synod. */
export class Store {
  /** The client addresses, `host:port`. */
  readonly endpoints: readonly string[];
  private readonly servers: readonly Server[];
  readonly name: StoreName;
  private readonly cluster: Cluster;
  private readonly cpuMicrosByPid = new Map<number, number>();
  private residentBytesMax = 0;

  constructor(name: StoreName, cluster: Cluster) {
    this.name = name;
    this.cluster = cluster;
    this.endpoints = cluster.endpoints;
    const peerAddresses = cluster.servers.map((server) => server.paxosAddress);
    this.servers = cluster.servers.map((server) => (name === "synod" ? server : new EtcdProcess({ ...server, peerAddresses })));
    setInterval(() => this.sample(), SAMPLE_EVERY_MS).unref();
  }

  /** Starts the servers that do not run, and waits until all three answer and vote. */
  async start(): Promise<void> {
    this.cluster.assertNoCrash();
    for (const server of this.servers.filter(({ pid }) => pid === undefined)) {
      server.start();
    }
    await Promise.all(SERVERS.map((index) => until(`store server ${index} to answer`, () => this.pair("health", index))));
    if (this.name === "synod") {
      // A server that was away may have lost its vote (PROTOCOL §4.1). Until it has it back, one server alone can be a quorum.
      await eventually("three voters", async () => {
        const { voters, configuration } = await this.cluster.statusOf(await this.coordinator());
        return (voters.length === SERVERS.length && configuration?.settled) || null;
      });
    }
  }

  /** Signals the servers at the same moment, and waits until they have ended. */
  async stop(signal: NodeJS.Signals, ...indices: readonly number[]): Promise<void> {
    this.sample();
    const servers = this.servers.filter((_, index) => indices.includes(index));
    for (const server of servers) {
      server.signal(signal);
    }
    await until(`store servers ${indices.join(", ")} to end`, () => servers.every(({ pid }) => pid === undefined) || null);
  }

  /** The index of the coordinator. All servers must run. */
  coordinator(): Promise<number> {
    return until("a coordinator", async () => {
      const statuses = await Promise.all(SERVERS.map((index) => this.call<Status>(index, "maintenance/status", {})));
      return SERVERS.find((index) => statuses[index]?.leader === statuses[index]?.header.member_id) ?? null;
    });
  }

  /** A linearizable read of one key at server `index`. */
  async pair(key: string, index = 0): Promise<Pair | undefined> {
    return (await this.call<{ kvs?: Pair[] }>(index, "kv/range", { key: btoa(key) })).kvs?.[0];
  }

  /** Lines about the CPU time, memory and disk that the servers have used. */
  usage(): readonly string[] {
    this.sample();
    const cpuSeconds = [...this.cpuMicrosByPid.values()].reduce((sum, micros) => sum + micros, 0) / 1e6;
    const diskKib = this.cluster.servers.map(({ dataDir }) => Number.parseInt(execFileSync("du", ["-sk", dataDir]).toString(), 10));
    return [
      `CPU time         ${cpuSeconds.toFixed(1)} s, all store servers together, with ${this.cpuMicrosByPid.size} starts`,
      `resident memory  ${Math.round(this.residentBytesMax / 2 ** 20)} MiB, the peak of the largest server`,
      `disk             ${Math.round(Math.max(...diskKib) / 1024)} MiB, the largest data directory at the end`,
    ];
  }

  private async call<T>(index: number, path: string, request: object): Promise<T> {
    const { status, text } = await askHttp(this.cluster.server(index).clientAddress, `/v3/${path}`, JSON.stringify(request));
    assert.equal(status, 200, text);
    return JSON.parse(text) as T;
  }

  private sample(): void {
    for (const pid of this.servers.flatMap((server) => server.pid ?? [])) {
      this.cpuMicrosByPid.set(pid, cpuMicros(pid));
      this.residentBytesMax = Math.max(this.residentBytesMax, residentBytes(pid));
    }
  }
}
