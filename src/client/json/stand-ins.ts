/**
 * Takes long integers through a schema. `z.number()` refuses a bigint, so the schema checks a number nearby, a stand-in, and the integer
 * takes its place in the output. If a stand-in does not come out, the schema may have converted it: it runs again with the bigint.
 */
import { isSame } from "./compare.ts";
import { unshared } from "./copy.ts";
import { narrowed, parseNumbers, widened } from "./numbers.ts";

type Outcome<V> = { readonly value: V } | { readonly error: unknown };

const NONSENSE = Symbol();

/** `rounded` has the integers that the schema may have converted, and for which it takes no bigint, or rounds one. */
export function validateExactly<V>(source: string, validate: (input: unknown) => V): { value: V; rounded: readonly bigint[] } {
  const stored = parseNumbers(source, widened);
  const standIns = standInsFor(stored);
  const integers = new Map<unknown, bigint>();
  for (const [integer, standIn] of standIns) {
    integers.set(standIn, integer).set(BigInt(standIn), integer).set(String(standIn), integer); // schemas coerce to these too
  }
  const missing = new Set(standIns.keys());
  const restore = (part: unknown): unknown => {
    const integer = integers.get(part);
    if (integer === undefined) {
      return part;
    }
    missing.delete(integer);
    return typeof part === "number" ? narrowed(integer) : typeof part === "string" ? String(integer) : integer;
  };
  /** `hand` gives what the schema gets for an integer that is still missing. */
  const run = (hand: (integer: bigint) => unknown): Outcome<V> => {
    const convert = (part: unknown): unknown =>
      typeof part !== "bigint" ? part : missing.has(part) ? hand(part) : (standIns.get(part) ?? part);
    try {
      return { value: unshared(validate(unshared(stored, convert)), restore) };
    } catch (error) {
      return { error };
    }
  };
  const withNumbers = run((integer) => standIns.get(integer));
  const withBigints = missing.size === 0 ? withNumbers : run((integer) => integer);
  if ("error" in withNumbers) {
    if ("error" in withBigints) {
      throw withNumbers.error;
    }
    return { value: withBigints.value, rounded: [] };
  }
  if (missing.size === 0 || "error" in withBigints) {
    return { value: withNumbers.value, rounded: [...missing] };
  }
  // A schema that hides an integer, or refuses a bigint with `.catch(0)`, gives what it gives for nonsense.
  const withNonsense = run(() => NONSENSE);
  const isIgnored = isSame(withBigints, withNonsense);
  if (isSame(withBigints, withNumbers)) {
    // `z.coerce.number()` takes a bigint, and rounds it.
    const differs = (integer: bigint): boolean => BigInt(standIns.get(integer) ?? integer) !== integer;
    return { value: withNumbers.value, rounded: isIgnored ? [] : [...missing].filter(differs) };
  }
  return isIgnored ? { value: withNumbers.value, rounded: [...missing] } : { value: withBigints.value, rounded: [] };
}

/** Ids that follow each other round to the same number. Stand-ins keep their order, and look like nothing else that is stored. */
function standInsFor(stored: unknown): Map<bigint, number> {
  const parts = new Set<unknown>();
  unshared(stored, (part) => parts.add(part));
  const taken = new Set(parts.values().map(String));
  const integers = [...parts].filter((part) => typeof part === "bigint").filter((integer) => Number.isFinite(Number(integer)));
  const standIns = new Map<bigint, number>();
  let last = -Number.MAX_VALUE;
  for (const integer of integers.sort((one, other) => Number(one - other))) {
    do {
      last = Math.max(Number(integer), last + Math.abs(last) * Number.EPSILON);
    } while ([last, BigInt(last)].map(String).some((text) => text !== String(integer) && taken.has(text)));
    standIns.set(integer, last);
  }
  return standIns;
}
