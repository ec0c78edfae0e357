/**
 * Rate-limits TLS handshakes per address. Each costs the one thread of a server about a millisecond before the caller has proved anything,
 * so an address that asks for many has to wait, and for too many is turned away. Other addresses must not wait for it.
 */

import { MILLIS_A_SECOND } from "../../base/time.ts";
import type { HandshakeLimits } from "../terms/limits.ts";

/** A caller that would wait longer has given up by then: this is the connect timeout of gRPC's clients. */
const WAIT_MS_MAX = 20_000;

export class HandshakePace {
  private readonly intervalMs: number;
  private readonly burstMs: number;
  /** For each origin, the time at which its budget is full again. Monotonic milliseconds. */
  private readonly spent = new Map<string, number>();

  constructor({ handshakesAtOnce, handshakesPerSecond }: HandshakeLimits) {
    this.intervalMs = MILLIS_A_SECOND / handshakesPerSecond;
    this.burstMs = handshakesAtOnce * this.intervalMs;
  }

  /** Takes the next turn of `origin`: milliseconds until it comes, or null if there is none to be had. */
  take(origin: string, now: number): number | null {
    const spent = Math.max(now, this.spent.get(origin) ?? now) + this.intervalMs;
    const waitMs = Math.max(0, spent - this.burstMs - now);
    if (waitMs > WAIT_MS_MAX) {
      return null;
    }
    this.spent.delete(origin); // the map stays in the order of use
    this.spent.set(origin, spent);
    this.forget(now);
    return waitMs;
  }

  /** Forgets those used longest ago that have their whole budget back. */
  private forget(now: number): void {
    for (const [origin, spent] of this.spent) {
      if (spent > now) {
        return;
      }
      this.spent.delete(origin);
    }
  }
}
