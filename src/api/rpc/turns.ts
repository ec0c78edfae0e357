/** Long work in turns: a little of it in each turn of the event loop, so that no other request waits for long. */

import type { Clock } from "../../core/ports/clock.ts";
import { perServer } from "./per-server.ts";

/** For all work together in one turn of the event loop. */
const MICROS_A_TURN = 2000;

/** A slice of work, in a fraction of a millisecond; true when there is none left, or none for now. */
export type Slice = () => boolean;

class Turns {
  private readonly clock: Clock;
  private readonly waiting: Slice[] = [];
  private endsAt = 0;
  private armed = false;
  private isWorking = false;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Whether the caller may do a slice of work now, ahead of nobody. */
  hasTime(): boolean {
    if (!this.armed) {
      this.arm();
    }
    return !this.isWorking && this.waiting.length === 0 && this.clock.nowMicros() < this.endsAt;
  }

  /** Begins now if this turn has time left: short work ends before this returns. */
  start(slice: Slice): void {
    if (this.hasTime()) {
      this.run(slice);
    } else {
      this.waiting.push(slice);
    }
  }

  private run(slice: Slice): void {
    this.isWorking = true;
    const isDone = slice();
    this.isWorking = false;
    if (!isDone) {
      this.waiting.push(slice);
    }
  }

  private arm(): void {
    this.armed = true;
    this.endsAt = this.clock.nowMicros() + MICROS_A_TURN;
    this.clock.endOfTurn(() => this.turn());
  }

  private turn(): void {
    this.endsAt = this.clock.nowMicros() + MICROS_A_TURN;
    for (let slice = this.waiting.shift(); slice !== undefined; slice = this.waiting.shift()) {
      this.run(slice);
      if (this.clock.nowMicros() >= this.endsAt) {
        break;
      }
    }
    this.armed = false;
    if (this.waiting.length > 0) {
      this.arm();
    }
  }
}

export const turnsOf = perServer((clock) => new Turns(clock));
