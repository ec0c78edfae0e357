/**
 * Writes the trace of a run, one line for each event. The pulse (Pings, Pongs, Hellos, ticks) is left out by default. It must change
 * nothing, and never judge a run.
 */

import type { Input, Operation } from "../../src/linearizability/operation.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Header, Message } from "../../src/paxos/terms/message.ts";
import type { WalRecord } from "../../src/paxos/terms/record.ts";
import { describeEffect, describeEvent, describeRecord } from "../../src/paxos/testing/steps/describe.ts";
import { describeMessage } from "../../src/paxos/views/describe.ts";
import type { Observer } from "../observer.ts";
import type { Fault } from "../scenario/faults.ts";
import { Lines, type LinesOptions } from "./lines.ts";
import { describeAnswer, describeFault, describeInput, NAMING, nameServer, nameServers, withNames } from "./words.ts";

/** The destination and the detail of a trace. */
export type NarratorOptions = LinesOptions & {
  /** Tells everything: the pulse, ticks, and what is written before it is synced. */
  readonly everything?: boolean;
};

/** Messages of every few milliseconds that say nothing new. */
const PULSE: ReadonlySet<Message["kind"]> = new Set(["ping", "pong", "hello", "priority"]);

/** The events that get a line. For the others, their effects say enough. */
const TOLD_EVENTS: ReadonlySet<Event["kind"]> = new Set([
  "start",
  "peerGone",
  "space",
  "clockGap",
  "handover",
  "nominate",
  "snapshotTaken",
  "snapshotLoaded",
]);

/** Effects that no other call of an observer tells: messages come with `sent`, records with `synced`, notices with `logged`. */
const TOLD_EFFECTS: ReadonlySet<Effect["kind"]> = new Set([
  "apply",
  "readReady",
  "refused",
  "coordination",
  "handoverDone",
  "receiveSnapshot",
  "loadSnapshot",
  "trim",
  "leaving",
  "halt",
]);

/** The observer behind `--trace` and the report of a violation. */
export class Narrator implements Observer {
  private readonly lines: Lines;
  private readonly everything: boolean;
  /** Clients whose last operation was not answered. */
  private readonly unanswered = new Set<number>();

  constructor(options: NarratorOptions) {
    this.lines = new Lines(options);
    this.everything = options.everything === true;
  }

  /** Lines that were told in all; the last of them are kept. */
  get total(): number {
    return this.lines.total;
  }

  /** The last lines, oldest first. */
  last(): readonly string[] {
    return this.lines.last();
  }

  started(at: number, server: number, life: number): void {
    this.lines.add(at, `-- ${nameServer(server)} is started, incarnation ${life}`);
  }

  ended(at: number, server: number, how: string): void {
    this.lines.add(at, `-- ${nameServer(server)} ${how}`);
  }

  fault(at: number, fault: Fault, phase: "begins" | "ends"): void {
    this.lines.add(at, `-- fault ${phase}: ${describeFault(fault)}`);
  }

  operated(at: number, text: string): void {
    this.lines.add(at, `-- ${text}`);
  }

  healing(at: number, core: readonly number[]): void {
    this.lines.add(at, `-- the faults are over: ${nameServers(core)} are whole and connected from now on`);
  }

  stepped(at: number, server: number, event: Event, effects: readonly Effect[]): void {
    if (this.everything ? event.kind !== "receive" : TOLD_EVENTS.has(event.kind)) {
      this.lines.fold(at, `${nameServer(server)} ${describeEvent(event, NAMING)}`);
    }
    for (const effect of effects) {
      this.onEffect(at, server, effect);
    }
  }

  sent(at: number, server: number, to: readonly Address[], _header: Header, message: Message): void {
    if (this.tellsMessage(message)) {
      const receivers = to.map(NAMING.address).join(" ");
      this.lines.fold(at, `${nameServer(server)} sends ${describeMessage(message, NAMING)} to ${receivers}`);
    }
  }

  delivered(at: number, server: number, from: Address, message: Message): void {
    if (this.tellsMessage(message)) {
      this.lines.fold(at, `${nameServer(server)} receives ${describeMessage(message, NAMING)} from ${NAMING.address(from)}`);
    }
  }

  lost(at: number, from: number, to: number, message: Message): void {
    if (this.tellsMessage(message)) {
      this.lines.fold(at, `${describeMessage(message, NAMING)} from ${nameServer(from)} to ${nameServer(to)} is lost`);
    }
  }

  synced(at: number, server: number, records: readonly WalRecord[]): void {
    if (records.length > 0) {
      this.lines.add(at, `${nameServer(server)} has on disk ${this.records(records)}`);
    }
  }

  asked(at: number, client: number, server: number, key: string, input: Input): void {
    const text = `c${client} asks ${nameServer(server)}: ${describeInput(key, input)}`;
    // Only retries are folded: the reader needs the start of a read to see that it is stale.
    if (this.unanswered.has(client)) {
      this.lines.fold(at, text);
    } else {
      this.lines.add(at, text);
    }
  }

  answered(at: number, operation: Operation): void {
    const text = `c${operation.client} ${describeAnswer(operation)}`;
    if (operation.outcome === "ok") {
      this.unanswered.delete(operation.client);
      this.lines.add(at, text);
    } else {
      this.unanswered.add(operation.client);
      this.lines.fold(at, text);
    }
  }

  logged(at: number, server: number, level: string, text: string): void {
    if (level !== "info" || this.everything) {
      this.lines.fold(at, `${nameServer(server)} logs (${level}) ${withNames(text.replace(/\s+/g, " "))}`);
    }
  }

  protected onEffect(at: number, server: number, effect: Effect): void {
    if (TOLD_EFFECTS.has(effect.kind)) {
      this.lines.add(at, `${nameServer(server)} ${describeEffect(effect, NAMING)}`);
    } else if (this.everything && effect.kind === "persist" && effect.records.length > 0) {
      this.lines.add(at, `${nameServer(server)} writes ${this.records(effect.records)}`);
    }
  }

  protected tellsMessage(message: Message): boolean {
    return this.everything || !PULSE.has(message.kind);
  }

  private records(records: readonly WalRecord[]): string {
    return records.map((record) => describeRecord(record, NAMING)).join(" and ");
  }
}
