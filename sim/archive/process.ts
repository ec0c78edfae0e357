/** One run of the real archiver on simulated ports. After a kill, nothing that it waits for happens. */
import { gzipSync } from "node:zlib";
import { Archiver, type RunOptions } from "../../src/archive/record/archiver.js";
import type { SimBucket } from "./bucket.js";
import type { SimCluster } from "./cluster.js";
import type { History } from "./history.js";
import type { World } from "./world.js";

export type Flags = Pick<RunOptions, "everyMs" | "baseEveryMs" | "keepMs" | "sizes" | "recipients" | "newCluster" | "endTimelines"> & {
  readonly hasLogin: boolean;
};

export type Surroundings = {
  readonly world: World;
  readonly cluster: SimCluster;
  readonly bucket: SimBucket;
  /** An object was written by a process that had last read `history`. */
  readonly onPut: (name: string, history: History) => void;
  readonly log: (text: string) => void;
};

export class SimProcess {
  /** Undefined while it runs. */
  exit: { readonly error?: unknown } | undefined;
  /** It reaches the bucket, but not the cluster. */
  isCutOff = false;
  private isKilled = false;
  private readonly stopping = new AbortController();

  constructor({ world, cluster, bucket, onPut, log }: Surroundings, flags: Flags) {
    const after = (ms: number, run: () => void) => world.after(ms, () => this.isKilled || run());
    const pause = (ms: number): Promise<void> => new Promise((resolve) => after(ms, resolve));
    const startMs = world.nowMs;
    let { history } = cluster;
    const archiver = new Archiver({
      ...flags,
      cluster: cluster.portFor({ hasLogin: flags.hasLogin, isCutOff: () => this.isCutOff, pause, onRead: (read) => (history = read) }),
      bucket: bucket.portFor(pause, (name) => onPut(name, history)),
      clock: { nowMicros: () => 1000 * (world.nowMs - startMs), wallMillis: () => world.clockMs, after, endOfTurn: (run) => after(0, run) },
      random: { bytes: (count) => Uint8Array.from({ length: count }, () => world.int(0, 256)) },
      compress: async (content) => gzipSync(content, { level: 1 }),
      ...{ stop: this.stopping.signal, note: log, warn: log, onProgress: () => {} },
    });
    archiver.run().then(
      () => (this.exit = {}),
      (error: unknown) => (this.exit = { error }),
    );
  }

  stop(): void {
    this.stopping.abort();
  }

  kill(): void {
    this.isKilled = true;
  }
}
