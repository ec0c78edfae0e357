/**
 * One server's lease service: its clients' calls, and the coordinator's duties while it coordinates.
 * Two messages pass between servers: LeaseAsk to the coordinator, and LeaseAnswer back.
 */
import { MalformedBytes } from "../../../base/bytes.ts";
import type { Address } from "../../../paxos/terms/ids.ts";
import type { LeaseAnswer as AnswerMessage, LeaseAsk } from "../../../paxos/terms/message.ts";
import type { LeaseId } from "../../kv/model.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { Notices } from "../monitors/notices.ts";
import type { ExpiryListener, Witnesses } from "../requests/witnesses.ts";
import { drawSeed } from "../terms/draws.ts";
import type { StoreError } from "../terms/store-error.ts";
import type { Situation } from "../terms/wait-policy.ts";
import { LeaseCalls, type LeaseWaiter } from "./lease-calls.ts";
import { readAnswers, readQuestions, writeAnswers, writeQuestions } from "./lease-messages.ts";
import { LeaseOffice, type LeaseOfficeOptions } from "./lease-office.ts";

export type LeasesOptions = Omit<LeaseOfficeOptions, "answer"> & {
  readonly writes: { readonly witnesses: Pick<Witnesses, "onExpiry"> };
  readonly life: Pick<Lifecycle, "serves" | "absence">;
  readonly driver: Pick<ReplicaDriver, "send" | "wantTurn" | "replica">;
  readonly notices: Pick<Notices, "unreadable">;
};

export class Leases {
  private readonly options: LeasesOptions;
  private readonly calls: LeaseCalls;
  private readonly office: LeaseOffice;

  constructor(options: LeasesOptions) {
    const { driver, random } = options;
    this.options = options;
    this.office = new LeaseOffice({
      ...options,
      answer: (to, answers) =>
        to === null ? this.calls.onAnswers(answers) : driver.send(to, { kind: "leaseAnswer", payload: writeAnswers(answers) }),
    });
    this.calls = new LeaseCalls({
      ...options,
      firstNumber: drawSeed(random),
      ask: (to, questions) =>
        to === null ? this.office.ask(null, questions) : driver.send(to, { kind: "leaseAsk", payload: writeQuestions(questions) }),
    });
  }

  /** Gives the lease its full time again. */
  renew(lease: LeaseId, waiter: LeaseWaiter): void {
    this.add(lease, true, waiter);
  }

  /** Asks how many whole seconds the lease has left. */
  secondsLeft(lease: LeaseId, waiter: LeaseWaiter): void {
    this.add(lease, false, waiter);
  }

  /** The seconds left according to this server, if it coordinates. For display only. */
  secondsLeftHere(lease: LeaseId): number | undefined {
    return this.office.secondsLeft(lease);
  }

  /** Calls `listener` when this server applies the end of a lease that ran out. */
  onExpiry(listener: ExpiryListener): void {
    this.options.writes.witnesses.onExpiry(listener);
  }

  private add(lease: LeaseId, renews: boolean, waiter: LeaseWaiter): void {
    const { life } = this.options;
    if (life.serves) {
      this.calls.add(lease, renews, waiter);
    } else {
      waiter.fail(life.absence());
    }
  }

  onCoordination(coordinator: Address | null, active: boolean): void {
    this.office.onCoordination(active);
    this.calls.onCoordination(coordinator, active);
  }

  onConnected(peer: Address): void {
    this.calls.onConnected(peer);
  }

  onMessage(from: Address, message: LeaseAsk | AnswerMessage): void {
    let handle: () => void;
    try {
      if (message.kind === "leaseAsk") {
        const questions = readQuestions(message.payload);
        handle = () => this.office.ask(from, questions);
      } else {
        const answers = readAnswers(message.payload);
        handle = () => this.calls.onAnswers(answers);
      }
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      this.options.notices.unreadable(from, this.options.clock.nowMicros());
      return;
    }
    handle(); // outside the try: a failure here is our own bug, and must not be hidden
  }

  /** The end of a turn: before its reads begin their round. */
  flush(): void {
    this.calls.flush();
    this.office.flush();
  }

  onApplied(): void {
    this.office.onApplied();
  }

  /** Whether leases wait for the next tick to be taken up or ended. */
  get hasWork(): boolean {
    return this.office.hasWork;
  }

  get waitingCalls(): number {
    return this.calls.count;
  }

  tick(situation: Situation, reason: () => string): void {
    this.office.tick(situation.now);
    this.calls.tick(situation, reason);
  }

  failAll(error: StoreError): void {
    this.calls.failAll(error);
  }
}
