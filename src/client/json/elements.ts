/** Tells which elements of an array a program has kept. It gives back only values, so an element is known by its value. */
import { isSame } from "./compare.js";
import { tryStringify } from "./source.js";

type Arrays = { readonly stored: readonly unknown[]; readonly read: readonly unknown[]; readonly given: readonly unknown[] };

export type Matching = {
  /** For each given element, the index at which it was read. Undefined if it is new, or was edited. */
  readonly origins: ReadonlyArray<number | undefined>;
  /** The indexes of the elements that were removed, or edited. */
  readonly missing: readonly number[];
  /** False if elements may have been edited: some are new while others are missing, or the order has changed. */
  readonly isCertain: boolean;
};

/** Whether the program has at most added elements at the end. */
export function isAppended({ read, given }: Arrays): boolean {
  return isSame(given.slice(0, read.length), read);
}

/** `stored` and `read` must have the same length. Undefined if the value of an element does not tell how it is stored. */
export function matchElements(arrays: Arrays): Matching | undefined {
  const { stored, read, given } = arrays;
  if (isAppended(arrays)) {
    return { origins: Array.from(given, (_, at) => (at < read.length ? at : undefined)), missing: [], isCertain: true };
  }
  if (given.length === 0) {
    return { origins: [], missing: [...read.keys()], isCertain: true };
  }
  const unused = indexesByText(stored, read);
  if (unused === undefined) {
    return undefined;
  }
  const origins = Array.from(given, (element) => {
    const indexes = unused.get(tryStringify(element)) ?? [];
    const first = indexes.at(-1);
    return first !== undefined && isSame(element, read[first]) ? indexes.pop() : undefined;
  });
  const kept = origins.filter((origin) => origin !== undefined);
  const missing = [...unused.values()].flat();
  const isInOrder = kept.every((origin, at) => origin > (kept[at - 1] ?? -1));
  return { origins, missing, isCertain: isInOrder && (missing.length === 0 || kept.length === given.length) };
}

/** The indexes of the elements that read alike, with the first one last. Undefined if two of those are stored differently. */
function indexesByText(stored: readonly unknown[], read: readonly unknown[]): Map<string | undefined, number[]> | undefined {
  const groups = new Map<string | undefined, number[]>();
  for (let at = read.length - 1; at >= 0; at--) {
    const text = tryStringify(read[at]);
    const indexes = groups.get(text) ?? [];
    if (!isSame(stored[at], stored[indexes[0] ?? at])) {
      return undefined;
    }
    indexes.push(at);
    groups.set(text, indexes);
  }
  return groups;
}
