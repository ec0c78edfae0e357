/**
 * The order in which a search tries the possible next writes. It never changes a verdict, only the speed: with many concurrent writes,
 * trying them in order of start can take hours.
 */
import { NONE, type Register, UNSEEN } from "./register.ts";

/**
 * Ranks the answered operations. Writes that are never read come first, since the next write covers them. The others follow by deadline:
 * their own end, or the end of the first read that no other write can serve.
 */
export function rankByUrgency({ accesses, ends, unknownKinds, valueCount }: Register): Int32Array {
  const writers = new Int32Array(valueCount);
  const firstReadEnds = new Float64Array(valueCount).fill(Number.POSITIVE_INFINITY);
  accesses.forEach(({ need, write, isMaybe }, i) => {
    if (write !== NONE) {
      writers[write] = (writers[write] as number) + 1;
    }
    if (need !== NONE && !isMaybe) {
      firstReadEnds[need] = Math.min(firstReadEnds[need] as number, ends[i] as number);
    }
  });
  for (const { write, starts } of unknownKinds) {
    writers[write] = (writers[write] as number) + starts.length;
  }
  const urgencies = accesses.map(({ write }, i) => {
    if (write === UNSEEN) {
      return Number.NEGATIVE_INFINITY;
    }
    const end = ends[i] as number;
    return write !== NONE && writers[write] === 1 ? Math.min(end, firstReadEnds[write] as number) : end;
  });
  const order = Array.from(accesses.keys()).sort((a, b) => byUrgency(urgencies[a] as number, urgencies[b] as number) || a - b);
  const ranks = new Int32Array(accesses.length);
  order.forEach((operation, rank) => {
    ranks[operation] = rank;
  });
  return ranks;
}

/** Compares without subtracting, because the difference of two infinities is NaN. */
const byUrgency = (a: number, b: number): number => (a === b ? 0 : a < b ? -1 : 1);
