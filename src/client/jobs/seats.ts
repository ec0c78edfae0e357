/** The handlers that one worker runs, up to its `concurrency`. They count until they end, also if their claims were lost. */
import { assert } from "../../base/assert.ts";

export class Seats {
  /** Called when a handler has ended. */
  onFreed = (): void => {};
  private readonly concurrency: number;
  private readonly runs = new Set<Promise<void>>();
  private hasLoner = false;

  constructor(concurrency: number) {
    this.concurrency = concurrency;
  }

  get free(): number {
    return this.hasLoner ? 0 : this.concurrency - this.runs.size;
  }

  get isIdle(): boolean {
    return this.runs.size === 0;
  }

  /** `work` must not reject. */
  fill(work: Promise<void>, runsAlone: boolean): void {
    assert(this.free > 0, "a worker keeps to its concurrency");
    assert(this.isIdle || !runsAlone, "nothing runs beside a job that runs alone");
    const run = work.then(() => {
      this.runs.delete(run);
      this.hasLoner = false;
      this.onFreed();
    });
    this.runs.add(run);
    this.hasLoner = runsAlone;
  }

  /** Resolves when the handlers that run now have ended. */
  async drained(): Promise<void> {
    await Promise.all(this.runs);
  }
}
