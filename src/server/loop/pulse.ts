/** Delivers the server's regular ticks, and detects that the machine was suspended. It makes no decisions. */

import { MICROS_A_MILLI } from "../../base/time.js";
import type { Clock, TimerHandle } from "../../ports/clock.js";
import type { Lifecycle } from "../lifecycle/lifecycle.js";
import type { ReplicaDriver } from "./replica-driver.js";

/** Ticks in one pingMs. */
const TICKS_PER_PING = 4;
/** Wall-clock time may run ahead of monotonic time by this much before a suspend is assumed (PROTOCOL §2.4). */
export const CLOCK_GAP_MS = 50;

export type PulseOptions = {
  readonly clock: Clock;
  readonly life: Lifecycle;
  readonly driver: Pick<ReplicaDriver, "deliver">;
  readonly pingMs: number;
  readonly onTick: () => void;
};

export class Pulse {
  private readonly options: PulseOptions;
  private timer: TimerHandle | null = null;
  /** Wall clock minus monotonic clock, ms, when last compared. */
  private offsetMs = 0;

  constructor(options: PulseOptions) {
    this.options = options;
  }

  start(): void {
    this.offsetMs = this.measure();
    this.arm();
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  private arm(): void {
    const { life, pingMs } = this.options;
    this.timer = life.after(Math.max(1, Math.floor(pingMs / TICKS_PER_PING)), () => {
      this.arm();
      this.beat();
    });
  }

  private beat(): void {
    const offset = this.measure();
    if (offset - this.offsetMs > CLOCK_GAP_MS) {
      this.options.driver.deliver({ kind: "clockGap" }); // the machine may have been suspended
    }
    this.offsetMs = offset;
    this.options.onTick();
  }

  private measure(): number {
    const { clock } = this.options;
    return clock.wallMillis() - clock.nowMicros() / MICROS_A_MILLI;
  }
}
