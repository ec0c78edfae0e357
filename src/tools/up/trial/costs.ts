/**
 * The cost of each fault: the gap between answered writes that began with it, and whether another server took over. It sees only the
 * writing client's answers, so it must never call a fault harmless while that client did not run.
 */
import type { Cost as CostMessage } from "../../../api/gen/trial_pb.ts";
import { millisText } from "../../../base/quantities.ts";

/** A gap is a fault's own if it begins within this time: a few answers may still be on their way. Milliseconds. */
const OWN_MS = 300;
/** A longer gap that begins within this time is mentioned too. Either counts until the next fault at most. Milliseconds. */
export const COST_MS = 10_000;
/** Faults that are kept. */
export const COSTS_MAX = 30;
/** The shortest gap that is reported. Below it, the slowest write is reported instead. Milliseconds. */
const GAP_MS_MIN = 20;
/** A fault that comes after this long without a write has not stopped the writes. Milliseconds. */
const STOPPED_MS = 500;

type Cost = Omit<CostMessage, "$typeName">;
/** A time without an answered write. `fromMs` is in milliseconds since 1970. */
type Gap = { readonly fromMs: number; readonly ms: number };

/** What a fault does that can lead to another coordinator: it `ousts` the present one, or it `mends` a cluster that may have none. */
export type Impact = "ousts" | "mends" | "other";

type Entry = Pick<Cost, "number" | "cause" | "command"> & {
  readonly atMs: number;
  /** Whether the client ran when the fault came. */
  readonly isWatched: boolean;
  /** Whether it came during an outage. That remains the cost of the fault with which it began. */
  readonly isInOutage: boolean;
  /** The longest gap that began with the fault. */
  gap: Gap;
  /** The longest gap that began later. */
  later: Gap;
  slowestMs: number;
  successor: string;
  /** Whether the client stopped before `gap` was over. */
  isCutShort: boolean;
};

export class Costs {
  /** The newest last. */
  private readonly entries: Entry[] = [];
  private count = 0n;
  private lastAnswerMs = 0;
  private isWriting = false;
  /** The newest fault, until the client stops. During an outage, all faults since it began. */
  private measured: readonly Entry[] = [];
  /** The fault that the next coordinator is credited to. */
  private awaiting: Entry | undefined;
  /** The last server that was seen to coordinate, and whether it still does. */
  private coordinator = "";
  private isVacant = false;

  /** A fault happened. `command` would cause it again. */
  note(atMs: number, cause: string, command: string, impact: Impact = "other"): void {
    const isRecovering = impact === "mends" || this.awaiting !== undefined;
    const isInOutage = this.waitedMs(atMs) >= STOPPED_MS || (isRecovering && this.measured.some((entry) => this.isOpen(entry, atMs)));
    this.lengthen(atMs);
    const gap = { fromMs: atMs, ms: 0 };
    const outcome = { isWatched: this.isWriting, isInOutage, gap, later: gap, slowestMs: 0, successor: "", isCutShort: false };
    const entry = { number: ++this.count, atMs, cause, command, ...outcome };
    this.entries.push(entry);
    this.entries.splice(0, this.entries.length - COSTS_MAX);
    if (this.isWriting) {
      this.measured = isInOutage ? [...this.measured, entry].slice(-COSTS_MAX) : [entry];
    }
    if (impact !== "other") {
      this.awaiting = impact === "ousts" || this.isVacant ? this.measured.at(-1) : undefined;
    }
  }

  /** Records that the client starts or stops writing. */
  writes(atMs: number, isWriting: boolean): void {
    for (const entry of this.measured) {
      entry.isCutShort = this.isOpen(entry, atMs);
    }
    this.lengthen(atMs);
    this.measured = [];
    this.awaiting = undefined;
    this.lastAnswerMs = atMs;
    this.isWriting = isWriting;
  }

  /** A write was answered at `atMs`, after `ms`. */
  answered(atMs: number, ms: number): void {
    this.lengthen(atMs);
    this.measured = this.measured.slice(-1);
    const [newest] = this.measured;
    if (newest !== undefined && this.isWaiting(newest)) {
      newest.slowestMs = Math.max(newest.slowestMs, ms);
    }
    this.lastAnswerMs = atMs;
  }

  /** How long no write has been answered while the client runs. */
  waitedMs(nowMs: number): number {
    return nowMs - this.lastAnswerMs;
  }

  /** `name` coordinates now, such as "server 3"; empty if none does. */
  coordinates(name: string, atMs: number): void {
    const { awaiting, coordinator, isVacant } = this;
    this.isVacant = name === "";
    if (name === "" || (name === coordinator && !isVacant)) {
      return;
    }
    if (awaiting !== undefined && coordinator !== "" && name !== coordinator && atMs < awaiting.atMs + COST_MS) {
      awaiting.successor = name;
    }
    this.awaiting = undefined;
    this.coordinator = name;
  }

  /** The newest first. */
  list(nowMs: number): Cost[] {
    return this.entries.toReversed().map((entry) => {
      const waited = this.gapOf(entry, nowMs);
      const isOpen = this.isOpen(entry, nowMs);
      const later = this.isWaiting(entry) && !isOwn(entry, waited) ? longer(entry.later, waited) : entry.later;
      const { number, atMs, cause, command } = entry;
      const gap = isOpen ? waited : entry.gap;
      const result = `${resultOf(entry, gap, isOpen)}${laterText(entry, later)}`.trimStart();
      const times = { atMs: BigInt(Math.round(atMs)), gapFromMs: BigInt(Math.round(gap.fromMs)), gapMs: gap.ms };
      return { number, cause, command, result, isOpen, ...times };
    });
  }

  /** Whether the current gap began in the window of `entry`. It may end long after. */
  private isWaiting(entry: Entry): boolean {
    return this.measured.includes(entry) && this.lastAnswerMs < entry.atMs + COST_MS;
  }

  /** Whether the current gap is the cost of `entry`. */
  private isOpen(entry: Entry, nowMs: number): boolean {
    const waited = this.gapOf(entry, nowMs);
    return this.isWaiting(entry) && isOwn(entry, waited) && waited.ms >= Math.max(GAP_MS_MIN, entry.gap.ms);
  }

  private lengthen(endMs: number): void {
    for (const entry of this.measured.filter((one) => this.isWaiting(one))) {
      const gap = this.gapOf(entry, endMs);
      const which = isOwn(entry, gap) ? "gap" : "later";
      entry[which] = longer(entry[which], gap);
    }
  }

  private gapOf({ atMs }: Entry, endMs: number): Gap {
    const fromMs = Math.max(atMs, this.lastAnswerMs);
    return { fromMs, ms: Math.max(0, endMs - fromMs) };
  }
}

function isOwn({ atMs, isInOutage }: Entry, { fromMs }: Gap): boolean {
  return isInOutage ? fromMs === atMs : fromMs < atMs + OWN_MS;
}

function laterText({ atMs, gap }: Entry, { fromMs, ms }: Gap): string {
  return ms > Math.max(GAP_MS_MIN, gap.ms)
    ? ` A gap of ${millisText(ms)} began ${millisText(fromMs - atMs)} later, and may have another cause.`
    : "";
}

function longer(a: Gap, b: Gap): Gap {
  return b.ms > a.ms ? b : a;
}

function resultOf({ successor, isWatched, isInOutage, isCutShort, slowestMs }: Entry, gap: Gap, isOpen: boolean): string {
  if (!isWatched) {
    return "Not measured: the test client runs only while this view is open.";
  }
  const takeover = successor === "" ? "" : `${successor.charAt(0).toUpperCase()}${successor.slice(1)} took over. `;
  if (isInOutage) {
    const end = isOpen || isCutShort || gap.ms === 0 ? "" : `, and resumed ${millisText(gap.ms)} later`;
    return `${takeover}Writes had stopped before${end}.`;
  }
  if (isOpen) {
    return `${takeover}No write for ${millisText(gap.ms)} so far.`;
  }
  if (isCutShort) {
    return `${takeover}No write for ${millisText(gap.ms)}, and then the test client stopped.`;
  }
  if (gap.ms === 0) {
    return takeover.trimEnd(); // a moment ago
  }
  const isTold = successor !== "" || gap.ms >= GAP_MS_MIN || slowestMs === 0;
  return `${takeover}${isTold ? `No write for ${millisText(gap.ms)}.` : `No write took longer than ${millisText(slowestMs)}.`}`;
}
