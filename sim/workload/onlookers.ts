/** The clients of a run that watch, and the demand that in the end each has heard of everything. */
import { type Prng, splitPrng } from "../../src/base/prng.js";
import { MICROS_A_MILLI } from "../engine/engine.js";
import { Violation } from "../observer.js";
import { Onlooker, type Scenery } from "./onlooker.js";

const ONLOOKERS = 3;
/** How long the last of them may take at the end. Virtual milliseconds. */
const CONCLUDE_MS = 30_000;

export class Onlookers {
  private readonly scenery: Scenery;
  private readonly all: readonly Onlooker[];

  constructor(scenery: Scenery, prng: Prng) {
    this.scenery = scenery;
    this.all = Array.from({ length: ONLOOKERS }, (_, id) => new Onlooker(id, scenery, splitPrng(prng)));
  }

  start(): void {
    for (const onlooker of this.all) {
      onlooker.start();
    }
  }

  /** Each goes to one of `servers`, which are well, and must hear of all that was written; then they are gone. */
  async conclude(servers: readonly number[]): Promise<void> {
    const { cluster, replay } = this.scenery;
    for (const [i, onlooker] of this.all.entries()) {
      onlooker.conclude(servers[i % servers.length] as number, replay.revision);
    }
    const isDone = (): boolean => this.all.every((onlooker) => onlooker.isDone);
    await cluster.run(cluster.engine.now + CONCLUDE_MS * MICROS_A_MILLI, isDone);
    for (const onlooker of this.all) {
      if (!onlooker.isDone) {
        cluster.watchers.fail(new Violation("48", `${onlooker.name} has not heard of everything ${CONCLUDE_MS} ms after the end`));
      }
      onlooker.stop();
    }
  }

  stop(): void {
    for (const onlooker of this.all) {
      onlooker.stop();
    }
  }
}
