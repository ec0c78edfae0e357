/** The three servers under a scenario, and the resources that they use. A scenario must never get a store that is tuned for it. */
import { ROOT_PASSWORD, type Servers } from "../../support/stores.ts";
import { cpuMicros, diskBytes, residentBytes } from "../../support/usage.ts";
import { pause, until } from "../../support/wait.ts";

const SAMPLE_EVERY_MS = 250;
const ASK_PAUSE_MS = 250;
const SETTLE_MS_MAX = 120_000;

/** The indices of the servers. */
export const SERVERS = [0, 1, 2] as const;

type Pair = { readonly create_revision: string; readonly lease?: string };

/** Like `until`, but it asks less often, so that the questions add little to the measured CPU time. */
export function eventually<T>(what: string, ask: () => Promise<T | null>): Promise<T> {
  let asked = 0;
  return until(what, () => pause(asked++ === 0 ? 0 : ASK_PAUSE_MS).then(ask), SETTLE_MS_MAX);
}

/** The store of a scenario. */
export class Store {
  readonly servers: Servers;
  private readonly cpuMicrosByPid = new Map<number, number>();
  private readonly startedAt = performance.now();
  private residentBytesMax = 0;

  constructor(servers: Servers) {
    this.servers = servers;
    setInterval(() => this.sample(), SAMPLE_EVERY_MS).unref();
  }

  /** Starts the servers that do not run, and waits until all three answer. */
  async start(): Promise<void> {
    this.servers.cluster.assertNoCrash();
    for (const index of SERVERS.filter((index) => !this.servers.cluster.server(index).running)) {
      this.servers.restart(index);
    }
    await Promise.all(SERVERS.map((index) => until(`store server ${index} to answer`, () => this.pair("health", index))));
  }

  /** Signals the servers at the same moment, and waits until they have ended. */
  async stop(signal: "SIGTERM" | "SIGKILL", ...indices: readonly number[]): Promise<void> {
    this.sample();
    await Promise.all(indices.map((index) => (signal === "SIGKILL" ? this.servers.kill(index) : this.servers.stop(index))));
  }

  /** A linearizable read of one key at server `index`. */
  async pair(key: string, index = 0): Promise<Pair | undefined> {
    try {
      return (await this.servers.ask<{ kvs?: Pair[] }>(index, "kv/range", { key: btoa(key) })).kvs?.[0];
    } catch (error) {
      if (`${error}`.includes("invalid auth token")) {
        await this.servers.logIn("root", ROOT_PASSWORD); // for the next attempt: a restarted etcd has forgotten its tokens
      }
      throw error;
    }
  }

  /** Lines about the CPU time, memory and disk that the servers have used. */
  usage(): readonly string[] {
    this.sample();
    const cpuSeconds = [...this.cpuMicrosByPid.values()].reduce((sum, micros) => sum + micros, 0) / 1e6;
    const disks = this.servers.cluster.servers.map(({ dataDir }) => diskBytes(dataDir));
    return [
      `duration         ${((performance.now() - this.startedAt) / 1000).toFixed(0)} s`,
      `CPU time         ${cpuSeconds.toFixed(1)} s, all store servers together, with ${this.cpuMicrosByPid.size} starts`,
      `resident memory  ${Math.round(this.residentBytesMax / 2 ** 20)} MiB, the peak of the largest server`,
      `disk             ${Math.round(Math.max(...disks) / 2 ** 20)} MiB, the largest data directory at the end`,
    ];
  }

  private sample(): void {
    for (const pid of this.servers.pids) {
      this.cpuMicrosByPid.set(pid, cpuMicros(pid));
      this.residentBytesMax = Math.max(this.residentBytesMax, residentBytes(pid));
    }
  }
}
