/** Waiting, within bounds and outside the hot path: for a stop, for a disk, for an election that a person asked for. */

import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Clock } from "../../ports/clock.ts";

/** How often the condition is checked. */
const CHECK_INTERVAL_MS = 5;

/** Resolves once `reached` holds, after `withinMs` at the latest. */
export async function until(clock: Clock, reached: () => boolean, withinMs: number): Promise<void> {
  const end = clock.nowMicros() + withinMs * MICROS_A_MILLI;
  while (!reached() && clock.nowMicros() < end) {
    await new Promise<void>((resolve) => {
      clock.after(CHECK_INTERVAL_MS, resolve);
    });
  }
}

/** Whether `work` finishes within `withinMs`; it is not cancelled otherwise. Rejects if `work` rejects within that time. */
export function endsWithin(clock: Clock, work: Promise<unknown>, withinMs: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(withinMs, () => resolve(false));
    work.finally(() => timer.cancel()).then(() => resolve(true), reject);
  });
}
