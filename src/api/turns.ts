/** Long work in turns: a little of it in each turn of the event loop, so that no other request waits for long. */

/** For all work together in one turn of the event loop. */
const MS_A_TURN = 2;

/** A slice of work, in a fraction of a millisecond; true when there is none left, or none for now. */
export type Slice = () => boolean;

export class Turns {
  private readonly waiting: Slice[] = [];
  private endsAt = 0;
  private armed = false;

  /** Begins now if this turn has time left: short work ends before this returns. */
  start(slice: Slice): void {
    if (!this.armed) {
      this.arm();
    }
    if (this.waiting.length > 0 || performance.now() >= this.endsAt || !slice()) {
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
      if (!slice()) {
        this.waiting.push(slice);
      }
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
