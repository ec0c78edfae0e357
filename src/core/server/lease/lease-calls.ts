/**
 * This server's client calls that renew or query leases. The calls of one turn go to the coordinator together, and are resent if it changes
 * or does not reply. Each call gets the answer to its own question, exactly once.
 */

import { partitionPoint } from "../../../base/arrays.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { LeaseId } from "../../kv/model.ts";
import type { Clock } from "../../ports/clock.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import { StoreError } from "../terms/store-error.ts";
import type { Situation } from "../terms/wait-policy.ts";
import { type Waiter, Waiters } from "../terms/waiters.ts";
import { type LeaseAnswer, type LeaseQuestion, QUESTIONS_MAX } from "./lease-messages.ts";
import { ASK_AGAIN_MS } from "./lease-office.ts";

export interface LeaseWaiter extends Waiter {
  /** Null: there is no such lease. After a renewal, the full time to live, which the holder counts from when it sent the request. */
  done(seconds: number | null): void;
}

/** The most calls that wait at a time; further ones are refused. */
export const LEASE_CALLS_MAX = 65_536;
/** Interval between checks for expired calls and for questions to resend. */
const CHECK_INTERVAL_MS = 100;

/** `sentAt`: null while it waits to be sent. */
type Call = LeaseQuestion & { readonly waiter: LeaseWaiter; sentAt: Micros | null; isOpen: boolean };

const isOpen = (call: Call): boolean => call.isOpen;

export type LeaseCallsOptions = {
  readonly clock: Pick<Clock, "nowMicros">;
  readonly driver: Pick<ReplicaDriver, "wantTurn">;
  /** The number of the first question, chosen so that a reply from before a restart matches no current question. */
  readonly firstNumber: number;
  /** Asks the coordinator; `to` is null where that is this server. */
  readonly ask: (to: Address | null, questions: readonly LeaseQuestion[]) => void;
};

export class LeaseCalls {
  private readonly options: LeaseCallsOptions;
  /** In the order of their numbers. Ended calls are removed together, which is much cheaper than a Map. */
  private calls: Call[] = [];
  private readonly waiting = new Waiters(LEASE_CALLS_MAX);
  private unsent: Call[] = [];
  /** Undefined while none is known. */
  private coordinator: Address | null | undefined;
  private nextNumber: number;
  private nextCheck: Micros = 0;

  constructor(options: LeaseCallsOptions) {
    this.options = options;
    this.nextNumber = options.firstNumber;
  }

  get count(): number {
    return this.waiting.count;
  }

  add(lease: LeaseId, renews: boolean, waiter: LeaseWaiter): void {
    if (this.waiting.isFull) {
      waiter.fail(new StoreError("overloaded", "not-applied", `${LEASE_CALLS_MAX} calls about leases wait already, which is the limit`));
      return;
    }
    const call: Call = { number: this.nextNumber++, lease, renews, waiter, sentAt: null, isOpen: true };
    this.waiting.add(waiter);
    this.calls.push(call);
    this.unsent.push(call);
    this.options.driver.wantTurn();
  }

  /** The coordinator changed or was lost, so unanswered questions are asked again. */
  onCoordination(coordinator: Address | null, active: boolean): void {
    this.coordinator = active ? null : (coordinator ?? undefined);
    this.askAgain(() => true);
  }

  /** Our stream to `peer` was opened anew: questions on the old one may be lost. */
  onConnected(peer: Address): void {
    if (peer === this.coordinator) {
      this.askAgain(() => true);
    }
  }

  onAnswers(answers: readonly LeaseAnswer[]): void {
    for (const { number, seconds } of answers) {
      const call = this.calls[partitionPoint(this.calls, (other) => other.number < number)];
      if (call?.number === number && call.isOpen) {
        call.isOpen = false;
        this.waiting.count--;
        call.waiter.done(seconds);
      }
    }
    if (this.calls.length > 2 * this.count) {
      this.calls = this.calls.filter(isOpen);
    }
  }

  /** The end of a turn. */
  flush(): void {
    if (this.unsent.length === 0 || this.coordinator === undefined) {
      return;
    }
    const sentAt = this.options.clock.nowMicros();
    const calls = this.unsent.filter(isOpen);
    this.unsent = [];
    for (const call of calls) {
      call.sentAt = sentAt;
    }
    for (let from = 0; from < calls.length; from += QUESTIONS_MAX) {
      this.options.ask(this.coordinator, calls.slice(from, from + QUESTIONS_MAX));
    }
  }

  /** Fails calls that wait in vain; `reason` says what is missing. */
  tick(situation: Situation, reason: () => string): void {
    const { now } = situation;
    if (now < this.nextCheck || this.count === 0) {
      return;
    }
    this.nextCheck = now + CHECK_INTERVAL_MS * MICROS_A_MILLI;
    if (this.waiting.beginScan(situation)) {
      for (const call of this.calls) {
        call.isOpen &&= this.waiting.keeps(call.waiter, situation, reason);
      }
      this.calls = this.calls.filter(isOpen);
      this.unsent = this.unsent.filter(isOpen);
    }
    this.askAgain((sentAt) => now - sentAt >= ASK_AGAIN_MS * MICROS_A_MILLI);
  }

  failAll(error: StoreError): void {
    const calls = this.calls.filter(isOpen);
    this.calls = [];
    this.unsent = [];
    this.waiting.count = 0;
    for (const { waiter } of calls) {
      waiter.fail(error);
    }
  }

  private askAgain(isLost: (sentAt: Micros) => boolean): void {
    for (const call of this.calls) {
      if (call.isOpen && call.sentAt !== null && isLost(call.sentAt)) {
        call.sentAt = null;
        this.unsent.push(call);
      }
    }
    if (this.unsent.length > 0) {
      this.options.driver.wantTurn();
    }
  }
}
