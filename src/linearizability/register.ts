/**
 * Prepares one key's history for the search. Values become small integers, each operation gets the value it needs and the one it writes,
 * and unanswered writes are grouped by their effect. It must never leave out anything that could change a verdict.
 */
import { assert, unreachable } from "../base/assert.ts";
import type { Operation } from "./operation.ts";

/** The value of a key that is not there; every register begins with it. */
export const ABSENT = 0;
/** Marks that an operation needs, avoids or writes no particular value. */
export const NONE = -1;

/**
 * Every value that is written but never read and never expected. Nothing can tell two such values apart, so they are one:
 * their writes become interchangeable, which is most of what keeps the search small.
 */
export const UNSEEN = 1;
const FIRST_SEEN = 2;

/**
 * How an operation reads and changes the value. `need`: the value it must meet. `avoid`: the value it must not meet. `write`: what it
 * leaves. With `isMaybe` it writes where it meets `need` and does nothing elsewhere (a cas that was not told whether it swapped).
 */
export type RegisterAccess = { readonly need: number; readonly avoid: number; readonly write: number; readonly isMaybe: boolean };

/** Writes without an answer that do the same: `starts` ascends, microseconds; their indices among all such writes begin at `from`. */
export type UnknownKind = { readonly need: number; readonly write: number; readonly starts: readonly number[]; readonly from: number };

/** One key's history as parallel arrays, with one entry for each answered operation, in order of start. */
export type Register = {
  readonly operations: readonly Operation[];
  readonly starts: Float64Array;
  readonly ends: Float64Array;
  readonly accesses: readonly RegisterAccess[];
  readonly unknownKinds: readonly UnknownKind[];
  readonly unknownCount: number;
  /** Values are the integers below this. */
  readonly valueCount: number;
};

/**
 * Prepares the operations of one key, given in any order. Left out are operations that failed (they have not happened), reads
 * without an answer (they changed nothing and said nothing), and a cas that could only have put the value that it met.
 */
export function prepareRegister(history: readonly Operation[]): Register {
  const values = new Values(history);
  const answered: Array<{ readonly operation: Operation; readonly access: RegisterAccess }> = [];
  const unknown: Array<{ readonly start: number; readonly access: RegisterAccess }> = [];
  for (const operation of history) {
    const access = values.accessOf(operation);
    if (access === null) {
      continue;
    }
    if (operation.outcome === "unknown") {
      unknown.push({ start: operation.start, access });
    } else {
      assert(operation.end !== null && operation.end >= operation.start, "an answered operation ends, and not before it starts");
      answered.push({ operation, access });
    }
  }
  answered.sort((a, b) => a.operation.start - b.operation.start);
  unknown.sort((a, b) => a.start - b.start);
  return {
    operations: answered.map(({ operation }) => operation),
    starts: Float64Array.from(answered, ({ operation }) => operation.start),
    ends: Float64Array.from(answered, ({ operation }) => operation.end ?? Number.POSITIVE_INFINITY),
    accesses: answered.map(({ access }) => access),
    unknownKinds: gatherKinds(unknown),
    unknownCount: unknown.length,
    valueCount: values.count,
  };
}

function gatherKinds(unknown: ReadonlyArray<{ readonly start: number; readonly access: RegisterAccess }>): UnknownKind[] {
  const gathered = new Map<string, { readonly access: RegisterAccess; readonly starts: number[] }>();
  for (const { start, access } of unknown) {
    const name = `${access.need} ${access.write}`;
    gathered.getOrInsert(name, { access, starts: [] }).starts.push(start);
  }
  let from = 0;
  return [...gathered.values()].map(({ access, starts }) => {
    const kind = { need: access.need, write: access.write, starts, from };
    from += starts.length;
    return kind;
  });
}

/** Integers for values. Only those that some operation reads or expects have one of their own. */
class Values {
  private readonly seen = new Map<string, number>();

  constructor(history: readonly Operation[]) {
    for (const { input, output, outcome } of history) {
      if (outcome === "ok" && input.op === "get") {
        this.see(output?.value);
      } else if (outcome !== "fail" && input.op === "cas") {
        this.see(input.expected);
      }
    }
  }

  get count(): number {
    return FIRST_SEEN + this.seen.size;
  }

  /** The operation's access to the register; null if it can be left out. */
  accessOf({ input, output, outcome }: Operation): RegisterAccess | null {
    if (outcome === "fail") {
      return null;
    }
    switch (input.op) {
      case "get":
        return outcome === "ok" && output?.value !== undefined ? reads(this.of(output.value)) : null;
      case "put":
        return { need: NONE, avoid: NONE, write: this.of(input.value), isMaybe: false };
      case "delete":
        if (outcome === "unknown" || output?.deleted === undefined) {
          return { need: NONE, avoid: NONE, write: ABSENT, isMaybe: false };
        }
        return output.deleted ? { need: NONE, avoid: ABSENT, write: ABSENT, isMaybe: false } : reads(ABSENT);
      case "cas":
        return casAccess({ expected: this.of(input.expected), value: this.of(input.value), swapped: output?.swapped, outcome });
      default:
        return unreachable(input);
    }
  }

  private see(value: string | null | undefined): void {
    if (value !== null && value !== undefined && !this.seen.has(value)) {
      this.seen.set(value, FIRST_SEEN + this.seen.size);
    }
  }

  private of(value: string | null): number {
    return value === null ? ABSENT : (this.seen.get(value) ?? UNSEEN);
  }
}

const reads = (need: number): RegisterAccess => ({ need, avoid: NONE, write: NONE, isMaybe: false });

type Cas = {
  readonly expected: number;
  readonly value: number;
  readonly swapped: boolean | undefined;
  readonly outcome: Operation["outcome"];
};

function casAccess({ expected, value, swapped, outcome }: Cas): RegisterAccess | null {
  const isTold = outcome === "ok" && swapped !== undefined;
  if (isTold && !swapped) {
    return { need: NONE, avoid: expected, write: NONE, isMaybe: false };
  }
  if (expected === value) {
    return isTold ? reads(expected) : null;
  }
  return { need: expected, avoid: NONE, write: value, isMaybe: outcome === "ok" && !isTold };
}
