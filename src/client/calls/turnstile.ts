/**
 * Lets a limited number of requests run at once, first come first served. A burst of any size then neither floods the server nor times out
 * in the queue: the timeout counts from the last success, as long as the queue moves.
 */

import { runtime } from "../runtime.ts";
import { type Bounds, NEVER, timedOut, waitFor } from "../waiting.ts";

type Waiter = { wake: (() => void) | undefined; next: Waiter | undefined };

export class Turnstile {
  private readonly places: number;
  private taken = 0;
  private first: Waiter | undefined;
  private last: Waiter | undefined;
  private succeededAt = 0;

  constructor(places: number) {
    this.places = places;
  }

  /** Whether nothing runs or waits. */
  get isIdle(): boolean {
    return this.taken === 0;
  }

  /** Runs `work` in its turn and gives it its deadline: that of `bounds` if there is one, else one by `timeoutMs`. */
  async run<T>(work: (bounds: Bounds) => Promise<T>, bounds: Bounds, timeoutMs: number): Promise<T> {
    const calledAt = runtime.steadyMs();
    const isQueued = this.taken === this.places;
    if (isQueued) {
      await this.queueUp(bounds);
    } else {
      this.taken++;
    }
    try {
      const endsAt = bounds.endsAt === NEVER ? Math.max(calledAt, this.succeededAt) + timeoutMs : bounds.endsAt;
      if (isQueued && runtime.steadyMs() >= endsAt) {
        throw timedOut(EARLIER);
      }
      const result = await work({ endsAt, signal: bounds.signal });
      this.succeededAt = runtime.steadyMs();
      return result;
    } finally {
      this.passOn();
    }
  }

  private async queueUp(bounds: Bounds): Promise<void> {
    const waiter: Waiter = { wake: undefined, next: undefined };
    if (this.first === undefined || this.last === undefined) {
      this.first = waiter;
    } else {
      this.last.next = waiter;
    }
    this.last = waiter;
    await waitFor(bounds, (wake) => {
      waiter.wake = wake;
    });
    if (waiter.wake !== undefined) {
      waiter.wake = undefined;
      bounds.signal?.throwIfAborted();
      throw timedOut(EARLIER);
    }
  }

  /** Hands a place to the first waiter that is still there. */
  private passOn(): void {
    for (let waiter = this.first; waiter !== undefined; waiter = this.first) {
      const { wake } = waiter;
      this.first = waiter.next;
      waiter.wake = undefined;
      if (wake !== undefined) {
        return wake();
      }
    }
    this.taken--;
  }
}

const EARLIER = "earlier requests of this client";
