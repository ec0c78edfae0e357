/**
 * How many bytes may be under way on one stream (PROTOCOL §1.11). The window holds what the link carries in a round trip and a short
 * queue: enough to keep it full, and so little that a Ping never waits long. The peer's receipts measure both, and wait for no disk.
 */
import { lastOf } from "../../base/arrays.ts";
import type { Micros } from "../../paxos/terms/ids.ts";

const KIB = 1024;
export const WINDOW_BYTES_FIRST = 64 * KIB;
const WINDOW_BYTES_MIN = 16 * KIB;
const WINDOW_BYTES_MAX = 24 * KIB * KIB;
/** The queue may take this long, or a round trip if that is longer. It exceeds the period of a CPU limit on Linux, which is 100 ms. */
const QUEUE_TIME: Micros = 150_000;
/** The window is at most this multiple of the bytes that were measured, because a traffic shaper lets a short burst pass at any speed. */
const GROWTH_MAX = 8;
/** A receipt that is late by less than this share of the round trip has met no queue, and the window grows twice as fast. */
const NO_QUEUE_SHARE = 1 / 8;
/** A longer gap in the sending, such as a wait for a disk, does not count against the link's speed. */
const PAUSE_TIME: Micros = 5000;
/** After this time the round trip is measured again if the link is empty, and a window that was not needed is halved. */
const FRESH_TIME: Micros = 1_000_000;
/** After this time a full link is left to run empty for that measurement. */
const STALE_TIME: Micros = 10_000_000;

/** A request for a receipt of the bytes up to `end`. Those from `from` on were under way, at the earliest `since`. */
type Mark = { readonly at: Micros; readonly from: number; readonly end: number; readonly since: Micros };

export class LinkWindow {
  bytes = WINDOW_BYTES_FIRST;
  /** Bytes since the stream was opened. */
  sent = 0;
  received = 0;
  private readonly askReceipt: () => void;
  /** Unanswered, oldest first. */
  private readonly marks: Mark[] = [];
  /** Where the next measurement of the speed begins: at the last receipt, or after the last pause. */
  private start = { from: 0, since: 0 };
  private sentAt: Micros = 0;
  /** The shortest since the last probe of an empty link. */
  private roundTrip: Micros = 0;
  private probedAt: Micros = Number.NEGATIVE_INFINITY;
  private neededAt: Micros = 0;
  /** The last receipt that came within a round trip and the queue's time. */
  private timelyAt: Micros = 0;
  /**
   * Bytes that were confirmed faster than the window expects (ACK aggregation). They had crossed the link and waited for a busy process,
   * which a smaller window would not make any quicker. So the window has room for them beside its queue.
   */
  private aggregated = 0;

  constructor(askReceipt: () => void) {
    this.askReceipt = askReceipt;
  }

  get room(): number {
    return Math.floor(this.bytes) - (this.sent - this.received);
  }

  /** The size for batches and pieces, and the distance between receipts. */
  get quarter(): number {
    return Math.floor(this.bytes / 4);
  }

  private get unmarked(): number {
    return this.sent - (lastOf(this.marks)?.end ?? this.received);
  }

  /**
   * Whether to let the link run empty. A route that has become longer looks like a queue. It drives the window to its minimum, unless
   * the late receipts come together.
   */
  mustDrain(now: Micros): boolean {
    const mayBeLonger = this.bytes === WINDOW_BYTES_MIN || (this.aggregated > 0 && now - this.timelyAt > FRESH_TIME);
    return this.marks.length > 0 && now - this.probedAt > (mayBeLonger ? FRESH_TIME : STALE_TIME);
  }

  /** To be called before bytes are sent. */
  prepare(now: Micros): void {
    const isAfterPause = this.marks.length === 0 && now - this.sentAt > PAUSE_TIME;
    this.sentAt = now;
    if (now - this.neededAt > FRESH_TIME && this.bytes > WINDOW_BYTES_FIRST && this.marks.length === 0) {
      this.bytes = Math.max(WINDOW_BYTES_FIRST, this.bytes / 2 ** Math.floor((now - this.neededAt) / FRESH_TIME));
      this.neededAt = now;
    }
    if (this.marks.length === 0 && now - this.probedAt > FRESH_TIME) {
      this.probedAt = now;
      // Unconfirmed data may still be queued. Its wait must not pass for a longer route, which would widen the window.
      this.roundTrip = this.unmarked < WINDOW_BYTES_MIN ? Number.POSITIVE_INFINITY : this.roundTrip;
      this.received = this.sent;
      this.mark(now);
    } else if (this.unmarked >= this.quarter) {
      this.mark(now);
    }
    if (isAfterPause) {
      this.start = { from: this.sent, since: now };
    }
  }

  /** Makes sure that a receipt will come for all that was sent. */
  flush(now: Micros): void {
    if (this.unmarked > 0) {
      this.mark(now);
    }
  }

  /** Receipts come in the order in which they were asked for. */
  onReceipt(now: Micros): void {
    const mark = this.marks.shift();
    if (mark === undefined) {
      return;
    }
    this.roundTrip = Math.min(this.roundTrip, now - mark.at);
    const horizon = this.roundTrip + Math.max(QUEUE_TIME, this.roundTrip);
    const measured = mark.end - mark.from;
    const expected = (this.bytes * (now - this.start.since)) / horizon;
    this.aggregated = Math.min(measured, Math.max(0, this.aggregated + mark.end - this.received - expected));
    this.received = mark.end;
    this.start = { from: mark.end, since: now };
    const carried = (measured * horizon) / Math.max(1, now - mark.since);
    const headroom = now - mark.at < this.roundTrip * (1 + NO_QUEUE_SHARE) ? carried : this.aggregated;
    const fitting = Math.min(carried + headroom, GROWTH_MAX * measured);
    const isLate = now - mark.at > horizon;
    const kept = isLate ? this.bytes / 2 : this.bytes;
    this.timelyAt = isLate ? this.timelyAt : now;
    this.bytes = Math.min(Math.max(fitting, kept, WINDOW_BYTES_MIN), WINDOW_BYTES_MAX);
    this.neededAt = 2 * fitting >= this.bytes ? now : this.neededAt;
  }

  private mark(now: Micros): void {
    this.marks.push({ at: now, end: this.sent, ...this.start });
    this.askReceipt();
  }
}
