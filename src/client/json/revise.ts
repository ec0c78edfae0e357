/** Writes a value over the JSON from which it was read, and checks that it reads back as it was given. */
import type { Schema } from "../api.ts";
import { differenceOf, extraFields } from "./compare.ts";
import { merge } from "./merge.ts";
import { changed, surviving } from "./refusals.ts";
import { parse, tryStringify } from "./source.ts";

/** The new JSON text. Undefined if `source` has nothing to keep: the program has seen all of it, or cannot have read it. */
export function revise<V>(source: string, given: V, schema: Schema<V> | undefined): string | undefined {
  const read = tryParse(source, schema); // anew, because the program may have changed the one that it got
  if (read === undefined || tryStringify(read) === source) {
    return undefined;
  }
  const write = (writesDefaults: boolean): string => checked(merge(source, { read, given }, writesDefaults), given, schema, source);
  if (schema === undefined) {
    return write(false);
  }
  // Defaults are written as by a put: the program may have set them on purpose, and they may depend on the clock. But if the schema hides
  // a field, what looks like a default may be that field under another name. The other way is for what does not read back otherwise.
  const showsAll = extraFields(JSON.parse(source), [read]).length === 0;
  try {
    return write(showsAll);
  } catch {
    return write(!showsAll);
  }
}

function checked<V>(merged: string, given: V, schema: Schema<V> | undefined, replaced: string): string {
  const readBack = parse(merged, schema, replaced);
  const difference = differenceOf(given, readBack);
  if (difference !== undefined) {
    throw changed(difference);
  }
  if (schema !== undefined && extraFields(readBack, [given]).length > 0) {
    // A field that was not given is a default only if it also comes without the stored fields that the schema hides.
    const [survivor] = extraFields(readBack, [given, tryParse(withoutHidden(merged, readBack), schema)]);
    if (survivor !== undefined) {
      throw surviving(survivor.path);
    }
  }
  return merged;
}

function withoutHidden(source: string, read: unknown): string {
  const stored: unknown = JSON.parse(source);
  for (const { whole, name } of extraFields(stored, [read]).filter(({ whole }) => !Array.isArray(whole))) {
    Reflect.deleteProperty(whole, name);
  }
  return JSON.stringify(stored);
}

function tryParse<V>(source: string, schema: Schema<V> | undefined): V | undefined {
  try {
    return parse(source, schema);
  } catch {
    return undefined;
  }
}
