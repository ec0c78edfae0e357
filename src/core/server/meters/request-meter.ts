/**
 * Statistics of client requests: how many were answered, the latency of writes, and the gaps in which none was answered.
 * It is always on, so a write may cost only a few additions, and all events between two marks share one clock reading.
 * No decision may depend on these figures.
 */

import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import { Durations } from "./durations.ts";
import { type Gap, Gaps } from "./gaps.ts";
import { PIECE_MS, type Piece, PieceRing } from "./piece-ring.ts";

/** When writes arrived: one object for all of a turn of the event loop. */
export type Arrival = { readonly at: Micros };

/** The activity since the last piece that the caller knows, and the writes that wait now. */
export type Observation = {
  readonly pieces: readonly Piece[];
  readonly gaps: readonly Gap[];
  /** The last piece that is over. */
  readonly newest: number;
  /** Writes without an answer. */
  readonly waiting: number;
  /** For how long a write has waited and none was answered. */
  readonly waitingMs: number;
};

/** Since the start of the server. */
export type RequestTotals = { readonly writes: Durations; readonly reads: number; readonly failedWrites: number };

export class RequestMeter {
  private readonly clock: Pick<Clock, "nowMicros" | "wallMillis">;
  private readonly pieces = new PieceRing();
  private readonly gaps = new Gaps();
  /** Counts for the current piece. */
  private readonly writes = new Durations();
  private reads = 0;
  private number: number;
  /** Totals of all earlier pieces. */
  private readonly writesBefore = new Durations();
  private readsBefore = 0;
  private failedWrites = 0;
  /** The time of the arrivals, and of the answers, since the last mark; null if there were none. */
  private arrival: Arrival | null = null;
  private answeredAt: Micros | null = null;
  /** Whether the current piece was checked against the clock since the last mark. */
  private isCurrent = false;
  /** Since when a write waits and none was answered; null while none waits. */
  private quietSince: Micros | null = null;

  constructor(clock: Pick<Clock, "nowMicros" | "wallMillis">) {
    this.clock = clock;
    this.number = this.pieceNow();
  }

  /** A write arrives. */
  arrive(): Arrival {
    this.arrival ??= { at: this.clock.nowMicros() };
    return this.arrival;
  }

  /** Records that a write was answered to `calls` calls. */
  answer({ at }: Arrival, calls: number): void {
    this.answeredAt ??= this.clock.nowMicros();
    this.turnPage();
    this.writes.add(this.answeredAt - at, calls);
  }

  /** Records calls that failed, because their write's outcome is unknown or it cannot be written. */
  fail(calls: number): void {
    this.failedWrites += calls;
  }

  answerReads(count: number): void {
    this.turnPage();
    this.reads += count;
  }

  /** Marks the end of a turn or of a group of answers; later events get a new clock reading. `waiting`: writes without an answer. */
  mark(waiting: number): void {
    const { arrival, answeredAt } = this;
    this.arrival = null;
    this.answeredAt = null;
    if (this.quietSince !== null && (answeredAt !== null || waiting === 0)) {
      this.endGap(this.quietSince, answeredAt ?? this.clock.nowMicros());
      this.quietSince = null;
    }
    if (waiting > 0) {
      // Neither time is known if a call joined an earlier write that nobody was waiting for.
      this.quietSince ??= Math.max(arrival?.at ?? 0, answeredAt ?? 0) || this.clock.nowMicros();
    }
    this.isCurrent = false;
  }

  /** The activity after the piece `after`. If that piece is in the future, after a restart or a clock change, everything is returned. */
  observe(after: number, waiting: number): Observation {
    this.mark(waiting);
    this.turnPage();
    const newest = this.number - 1;
    const known = after > newest ? 0 : after;
    return {
      pieces: this.pieces.after(known),
      gaps: this.gaps.between((known + 1) * PIECE_MS, this.number * PIECE_MS),
      newest,
      waiting,
      waitingMs: this.waitingMs,
    };
  }

  /** For how long a write has waited and none was answered; 0 while none waits. */
  get waitingMs(): number {
    return this.quietSince === null ? 0 : millis(this.clock.nowMicros() - this.quietSince);
  }

  totals(): RequestTotals {
    const writes = new Durations();
    writes.include(this.writesBefore);
    writes.include(this.writes);
    return { writes, reads: this.readsBefore + this.reads, failedWrites: this.failedWrites };
  }

  private pieceNow(): number {
    return Math.floor(this.clock.wallMillis() / PIECE_MS);
  }

  /** Begins the present piece of time, unless it has begun. */
  private turnPage(): void {
    const number = this.isCurrent ? this.number : this.pieceNow();
    this.isCurrent = true;
    if (number === this.number) {
      return;
    }
    if (this.reads > 0 || this.writes.longestUs > 0) {
      this.pieces.add(this.number, this.reads, this.writes);
      this.writesBefore.include(this.writes);
      this.readsBefore += this.reads;
      this.writes.clear();
      this.reads = 0;
    }
    this.number = number;
  }

  private endGap(from: Micros, end: Micros): void {
    const lengthMs = millis(end - from);
    this.gaps.add({ fromMs: this.clock.wallMillis() - lengthMs, lengthMs });
  }
}

function millis(micros: Micros): number {
  return Math.floor(micros / MICROS_A_MILLI);
}
