/**
 * Hides the servers of other lineages from a checker. After a forced recovery they may still run, and they follow a different log. Clients'
 * requests and answers pass unfiltered.
 */

import type { Operation } from "../../src/linearizability/operation.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Header, Message } from "../../src/paxos/terms/message.ts";
import type { WalRecord } from "../../src/paxos/terms/record.ts";
import type { Exchange, Observer } from "../observer.ts";

/** Passes on only the events of the servers that `belongs` selects. */
export class OfOneLineage implements Observer {
  private readonly inner: Observer;
  private readonly belongs: (server: number) => boolean;

  constructor(inner: Observer, belongs: (server: number) => boolean) {
    this.inner = inner;
    this.belongs = belongs;
  }

  ended(at: number, server: number, how: string): void {
    if (this.belongs(server)) {
      this.inner.ended?.(at, server, how);
    }
  }

  stepped(at: number, server: number, event: Event, effects: readonly Effect[]): void {
    if (this.belongs(server)) {
      this.inner.stepped?.(at, server, event, effects);
    }
  }

  sent(at: number, server: number, to: readonly Address[], header: Header, message: Message): void {
    if (this.belongs(server)) {
      this.inner.sent?.(at, server, to, header, message);
    }
  }

  synced(at: number, server: number, records: readonly WalRecord[]): void {
    if (this.belongs(server)) {
      this.inner.synced?.(at, server, records);
    }
  }

  asked(at: number, client: number, server: number, key: string, input: Operation["input"]): void {
    this.inner.asked?.(at, client, server, key, input);
  }

  answered(at: number, operation: Operation): void {
    this.inner.answered?.(at, operation);
  }

  replied(at: number, exchange: Exchange): void {
    this.inner.replied?.(at, exchange);
  }
}
