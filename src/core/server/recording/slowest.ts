/** The slot that took longest in the last minutes. Its trace is taken as soon as late messages are in, before the ring forgets it. */
import type { Micros, Slot } from "../../../paxos/terms/ids.ts";
import type { SlotTrace } from "./moment.ts";

/** How long to wait for messages that follow the answer but belong in the trace: the last acceptances and the Inform. */
export const SETTLED_MICROS = 100_000;
/** How long a slow slot is kept. */
export const SLOW_KEPT_MICROS = 300_000_000;
/** Each minute has a slowest slot of its own, so that there is another when the first is too old. */
const MINUTE_MICROS = 60_000_000;

type Slow = { readonly slot: Slot; readonly took: Micros; readonly at: Micros };

export class Slowest {
  private candidate: Slow | null = null;
  /** The longest duration so far in the current minute. */
  private bar: Micros = 0;
  private minuteEnd: Micros = 0;
  /** The slowest first, and each one newer than those before it. */
  private kept: readonly (Slow & { readonly trace: SlotTrace })[] = [];

  /** Records that answering `slot` took `took`. */
  answered(slot: Slot, took: Micros, now: Micros): void {
    if (now >= this.minuteEnd) {
      this.minuteEnd = now + MINUTE_MICROS;
      this.bar = 0;
    }
    if (took > this.bar) {
      this.bar = took;
      this.candidate = { slot, took, at: now };
    }
  }

  /** Called periodically. Keeps the trace of a new slowest slot. */
  settle(now: Micros, traceOf: (slot: Slot) => SlotTrace): void {
    const { candidate } = this;
    if (candidate !== null && now - candidate.at >= SETTLED_MICROS) {
      this.candidate = null;
      const slower = this.kept.filter(({ took, at }) => took > candidate.took && now - at < SLOW_KEPT_MICROS);
      this.kept = [...slower, { ...candidate, trace: traceOf(candidate.slot) }];
    }
  }

  trace(now: Micros): SlotTrace | null {
    return this.kept.find(({ at }) => now - at < SLOW_KEPT_MICROS)?.trace ?? null;
  }
}
