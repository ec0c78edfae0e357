/** Queues in which the party with the lowest rank goes first, and equal ones take turns. The caller bounds the tasks that wait. */
import type { Clock } from "../../../core/ports/clock.ts";

/** Whose task it is. `rank` is asked when the next task is chosen, so it may change while tasks wait. At least 0. */
export type Party = { readonly key: string; readonly rank: () => number };

/** Tasks that end at once, as those of callers who have left do, must not keep the server from its other work. */
const TASKS_IN_ONE_GO = 256;

class FairQueue {
  private readonly waiting = new Map<string, { readonly party: Party; readonly tasks: Array<() => Promise<void>> }>();
  private readonly clock: Clock;
  private started = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get isEmpty(): boolean {
    return this.waiting.size === 0;
  }

  /** Settles as `task` does, once `runNext` has chosen it. */
  add<T>(party: Party, task: () => Promise<T>): Promise<T> {
    const queue = this.waiting.getOrInsertComputed(party.key, () => ({ party, tasks: [] }));
    return new Promise((resolve, reject) => queue.tasks.push(() => task().then(resolve, reject)));
  }

  /** Never rejects. */
  async runNext(): Promise<void> {
    const key = this.nextKey();
    const queue = this.waiting.get(key);
    const run = queue?.tasks.shift();
    this.waiting.delete(key);
    if (queue !== undefined && queue.tasks.length > 0) {
      this.waiting.set(key, queue);
    }
    await run?.();
    if (++this.started % TASKS_IN_ONE_GO === 0) {
      await new Promise<void>((resolve) => this.clock.endOfTurn(resolve));
    }
  }

  private nextKey(): string {
    let best = { key: "", rank: Number.POSITIVE_INFINITY };
    for (const [key, { party }] of this.waiting) {
      const rank = party.rank();
      if (rank === 0) {
        return key;
      }
      best = rank < best.rank ? { key, rank } : best;
    }
    return best.key;
  }
}

/** Runs the tasks of each key one at a time. */
export class Lanes {
  protected readonly lanes = new Map<string, FairQueue>();
  private readonly clock: Clock;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  inTurn<T>(key: string, party: Party, task: () => Promise<T>): Promise<T> {
    const queue = this.lanes.get(key) ?? new FairQueue(this.clock);
    const result = queue.add(party, task);
    if (!this.lanes.has(key)) {
      this.lanes.set(key, queue);
      void this.work(key, queue);
    }
    return result;
  }

  protected async work(key: string, queue: FairQueue): Promise<void> {
    while (!queue.isEmpty) {
      await queue.runNext();
    }
    this.lanes.delete(key);
  }
}

/** Runs one task at a time for all keys together. The keys take turns, so one with many tasks delays mostly itself. */
export class RoundRobin extends Lanes {
  protected override async work(): Promise<void> {
    if (this.lanes.size > 1) {
      return; // the loop below is running, and its iterator visits entries that are added meanwhile
    }
    for (const [key, queue] of this.lanes) {
      await queue.runNext();
      this.lanes.delete(key);
      if (!queue.isEmpty) {
        this.lanes.set(key, queue);
      }
    }
  }
}
