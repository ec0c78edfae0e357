/** Separates a schema's output from the schema. */
import { type Fields, isPlainArray, isPlainObject } from "./compare.ts";

/**
 * `value` with new plain objects and arrays. A schema may give all its readers the same default, such as the list in
 * `.default({ tags: [] })`. A change of that in place would show in every other key, and would not look like a change to an update.
 * `convert` gives the copy of every other part.
 */
export function unshared<V>(value: V, convert = (part: unknown): unknown => part): V {
  const copies = new Map<object, Fields | unknown[]>();
  const copyOf = (part: unknown): unknown => {
    if (!(isPlainObject(part) || isPlainArray(part))) {
      return convert(part);
    }
    const copy = copies.get(part) ?? (Array.isArray(part) ? Object.assign([], part) : { ...part });
    copies.set(part, copy);
    return copy;
  };
  const result = copyOf(value);
  for (const [original, copy] of copies) {
    for (const name of Object.keys(copy)) {
      (copy as Fields)[name] = copyOf((copy as Fields)[name]); // this adds to `copies`, so the loop reaches every depth
    }
    if (Object.isFrozen(original)) {
      Object.freeze(copy);
    }
  }
  return result as V;
}
