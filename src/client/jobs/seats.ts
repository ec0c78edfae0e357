/** The handlers that one worker runs, up to its `concurrency`. They count until they end, also if their claims were lost. */
import { assert } from "../../base/assert.ts";
import type { Core } from "../core.ts";

/** The worker of each client whose job runs alone. Two such jobs in one process would be blamed for each other's crash. */
const loners = new WeakMap<Core, Seats>();

export class Seats {
  /** Called when a handler has ended. */
  onFreed = (): void => {};
  private readonly core: Core;
  private readonly concurrency: number;
  private readonly runs = new Set<Promise<void>>();

  constructor(core: Core, concurrency: number) {
    this.core = core;
    this.concurrency = concurrency;
  }

  get free(): number {
    return loners.get(this.core) === this ? 0 : this.concurrency - this.runs.size;
  }

  get mayRunAlone(): boolean {
    return this.runs.size === 0 && !loners.has(this.core);
  }

  /** `start` must not reject. */
  fill(start: () => Promise<void>, runsAlone: boolean): void {
    assert(this.free > 0, "a worker keeps to its concurrency");
    if (runsAlone) {
      assert(this.mayRunAlone, "nothing runs beside a job that runs alone");
      loners.set(this.core, this);
    }
    const run = start().then(() => {
      this.runs.delete(run);
      if (runsAlone) {
        loners.delete(this.core);
      }
      this.onFreed();
    });
    this.runs.add(run);
  }

  /** Resolves when the handlers that run now have ended. */
  async drained(): Promise<void> {
    await Promise.all(this.runs);
  }
}
