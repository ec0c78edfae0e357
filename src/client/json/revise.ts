/** Writes a value over the JSON from which it was read, and checks that it reads back as it was given. */
import type { Schema } from "../api.js";
import { differenceOf, extraField } from "./compare.js";
import { merge } from "./merge.js";
import { changed, surviving } from "./refusals.js";
import { parse, tryStringify } from "./source.js";

/** The new JSON text. Undefined if `source` has nothing to keep: the program has seen all of it, or cannot have read it. */
export function revise<V>(source: string | undefined, given: V, schema: Schema<V> | undefined): string | undefined {
  const read = tryParse(source, schema); // anew, because the program may have changed the one that it got
  if (source === undefined || read === undefined || tryStringify(read) === source) {
    return undefined;
  }
  const echo = schema && tryParse(tryStringify(given), schema);
  let merged = merge(source, { read, given, echo });
  let readBack = parse(merged, schema);
  if (differenceOf(given, readBack) !== undefined) {
    // There is no echo if the schema refuses its own output. A default that has moved meanwhile must be written all the same.
    merged = merge(source, { read, given, echo: given });
    readBack = parse(merged, schema);
  }
  const difference = differenceOf(given, readBack);
  if (difference !== undefined) {
    throw changed(difference);
  }
  // A field that was not given is a default if the echo has it too. Otherwise it comes from a stored field that no reader sees.
  const survivor = schema && extraField(readBack, [given, echo]);
  if (survivor !== undefined && extraField(JSON.parse(merged), [readBack]) !== undefined) {
    throw surviving(survivor);
  }
  return merged;
}

function tryParse<V>(source: string | undefined, schema: Schema<V> | undefined): V | undefined {
  try {
    return source === undefined ? undefined : parse(source, schema);
  } catch {
    return undefined;
  }
}
