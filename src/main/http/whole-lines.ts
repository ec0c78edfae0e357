/**
 * Long messages in JSON, which are gathered in memory because clients decode each chunk by itself. While memory is tight they are
 * gathered one at a time, whenever readers have made room. So a crowd waits for its turn, and is not cut off.
 */
import { perServer } from "../../api/rpc/per-server.ts";
import type { Clock, TimerHandle } from "../../core/ports/clock.ts";

/** Memory that readers release is not reported, so the first in line asks for it. */
const POLL_MS = 10;

/** A message that is being gathered. After `waitMsMax` it is split instead: slow clients must not stop the others. */
export type Gatherer = { readonly waitMsMax: number; readonly hasSpare: () => boolean; readonly goOn: () => void };

class WholeLines {
  private readonly clock: Clock;
  /** Oldest first, each with the poll at which it has waited enough. */
  private readonly gatherers = new Map<Gatherer, number>();
  /** The one that may be gathered to its end. */
  private chosen: Gatherer | undefined;
  private polls = 0;
  private timer: TimerHandle | undefined;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** What a message does while memory is tight. After "wait", its `goOn` is called. After any answer, it must `leave` at its end. */
  turnOf(gatherer: Gatherer): "gather" | "wait" | "split" {
    const lastPoll = this.gatherers.getOrInsert(gatherer, this.polls + gatherer.waitMsMax / POLL_MS);
    if (this.chosen === undefined && this.timer === undefined) {
      this.choose();
    }
    return this.chosen === gatherer ? "gather" : this.polls >= lastPoll ? "split" : "wait";
  }

  leave(gatherer: Gatherer): void {
    this.gatherers.delete(gatherer);
    if (this.chosen === gatherer) {
      this.chosen = undefined;
      this.choose();
    }
  }

  private choose(): void {
    const [first] = this.gatherers.keys();
    this.timer = undefined;
    if (first?.hasSpare() === false) {
      this.timer = this.clock.after(POLL_MS, () => this.poll(), "background");
      return;
    }
    this.chosen = first;
    if (first !== undefined) {
      queueMicrotask(first.goOn);
    }
  }

  private poll(): void {
    this.polls++;
    for (const [{ goOn }, lastPoll] of this.gatherers) {
      if (lastPoll <= this.polls) {
        queueMicrotask(goOn);
      }
    }
    this.choose();
  }
}

export const wholeLinesOf = perServer((clock) => new WholeLines(clock));
