/**
 * Linearizable reads that wait. All that come in one turn of the event loop share one read of the replica, so a turn costs
 * one Ping round however many they are. A read is answered from any state that has applied the index the replica named.
 * It must never answer before that, and never twice.
 */
import type { Micros, Slot } from "../../paxos/terms/ids.js";
import type { Applier } from "../loop/applier.js";
import type { ReplicaDriver } from "../loop/replica-driver.js";
import type { RequestMeter } from "../meters/request-meter.js";
import { StoreError } from "./store-error.js";
import { type CutOffWaiter, failureCodeOf, givesUp, type Outage } from "./wait-policy.js";
import { AbandonedRequestScan } from "./waiters.js";

/** One request that waits to read. Exactly one of the two methods is called, once. */
export interface ReadWaiter extends CutOffWaiter {
  /** On the server's own clock: at or after this the request fails. */
  readonly deadline: Micros;
  /** A read of the server's own, which is not counted as a request. */
  readonly isProbe?: true;
  /** Whether the client has stopped waiting; omitted if that cannot be known. Called rarely. */
  isGone?(): boolean;
  /** The round is over, but the state machine has yet to apply the log up to `index`. */
  onBehind?(index: Slot): void;
  /** The state machine is recent enough: read it and answer now. May return about how many bytes it has sent. */
  answer(): unknown;
  fail(error: StoreError): void;
}

/** The most reads that wait at a time; further ones are refused. */
export const READS_WAITING_MAX = 65_536;

/** The most bytes of answers per turn. Without a pause for the network, many readers of one large value would fill the memory. */
export const ANSWER_BYTES_A_TURN = 16 * 1024 * 1024;

/** The reads to fail with `error`: those whose deadline has passed, and those that `isScanDue` and `outage` add (see `expire`). */
type Ends = { readonly now: Micros; readonly isScanDue: boolean; readonly outage: Outage; readonly error: StoreError };
type Group = { readonly waiters: ReadWaiter[] };
type Ready = { readonly index: Slot; readonly group: Group };

export class Reads {
  private readonly driver: Pick<ReplicaDriver, "deliver" | "wantTurn">;
  private readonly applier: Pick<Applier, "applied">;
  private readonly meter: Pick<RequestMeter, "answerReads">;
  private open: ReadWaiter[] = [];
  private readonly asked = new Map<number, Group>();
  /** Groups whose index is known, but that wait for the state or for the next turn. At most one per round. */
  private ready: Ready[] = [];
  private bytesLeft = ANSWER_BYTES_A_TURN;
  private nextId = 1;
  private waiting = 0;
  /** Since the start. */
  private answered = 0;
  private readonly abandonedScan = new AbandonedRequestScan();
  private earliest = Number.POSITIVE_INFINITY;

  constructor(driver: Reads["driver"], applier: Reads["applier"], meter: Reads["meter"]) {
    this.driver = driver;
    this.applier = applier;
    this.meter = meter;
  }

  get count(): number {
    return this.waiting;
  }

  read(waiter: ReadWaiter): void {
    if (this.waiting >= READS_WAITING_MAX && waiter.isProbe !== true) {
      waiter.fail(new StoreError("overloaded", "not-applied", `${READS_WAITING_MAX} reads wait already, which is the limit`));
      return;
    }
    this.waiting++;
    if (waiter.deadline < this.earliest) {
      this.earliest = waiter.deadline;
    }
    if (this.open.push(waiter) === 1) {
      this.driver.wantTurn();
    }
  }

  /**
   * At the end of a turn: answers leftover reads, and starts one replica read for all new ones. Returns true if any read was answered.
   * Another turn is then needed, for further leftovers or for requests that the answers triggered.
   */
  flush(): boolean {
    const before = this.answered;
    this.bytesLeft = ANSWER_BYTES_A_TURN;
    this.onApplied(this.applier.applied);
    if (this.open.length > 0) {
      const id = this.nextId++;
      this.asked.set(id, { waiters: this.open });
      this.open = [];
      this.driver.deliver({ kind: "read", id });
    }
    return this.answered > before;
  }

  onReady(ids: readonly number[], index: Slot): void {
    const { applied } = this.applier;
    for (const id of ids) {
      const group = this.asked.get(id);
      if (group === undefined) {
        continue; // every waiter of it has timed out
      }
      this.asked.delete(id);
      if (applied >= index) {
        this.answer({ index, group });
      } else {
        this.ready.push({ index, group });
        for (const waiter of group.waiters) {
          waiter.onBehind?.(index);
        }
      }
    }
  }

  /** The state machine has applied `slot` and is between two batches. */
  onApplied(slot: Slot): void {
    if (this.ready.length === 0) {
      return;
    }
    if (this.bytesLeft <= 0) {
      this.driver.wantTurn();
      return;
    }
    const due = this.ready.filter((entry) => entry.index <= slot);
    if (due.length > 0) {
      this.ready = this.ready.filter((entry) => entry.index > slot);
      for (const entry of due) {
        this.answer(entry);
      }
    }
  }

  /**
   * Fails reads past their deadline, and those that give up in this `outage` (wait-policy.ts). Occasionally drops abandoned ones.
   * `reason` gives the error text. Free until any of that is due.
   */
  expire(now: Micros, reason: () => string, outage: Outage = "none"): void {
    const isScanDue = this.abandonedScan.due(now, this.waiting) || (outage !== "none" && this.waiting > 0);
    if (now < this.earliest && !isScanDue) {
      return;
    }
    const late: Ends = { now, isScanDue, outage, error: new StoreError("unavailable", "not-applied", reason()) };
    this.earliest = Number.POSITIVE_INFINITY;
    this.open = this.open.filter((waiter) => !this.expireOne(waiter, late));
    for (const [id, group] of this.asked) {
      this.expireGroup(group, late);
      if (group.waiters.length === 0) {
        this.asked.delete(id);
        this.driver.deliver({ kind: "readCancel", id });
      }
    }
    for (const { index, group } of this.ready) {
      this.expireGroup(group, { ...late, outage: index > this.applier.applied ? outage : "none" });
    }
    this.ready = this.ready.filter(({ group }) => group.waiters.length > 0);
  }

  /** Fails everything: the server stops. */
  failAll(error: StoreError): void {
    const groups = [
      this.open,
      ...[...this.asked.values()].map((group) => group.waiters),
      ...this.ready.map((entry) => entry.group.waiters),
    ];
    this.open = [];
    this.asked.clear();
    this.ready = [];
    this.waiting = 0;
    for (const waiter of groups.flat()) {
      waiter.fail(error);
    }
  }

  private expireGroup(group: Group, late: Ends): void {
    const kept = group.waiters.filter((waiter) => !this.expireOne(waiter, late));
    group.waiters.length = 0;
    group.waiters.push(...kept);
  }

  private expireOne(waiter: ReadWaiter, late: Ends): boolean {
    const isDue = waiter.deadline <= late.now || givesUp(waiter, late.outage, late.now);
    if (!isDue && !(late.isScanDue && waiter.isGone?.() === true)) {
      this.earliest = Math.min(this.earliest, waiter.deadline);
      return false;
    }
    this.waiting--;
    const code = failureCodeOf(waiter, late.outage);
    waiter.fail(code === late.error.code ? late.error : new StoreError(code, "not-applied", late.error.message));
    return true;
  }

  private answer({ index, group: { waiters } }: Ready): void {
    let answered = 0;
    let probes = 0;
    while (answered < waiters.length && this.bytesLeft > 0) {
      const waiter = waiters[answered++] as ReadWaiter;
      const bytes = waiter.answer();
      probes += waiter.isProbe === true ? 1 : 0;
      this.bytesLeft -= typeof bytes === "number" ? bytes : 0;
    }
    this.waiting -= answered;
    this.answered += answered;
    this.meter.answerReads(answered - probes);
    if (answered < waiters.length) {
      this.ready.push({ index, group: { waiters: waiters.slice(answered) } });
      this.driver.wantTurn();
    }
  }
}
