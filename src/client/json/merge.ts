/** Puts the changes that a program made to a value into the stored JSON, and leaves the rest of that as it is. */
import { below, differenceOf, type Fields, fieldOf, isObject, isPlainArray, isPlainObject, isSame, type Path } from "./compare.js";
import { unseen } from "./refusals.js";
import { stringify, tryStringify } from "./source.js";

/** One part of a value: as it is stored, as the program got it, and as the program gave it back. */
type Versions = { readonly path: Path; readonly stored: unknown; readonly read: unknown; readonly given: unknown };

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;
/** A number with at most 15 digits and no exponent is never rounded. */
const MAYBE_ROUNDED = /\d(?:[\d.]{15}|e)/i;

/** The new JSON text. A default that the program left as it was is written only with `writesDefaults`. */
export function merge(source: string, read: unknown, given: unknown, writesDefaults: boolean): string {
  const mask = MAYBE_ROUNDED.test(source) ? crypto.randomUUID() : undefined;
  const todo: Array<{ readonly path: Path; readonly stored: Fields; readonly read: Fields; readonly given: Fields }> = [];
  /** Returns what to store. An object is changed in place, when its turn comes. */
  const mergePart = ({ path, stored, read, given }: Versions): unknown => {
    if (isPlainObject(stored) && isPlainObject(read) && isPlainObject(given)) {
      todo.push({ path, stored, read, given });
      return stored;
    }
    const isKept = isSame(given, read) && !(writesDefaults && stored === undefined);
    return isKept ? stored : replacement({ path, stored, read, given }, mask);
  };
  const merged = mergePart({ path: undefined, stored: JSON.parse(maskNumbers(source, mask)), read, given });
  for (let next = todo.pop(); next !== undefined; next = todo.pop()) {
    for (const name of Object.keys({ ...next.read, ...next.given })) {
      const stored = fieldOf(next.stored, name);
      const value = mergePart({ path: below(next.path, name), stored, read: fieldOf(next.read, name), given: fieldOf(next.given, name) });
      if (value !== stored) {
        Object.defineProperty(next.stored, name, { value, enumerable: true }); // to assign `__proto__` would make no field
      }
    }
  }
  return unmaskNumbers(stringify(merged), mask);
}

/**
 * What to store for a changed part that is not merged by its fields. Nothing tells which element of an array became which, so an array
 * may only grow at its end, unless the program has seen all that it holds.
 */
function replacement({ path, stored, read, given }: Versions, mask: string | undefined): unknown {
  if (!isObject(stored) || !isObject(given)) {
    return given;
  }
  if (isPlainArray(stored) && isPlainArray(read) && isPlainArray(given) && isSame(given.slice(0, read.length), read)) {
    return stored.concat(given.slice(read.length));
  }
  const isOtherKind = isPlainObject(read) ? isPlainArray(given) : isPlainArray(read) && isPlainObject(given);
  const lost = isOtherKind ? undefined : differenceOf(stored, JSON.parse(tryStringify(read) ?? "null"), path);
  if (lost !== undefined) {
    throw unseen(path, lost, mask !== undefined && typeof lost.given === "string" && lost.given.startsWith(mask));
  }
  return given;
}

/** Makes a string of each number that JavaScript would round: `mask`, which no value has, and then the number as it is written. */
function maskNumbers(source: string, mask: string | undefined): string {
  return mask === undefined ? source : source.replace(STRING_OR_NUMBER, (token) => (isRounded(token) ? `"${mask}${token}"` : token));
}

function unmaskNumbers(source: string, mask: string | undefined): string {
  return mask === undefined ? source : source.replace(new RegExp(`"${mask}([^"]+)"`, "g"), "$1");
}

function isRounded(token: string): boolean {
  return !token.startsWith('"') && MAYBE_ROUNDED.test(token) && digitsOf(token) !== digitsOf(String(Number(token)));
}

/** The significant digits: "15" for both 1.50 and 15e2. */
function digitsOf(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/\.|e.*/gi, ""))?.[0] ?? "";
}
