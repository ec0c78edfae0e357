/**
 * The coordinator's in-memory record of when leases expire (PROTOCOL §5.3). Its "lease time" advances by at most two pingMs per tick,
 * because after a stall renewals may be waiting in the sockets (rule L4). It never ends a lease: only the log does.
 *
 * Leases sit in the buckets of a timing wheel, and each is examined when its bucket is due or after one full turn.
 * A renewal therefore only notes the new expiry, a million leases need no scan, and all work is bounded.
 */

import { MICROS_A_MILLI, MICROS_A_SECOND } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { Leases } from "../../kv/kv-store.ts";
import { LEASE_TIMING, type LeaseTiming, secondsPassed } from "../../kv/leases/beats.ts";
import type { Lease, LeaseImage, LeaseListener } from "../../kv/leases/lease-table.ts";
import type { Clock } from "../../ports/clock.ts";

/**
 * An End is proposed this much late (rule L5): clients of etcd count from the answer to their renewal, which may take half a second, and
 * each of the two clocks may be 1 % off.
 */
export const END_LATE_MS = 500;
export const END_LATE_SHARE = 0.025;

/** Ends proposed and not applied yet: a million leases that end at once go in small batches. */
export const ENDS_OPEN_MAX = 500;
/** An End that did not take effect for this long may be lost, and is proposed again. */
export const END_AGAIN_MS = 5000;

const BUCKETS = 256;
const BUCKET_MICROS = 250 * MICROS_A_MILLI;
/** Leases added, and leases examined, per tick: about a millisecond of each. */
const STEPS_A_TICK = 5000;

type Entry = {
  readonly lease: Lease;
  /** The holder may rely on the lease until then, by its own count. In lease time. */
  end: Micros;
  /** The next coordinator may end a long lease this much before `end`. */
  doubt: Micros;
  /** The set that holds the entry: a bucket, the overdue leases, or those whose End is proposed. */
  place: Set<Entry>;
  /** When its End was proposed last. In real time. */
  proposedAt: Micros;
};

export class LeaseClock implements LeaseListener {
  private readonly leases: Leases;
  private readonly clock: Pick<Clock, "nowMicros">;
  private readonly stepMicros: Micros;
  private readonly timing: LeaseTiming;
  private longLeases = 0;
  /** Whether the take-over is applied. Before that the state may lack renewals, and ages mean nothing. */
  private knowsAges = false;
  private readonly entries = new Map<Lease, Entry>();
  private readonly buckets = Array.from({ length: BUCKETS }, () => new Set<Entry>());
  private readonly overdue = new Set<Entry>();
  private readonly ending = new Set<Entry>();
  /** The leases that there were at the start and that have no entry yet; then once more, for their ages. */
  private image: LeaseImage | undefined;
  /** Lease time at the last tick, and the real time of that tick. */
  private time: Micros = 0;
  private tickedAt: Micros;
  /** The next bucket to look at, counted from lease time 0. */
  private nextBucket = 0;

  /** All leases begin anew with their full time. */
  constructor(leases: Leases, clock: LeaseClock["clock"], pingMs: number, timing = LEASE_TIMING) {
    this.leases = leases;
    this.clock = clock;
    this.timing = timing;
    this.stepMicros = 2 * pingMs * MICROS_A_MILLI; // ticks at rest are a little more than pingMs apart
    this.tickedAt = clock.nowMicros();
    this.image = leases.openImage();
    leases.listener = this;
  }

  /** Stops the clock, because another server coordinates from now on. */
  stop(): void {
    this.image?.close();
    if (this.leases.listener === this) {
      this.leases.listener = undefined;
    }
  }

  /** Whether the last tick has left work for the next one. */
  get hasWork(): boolean {
    return this.image !== undefined || this.overdue.size > 0 || this.nextBucket * BUCKET_MICROS <= this.time;
  }

  get hasLongLeases(): boolean {
    return this.longLeases > 0;
  }

  /** This coordinator's take-over is applied: long leases lose the time that beats prove (rule L9). Only the first call counts. */
  onTakenOver(): void {
    if (!this.knowsAges && this.leases.beats > 0) {
      this.image?.close();
      this.image = this.leases.openImage();
    }
    this.knowsAges = true;
  }

  /** Whether the log would keep the lease for its full time from now on, whoever coordinates (rule L8). */
  isFresh(lease: Lease): boolean {
    return !this.isLong(lease) || this.leases.ageOf(lease) === 0;
  }

  /** Time goes on; leases whose time is over become overdue. */
  tick(): void {
    const now = this.clock.nowMicros();
    this.time = this.timeAt(now);
    this.tickedAt = now;
    this.takeUp();
    this.look();
  }

  onGranted(lease: Lease): void {
    this.add(lease);
  }

  onEnded(lease: Lease): void {
    const entry = this.entries.get(lease);
    if (entry !== undefined) {
      entry.place.delete(entry);
      this.entries.delete(lease);
      this.longLeases -= Number(this.isLong(lease));
    }
  }

  /** The lease has its full time from now on. False where its End is proposed: only the log can tell whether it lives (rule L3). */
  renew(lease: Lease, now: Micros = this.clock.nowMicros()): boolean {
    const entry = this.entries.get(lease) ?? this.add(lease);
    if (entry.place === this.ending) {
      return false;
    }
    const end = this.endFromNow(lease, now);
    entry.doubt = this.isFresh(lease) ? 0 : entry.doubt + end - entry.end;
    entry.end = end;
    return true;
  }

  /** Whole seconds that the lease surely has left; undefined where its End is proposed. */
  secondsLeft(lease: Lease): number | undefined {
    const entry = this.entries.get(lease) ?? this.add(lease);
    if (this.image !== undefined) {
      this.deductAge(entry);
    }
    return entry.place === this.ending
      ? undefined
      : Math.max(0, Math.floor((entry.end - entry.doubt - this.timeAt(this.clock.nowMicros())) / MICROS_A_SECOND));
  }

  /** The leases to propose an End for now: as many overdue ones as may be open at a time, and those whose End may have been lost. */
  takeOverdue(): readonly Lease[] {
    const now = this.clock.nowMicros();
    const taken: Entry[] = [];
    let steps = 0;
    for (const entry of this.ending) {
      if (now - entry.proposedAt < END_AGAIN_MS * MICROS_A_MILLI) {
        break; // the set is ordered by proposal time
      }
      taken.push(entry);
    }
    for (const entry of this.overdue) {
      if (this.ending.size + taken.length >= ENDS_OPEN_MAX || ++steps > STEPS_A_TICK) {
        break;
      }
      if (dueOf(entry) > this.time) {
        this.move(entry, this.bucketFor(entry)); // renewed meanwhile
      } else {
        taken.push(entry);
      }
    }
    for (const entry of taken) {
      entry.proposedAt = now;
      this.move(entry, this.ending);
    }
    return taken.map(({ lease }) => lease);
  }

  /** A new take-over has made all proposed Ends void: the leases that they named are merely overdue. */
  voidEnds(): void {
    for (const entry of this.ending) {
      this.move(entry, this.overdue);
    }
  }

  /** A stall of the process, or of the whole machine, counts as one step. */
  private timeAt(now: Micros): Micros {
    return this.time + Math.min(Math.max(0, now - this.tickedAt), this.stepMicros);
  }

  private endFromNow({ ttlSeconds }: Lease, now: Micros = this.clock.nowMicros()): Micros {
    return this.timeAt(now) + ttlSeconds * MICROS_A_SECOND;
  }

  isLong({ ttlSeconds }: Lease): boolean {
    return ttlSeconds >= this.timing.longSeconds;
  }

  /** The end may lie in the past. The margin of rule L5 then shrinks too, so that elections cannot renew it for ever. */
  private deductAge(entry: Entry): void {
    const { lease } = entry;
    if (this.knowsAges && !this.isFresh(lease) && entry.place !== this.ending) {
      const age = this.leases.ageOf(lease);
      const endAt = (beats: number): Micros => this.endFromNow(lease) - secondsPassed(beats, this.timing) * MICROS_A_SECOND;
      entry.end = Math.min(entry.end, endAt(age));
      entry.doubt = Math.max(0, entry.end - endAt(age + 1)); // the next beat may come at once
      this.move(entry, this.bucketFor(entry));
    }
  }

  private add(lease: Lease): Entry {
    const entry: Entry = { lease, end: this.endFromNow(lease), doubt: 0, place: this.overdue, proposedAt: 0 };
    this.entries.set(lease, entry);
    this.longLeases += Number(this.isLong(lease));
    this.move(entry, this.bucketFor(entry));
    return entry;
  }

  private takeUp(): void {
    for (let step = 0; this.image !== undefined && step < STEPS_A_TICK; step++) {
      if (this.image.done) {
        this.image.close();
        this.image = undefined;
        return;
      }
      const lease = this.image.next();
      if (lease !== undefined && !this.entries.has(lease) && this.leases.get(lease.id) === lease) {
        this.add(lease);
      }
      const known = lease && this.entries.get(lease);
      if (known !== undefined) {
        this.deductAge(known);
      }
    }
  }

  private look(): void {
    let steps = 0;
    for (; this.nextBucket * BUCKET_MICROS <= this.time; this.nextBucket++) {
      for (const entry of this.bucketAt(this.nextBucket)) {
        if (++steps > STEPS_A_TICK) {
          return;
        }
        this.move(entry, dueOf(entry) <= this.time ? this.overdue : this.bucketFor(entry));
      }
    }
  }

  /** The first bucket that is looked at when the entry is due, or the last of this turn of the wheel. */
  private bucketFor(entry: Entry): Set<Entry> {
    const due = Math.ceil(dueOf(entry) / BUCKET_MICROS);
    return this.bucketAt(Math.min(Math.max(due, this.nextBucket), this.nextBucket + BUCKETS - 1));
  }

  private bucketAt(index: number): Set<Entry> {
    return this.buckets[index % BUCKETS] as Set<Entry>;
  }

  private move(entry: Entry, place: Set<Entry>): void {
    entry.place.delete(entry);
    entry.place = place;
    place.add(entry);
  }
}

/** When an End may be proposed, in lease time. */
function dueOf({ lease, end }: Entry): Micros {
  return end + END_LATE_MS * MICROS_A_MILLI + lease.ttlSeconds * END_LATE_SHARE * MICROS_A_SECOND;
}
