/** Puts the changes that a program made to a value into the stored JSON, and leaves the rest of that as it is. */
import { below, differenceOf, type Fields, fieldOf, isObject, isPlainArray, isPlainObject, isSame, type Path } from "./compare.js";
import { unseen } from "./refusals.js";
import { stringify, tryStringify } from "./source.js";

/** One part of a value: as it is stored, as the program got it, and as the program gave it back. */
type Versions = { readonly path: Path; readonly stored: unknown; readonly read: unknown; readonly given: unknown };

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/** The new JSON text. A default that the program left as it was is written only with `writesDefaults`. */
export function merge(source: string, read: unknown, given: unknown, writesDefaults: boolean): string {
  const mask = crypto.randomUUID();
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
  const merged = mergePart({ path: undefined, stored: parseMasked(source, mask, isRespelled), read, given });
  for (let next = todo.pop(); next !== undefined; next = todo.pop()) {
    for (const name of Object.keys({ ...next.read, ...next.given })) {
      const stored = fieldOf(next.stored, name);
      const value = mergePart({ path: below(next.path, name), stored, read: fieldOf(next.read, name), given: fieldOf(next.given, name) });
      if (value !== stored) {
        Object.defineProperty(next.stored, name, { value, enumerable: true }); // to assign `__proto__` would make no field
      }
    }
  }
  return stringifyMasked(merged, mask);
}

/**
 * What to store for a changed part that is not merged by its fields. Nothing tells which element of an array became which, so an array
 * may only grow at its end, unless the program has seen all that it holds.
 */
function replacement({ path, stored, read, given }: Versions, mask: string): unknown {
  if (!isObject(stored) || !isObject(given)) {
    return given;
  }
  if (isPlainArray(stored) && isPlainArray(read) && isPlainArray(given) && isSame(given.slice(0, read.length), read)) {
    return stored.concat(given.slice(read.length));
  }
  const isOtherKind = isPlainObject(read) ? isPlainArray(given) : isPlainArray(read) && isPlainObject(given);
  if (isOtherKind) {
    return given;
  }
  const held = parseMasked(stringifyMasked(stored, mask), mask, isRounded); // to respell a number is no reason to refuse
  const lost = differenceOf(held, JSON.parse(tryStringify(read) ?? "null"), path);
  if (lost !== undefined) {
    throw unseen(path, lost, typeof lost.given === "string" && lost.given.startsWith(mask));
  }
  return given;
}

/** Makes a string of each number that `isMasked`: `mask`, which no value has, and then the number as it is written. */
function parseMasked(source: string, mask: string, isMasked: (number: string) => boolean): unknown {
  return JSON.parse(source.replace(STRING_OR_NUMBER, (token) => (!token.startsWith('"') && isMasked(token) ? `"${mask}${token}"` : token)));
}

function stringifyMasked(value: unknown, mask: string): string {
  return stringify(value).replace(new RegExp(`"${mask}([^"]+)"`, "g"), "$1");
}

/** Whether JavaScript writes it otherwise. To a reader in Python or Go, 1.0 is not 1, and 1e+21 is no integer. */
function isRespelled(number: string): boolean {
  return number !== String(Number(number));
}

function isRounded(number: string): boolean {
  return isRespelled(number) && digitsOf(number) !== digitsOf(String(Number(number)));
}

/** The significant digits: "15" for both 1.50 and 15e2. */
function digitsOf(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/\.|e.*/gi, ""))?.[0] ?? "";
}
