/** Puts the changes that a program made to a value into the stored JSON, and leaves the rest of that as it is. */
import {
  below,
  differenceOf,
  extraField,
  type Fields,
  fieldOf,
  isObject,
  isPlainArray,
  isPlainObject,
  isSame,
  type Path,
} from "./compare.js";
import { isAppended, matchElements } from "./elements.js";
import { isRespelled, isRounded, numbersIn, parseMasked, stringifyMasked } from "./numbers.js";
import { rounded, unseen } from "./refusals.js";
import { tryStringify } from "./source.js";

/**
 * A value as the program got it, and as it gave it back. `echo` is what a reader would get if `given` were stored as a whole. It tells a
 * default from a field that the schema has renamed or converted: only the former can be written back.
 */
type Values<Part = unknown> = { readonly read: Part; readonly given: Part; readonly echo: unknown };
/** One part of a value. */
type Versions<Part = unknown> = Values<Part> & { readonly path: Path; readonly stored: Part };

/** The new JSON text. */
export function merge(source: string, values: Values): string {
  return new Merge(source).run(values);
}

class Merge {
  private readonly mask = crypto.randomUUID();
  /** Stored objects whose fields are still to be changed, in place. */
  private readonly todo: Array<Versions<Fields>> = [];
  private readonly source: string;
  /** What the program got for the stored integers that JavaScript cannot hold, such as ids of 64 bits. */
  private readonly roundedIds: ReadonlySet<number>;

  constructor(source: string) {
    this.source = source;
    const numbers = numbersIn(source).filter(isRounded).map(Number);
    this.roundedIds = new Set(numbers.filter((number) => Math.abs(number) > Number.MAX_SAFE_INTEGER));
  }

  run(values: Values): string {
    const { source, mask, todo } = this;
    const merged = this.mergePart({ ...values, path: undefined, stored: parseMasked(source, mask, isRespelled) });
    for (let next = todo.pop(); next !== undefined; next = todo.pop()) {
      this.mergeFields(next);
    }
    return stringifyMasked(merged, mask);
  }

  private mergeFields({ path, stored, read, given, echo }: Versions<Fields>): void {
    for (const name of Object.keys({ ...read, ...given })) {
      const before = fieldOf(stored, name);
      const values = { read: fieldOf(read, name), given: fieldOf(given, name), echo: fieldOf(echo, name) };
      const value = this.mergePart({ path: below(path, name), stored: before, ...values });
      if (value !== before) {
        Object.defineProperty(stored, name, { value, enumerable: true }); // to assign `__proto__` would make no field
      }
    }
  }

  /** Returns what to store. */
  private mergePart(part: Versions): unknown {
    return areAll(isPlainArray, part) ? this.mergeElements(part) : this.mergeWhole(part);
  }

  /** An object is merged when its turn comes. Anything else is kept or replaced. */
  private mergeWhole(part: Versions): unknown {
    if (areAll(isPlainObject, part)) {
      this.todo.push(part);
      return part.stored;
    }
    const { stored, read, given, echo } = part;
    // The program may have set a field to its default on purpose, and a default may depend on the clock.
    const isDefault = stored === undefined && isSame(given, echo);
    return isSame(given, read) && !isDefault ? stored : this.replace(part);
  }

  /** Elements keep their stored form. Fields that the program has not seen stay only if they cannot end up in the wrong element. */
  private mergeElements(part: Versions<unknown[]>): unknown {
    const { path, stored, read, given, echo } = part;
    if (stored.length !== read.length) {
      return isAppended(part) ? stored.concat(given.slice(read.length)) : this.replace(part); // the schema hides or adds elements
    }
    const matching = matchElements(part);
    if (matching === undefined || (!matching.isCertain && extraField(stored, [read]) !== undefined)) {
      return this.replace(part);
    }
    const { origins, missing } = matching;
    const newCount = origins.filter((origin) => origin === undefined).length;
    const elementAt = (from: number, at: number): Versions => ({
      path: below(path, from),
      stored: stored[from],
      read: read[from],
      given: given[at],
      echo: fieldOf(echo, `${at}`),
    });
    // One new element in place of one that is missing is either its edit, or shares with it only what reads the same.
    const edited = newCount === 1 && missing.length === 1 ? missing[0] : undefined;
    for (const from of newCount > 0 && edited === undefined ? missing : []) {
      this.refuseUnseen(path, elementAt(from, 0));
    }
    return origins.map((origin = edited, at) =>
      origin === undefined ? this.checkNew(below(path, at), given[at]) : this.mergeWhole(elementAt(origin, at)),
    );
  }

  /** Returns the given part, unless the stored one holds more than the program has seen. */
  private replace(part: Versions): unknown {
    const { path, stored, read, given } = part;
    const isOtherKind = isPlainObject(read) ? isPlainArray(given) : isPlainArray(read) && isPlainObject(given);
    if (isObject(given) && isObject(stored) && !isOtherKind) {
      this.refuseUnseen(path, part);
    }
    return this.checkNew(path, given);
  }

  /** Returns a part that is written as it was given. The program may have moved or copied a rounded id there. */
  private checkNew(path: Path, given: unknown): unknown {
    const { roundedIds } = this;
    if (roundedIds.size > 0 && numbersIn(tryStringify(given) ?? "").some((number) => roundedIds.has(Number(number)))) {
      throw rounded(path);
    }
    return given;
  }

  private refuseUnseen(changed: Path, { path, stored, read }: Versions): void {
    const { mask } = this;
    const held = parseMasked(stringifyMasked(stored, mask), mask, isRounded); // to respell a number is no reason to refuse
    const lost = differenceOf(held, JSON.parse(tryStringify(read) ?? "null"), path);
    if (lost !== undefined) {
      throw unseen(changed, lost, typeof lost.given === "string" && lost.given.startsWith(mask));
    }
  }
}

function areAll<Part>(isKind: (value: unknown) => value is Part, part: Versions): part is Versions<Part> {
  return isKind(part.stored) && isKind(part.read) && isKind(part.given);
}
