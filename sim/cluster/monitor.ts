/**
 * Passes events to the observers and keeps the first violation, which ends the run. An observer's exception must never reach the code under
 * test, which would take it for its own failure.
 */
import { AssertionFailure } from "../../src/base/assert.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Header, Message } from "../../src/paxos/terms/message.ts";
import type { WalRecord } from "../../src/paxos/terms/record.ts";
import { InvariantViolation } from "../../src/paxos/testing/invariants/cluster.ts";
import type { Engine } from "../engine/engine.ts";
import { type Observer, Violation } from "../observer.ts";

/** A violation as a plain value. */
export type Failure = { readonly invariant: string; readonly message: string /** Microseconds of true time. */; readonly at: number };

/** One per cluster. */
export class Monitor {
  private readonly engine: Engine;
  private readonly observers: readonly Observer[];
  /** The observers of the frequent events. */
  private readonly ofSteps: readonly Observer[];
  private readonly ofSends: readonly Observer[];
  private readonly ofDeliveries: readonly Observer[];
  private readonly ofSyncs: readonly Observer[];
  private first: Failure | null = null;

  constructor(engine: Engine, observers: readonly Observer[]) {
    this.engine = engine;
    this.observers = observers;
    this.ofSteps = observers.filter((observer) => observer.stepped !== undefined);
    this.ofSends = observers.filter((observer) => observer.sent !== undefined);
    this.ofDeliveries = observers.filter((observer) => observer.delivered !== undefined);
    this.ofSyncs = observers.filter((observer) => observer.synced !== undefined);
  }

  /** Whether anybody wants to hear of lost messages. */
  get watchLosses(): boolean {
    return this.observers.some((observer) => observer.lost !== undefined);
  }

  get failure(): Failure | null {
    return this.first;
  }

  /** Calls `tell` with each observer. */
  tell(tell: (observer: Observer) => void): void {
    for (const observer of this.observers) {
      try {
        tell(observer);
      } catch (error) {
        this.fail(error);
      }
    }
  }

  // These events are too frequent to allocate a closure for each.

  stepped(server: number, event: Event, effects: readonly Effect[]): void {
    for (const observer of this.ofSteps) {
      try {
        observer.stepped?.(this.engine.now, server, event, effects);
      } catch (error) {
        this.fail(error);
      }
    }
  }

  sent(server: number, to: readonly Address[], header: Header, message: Message): void {
    for (const observer of this.ofSends) {
      try {
        observer.sent?.(this.engine.now, server, to, header, message);
      } catch (error) {
        this.fail(error);
      }
    }
  }

  delivered(server: number, from: Address, message: Message): void {
    for (const observer of this.ofDeliveries) {
      try {
        observer.delivered?.(this.engine.now, server, from, message);
      } catch (error) {
        this.fail(error);
      }
    }
  }

  synced(server: number, records: readonly WalRecord[]): void {
    for (const observer of this.ofSyncs) {
      try {
        observer.synced?.(this.engine.now, server, records);
      } catch (error) {
        this.fail(error);
      }
    }
  }

  fail(error: unknown): void {
    this.first ??= { ...explain(error), at: this.engine.now };
  }
}

function explain(error: unknown): { readonly invariant: string; readonly message: string } {
  if (error instanceof Violation) {
    return { invariant: error.invariant, message: error.message };
  }
  if (error instanceof InvariantViolation) {
    return { invariant: String(error.invariant), message: error.message };
  }
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { invariant: error instanceof AssertionFailure ? "assertion" : "error", message: text };
}
