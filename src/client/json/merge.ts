/**
 * Puts the changes that a program made to a value into the stored JSON, and leaves the rest of that as it is. With a schema that hides x:
 *
 *   stored            read       given     result
 *   {"n":1,"x":2.0}   {n:1}      {n:2}     {"n":2,"x":2.0}
 *   [1.0,2.0]         [1,2]      [2,3,1]   [2.0,3,1.0]
 *   [{"n":1,"x":2}]   [{n:1}]    [{n:2}]   refused: it may be another element, to which x does not belong
 *
 * Add no further case: refuse it, and name the remedy.
 */
import {
  below,
  differenceOf,
  extraFields,
  type Fields,
  fieldOf,
  isObject,
  isPlainArray,
  isPlainObject,
  isSame,
  type Path,
} from "./compare.ts";
import { matchElements } from "./elements.ts";
import { exact, isRounded, parseNumbers, parseVerbatim } from "./numbers.ts";
import { unseen } from "./refusals.ts";
import { parse, stringify, tryStringify } from "./source.ts";

/** A value as the program got it, and as it gave it back. */
type Values<Part = unknown> = { readonly read: Part; readonly given: Part };
/** One part of a value. */
type Versions<Part = unknown> = Values<Part> & { readonly path: Path; readonly stored: Part };
/** Stored objects whose fields are still to be changed, in place. */
type Todo = Array<Versions<Fields>>;

/** The new JSON text. A default that the program left as it was is written only with `writesDefaults`. */
export function merge(source: string, values: Values, writesDefaults: boolean): string {
  const root = { ...values, path: undefined, stored: parseVerbatim(source) };
  const todo: Todo = [];
  const mergePart = (part: Versions): unknown => {
    if (writesDefaults && part.stored === undefined) {
      return part.given;
    }
    return areAll(isPlainArray, part) ? mergeElements(part, todo) : mergeWhole(part, todo);
  };
  const merged = mergePart(root);
  for (let next = todo.pop(); next !== undefined; next = todo.pop()) {
    const { path, stored, read, given } = next;
    for (const name of Object.keys({ ...read, ...given })) {
      const before = fieldOf(stored, name);
      const value = mergePart({ path: below(path, name), stored: before, read: fieldOf(read, name), given: fieldOf(given, name) });
      if (value !== before) {
        Object.defineProperty(stored, name, { value, enumerable: true }); // to assign `__proto__` would make no field
      }
    }
  }
  return stringify(merged);
}

/** Returns what to store. An object is merged when its turn comes. Anything else is kept or replaced. */
function mergeWhole(part: Versions, todo: Todo): unknown {
  if (areAll(isPlainObject, part)) {
    todo.push(part);
    return part.stored;
  }
  return isSame(part.given, part.read) ? part.stored : replace(part);
}

/**
 * Elements keep their stored form. An edit can make one element look like another, so fields that the program has not seen could end
 * up in the wrong one. An array that has such fields may thus only grow at its end, or be cleared.
 */
function mergeElements(part: Versions<unknown[]>, todo: Todo): unknown {
  const { path, stored, read, given } = part;
  if (isSame(given.slice(0, read.length), read)) {
    return stored.concat(given.slice(read.length));
  }
  const matching = extraFields(stored, [read]).length === 0 ? matchElements(part) : undefined;
  if (matching === undefined) {
    return given.length === 0 ? given : replace(part);
  }
  const { origins, missing } = matching;
  const gone = missing.map((at) => ({ path: below(path, at), stored: stored[at], read: read[at], given: undefined }));
  const newCount = origins.filter((origin) => origin === undefined).length;
  // One new element in place of one that is gone is either its edit, or shares with it only what reads the same.
  const edited = newCount === 1 && gone.length === 1 ? gone[0] : undefined;
  for (const element of newCount > 0 && edited === undefined ? gone : []) {
    refuseUnseen(path, element);
  }
  const mergeNew = (at: number): unknown => (edited === undefined ? given[at] : mergeWhole({ ...edited, given: given[at] }, todo));
  return origins.map((origin, at) => (origin === undefined ? mergeNew(at) : stored[origin]));
}

/** Returns the given part, unless the stored one holds more than the program has seen. */
function replace(part: Versions): unknown {
  const { path, stored, read, given } = part;
  const isOtherKind = isPlainObject(read) ? isPlainArray(given) : isPlainArray(read) && isPlainObject(given);
  if (isObject(given) && isObject(stored) && !JSON.isRawJSON(stored) && !isOtherKind) {
    refuseUnseen(path, part);
  }
  return given;
}

function refuseUnseen(changed: Path, { path, stored, read }: Versions): void {
  // To respell a number is no reason to refuse.
  const held = parseNumbers(stringify(stored), (number, text) => (isRounded(number, text) ? JSON.rawJSON(text) : exact(number, text)));
  const lost = differenceOf(held, parse(tryStringify(read) ?? "null"), path);
  if (lost !== undefined) {
    throw unseen(changed, lost);
  }
}

function areAll<Part>(isKind: (value: unknown) => value is Part, part: Versions): part is Versions<Part> {
  return isKind(part.stored) && isKind(part.read) && isKind(part.given);
}
