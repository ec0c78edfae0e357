/** Long work in turns: a little of it in each turn of the event loop, so that no other request waits for long. */

/** For all work together in one turn of the event loop. */
const MS_A_TURN = 2;

/** The size of a slice, in the state machine's units of about a microsecond. */
export const SLICE_UNITS = 500;

/** A slice of work, in a fraction of a millisecond; true when there is none left, or none for now. */
export type Slice = () => boolean;

class Turns {
  private readonly waiting: Slice[] = [];
  private endsAt = 0;
  private armed = false;
  private isWorking = false;

  /** Whether the caller may do a slice of work now, ahead of nobody. */
  hasTime(): boolean {
    if (!this.armed) {
      this.arm();
    }
    return !this.isWorking && this.waiting.length === 0 && performance.now() < this.endsAt;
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
    this.endsAt = performance.now() + MS_A_TURN;
    setImmediate(() => this.turn());
  }

  private turn(): void {
    this.endsAt = performance.now() + MS_A_TURN;
    for (let slice = this.waiting.shift(); slice !== undefined; slice = this.waiting.shift()) {
      this.run(slice);
      if (performance.now() >= this.endsAt) {
        break;
      }
    }
    this.armed = false;
    if (this.waiting.length > 0) {
      this.arm();
    }
  }
}

/** One for the process, as the event loop is. */
export const turns = new Turns();
