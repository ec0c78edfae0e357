/** The archiver's times. The time of day may jump, which shows against the steady clock. */
import { waitFor } from "../../client/waiting.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Random } from "../../core/ports/random.ts";

/** A smaller difference between the two clocks is drift. */
const STEP_MS_MIN = 50;

/** `writer` changes when the time of day jumps, so the times of one writer never go back. */
export type Moment = { readonly timeMs: number; readonly steadyMs: number; readonly writer: string };

export class ArchiveClock {
  private readonly clock: Clock;
  private readonly random: Random;
  private last: Moment;
  /** The time of day minus the steady time. */
  private offsetMs: number;
  private recordedOffsetMs: number | undefined;

  constructor(clock: Clock, random: Random) {
    this.clock = clock;
    this.random = random;
    this.last = { timeMs: clock.wallMillis(), steadyMs: this.steadyMs(), writer: this.newWriter() };
    this.offsetMs = this.last.timeMs - this.last.steadyMs;
  }

  steadyMs(): number {
    return this.clock.nowMicros() / 1000;
  }

  now(): Moment {
    // The process may be held up between these reads, which is no jump.
    const [beforeMs, timeMs, steadyMs] = [this.steadyMs(), this.clock.wallMillis(), this.steadyMs()];
    const hasJumped = isJump(timeMs - this.offsetMs, beforeMs, steadyMs);
    if (hasJumped || steadyMs - beforeMs < STEP_MS_MIN / 2) {
      this.offsetMs = timeMs - steadyMs;
    }
    const { writer, timeMs: lastMs } = hasJumped ? { writer: this.newWriter(), timeMs } : this.last;
    this.last = { timeMs: Math.max(timeMs, lastMs), steadyMs, writer };
    return this.last;
  }

  /** See `Totals`. */
  recordedMs(): number {
    return Math.floor(this.steadyMs() + (this.recordedOffsetMs ?? this.offsetMs));
  }

  /** Takes over the archive's `recordedMs`, unless its own is ahead. */
  continueFrom(recordedMs: number): void {
    this.recordedOffsetMs = Math.max(this.recordedOffsetMs ?? Number.NEGATIVE_INFINITY, recordedMs - this.steadyMs());
  }

  timerAt(at: number, action: () => void): { cancel(): void } {
    return this.clock.after(Math.max(0, at - this.steadyMs()), action);
  }

  /** Resolves after `ms`, or as soon as `wake` aborts. */
  pause(ms: number, wake?: AbortSignal): Promise<void> {
    return waitFor({ endsAt: this.steadyMs() + ms, signal: wake, clock: this });
  }

  private newWriter(): string {
    return Buffer.from(this.random.bytes(4)).toString("hex");
  }
}

/** Whether a time of day, taken as a steady time, lies outside the two steady times between which it was read. */
function isJump(ms: number, fromMs: number, untilMs: number): boolean {
  return ms < fromMs - STEP_MS_MIN || ms > untilMs + STEP_MS_MIN;
}
