/**
 * The cost of each fault: the gap between answered writes that began with it, and whether another server took over. It sees only the
 * writing client's answers, so it must never call a fault harmless while nobody wrote.
 */
import { millisText } from "../../../base/quantities.js";

/** A gap is a fault's own if it begins within this time: a few answers may still be on their way. Milliseconds. */
const OWN_MS = 300;
/** A longer gap that begins within this time is mentioned too. Either counts until the next fault at most. Milliseconds. */
export const COST_MS = 10_000;
/** Faults that are kept. */
export const COSTS_MAX = 30;
/** The shortest gap that is reported. Below it, the slowest write is reported instead. Milliseconds. */
const GAP_MS_MIN = 20;

/** A fault as a person sees it. Times are milliseconds since 1970. */
export type Cost = {
  readonly number: number;
  readonly atMs: number;
  readonly cause: string;
  readonly result: string;
  readonly commands: readonly string[];
  /** The longest gap between answered writes that began with the fault. */
  readonly gap: { readonly fromMs: number; readonly ms: number };
  readonly isOpen: boolean;
};

type Entry = Pick<Cost, "number" | "atMs" | "cause" | "commands"> & {
  readonly coordinator: string;
  /** When the next fault came. */
  nextMs: number;
  /** Whether a client wrote meanwhile. */
  isWatched: boolean;
  gap: Cost["gap"];
  /** The longest gap that began later. */
  later: Cost["gap"];
  slowestMs: number;
  successor: string;
};

export class Costs {
  /** The newest last. */
  private readonly entries: Entry[] = [];
  private count = 0;
  private lastAnswerMs = 0;
  private isWriting = false;
  private coordinator = "";

  /** A fault happened. `commands` would do the same by hand. */
  note(atMs: number, cause: string, commands: readonly string[]): void {
    const last = this.entries.at(-1);
    if (last !== undefined) {
      this.lengthen(last, atMs);
      last.nextMs = atMs;
    }
    const { coordinator, isWriting: isWatched } = this;
    const gap = { fromMs: atMs, ms: 0 };
    const outcome = { nextMs: Number.POSITIVE_INFINITY, isWatched, gap, later: gap, slowestMs: 0, successor: "" };
    this.entries.push({ number: ++this.count, atMs, cause, commands, coordinator, ...outcome });
    this.entries.splice(0, this.entries.length - COSTS_MAX);
  }

  /** Records that the client starts or stops writing. */
  writes(atMs: number, isWriting: boolean): void {
    if (isWriting && !this.isWriting) {
      this.lastAnswerMs = atMs;
    }
    this.isWriting = isWriting;
  }

  /** A write was answered at `atMs`, after `ms`. */
  answered(atMs: number, ms: number): void {
    const last = this.entries.at(-1);
    if (last !== undefined && this.isWaiting(last)) {
      this.lengthen(last, atMs);
      last.slowestMs = Math.max(last.slowestMs, ms);
      last.isWatched = true;
    }
    this.lastAnswerMs = atMs;
  }

  /** `name` coordinates now, such as "server 3". */
  coordinates(name: string, atMs: number): void {
    const last = this.entries.at(-1);
    if (last !== undefined && last.coordinator !== "" && name !== last.coordinator && atMs < last.atMs + COST_MS) {
      last.successor = name;
    }
    this.coordinator = name;
  }

  /** The newest first. */
  list(nowMs: number): readonly Cost[] {
    return this.entries.toReversed().map((entry) => {
      const waited = this.gapOf(entry, nowMs);
      const isWaiting = this.isWriting && this.isWaiting(entry);
      const isOpen = isWaiting && isOwn(entry, waited) && waited.ms >= Math.max(GAP_MS_MIN, entry.gap.ms);
      const later = isWaiting && !isOwn(entry, waited) ? longer(entry.later, waited) : entry.later;
      const { number, atMs, cause, commands } = entry;
      const gap = isOpen ? waited : entry.gap;
      return {
        number,
        atMs,
        cause,
        commands,
        gap,
        isOpen,
        result: `${resultOf(entry, gap, isOpen)}${laterText(entry, later)}`.trimStart(),
      };
    });
  }

  /** Whether the current gap began in the window of `entry`. It may end long after. */
  private isWaiting({ atMs, nextMs }: Entry): boolean {
    return nextMs === Number.POSITIVE_INFINITY && this.lastAnswerMs < atMs + COST_MS;
  }

  private lengthen(entry: Entry, endMs: number): void {
    if (this.isWriting && this.isWaiting(entry)) {
      const gap = this.gapOf(entry, endMs);
      const which = isOwn(entry, gap) ? "gap" : "later";
      entry[which] = longer(entry[which], gap);
    }
  }

  private gapOf({ atMs }: Entry, endMs: number): Cost["gap"] {
    const fromMs = Math.max(atMs, this.lastAnswerMs);
    return { fromMs, ms: Math.max(0, endMs - fromMs) };
  }
}

function isOwn({ atMs }: Entry, { fromMs }: Cost["gap"]): boolean {
  return fromMs < atMs + OWN_MS;
}

function laterText({ atMs, gap }: Entry, { fromMs, ms }: Cost["gap"]): string {
  return ms > Math.max(GAP_MS_MIN, gap.ms)
    ? ` A gap of ${millisText(ms)} began ${millisText(fromMs - atMs)} later, and may have another cause.`
    : "";
}

function longer(a: Cost["gap"], b: Cost["gap"]): Cost["gap"] {
  return b.ms > a.ms ? b : a;
}

function resultOf({ successor, isWatched, slowestMs }: Entry, gap: Cost["gap"], isOpen: boolean): string {
  if (!isWatched) {
    return "Nobody wrote then.";
  }
  const takeover = successor === "" ? "" : `${successor.charAt(0).toUpperCase()}${successor.slice(1)} took over. `;
  if (isOpen) {
    return `${takeover}No write for ${millisText(gap.ms)} so far.`;
  }
  if (gap.ms === 0) {
    return takeover.trimEnd(); // a moment ago
  }
  const isTold = successor !== "" || gap.ms >= GAP_MS_MIN || slowestMs === 0;
  return `${takeover}${isTold ? `No write for ${millisText(gap.ms)}.` : `No write took longer than ${millisText(slowestMs)}.`}`;
}
