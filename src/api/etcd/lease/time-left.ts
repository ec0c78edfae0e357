/**
 * The time to live that an answer may report.
 * Clients of etcd count from the answer, and the lease must never end earlier than they expect (PROTOCOL §5.3, rule L5).
 */

import { MICROS_A_MILLI, MILLIS_A_SECOND } from "../../../base/time.ts";
import { END_LATE_MS } from "../../../core/server/lease/lease-clock.ts";

/** Whether an answer delayed by `micros` could promise time that has already passed. */
export function isLate(micros: number): boolean {
  return micros > END_LATE_MS * MICROS_A_MILLI;
}

/** The whole seconds that a client can still rely on, of `seconds` that began `micros` ago; 0 or less if none. */
export function secondsToName(seconds: number, micros: number): number {
  return seconds - Math.max(0, Math.ceil((micros / MICROS_A_MILLI - END_LATE_MS) / MILLIS_A_SECOND));
}
