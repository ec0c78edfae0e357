/**
 * Counts and bounds the calls of one queue, and finds those that wait in vain. The queue keeps the calls in the order that it needs, so a
 * call that is answered in time costs no memory here.
 */

import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import { StoreError } from "./store-error.ts";
import { type Progress, type Situation, type Verdict, verdictOf, type Wait } from "./wait-policy.ts";

/** A call that waits. It is answered or failed, exactly once. */
export interface Waiter extends Wait {
  /** Whether the client has stopped waiting; omitted if that cannot be known. */
  isGone?(): boolean;
  fail(error: StoreError): void;
}

/** A queue of this length is scanned at this interval. Otherwise cancelled calls could fill it until their deadlines. */
export const SCAN_WAITING_MIN = 1024;
export const SCAN_INTERVAL_MS = 1000;

export class Waiters {
  /** The queue subtracts the calls that it ends itself. */
  count = 0;
  private readonly countMax: number;
  private earliest: Micros = Number.POSITIVE_INFINITY;
  private nextScan: Micros = 0;
  /** When a scan first found each call without a coordinator. */
  private readonly strandedAt = new WeakMap<Waiter, Micros>();
  /** The calls that one scan fails share their errors, which are slow to make. */
  private errors: Partial<Record<Verdict, StoreError>> = {};

  constructor(countMax: number) {
    this.countMax = countMax;
  }

  get isFull(): boolean {
    return this.count >= this.countMax;
  }

  add({ deadline }: Waiter): void {
    this.count++;
    if (deadline < this.earliest) {
      this.earliest = deadline;
    }
  }

  /** False if no call can be due. Otherwise the queue must pass each of its calls to `judge` or `keeps`. */
  beginScan({ now, outage }: Situation): boolean {
    const isDue = now >= this.earliest || outage !== undefined || (this.count >= SCAN_WAITING_MIN && now >= this.nextScan);
    if (this.count === 0 || !isDue) {
      return false;
    }
    this.earliest = Number.POSITIVE_INFINITY;
    this.nextScan = now + SCAN_INTERVAL_MS * MICROS_A_MILLI;
    this.errors = {};
    return true;
  }

  /** The rule's verdict, unless the client has left. A write that was sent keeps its place even then, until the server is cut off. */
  judge(waiter: Waiter, situation: Situation, progress: Progress): Verdict {
    const { now, outage } = situation;
    if ((progress !== "sent-write" || outage?.isCutOff === true) && waiter.isGone?.() === true) {
      return "unavailable";
    }
    const since = this.strandedAt.get(waiter) ?? now;
    if (outage !== undefined && since === now) {
      this.strandedAt.set(waiter, now);
    }
    const verdict = verdictOf(waiter, situation, progress, (now - since) / MICROS_A_MILLI);
    if (verdict === "wait") {
      this.earliest = Math.min(this.earliest, waiter.deadline);
    }
    return verdict;
  }

  /** Whether a call that writes nothing waits on. If not, it has failed with the text of `reason`. */
  keeps(waiter: Waiter, situation: Situation, reason: () => string): boolean {
    const verdict = this.judge(waiter, situation, "read");
    if (verdict !== "wait") {
      this.count--;
      this.errors[verdict] ??= new StoreError(verdict, "not-applied", reason());
      waiter.fail(this.errors[verdict]);
    }
    return verdict === "wait";
  }
}
