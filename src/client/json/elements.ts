/** Tells which elements of an array a program has kept. It gives back only values, so an element is known by its value. */
import { isSame } from "./compare.ts";
import { tryStringify } from "./source.ts";

type Arrays = { readonly stored: readonly unknown[]; readonly read: readonly unknown[]; readonly given: readonly unknown[] };

type Matching = {
  /** For each given element, the index at which it was read. Undefined if it is new, or was edited. */
  readonly origins: ReadonlyArray<number | undefined>;
  /** The indexes of the elements that were removed, or edited. */
  readonly missing: readonly number[];
};

/** Undefined if the value of an element does not tell how it is stored. */
export function matchElements({ stored, read, given }: Arrays): Matching | undefined {
  const unused = stored.length === read.length ? indexesByText(stored, read) : undefined;
  if (unused === undefined) {
    return undefined;
  }
  const origins = Array.from(given, (element) => {
    const indexes = unused.get(tryStringify(element)) ?? [];
    const first = indexes.at(-1);
    return first !== undefined && isSame(element, read[first]) ? indexes.pop() : undefined;
  });
  return { origins, missing: [...unused.values()].flat() };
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
