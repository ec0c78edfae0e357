/**
 * A preallocated ring of the recent moments of all slots; adding one creates no object.
 * A moment that waits for the disk is entered at once, and gets its time when the sync completes.
 */
import { type Micros, replicaId, type Slot, slot as slotOf, UNASSIGNED } from "../../../paxos/terms/ids.ts";
import type { Moment, SlotTrace } from "./moment.ts";

/**
 * A coordinator of five voters adds ten moments per slot, so this holds three seconds at 2,000 slots a second.
 * That is long enough to ask the other servers about a slot that the coordinator picked.
 */
export const MOMENTS_MAX = 2 ** 16;
const MASK = MOMENTS_MAX - 1;

/** The kinds of moment. The ring stores the index. */
const KINDS = [
  { step: "request", message: "" },
  { step: "sent", message: "propose" },
  { step: "received", message: "propose" },
  { step: "stored", message: "" },
  { step: "sent", message: "accepted" },
  { step: "received", message: "accepted" },
  { step: "decided", message: "" },
  { step: "answered", message: "" },
  { step: "sent", message: "inform" },
  { step: "received", message: "inform" },
] as const satisfies readonly Pick<Moment, "step" | "message">[];

export const REQUEST = 0;
export const SENT_PROPOSE = 1;
export const RECEIVED_PROPOSE = 2;
export const STORED = 3;
export const SENT_ACCEPTED = 4;
export const RECEIVED_ACCEPTED = 5;
export const DECIDED = 6;
export const ANSWERED = 7;
export const SENT_INFORM = 8;
export const RECEIVED_INFORM = 9;

export class MomentRing {
  private readonly slots = new Float64Array(MOMENTS_MAX);
  private readonly kinds = new Uint8Array(MOMENTS_MAX);
  /** The peer, or for a request the number of writes. */
  private readonly details = new Uint32Array(MOMENTS_MAX);
  /** The time, or -lsn while the moment waits for the disk. */
  private readonly times = new Float64Array(MOMENTS_MAX);
  /** Moments that were ever added. */
  private added = 0;
  /** None before this one waits for the disk. */
  private unsyncedFrom = 0;

  add(slot: Slot, kind: number, at: Micros, detail = 0): void {
    const i = this.added++ & MASK;
    this.slots[i] = slot;
    this.kinds[i] = kind;
    this.details[i] = detail;
    this.times[i] = at;
  }

  /** A moment that comes when everything up to `lsn` is synced. */
  addBehind(lsn: number, slot: Slot, kind: number, detail = 0): void {
    this.add(slot, kind, -lsn, detail);
  }

  synced(lsn: number, at: Micros): void {
    const { times, added } = this;
    let left = added;
    for (let n = Math.max(this.unsyncedFrom, added - MOMENTS_MAX); n < added; n++) {
      const time = times[n & MASK] as number;
      if (time < 0 && -time <= lsn) {
        times[n & MASK] = at;
      } else if (time < 0 && left === added) {
        left = n;
      }
    }
    this.unsyncedFrom = left;
  }

  /** The moments of `slot` in order of time, and how many writes were proposed in it here. */
  trace(slot: Slot): Pick<SlotTrace, "slot" | "moments" | "writes"> {
    const moments: Moment[] = [];
    let writes = 0;
    this.each((i) => {
      const at = this.times[i] as number;
      const kind = KINDS[this.kinds[i] as number];
      if (this.slots[i] !== slot || at < 0 || kind === undefined) {
        return;
      }
      const detail = this.details[i] as number;
      if (kind.step === "request") {
        writes = detail;
      }
      moments.push({ ...kind, at, peer: kind.step === "request" ? UNASSIGNED : replicaId(detail) });
    });
    return { slot, moments: moments.sort((a, b) => a.at - b.at), writes };
  }

  /** The newest slot that was answered at `before` or earlier; null without one. */
  newestAnswered(before: Micros): Slot | null {
    let newest: Slot | null = null;
    this.each((i) => {
      if (this.kinds[i] === ANSWERED && (this.times[i] as number) <= before) {
        newest = slotOf(this.slots[i] as number);
      }
    });
    return newest;
  }

  /** Every place in use, the oldest first. */
  private each(look: (i: number) => void): void {
    for (let n = Math.max(0, this.added - MOMENTS_MAX); n < this.added; n++) {
      look(n & MASK);
    }
  }
}
