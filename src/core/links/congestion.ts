/**
 * Decides whether a link is full, and measures its speed then (PROTOCOL §1.11). A link is full while data waits for its window. Only an
 * overload that lasts has a speed, so a burst or a dip never leads to a refusal, a warning or a handover.
 */
import { MICROS_A_SECOND } from "../../base/time.ts";
import type { Micros } from "../../paxos/terms/ids.ts";

/** An overload lasts once the link has been full for this long. Most clients wait 5 s, so few writes have expired by then. */
export const LASTING: Micros = 3 * MICROS_A_SECOND;
/** A break counts this many times against the time that the link was full. Less than half a second ends the longest overload. */
const BREAK_WEIGHT = 8;

export class Congestion {
  /** How long the link has been full, less its breaks; at most twice LASTING. */
  private fullFor: Micros = 0;
  private isWaiting = false;
  /** When `fullFor` was last brought up to date. */
  private at: Micros = 0;
  /** Bytes a microsecond while the link was full, smoothed over half of LASTING. */
  private speed = 0;

  /** Whether data waits, or did a moment ago. */
  isFull(now: Micros): boolean {
    return this.isWaiting || this.fullForAt(now) > 0;
  }

  /** Infinite unless the overload lasts. */
  bytesASecond(now: Micros): number {
    return this.fullForAt(now) >= LASTING ? Math.max(1, Math.ceil(this.speed * MICROS_A_SECOND)) : Number.POSITIVE_INFINITY;
  }

  /** The queue has changed, or a receipt has confirmed `bytes`. `isWaiting`: whether data waits for the window from now on. */
  note(now: Micros, isWaiting: boolean, bytes = 0): void {
    if (!this.isWaiting) {
      this.fullFor = this.fullForAt(now);
    } else if (bytes > 0) {
      const passed = now - this.at;
      const weight = Math.min(this.fullFor, LASTING / 2);
      this.speed = (this.speed * weight + bytes) / Math.max(1, weight + passed);
      // A long wait for one receipt is a stall of the peer or of the network, which says nothing about the load.
      this.fullFor = Math.min(this.fullFor + Math.min(passed, MICROS_A_SECOND / 2), 2 * LASTING);
    } else if (isWaiting) {
      return;
    }
    this.isWaiting = isWaiting;
    this.at = now;
  }

  private fullForAt(now: Micros): Micros {
    return this.isWaiting ? this.fullFor : Math.max(0, this.fullFor - BREAK_WEIGHT * (now - this.at));
  }
}
