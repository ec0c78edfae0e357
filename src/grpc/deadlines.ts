/**
 * The deadlines of one connection's calls, with one timer. `nearest` never lies after the earliest deadline, but may lie before it: calls
 * usually end long before their deadlines, so an occasional walk is cheaper than keeping it exact.
 */

import { assert } from "../base/assert.ts";
import { parseTimeout } from "./timeout.ts";

/** A longer timeout counts as no deadline. This is about 24 days, the limit of the runtime's timers. */
export const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The milliseconds that an HTTP request allows by its header Grpc-Timeout. A malformed one sets no deadline. */
export function httpTimeoutMs(header: unknown): number | undefined {
  const timeoutMs = typeof header === "string" ? parseTimeout(header) : undefined;
  return timeoutMs !== undefined && timeoutMs <= TIMEOUT_MS_MAX ? timeoutMs : undefined;
}

/** Times are milliseconds of the owner's monotonic clock. */
export class Deadlines {
  private readonly atByStream = new Map<number, number>();
  private nearest = Number.POSITIVE_INFINITY;
  private readonly arm: (at: number) => void;

  /** `arm` must schedule a call of `expire` at the given time, replacing one scheduled for later. */
  constructor(arm: (at: number) => void) {
    this.arm = arm;
  }

  set(stream: number, at: number): void {
    assert(Number.isFinite(at), "a deadline is a time");
    this.atByStream.set(stream, at);
    if (at < this.nearest) {
      this.nearest = at;
      this.arm(at);
    }
  }

  get(stream: number): number | undefined {
    return this.atByStream.get(stream);
  }

  delete(stream: number): void {
    if (this.atByStream.size > 0) {
      this.atByStream.delete(stream);
    }
  }

  clear(): void {
    this.atByStream.clear();
  }

  /** The streams whose deadline has come; they are forgotten here. Arms for the next. */
  expire(now: number): readonly number[] {
    const due: number[] = [];
    let next = Number.POSITIVE_INFINITY;
    for (const [stream, at] of this.atByStream) {
      if (at <= now) {
        due.push(stream);
        this.atByStream.delete(stream);
      } else if (at < next) {
        next = at;
      }
    }
    this.nearest = next;
    if (next !== Number.POSITIVE_INFINITY) {
      this.arm(next);
    }
    return due;
  }
}
