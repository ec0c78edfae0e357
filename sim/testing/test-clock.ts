/** The simulator's virtual time as a Clock for unit tests. It stands still until the test moves it, and never reads the real time. */
import type { Clock, TimerHandle } from "../../src/core/ports/clock.ts";
import { Engine, MICROS_A_MILLI } from "../engine/engine.ts";
import { drain } from "./drain.ts";

/** Starts at one second, because some code takes time 0 for "never". */
export class TestClock implements Clock {
  private readonly engine = new Engine(drain);
  private fired = 0;

  constructor() {
    this.advance(1000);
  }

  nowMicros(): number {
    return this.engine.now;
  }

  wallMillis(): number {
    return Math.floor(this.engine.now / MICROS_A_MILLI);
  }

  after(millis: number, callback: () => void): TimerHandle {
    return this.engine.after(millis * MICROS_A_MILLI, () => {
      this.fired++;
      this.engine.stir();
      callback();
    });
  }

  endOfTurn(callback: () => void): void {
    this.after(0, callback);
  }

  /** Lets time pass for synchronous code: timers run on the caller's stack. */
  advance(millis: number): void {
    const end = this.engine.now + Math.ceil(millis * MICROS_A_MILLI);
    this.engine.schedule(end, () => {});
    while (this.engine.step(end)) {}
  }

  /** Lets time pass for asynchronous code: promises settle before each timer and after the last. */
  async run(millis: number): Promise<void> {
    this.engine.stir();
    await this.engine.run(this.engine.now + millis * MICROS_A_MILLI);
  }

  /** Runs the next timer and returns the milliseconds until it was due; undefined if none is set. */
  next(): number | undefined {
    const { fired, engine } = this;
    const before = engine.now;
    while (this.fired === fired && engine.step(Number.POSITIVE_INFINITY)) {}
    return this.fired === fired ? undefined : (engine.now - before) / MICROS_A_MILLI;
  }
}
