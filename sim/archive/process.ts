/** One run of the real archiver on simulated ports. After a kill, nothing that it waits for happens. */
import { gzipSync } from "node:zlib";
import { Archiver, type RunOptions } from "../../src/archive/record/archiver.ts";
import type { SimBucket } from "./bucket.ts";
import type { Claims } from "./claims.ts";
import type { SimCluster } from "./cluster.ts";
import type { History } from "./history.ts";
import type { World } from "./world.ts";

export type Flags = Pick<RunOptions, "everyMs" | "baseEveryMs" | "keepMs" | "sizes" | "recipients" | "newCluster" | "endTimelines"> & {
  readonly hasLogin: boolean;
};

export type Surroundings = {
  readonly world: World;
  readonly cluster: SimCluster;
  readonly bucket: SimBucket;
  readonly claims: Claims;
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
  private readonly checkMetrics: () => void;
  private onSuccess = (): void => {};

  constructor({ world, cluster, bucket, claims, onPut, log }: Surroundings, flags: Flags) {
    // The archiver must not catch what a check throws.
    const judge = (check: () => void): void => {
      try {
        check();
      } catch (error) {
        world.after(0, () => {
          throw error;
        });
      }
    };
    const after = (ms: number, run: () => void) =>
      world.after(ms, () => {
        if (!this.isKilled) {
          this.checkMetrics();
          run();
        }
      });
    const pause = (ms: number): Promise<void> => new Promise((resolve) => after(ms, resolve));
    const drawWriter = (count: number): Uint8Array => {
      const bytes = Buffer.from(Array.from({ length: count }, () => world.int(0, 256)));
      claims.onWriter(bytes.toString("hex"));
      return bytes;
    };
    const note = (text: string): void => {
      log(text);
      judge(() => claims.onLine(text));
    };
    const startMs = world.nowMs;
    let { history } = cluster;
    const archiver: Archiver = new Archiver({
      ...flags,
      cluster: cluster.portFor({ hasLogin: flags.hasLogin, isCutOff: () => this.isCutOff, pause, onRead: (read) => (history = read) }),
      bucket: bucket.portFor({
        pause,
        onPut(name, bytes) {
          onPut(name, history);
          judge(() => claims.onPut(name, bytes, history, archiver.status));
        },
        onStored: ({ length }) => (claims.writtenBytes += length),
        onDelete: (name) => judge(() => claims.onDelete(name)),
      }),
      clock: { nowMicros: () => 1000 * (world.nowMs - startMs), wallMillis: () => world.clockMs, after, endOfTurn: (run) => after(0, run) },
      random: { bytes: drawWriter },
      compress: async (content) => gzipSync(content, { level: 1 }),
      ...{ stop: this.stopping.signal, note, warn: note, onProgress: () => {} },
    });
    this.checkMetrics = () => judge(() => claims.checkMetrics(archiver.status));
    archiver.run().then(
      () => {
        this.exit = {};
        judge(this.onSuccess);
      },
      (error: unknown) => (this.exit = { error }),
    );
  }

  /** `onSuccess` is a check for the moment at which it exits with 0. */
  stop(onSuccess: () => void): void {
    this.onSuccess = onSuccess;
    this.stopping.abort();
  }

  kill(): void {
    this.checkMetrics();
    this.isKilled = true;
  }
}
