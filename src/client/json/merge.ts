/** Puts the changes that a program made to a value into the stored JSON, and leaves the rest of that as it is. */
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
import { isRespelled, isRounded, numbersIn, parseMasked, stringifyMasked } from "./numbers.ts";
import { rounded, unseen } from "./refusals.ts";
import { tryStringify } from "./source.ts";

/** A value as the program got it, and as it gave it back. */
type Values<Part = unknown> = { readonly read: Part; readonly given: Part };
/** One part of a value. */
type Versions<Part = unknown> = Values<Part> & { readonly path: Path; readonly stored: Part };

/** The new JSON text. A default that the program left as it was is written only with `writesDefaults`. */
export function merge(source: string, values: Values, writesDefaults: boolean): string {
  return new Merge(source, writesDefaults).run(values);
}

class Merge {
  private readonly mask = crypto.randomUUID();
  /** Stored objects whose fields are still to be changed, in place. */
  private readonly todo: Array<Versions<Fields>> = [];
  private readonly source: string;
  private readonly writesDefaults: boolean;
  /** What the program got for the stored integers that JavaScript cannot hold, such as ids of 64 bits. */
  private readonly roundedIds: ReadonlySet<number>;

  constructor(source: string, writesDefaults: boolean) {
    this.source = source;
    this.writesDefaults = writesDefaults;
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

  private mergeFields({ path, stored, read, given }: Versions<Fields>): void {
    for (const name of Object.keys({ ...read, ...given })) {
      const before = fieldOf(stored, name);
      const value = this.mergePart({ path: below(path, name), stored: before, read: fieldOf(read, name), given: fieldOf(given, name) });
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
    const { stored, read, given } = part;
    const isKept = isSame(given, read) && !(this.writesDefaults && stored === undefined);
    return isKept ? stored : this.replace(part);
  }

  /**
   * Elements keep their stored form. An edit can make one element look like another, so fields that the program has not seen could end
   * up in the wrong one. An array that has such fields may thus only grow at its end, or be cleared.
   */
  private mergeElements(part: Versions<unknown[]>): unknown {
    const { path, stored, read, given } = part;
    if (isSame(given.slice(0, read.length), read)) {
      const added = given.slice(read.length);
      return stored.concat(added.map((element, at) => this.checkNew(below(path, read.length + at), element)));
    }
    const matching = extraFields(stored, [read]).length === 0 ? matchElements(part) : undefined;
    if (matching === undefined) {
      return given.length === 0 ? given : this.replace(part);
    }
    const { origins, missing } = matching;
    const gone = missing.map((at) => ({ path: below(path, at), stored: stored[at], read: read[at], given: undefined }));
    const newCount = origins.filter((origin) => origin === undefined).length;
    // One new element in place of one that is gone is either its edit, or shares with it only what reads the same.
    const edited = newCount === 1 && gone.length === 1 ? gone[0] : undefined;
    for (const element of newCount > 0 && edited === undefined ? gone : []) {
      this.refuseUnseen(path, element);
    }
    const mergeNew = (at: number): unknown =>
      edited === undefined ? this.checkNew(below(path, at), given[at]) : this.mergeWhole({ ...edited, given: given[at] });
    return origins.map((origin, at) => (origin === undefined ? mergeNew(at) : stored[origin]));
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
