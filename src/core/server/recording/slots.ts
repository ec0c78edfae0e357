/**
 * Records the progress of each slot in the ring of moments. It runs only while somebody is watching, only reads each step's event and
 * effects, and creates no objects. It must never change its input.
 */
import type { Effect, Event } from "../../../paxos/terms/effect.ts";
import { type Micros, type ReplicaId, SLOT_ZERO, type Slot, slotAfter, UNASSIGNED } from "../../../paxos/terms/ids.ts";
import type { InformPart, Message } from "../../../paxos/terms/message.ts";
import { LIMITS } from "../terms/config.ts";
import type { SlotTrace } from "./moment.ts";
import {
  ANSWERED,
  DECIDED,
  MomentRing,
  RECEIVED_ACCEPTED,
  RECEIVED_INFORM,
  RECEIVED_PROPOSE,
  REQUEST,
  SENT_ACCEPTED,
  SENT_INFORM,
  SENT_PROPOSE,
  STORED,
} from "./moment-ring.ts";
import type { Slowest } from "./slowest.ts";

type Persist = Extract<Effect, { kind: "persist" }>;

/** The most slots that can be undecided at once. */
const WINDOW = LIMITS.windowSlots.max;

export class Slots {
  private readonly ring = new MomentRing();
  private readonly slowest: Slowest;
  /** The arrival time of the first request in each slot that this server proposed and has not answered; 0 if there is none. */
  private readonly requested = new Float64Array(WINDOW);
  /** The others were told that all up to here is decided; null before the first Inform. */
  private informed: Slot | null = null;
  /** The highest slot that was proposed in this ballot: a Propose below it is a repetition for one voter, and is left out. */
  private proposed: Slot = SLOT_ZERO;
  /** Arrival time and count of the writes in the next batch. */
  private since: Micros = 0;
  private writes = 0;

  constructor(slowest: Slowest) {
    this.slowest = slowest;
  }

  /** The next step proposes `writes` writes, the earliest of which arrived at `since`. */
  proposing(since: Micros, writes: number): void {
    this.since = since;
    this.writes = writes;
  }

  step(event: Event, effects: readonly Effect[]): void {
    const { now } = event;
    let informant: ReplicaId | null = null;
    if (event.kind === "receive") {
      this.onReceive(event.message, event.header.from, now);
      informant = informOf(event.message) === null ? null : event.header.from;
    } else if (event.kind === "persisted") {
      this.ring.synced(event.lsn, now);
    } else if (event.kind === "propose") {
      this.onRequest(effects, Math.min(this.since, now)); // the server's own writes come when they are proposed
    }
    for (const effect of effects) {
      if (effect.kind === "send") {
        this.onSend(effect.message, now);
      } else if (effect.kind === "persist") {
        this.onPersist(effect);
      } else if (effect.kind === "apply") {
        if (informant !== null) {
          this.ring.add(effect.slot, RECEIVED_INFORM, now, informant);
        }
        this.ring.add(effect.slot, DECIDED, now);
      } else if (effect.kind === "coordination" && !effect.active) {
        this.forgetBallot();
      }
    }
  }

  /** `slot` is applied, and its calls are answered. Counts where this server proposed it. */
  answered(slot: Slot, now: Micros): void {
    const from = this.requested[slot % WINDOW] as number;
    if (from > 0) {
      this.requested[slot % WINDOW] = 0;
      this.ring.add(slot, ANSWERED, now);
      this.slowest.answered(slot, now - from, now);
    }
  }

  newestAnswered(before: Micros): Slot | null {
    return this.ring.newestAnswered(before);
  }

  trace(slot: Slot): Pick<SlotTrace, "slot" | "moments" | "writes"> {
    return this.ring.trace(slot);
  }

  private forgetBallot(): void {
    this.requested.fill(0);
    this.informed = null;
    this.proposed = SLOT_ZERO;
  }

  private onReceive(message: Message, from: ReplicaId, now: Micros): void {
    if (message.kind === "propose") {
      this.ring.add(message.slot, RECEIVED_PROPOSE, now, from);
    } else if (message.kind === "accepted") {
      for (const slot of message.slots) {
        this.ring.add(slot, RECEIVED_ACCEPTED, now, from);
      }
    }
  }

  /** The batch got its slot, as its record says. */
  private onRequest(effects: readonly Effect[], since: Micros): void {
    for (const effect of effects) {
      const record = effect.kind === "persist" ? effect.records[0] : undefined;
      if (record?.kind === "accept") {
        this.ring.add(record.slot, REQUEST, since, this.writes);
        this.requested[record.slot % WINDOW] = since;
      }
    }
  }

  private onSend(message: Message, now: Micros): void {
    if (message.kind === "propose" && message.slot > this.proposed) {
      this.proposed = message.slot;
      this.ring.add(message.slot, SENT_PROPOSE, now, UNASSIGNED);
    }
    const decided = informOf(message)?.decided;
    if (decided !== undefined) {
      for (let slot = slotAfter(this.informed ?? decided); slot <= decided; slot = slotAfter(slot)) {
        this.ring.add(slot, SENT_INFORM, now, UNASSIGNED);
      }
      this.informed = decided;
    }
  }

  private onPersist({ lsn, records, thenSend }: Persist): void {
    for (const record of records) {
      if (record.kind === "accept") {
        this.ring.addBehind(lsn, record.slot, STORED);
      }
    }
    for (const { message } of thenSend) {
      if (message.kind === "propose") {
        this.proposed = message.slot;
        this.ring.addBehind(lsn, message.slot, SENT_PROPOSE, UNASSIGNED);
      } else if (message.kind === "accepted") {
        for (const slot of message.slots) {
          this.ring.addBehind(lsn, slot, SENT_ACCEPTED, message.ballot.replica);
        }
      }
    }
  }
}

/** The Inform that the message carries; null if it has none. */
function informOf(message: Message): InformPart | null {
  switch (message.kind) {
    case "propose":
    case "inform":
      return message.inform;
    case "ping":
      return message.coordinator?.inform ?? null;
    default:
      return null;
  }
}
