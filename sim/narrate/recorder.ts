/**
 * A narrator that keeps its sentences as the steps of a recording. Of a long run it keeps one stretch whole, and only the landmarks of the
 * rest, so that memory and the page stay small.
 */

import type { Input, Operation } from "../../src/linearizability/operation.ts";
import { formatBallot } from "../../src/paxos/terms/ballot.ts";
import type { Effect } from "../../src/paxos/terms/effect.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Header, Message } from "../../src/paxos/terms/message.ts";
import type { WalRecord } from "../../src/paxos/terms/record.ts";
import type { Failure } from "../cluster/monitor.ts";
import type { Fault } from "../scenario/faults.ts";
import { Flights } from "./flights.ts";
import { Narrator } from "./narrator.ts";
import { type Heading, LANDMARKS, type Recording, type Step } from "./recording.ts";
import { nameInvariant, serverAt } from "./words.ts";

/** Steps of the stretch that is kept whole. They make a page of about 2 MB. */
export const STEPS_MAX = 100_000;

export type RecorderOptions = {
  /** As for the narrator. */
  readonly everything?: boolean;
  /** The time at which the whole stretch begins. By default it ends with the run, where a violation would be. */
  readonly from?: number | undefined;
  /** Default STEPS_MAX. */
  readonly stepsMax?: number;
};

/** A write to disk that is under way: the step that began it, and the records that are not yet synced. */
type Writing = { readonly since: number; readonly records: number };

/** The observer behind `--html`. */
export class Recorder extends Narrator {
  private readonly from: number | undefined;
  private readonly stepsMax: number;
  private readonly flights = new Flights();
  private readonly writing = new Map<number, Writing>();
  private readonly coordinators = new Set<number>();
  private readonly faults = new Map<Fault, number>();
  private readonly landmarks: Step[] = [];
  private stretch: Step[] = [];
  private count = 0;
  private servers = 0;
  /** The newest step, which may still get its details. */
  private newest: Step | undefined;

  constructor({ everything = false, from, stepsMax = STEPS_MAX }: RecorderOptions = {}) {
    super({ everything, unfolded: (at, text) => this.add(at, text) });
    this.from = from;
    this.stepsMax = stepsMax;
  }

  /** Ends the recording. */
  finish(heading: Heading, violation: Failure | null): Recording {
    if (violation !== null) {
      const name = `${nameInvariant(violation.invariant)}: `;
      this.add(violation.at, `Violation of ${name}${violation.message.replace(name, "").trim()}`);
      this.detail({ kind: "violation" });
    }
    this.keepNewest();
    const stretch = this.stretch.slice(-this.stepsMax);
    const steps = [...new Set([...this.landmarks, ...stretch])].sort((a, b) => a.id - b.id);
    const whole = stretch.length === 0 ? null : { from: stretch[0]?.at ?? 0, last: stretch.at(-1)?.at ?? 0 };
    return { ...heading, servers: this.servers, steps, total: this.count, whole };
  }

  override started(at: number, server: number, life: number): void {
    super.started(at, server, life);
    this.detail({ kind: "start", server });
  }

  override ended(at: number, server: number, how: string): void {
    super.ended(at, server, how);
    this.detail({ kind: "end", server });
    this.coordinators.delete(server);
    this.writing.delete(server);
  }

  override fault(at: number, fault: Fault, phase: "begins" | "ends"): void {
    super.fault(at, fault, phase);
    if (phase === "begins") {
      this.faults.set(fault, this.detail({ kind: fault.forMs > 0 ? "fault" : "blow" }));
    } else {
      this.detail({ kind: "repair" }, this.faults.get(fault));
    }
  }

  override operated(at: number, text: string): void {
    super.operated(at, text);
    this.detail({ kind: "note" });
  }

  override healing(at: number, core: readonly number[]): void {
    super.healing(at, core);
    this.detail({ kind: "note" });
  }

  override sent(at: number, server: number, addresses: readonly Address[], header: Header, message: Message): void {
    super.sent(at, server, addresses, header, message);
    if (this.tellsMessage(message)) {
      const to = addresses.map(serverAt);
      const id = this.detail({ kind: "send", server, label: message.kind, to });
      for (const receiver of to) {
        this.flights.sent({ id, at }, { from: server, to: receiver }, message);
      }
    }
  }

  override delivered(at: number, server: number, from: Address, message: Message): void {
    super.delivered(at, server, from, message);
    if (this.tellsMessage(message)) {
      this.detail({ kind: "receive", server }, this.flights.delivered(at, { from: serverAt(from), to: server }, message));
    }
  }

  override lost(at: number, from: number, to: number, message: Message): void {
    super.lost(at, from, to, message);
    if (this.tellsMessage(message)) {
      this.detail({ kind: "loss", server: to }, this.flights.lost({ from, to }, message));
    }
  }

  override synced(at: number, server: number, records: readonly WalRecord[]): void {
    super.synced(at, server, records);
    if (records.length > 0) {
      const writing = this.writing.get(server);
      const since = this.detail({ kind: "sync", server }, writing?.since);
      this.writing.set(server, { since, records: Math.max(0, (writing?.records ?? 0) - records.length) });
    }
  }

  override asked(at: number, client: number, server: number, key: string, input: Input): void {
    super.asked(at, client, server, key, input);
    this.detail({ kind: "ask", server, label: input.op });
  }

  override answered(at: number, operation: Operation): void {
    super.answered(at, operation);
    this.detail({ kind: "answer", server: operation.server, label: operation.outcome });
  }

  protected override onEffect(at: number, server: number, effect: Effect): void {
    super.onEffect(at, server, effect);
    if (effect.kind === "apply") {
      this.detail({ kind: "decide", server, label: String(effect.slot) });
    } else if (effect.kind === "coordination" && effect.active) {
      this.coordinators.add(server);
      this.detail({ kind: "election", server, label: formatBallot(effect.ballot) });
    } else if (effect.kind === "coordination" && this.coordinators.delete(server)) {
      this.detail({ kind: "deposed", server });
    } else if (effect.kind === "persist") {
      const { since, records } = this.writing.get(server) ?? { since: 0, records: 0 };
      this.writing.set(server, { since: records > 0 ? since : this.count - 1, records: records + effect.records.length });
    }
  }

  private add(at: number, text: string): void {
    this.keepNewest();
    this.newest = { id: this.count++, at, text: text.replace(/^-- /, "") };
  }

  /** Adds details to the newest step, and returns its id. */
  private detail(details: Omit<Step, "id" | "at" | "text" | "since">, since?: number): number {
    this.newest &&= { ...this.newest, ...details, ...(since !== undefined && { since }) };
    this.servers = Math.max(this.servers, (details.server ?? -1) + 1, ...(details.to ?? []).map((server) => server + 1));
    return this.count - 1;
  }

  private keepNewest(): void {
    const { newest: step, from, stepsMax } = this;
    this.newest = undefined;
    if (step === undefined) {
      return;
    }
    if (LANDMARKS.some((kind) => kind === step.kind)) {
      this.landmarks.push(step);
    }
    if (from === undefined || (step.at >= from && this.stretch.length < stepsMax)) {
      this.stretch.push(step);
    }
    if (this.stretch.length >= 2 * stepsMax) {
      this.stretch = this.stretch.slice(-stepsMax);
    }
  }
}
