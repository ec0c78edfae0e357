/** The two clocks and the timers of the Node process. Nothing else in the product may ask for the time. */
import { performance } from "node:perf_hooks";
import { MICROS_A_MILLI } from "../../base/time.ts";
import type { Clock, TimerHandle } from "../../core/ports/clock.ts";
import { pollAfter } from "../../grpc/polls.ts";

/** performance.now() reads CLOCK_MONOTONIC anew at each call (never the loop's cached time), in fractions of a millisecond. */
export class NodeClock implements Clock {
  nowMicros(): number {
    return Math.floor(performance.now() * MICROS_A_MILLI);
  }

  wallMillis(): number {
    return Date.now();
  }

  after(millis: number, callback: () => void, kind?: "background" | "poll"): TimerHandle {
    if (kind === "poll") {
      return { cancel: pollAfter(millis, callback) };
    }
    const timer = setTimeout(callback, millis);
    if (kind === "background") {
      timer.unref();
    }
    return { cancel: () => clearTimeout(timer) };
  }

  endOfTurn(callback: () => void): void {
    setImmediate(callback);
  }
}
