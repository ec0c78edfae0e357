/**
 * Records the server's own work, for investigating a slow write or an election. Elections are always kept.
 * Slots are recorded while somebody asks, and a little longer. Nothing here may change what the replica does, or what it is given.
 */

import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Effect, Event } from "../../../paxos/terms/effect.ts";
import { type Micros, SLOT_ZERO, type Slot } from "../../../paxos/terms/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Trace } from "../../ports/trace.ts";
import type { Logger } from "../terms/logger.ts";
import { Elections, type ElectionsOptions } from "./elections.ts";
import { electorateAt } from "./electorate.ts";
import type { ElectionTrace, Moment, SlotTrace } from "./moment.ts";
import { Slots } from "./slots.ts";
import { SETTLED_MICROS, Slowest } from "./slowest.ts";

/** Slots are recorded for this long after the last request. */
export const WATCHED_MICROS = 10_000_000;
/** How many requested traces are cached, so that they can be requested again after the ring has dropped them. */
export const ASKED_MAX = 256;

/** `slot`: SLOT_ZERO stands for the newest. `ballot`: empty for the last election. */
export type Subject =
  { readonly kind: "slot"; readonly slot: Slot } | { readonly kind: "slowest" } | { readonly kind: "election"; readonly ballot: string };

export type RecorderOptions = {
  readonly clock: Pick<Clock, "nowMicros" | "wallMillis">;
  readonly replica: ElectionsOptions["replica"];
  readonly log: Logger;
};

export class Recorder implements Trace {
  private readonly options: RecorderOptions;
  private readonly elections: Elections;
  private readonly slowest = new Slowest();
  private readonly asked = new Map<Slot, SlotTrace>();
  /** Null while nobody is watching. */
  private slots: Slots | null = null;
  private watchedAt: Micros = 0;

  constructor(options: RecorderOptions) {
    this.options = options;
    this.elections = new Elections({
      replica: options.replica,
      onElection: () => this.watch(),
      traceOf: (slot, first) => this.traceOf(slot, first),
      tell: (text) => options.log.log("info", "took-over", text),
    });
  }

  step(event: Event, effects: readonly Effect[]): void {
    this.slots?.step(event, effects);
    this.elections.step(event, effects);
    if (event.kind === "tick" && this.slots !== null) {
      this.onTick(event.now);
    }
  }

  /** The next step proposes `writes` writes, the earliest of which arrived at `since`. */
  proposing(since: Micros, writes: number): void {
    this.slots?.proposing(since, writes);
  }

  /** `slot` is applied, and its calls are answered. */
  applied(slot: Slot): void {
    if (this.slots !== null) {
      this.slots.answered(slot, this.options.clock.nowMicros());
    }
  }

  /** Starts or extends the recording of slots. */
  watch(): void {
    this.watchedAt = this.options.clock.nowMicros();
    this.slots ??= new Slots(this.slowest);
  }

  /** The recording of `subject`; null if there is none. */
  trace(subject: Subject): SlotTrace | ElectionTrace | null {
    this.watch();
    const now = this.options.clock.nowMicros();
    switch (subject.kind) {
      case "slowest":
        return this.slowest.trace(now);
      case "election":
        return this.elections.trace(subject.ballot);
      default: {
        const slot = subject.slot === SLOT_ZERO ? this.slots?.newestAnswered(now - SETTLED_MICROS) : subject.slot;
        return slot == null ? null : this.askedFor(slot);
      }
    }
  }

  private onTick(now: Micros): void {
    this.slowest.settle(now, (slot) => this.traceOf(slot, []));
    if (now - this.watchedAt > WATCHED_MICROS) {
      this.slots = null;
    }
  }

  private askedFor(slot: Slot): SlotTrace | null {
    const trace = this.traceOf(slot, []);
    if (trace.moments.length === 0) {
      return this.asked.get(slot) ?? null;
    }
    this.asked.set(slot, trace);
    const [oldest] = this.asked.keys();
    if (this.asked.size > ASKED_MAX && oldest !== undefined) {
      this.asked.delete(oldest);
    }
    return trace;
  }

  /** The moments of `slot`, after those of the election that preceded it. */
  private traceOf(slot: Slot, first: readonly Moment[]): SlotTrace {
    const { clock, replica } = this.options;
    const found = slot === SLOT_ZERO ? undefined : this.slots?.trace(slot);
    const moments = [...first, ...(found?.moments ?? [])].sort((a, b) => a.at - b.at);
    const age = clock.nowMicros() - (moments[0]?.at ?? 0);
    const wallMs = clock.wallMillis() - Math.round(age / MICROS_A_MILLI);
    return { slot, moments, writes: found?.writes ?? 0, wallMs, ...electorateAt(replica, slot) };
  }
}
