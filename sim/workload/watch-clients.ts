/** The watch clients of a run, and the check that each has received everything in the end. */
import { type Prng, splitPrng } from "../../src/base/prng.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";
import { SimWatchClient, type WatchContext } from "./watch-client.ts";

/** The watchers on the stream of each client. */
const WATCHERS = [1, 2];
/** How long the last of them may take at the end. Virtual milliseconds. */
const CONCLUDE_MS = 30_000;

/** Starts and stops the watchers together. */
export class WatchClients {
  private readonly context: WatchContext;
  private readonly all: readonly SimWatchClient[];

  constructor(context: WatchContext, prng: Prng) {
    this.context = context;
    this.all = WATCHERS.map((watchers, id) => new SimWatchClient(id, watchers, context, splitPrng(prng)));
  }

  start(): void {
    for (const watchClient of this.all) {
      watchClient.start();
    }
  }

  /** Moves each client to one of the healthy `servers`, where it must receive every event. Then stops them. */
  async conclude(servers: readonly number[]): Promise<void> {
    const { cluster, replay } = this.context;
    for (const [i, watchClient] of this.all.entries()) {
      watchClient.conclude(servers[i % servers.length] as number, replay.revision);
    }
    const isDone = (): boolean => this.all.every((watchClient) => watchClient.isDone);
    await cluster.run(cluster.engine.now + CONCLUDE_MS * MICROS_A_MILLI, isDone);
    for (const watchClient of this.all) {
      if (!watchClient.isDone) {
        cluster.monitor.fail(new Violation("48", `${watchClient.name} has not heard of everything ${CONCLUDE_MS} ms after the end`));
      }
      watchClient.stop();
    }
  }

  stop(): void {
    for (const watchClient of this.all) {
      watchClient.stop();
    }
  }
}
