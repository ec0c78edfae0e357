/**
 * Virtual time: runs all events of a simulation one at a time, in a fixed order, so that the same seed gives the same run. It must never
 * read a real clock.
 */
import { assert } from "../../src/base/assert.ts";
import { EventHeap } from "./event-heap.ts";

/** Something that is due later. Cancelling twice, or after it ran, changes nothing. */
export interface Scheduled {
  cancel(): void;
}

/** The engine counts in microseconds, scenarios and settings in milliseconds. */
export const MICROS_A_MILLI = 1000;

/** Turns that one event may ask for before it counts as a loop without end. */
const TURNS_MAX = 100_000;

/** The event loop of a simulation. */
export class Engine {
  private readonly heap = new EventHeap();
  private readonly drain: () => Promise<void>;
  private micros = 0;
  private turnEnds: (() => void)[] = [];
  private stirred = false;
  /** Events that were run. */
  events = 0;
  /** Called while the time is still that of the last event. It must schedule nothing. */
  beforeEvent: (() => void) | undefined;

  /** `drain` resolves when every promise that could settle has settled, and what waited for it has run. */
  constructor(drain: () => Promise<void>) {
    this.drain = drain;
  }

  /** True time since the beginning, microseconds, an integer. Servers see it through their own clocks only. */
  get now(): number {
    return this.micros;
  }

  /** Runs `work` at true time `at`, or now if that is past. Events of the same time run in the order of scheduling. */
  schedule(at: number, work: () => void): Scheduled {
    return this.heap.push(Math.max(this.micros, Math.ceil(at)), work);
  }

  after(micros: number, work: () => void): Scheduled {
    return this.schedule(this.micros + micros, work);
  }

  /** Runs `work` when the current event is over and its promises have settled, at the same instant. */
  endOfTurn(work: () => void): void {
    this.turnEnds.push(work);
  }

  /** Makes the current event wait for promises to settle. A port calls it whenever it creates or settles one. */
  stir(): void {
    this.stirred = true;
  }

  /** Runs events until true time `end`, or until `isDone` holds after one of them. */
  async run(end: number, isDone: () => boolean = () => false): Promise<void> {
    for (;;) {
      if (this.stirred || this.turnEnds.length > 0) {
        for (let turns = 0; this.stirred || this.turnEnds.length > 0; turns++) {
          assert(turns < TURNS_MAX, "an event ends");
          if (this.stirred) {
            this.stirred = false;
            await this.drain();
          }
          this.endTurn();
        }
      }
      if (isDone() || !this.step(end)) {
        break;
      }
    }
    if (!isDone()) {
      this.micros = Math.max(this.micros, end);
    }
  }

  /** Runs the next event without waiting for its promises. Returns false if none is due by `end`. */
  step(end: number): boolean {
    const next = this.heap.peek();
    if (next === undefined || next.at > end) {
      return false;
    }
    this.beforeEvent?.();
    this.heap.pop();
    assert(next.at >= this.micros, "time does not go back");
    this.micros = next.at;
    this.events++;
    next.run();
    return true;
  }

  /** Runs until `work` settles, and returns its result. Returns null if `isDone` holds or time `end` comes first. */
  async finish<T>(work: Promise<T>, end: number, isDone: () => boolean): Promise<T | null> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    work.then(settle, settle);
    this.stir();
    await this.run(end, () => isSettled || isDone());
    return isSettled ? work : null;
  }

  private endTurn(): void {
    const { turnEnds } = this;
    if (turnEnds.length > 0) {
      this.turnEnds = [];
      this.stirred = true; // their promises belong to this turn too
      for (const work of turnEnds) {
        work();
      }
    }
  }
}
