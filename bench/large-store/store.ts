/** One server under a row of the benchmark, and what it uses. It must never let the server exhaust the machine's memory. */
import { readFileSync } from "node:fs";
import type { Servers } from "../../test/support/stores.ts";
import { residentBytes } from "../../test/support/usage.ts";
import { pause } from "../../test/support/wait.ts";
import { type System, start } from "../common/systems.ts";

/** For both stores. etcd counts its history and its free pages too. */
const QUOTA_BYTES = 16 * 2 ** 30;
const SAMPLE_MS = 20;
/** A server is at rest when it has written less than REST_BYTES in REST_MS. */
const REST_MS = 1500;
const REST_BYTES = 100_000;

function numberIn(pid: number, file: string, name: string): number {
  return Number(new RegExp(`${name}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/${file}`, "utf8"))?.[1] ?? 0);
}

export class Store {
  readonly servers: Servers;
  /** Whether the server was ended because it took too much memory. */
  isEnded = false;
  private readonly timer: NodeJS.Timeout;
  private peakBytes = 0;

  private constructor(servers: Servers, memoryBytesMax: number) {
    this.servers = servers;
    this.timer = setInterval(() => this.sample(memoryBytesMax), SAMPLE_MS);
  }

  /** Both stores start by the same flags. The caller must close it. */
  static async start(system: System, memoryBytesMax: number): Promise<Store> {
    const options = { ...system.options, byEtcdFlags: true, etcdFlags: [`--quota-backend-bytes=${QUOTA_BYTES}`] };
    return new Store(await start({ ...system, options }, 1), memoryBytesMax);
  }

  get address(): string {
    return this.servers.endpoint(0);
  }

  get port(): number {
    return Number(this.address.split(":")[1]);
  }

  private get pid(): number {
    const { pid } = this.servers.cluster.server(0);
    if (pid === undefined) {
      throw new Error("the server has ended");
    }
    return pid;
  }

  get residentBytes(): number {
    return residentBytes(this.pid);
  }

  /** All that it has handed to `write`, its small answers included. */
  private get writtenBytes(): number {
    return numberIn(this.pid, "io", "wchar");
  }

  /** The most resident memory since the last call. */
  takePeakBytes(): number {
    const { peakBytes } = this;
    this.peakBytes = 0;
    return peakBytes;
  }

  /** Waits until it has written what it had put off, such as a snapshot. */
  async rest(): Promise<void> {
    for (let before = -REST_BYTES; this.writtenBytes - before >= REST_BYTES; await pause(REST_MS)) {
      before = this.writtenBytes;
    }
  }

  async close(): Promise<void> {
    clearInterval(this.timer);
    await this.servers.close();
  }

  private sample(memoryBytesMax: number): void {
    const server = this.servers.cluster.server(0);
    if (server.pid === undefined) {
      return;
    }
    this.peakBytes = Math.max(this.peakBytes, this.residentBytes);
    // The pages of etcd's mapped file do not count here: the kernel can take them back.
    if (numberIn(server.pid, "status", "RssAnon") * 1024 > memoryBytesMax) {
      this.isEnded = true;
      server.signal("SIGKILL");
    }
  }
}
