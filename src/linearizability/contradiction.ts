/**
 * Shrinks one key's bad history to a few operations that no order explains. An operation is dropped or weakened only if that cannot make a
 * linearizable history bad. The remainder therefore proves the whole history wrong.
 */

import { countUpTo } from "./lost-read.ts";
import type { Operation } from "./operation.ts";
import { DEFAULT_LIMITS, type SearchLimits, searchKey } from "./search.ts";

/** The budget of one shrinking, in steps and operations visited: some seconds. When it is spent, the best result so far is used. */
const WORK_MAX = 20_000_000;

/** `history`: the operations of one key, not linearizable. Returns some of them, in order of start, that are not linearizable either. */
export function findContradiction(
  history: readonly Operation[],
  limits: SearchLimits = DEFAULT_LIMITS,
  workMax: number = WORK_MAX,
): Operation[] {
  const shrinking = new Shrinking(limits, workMax);
  const sorted = history.filter(({ outcome }) => outcome !== "fail").sort((a, b) => a.start - b.start);
  return shrinking.byForgetting(shrinking.byTime(sorted)).map((cut) => shrinking.originalOf(cut));
}

/**
 * The history at time `at`: later operations are left out, and running ones are unanswered. Every such prefix of a linearizable history is
 * linearizable. `originals` maps each changed operation to its original.
 */
export function cutAt(history: readonly Operation[], at: number, originals?: Map<Operation, Operation>): Operation[] {
  const cut: Operation[] = [];
  for (const operation of history) {
    if (operation.start > at) {
      continue;
    }
    if (operation.outcome !== "ok" || (operation.end !== null && operation.end <= at)) {
      cut.push(operation);
    } else {
      const unanswered: Operation = { ...operation, end: null, outcome: "unknown", output: null };
      originals?.set(unanswered, operation);
      cut.push(unanswered);
    }
  }
  return cut;
}

/**
 * Returns `history`, in order of start, with the operations of `history[from, end)` dropped or weakened where that is sound.
 *
 * A read can always be dropped, and so can a write's report of the previous value. The write itself can be dropped if no remaining
 * operation can see it. That holds if each operation that needs its value, or needs another value gone, either ended before it started, or
 * started after a certain write that followed it entirely. In any order, nothing then depends on the value until the next write.
 *
 * The last write of a needed value always stays. A value from nowhere is a violation too, but would hide the real one.
 */
export function forget(
  history: readonly Operation[],
  run: { readonly from: number; readonly end: number },
  originals?: Map<Operation, Operation>,
): Operation[] {
  const left: Operation[] = [];
  const forgotten = new Set<Operation>();
  for (const [i, operation] of history.entries()) {
    const isInRun = i >= run.from && i < run.end;
    if (isInRun && isRead(operation)) {
      continue;
    }
    const kept = isInRun ? withoutResult(operation) : operation;
    if (isInRun) {
      forgotten.add(kept);
    }
    if (kept !== operation) {
      originals?.set(kept, originals.get(operation) ?? operation);
    }
    left.push(kept);
  }
  // In order of start, so that the later writes on which a removal rests are still there when it is decided.
  const visibility = new Visibility(left);
  return left.filter((operation) => !forgotten.has(operation) || visibility.canSee(operation));
}

/**
 * The write without its result: a delete forgets whether it found a value, and a cas that swapped becomes a put. A cas that may have
 * swapped becomes a put that may have happened.
 */
function withoutResult(operation: Operation): Operation {
  const { input, output, outcome } = operation;
  if (input.op === "delete" && outcome === "ok" && output?.deleted !== undefined) {
    return { ...operation, output: { revision: null } };
  }
  if (input.op === "cas") {
    const put: Operation = { ...operation, input: { op: "put", value: input.value } };
    return outcome === "ok" && output?.swapped ? { ...put, output: { revision: null } } : { ...put, outcome: "unknown", output: null };
  }
  return operation;
}

function isRead({ input, output, outcome }: Operation): boolean {
  switch (input.op) {
    case "get":
      return true;
    case "put":
      return false;
    case "delete":
      return outcome === "ok" && output?.deleted === false;
    case "cas":
      return outcome === "ok" && output?.swapped === false;
  }
}

function writtenBy({ input }: Operation): string | null {
  return input.op === "put" || input.op === "cas" ? input.value : null;
}

/** It has certainly happened, and certainly wrote. */
function isCertainWrite(operation: Operation): boolean {
  const { input, output, outcome } = operation;
  return outcome === "ok" && !isRead(operation) && (input.op !== "cas" || output?.swapped === true);
}

const endOf = ({ outcome, end }: Operation): number => (outcome === "ok" && end !== null ? end : Number.POSITIVE_INFINITY);

/** Determines which writes other operations may have seen. */
class Visibility {
  private readonly lookers = new Map<string | null, Operation[]>();
  /** By value, in order of start. */
  private readonly writers = new Map<string | null, Operation[]>();
  /** Operations that saw "anything but" some value, so that any write may matter to them. */
  private readonly opponents: Operation[] = [];
  /** Certain writes in order of start, and the earliest end of any from there on. */
  private readonly certainStarts: number[] = [];
  private readonly earliestEnds: number[] = [];

  constructor(history: readonly Operation[]) {
    for (const operation of history) {
      this.note(operation);
    }
    const certain = history.filter(isCertainWrite);
    let earliest = Number.POSITIVE_INFINITY;
    for (const operation of certain.toReversed()) {
      earliest = Math.min(earliest, endOf(operation));
      this.earliestEnds.push(earliest);
      this.certainStarts.push(operation.start);
    }
    this.earliestEnds.reverse();
    this.certainStarts.reverse();
  }

  /** Whether something may see what the write left. */
  canSee(write: Operation): boolean {
    const hiddenAt = this.earliestEnds[countUpTo(this.certainStarts, endOf(write))] ?? Number.POSITIVE_INFINITY;
    const mayMeet = (other: Operation): boolean => other !== write && endOf(other) >= write.start && other.start <= hiddenAt;
    const lookers = this.lookers.get(writtenBy(write)) ?? [];
    return lookers.some((looker) => mayMeet(looker) || this.isLastSource(write, looker)) || this.opponents.some(mayMeet);
  }

  /** Whether `write` is the only earlier source of the value that `looker` needs. */
  private isLastSource(write: Operation, looker: Operation): boolean {
    const value = writtenBy(write);
    const sources = value === null ? [] : (this.writers.get(value) ?? []);
    return sources.findLast(({ start }) => start <= endOf(looker)) === write;
  }

  private note(operation: Operation): void {
    const { input, output, outcome } = operation;
    if (!isRead(operation)) {
      this.writers.getOrInsert(writtenBy(operation), []).push(operation);
    }
    if (input.op === "get") {
      if (outcome === "ok" && output?.value !== undefined) {
        this.lookers.getOrInsert(output.value, []).push(operation);
      }
    } else if (input.op === "delete" && outcome === "ok" && output?.deleted !== undefined) {
      if (output.deleted) {
        this.opponents.push(operation);
      } else {
        this.lookers.getOrInsert(null, []).push(operation);
      }
    } else if (input.op === "cas") {
      this.lookers.getOrInsert(input.expected, []).push(operation);
      if (outcome === "ok" && output?.swapped !== true) {
        this.opponents.push(operation);
      }
    }
  }
}

/** One shrinking: its budget, and which operation a cut one stands for. */
class Shrinking {
  private readonly limits: SearchLimits;
  private readonly workMax: number;
  private readonly originals = new Map<Operation, Operation>();
  private work = 0;

  constructor(limits: SearchLimits, workMax: number) {
    this.limits = limits;
    this.workMax = workMax;
  }

  originalOf(operation: Operation): Operation {
    return this.originals.get(operation) ?? operation;
  }

  /** The shortest prefix that is bad, by halving: once it is bad it stays so. */
  byTime(history: readonly Operation[]): readonly Operation[] {
    const answers = history.filter(({ outcome }) => outcome === "ok").map(endOf);
    answers.sort((a, b) => a - b);
    let goodBefore = 0;
    let badFrom = answers.length - 1;
    while (goodBefore < badFrom) {
      const middle = (goodBefore + badFrom) >>> 1;
      if (this.isBad(cutAt(history, answers[middle] as number))) {
        badFrom = middle;
      } else {
        goodBefore = middle + 1;
      }
    }
    // If a limit ended one of the searches, this prefix may not be bad. The whole history is used then.
    const shortest = cutAt(history, answers[badFrom] ?? 0, this.originals);
    return this.isBad(shortest) ? shortest : history;
  }

  /** Drops ever smaller runs of operations as long as the rest stays bad. */
  byForgetting(history: readonly Operation[]): readonly Operation[] {
    let left = history;
    for (let size = Math.ceil(left.length / 2); size >= 1;) {
      const before = left;
      left = this.withoutRunsOf(size, left);
      if (size > 1) {
        size = Math.min(size >>> 1, Math.ceil(left.length / 2));
      } else if (left === before || this.isSpent) {
        break;
      }
    }
    return left;
  }

  private withoutRunsOf(size: number, history: readonly Operation[]): readonly Operation[] {
    let left = history;
    for (let from = 0; from < left.length && !this.isSpent;) {
      const fewer = forget(left, { from, end: from + size }, this.originals);
      const gone = left.length - fewer.length;
      const isLess = gone > 0 || fewer.some((operation, i) => operation !== left[i]);
      if (isLess && this.isBad(fewer)) {
        left = fewer;
        from += Math.max(0, size - gone); // the rest of the run is now at `from`
      } else {
        from += size;
      }
    }
    return left;
  }

  private get isSpent(): boolean {
    return this.work >= this.workMax;
  }

  private isBad(history: readonly Operation[]): boolean {
    const stepsMax = Math.min(this.limits.stepsMax, Math.max(0, this.workMax - this.work));
    const { verdict, steps } = searchKey(history, { ...this.limits, stepsMax });
    this.work += steps + history.length;
    return verdict === "not-linearizable";
  }
}
