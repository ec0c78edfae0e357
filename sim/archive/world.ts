/** Virtual time, the machine's clock, and chance. Everything that the archiver waits for is an event of this queue. */
import { setImmediate } from "node:timers/promises";
import { nextChance, nextInt, type Prng, seedPrng } from "../../src/base/prng.ts";
import { EventHeap } from "../engine/event-heap.ts";

const START_MS = Date.UTC(2026, 2, 1);

export class World {
  /** The true time, from 0. */
  nowMs = 0;
  /** Each jump of the clock. */
  readonly steps: { readonly atMs: number; readonly byMs: number }[] = [];
  private offsetMs = START_MS;
  private paused: Promise<unknown> | undefined;
  private readonly prng: Prng;
  private readonly events = new EventHeap();

  constructor(seed: number) {
    this.prng = seedPrng(seed);
  }

  /** What the archivers' machine takes for the time of day. */
  get clockMs(): number {
    return this.nowMs + this.offsetMs;
  }

  stepClock(byMs: number): void {
    this.offsetMs += byMs;
    this.steps.push({ atMs: this.nowMs, byMs });
  }

  /** The true times at which the clock has shown a time. */
  timesShown(clockMs: number): readonly number[] {
    const times: number[] = [];
    let [fromMs, offsetMs] = [0, START_MS];
    for (const { atMs, byMs } of [...this.steps, { atMs: this.nowMs, byMs: 0 }]) {
      times.push(...(fromMs + offsetMs <= clockMs && clockMs <= atMs + offsetMs ? [clockMs - offsetMs] : []));
      [fromMs, offsetMs] = [atMs, offsetMs + byMs];
    }
    return times;
  }

  /** From `from` up to, but not including, `end`. */
  int(from: number, end: number): number {
    return nextInt(this.prng, from, end);
  }

  chance(p: number): boolean {
    return nextChance(this.prng, p);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.int(0, items.length)] as T;
  }

  after(ms: number, run: () => void): { cancel(): void } {
    return this.events.push(this.nowMs + Math.ceil(ms), run);
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Time stands still during `work`, which may use a real disk. */
  outside<T>(work: () => Promise<T>): Promise<T> {
    const result = setImmediate().then(work);
    this.paused = result.catch(() => "its caller is told");
    return result;
  }

  /** Runs events until `story` has ended. After each, all promises settle that can. */
  async run<T>(story: Promise<T>): Promise<T> {
    let isDone = false;
    story.then(
      () => (isDone = true),
      () => (isDone = true),
    );
    for (await setImmediate(); !isDone; await setImmediate()) {
      if (this.paused !== undefined) {
        const { paused } = this;
        this.paused = undefined;
        await paused;
        continue;
      }
      const event = this.events.pop();
      if (event === undefined) {
        throw new Error("the story waits for something that never happens");
      }
      this.nowMs = event.at;
      event.run();
    }
    return await story;
  }
}
