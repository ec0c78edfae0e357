/**
 * Linearizable reads that wait. All that come in one turn of the event loop share one read of the replica, so a turn costs
 * one Ping round however many they are. A read is answered from any state that has applied the index the replica named.
 * It must never answer before that, and never twice.
 */
import type { Budget } from "../../../base/budgets.ts";
import type { Micros, Slot } from "../../../paxos/terms/ids.ts";
import type { Applier } from "../loop/applier.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { RequestMeter } from "../meters/request-meter.ts";
import type { Buffers } from "../terms/memory.ts";
import { StoreError } from "../terms/store-error.ts";
import type { Outage } from "../terms/wait-policy.ts";
import { type Waiter, Waiters } from "../terms/waiters.ts";

export interface ReadWaiter extends Waiter {
  /** A read of the server's own, which is not counted as a request. */
  readonly isProbe?: true;
  /** The memory of its request, if a client decides how large that is. */
  readonly requestBytes?: number;
  /** The round is over, but the state machine has yet to apply the log up to `index`. */
  onBehind?(index: Slot): void;
  /** The state machine is recent enough: read it and answer now. May return about how many bytes it has sent. */
  answer(): unknown;
}

/** The most reads that wait at a time; further ones are refused. */
export const READS_WAITING_MAX = 65_536;

/** The most bytes of answers per turn. Without a pause for the network, many readers of one large value would fill the memory. */
export const ANSWER_BYTES_A_TURN = 16 * 1024 * 1024;

type Ready = { readonly index: Slot; readonly waiters: readonly ReadWaiter[] };

export class Reads {
  private readonly driver: Pick<ReplicaDriver, "deliver" | "wantTurn">;
  private readonly applier: Pick<Applier, "applied">;
  private readonly meter: Pick<RequestMeter, "answerReads">;
  private open: ReadWaiter[] = [];
  private readonly asked = new Map<number, readonly ReadWaiter[]>();
  /** Groups whose index is known, but that wait for the state or for the next turn. At most one per round. */
  private ready: Ready[] = [];
  private bytesLeft = ANSWER_BYTES_A_TURN;
  private nextId = 1;
  private readonly waiting = new Waiters(READS_WAITING_MAX);
  private readonly budget: Budget;
  /** Of the requests that wait. */
  private requestBytes = 0;
  /** Since the start. */
  private answered = 0;

  constructor(driver: Reads["driver"], applier: Reads["applier"], meter: Reads["meter"], buffers: Buffers) {
    this.budget = buffers.open("client_reads", () => this.requestBytes);
    this.driver = driver;
    this.applier = applier;
    this.meter = meter;
  }

  get count(): number {
    return this.waiting.count;
  }

  read(waiter: ReadWaiter): void {
    if (this.waiting.isFull && waiter.isProbe !== true) {
      waiter.fail(new StoreError("overloaded", "not-applied", `${READS_WAITING_MAX} reads wait already, which is the limit`));
      return;
    }
    if ((waiter.requestBytes ?? 0) > 0 && !this.budget.allows(this.requestBytes)) {
      waiter.fail(new StoreError("overloaded", "not-applied", "The reads that wait here have filled their memory. Try again later."));
      return;
    }
    this.requestBytes += waiter.requestBytes ?? 0;
    this.waiting.add(waiter);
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
      this.asked.set(id, this.open);
      this.open = [];
      this.driver.deliver({ kind: "read", id });
    }
    return this.answered > before;
  }

  onReady(ids: readonly number[], index: Slot): void {
    const { applied } = this.applier;
    for (const id of ids) {
      const waiters = this.asked.get(id);
      if (waiters === undefined) {
        continue; // every waiter of it has timed out
      }
      this.asked.delete(id);
      if (applied >= index) {
        this.answer({ index, waiters });
      } else {
        this.ready.push({ index, waiters });
        for (const waiter of waiters) {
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

  /** Fails the reads that wait in vain, with the text of `reason`. */
  expire(now: Micros, reason: () => string, outage?: Outage): void {
    if (!this.waiting.beginScan({ now, outage })) {
      return;
    }
    const kept = (waiters: readonly ReadWaiter[], needsCoordinator = true): ReadWaiter[] => {
      const situation = { now, outage: needsCoordinator ? outage : undefined };
      return waiters.filter((waiter) => {
        const isKept = this.waiting.keeps(waiter, situation, reason);
        this.requestBytes -= isKept ? 0 : (waiter.requestBytes ?? 0);
        return isKept;
      });
    };
    this.open = kept(this.open.splice(0)).concat(this.open); // a call that fails may read again
    for (const [id, waiters] of this.asked) {
      const left = kept(waiters);
      this.asked.set(id, left);
      if (left.length === 0) {
        this.asked.delete(id);
        this.driver.deliver({ kind: "readCancel", id });
      }
    }
    this.ready = this.ready
      .map(({ index, waiters }) => ({ index, waiters: kept(waiters, index > this.applier.applied) }))
      .filter(({ waiters }) => waiters.length > 0);
  }

  /** Fails everything: the server stops. */
  failAll(error: StoreError): void {
    const groups = [this.open, ...this.asked.values(), ...this.ready.map(({ waiters }) => waiters)];
    this.open = [];
    this.asked.clear();
    this.ready = [];
    this.waiting.count = 0;
    this.requestBytes = 0;
    for (const waiter of groups.flat()) {
      waiter.fail(error);
    }
  }

  private answer({ index, waiters }: Ready): void {
    let answered = 0;
    let probes = 0;
    while (answered < waiters.length && this.bytesLeft > 0) {
      const waiter = waiters[answered++] as ReadWaiter;
      this.requestBytes -= waiter.requestBytes ?? 0;
      const bytes = waiter.answer();
      probes += waiter.isProbe === true ? 1 : 0;
      this.bytesLeft -= typeof bytes === "number" ? bytes : 0;
    }
    this.waiting.count -= answered;
    this.answered += answered;
    this.meter.answerReads(answered - probes);
    if (answered < waiters.length) {
      this.ready.push({ index, waiters: waiters.slice(answered) });
      this.driver.wantTurn();
    }
  }
}
