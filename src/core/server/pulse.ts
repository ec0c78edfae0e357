/**
 * Delivers the server's ticks: one for each Ping of its replica, and several in a Ping interval while work is under way.
 * It also detects that the machine was suspended.
 */

import { MICROS_A_MILLI } from "../../base/time.ts";
import { isAtRest, LONG_STALL_MS } from "../../paxos/replica.ts";
import type { Micros } from "../../paxos/terms/ids.ts";
import { micros, NEVER } from "../../paxos/terms/state.ts";
import type { Clock, TimerHandle } from "../ports/clock.ts";
import type { Lifecycle } from "./lifecycle/lifecycle.ts";
import type { ReplicaDriver } from "./loop/replica-driver.ts";

/** Ticks in one pingMs while work is under way. */
const TICKS_PER_PING = 4;
/** The wall clock may jump by this much before a suspend is assumed (PROTOCOL §2.4). A jump back counts too, because it can hide one. */
export const CLOCK_GAP_MS = 50;

export type PulseOptions = {
  readonly clock: Clock;
  readonly life: Pick<Lifecycle, "after">;
  readonly driver: Pick<ReplicaDriver, "deliver" | "replica">;
  readonly pingMs: number;
  readonly onTick: () => void;
  /** Whether the server has work that only ticks move on. */
  readonly hasChores: () => boolean;
  /** Whether requests wait. Most are answered long before the next tick, so only slow ones that meet a tick bring more of them. */
  readonly hasRequests: () => boolean;
};

export class Pulse {
  private readonly options: PulseOptions;
  private timer: TimerHandle | null = null;
  /** Whether the timer runs until the next Ping. */
  private isResting = false;
  /** When no request was waiting last, by the replica's clock. */
  private calmAt: Micros = NEVER;
  /** Wall clock minus monotonic clock, ms, when last compared. */
  private offsetMs = 0;
  /** When the next tick is due, by the wall clock, which also runs while the machine is suspended. */
  private dueMs = Number.POSITIVE_INFINITY;

  constructor(options: PulseOptions) {
    this.options = options;
  }

  start(): void {
    this.offsetMs = this.measure();
    this.arm(false);
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.isResting = false;
  }

  /** Ends the rest if work has come up. */
  stir(): void {
    this.calmAt = this.options.hasRequests() ? this.calmAt : this.options.driver.replica.now;
    if (this.isResting && !this.mayRest()) {
      this.timer?.cancel();
      this.arm(false);
    }
  }

  /** Whether the server may have stood still for long, and the tick that tells its replica is yet to come. */
  get isOverdue(): boolean {
    return this.options.clock.wallMillis() - this.dueMs >= LONG_STALL_MS || this.offsetMs - this.measure() > CLOCK_GAP_MS;
  }

  private mayRest(): boolean {
    return isAtRest(this.options.driver.replica) && !this.options.hasChores();
  }

  private hasSlowRequests(): boolean {
    const { driver, hasRequests, pingMs } = this.options;
    return hasRequests() && driver.replica.now - this.calmAt > micros(pingMs / TICKS_PER_PING);
  }

  private arm(rests: boolean): void {
    const { clock, life, pingMs, driver } = this.options;
    const { nextPingAt, now } = driver.replica;
    // Timers count whole milliseconds and may be early by one. Such a tick would find no Ping due.
    const millis = rests ? Math.ceil((nextPingAt - now) / MICROS_A_MILLI) + 1 : Math.floor(pingMs / TICKS_PER_PING);
    this.isResting = rests;
    this.dueMs = clock.wallMillis() + millis;
    this.timer = life.after(Math.max(1, millis), () => this.beat());
  }

  private beat(): void {
    this.isResting = false;
    const offset = this.measure();
    if (Math.abs(offset - this.offsetMs) > CLOCK_GAP_MS) {
      this.options.driver.deliver({ kind: "clockGap" }); // the machine may have been suspended
    }
    this.offsetMs = offset;
    this.options.onTick();
    if (this.timer !== null) {
      this.arm(this.mayRest() && !this.hasSlowRequests());
    }
  }

  private measure(): number {
    const { clock } = this.options;
    return clock.wallMillis() - clock.nowMicros() / MICROS_A_MILLI;
  }
}
