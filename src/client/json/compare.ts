/** Whether a value reads back as it was given. A field is an own, enumerable property with a name; one that is `undefined` is absent. */

/** The way from a whole value, which is `undefined`, to one of its parts. */
export type Path = { readonly parent: Path; readonly step: string | number; readonly depth: number } | undefined;
export type Difference = { readonly path: Path; readonly given: unknown; readonly read: unknown };
export type Fields = Record<string, unknown>;
type Field = { readonly whole: object; readonly name: string; readonly path: Path };
/** Two parts to compare. If they stand for the contents of two instances, or for named fields of two arrays, `owner` has those. */
type Pair = Difference & { readonly owner: Difference | undefined };

/** A schema can make values with cycles. It is slow to remember what was compared, so that begins at a depth which is rare without one. */
const DEPTH_UNGUARDED_MAX = 64;

export function below(parent: Path, step: string | number): Path {
  return { parent, step, depth: (parent?.depth ?? 0) + 1 };
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Also without a prototype, and from another realm, such as Jest's. */
export function isPlainObject(value: unknown): value is Fields {
  if (!isObject(value)) {
    return false;
  }
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || (prototype === null ? !JSON.isRawJSON(value) : Object.getPrototypeOf(prototype) === null);
}

/** In every realm the prototype of arrays is an array, and that of a subclass is not. */
export function isPlainArray(value: unknown): value is unknown[] {
  return Array.isArray(value) && Array.isArray(Object.getPrototypeOf(value));
}

/** The names of the fields that an array has beside its elements. JSON drops them. Counting is much faster than listing the indexes. */
export function namesIn(array: unknown[]): string[] {
  return Object.values(array).length > array.length ? Object.keys(array).slice(array.length) : [];
}

/** Whether JSON has a form for this value that is no object. */
export function isScalar(value: unknown): boolean {
  return typeof value === "string" || Number.isFinite(value) || typeof value === "boolean" || value === null;
}

/** Never what the object inherits, such as `constructor`. */
export function fieldOf(value: unknown, name: string): unknown {
  return isObject(value) && Object.hasOwn(value, name) ? Reflect.get(value, name) : undefined;
}

export function classOf(value: object): string {
  return Object.getPrototypeOf(value)?.constructor?.name || "Object";
}

/** A shortcut: true only if `JSON.parse` gives the value back, so that there is no need to try. `JSON.stringify` must have taken it. */
export function isPlainData(value: unknown): boolean {
  const todo = isScalar(value) ? [] : [value];
  while (todo.length > 0) {
    const next = todo.pop();
    const isArray = isPlainArray(next);
    if (!(isArray || isPlainObject(next)) || hasToJson(next) || (isArray && namesIn(next).length > 0)) {
      return false;
    }
    for (const part of isArray ? next : Object.values(next)) {
      if (!isScalar(part) && (isArray || part !== undefined)) {
        todo.push(part);
      }
    }
  }
  return true;
}

export function isSame(one: unknown, other: unknown): boolean {
  return one === other || (differenceOf(one, other) === undefined && differenceOf(other, one) === undefined);
}

/** A part of `given` that `read` lacks or has otherwise. `read` may have more fields: those are a schema's defaults. */
export function differenceOf(given: unknown, read: unknown, path?: Path): Difference | undefined {
  const todo: Pair[] = [{ path, given, read, owner: undefined }];
  let compared: Map<unknown, Set<unknown>> | undefined;
  for (let pair = todo.pop(); pair !== undefined; pair = todo.pop()) {
    if (compared !== undefined || (pair.path?.depth ?? 0) > DEPTH_UNGUARDED_MAX) {
      compared ??= new Map();
      const partners = compared.get(pair.given) ?? new Set();
      if (partners.has(pair.read)) {
        continue;
      }
      compared.set(pair.given, partners.add(pair.read));
    }
    if (!compareTop(pair, todo)) {
      return pair.owner ?? pair;
    }
  }
  return undefined;
}

/** The outermost fields, at any depth, that `value` has and each of `others` lacks. What the fields hold does not count. */
export function extraFields(value: unknown, others: readonly unknown[]): readonly Field[] {
  const extras: Field[] = [];
  const todo = new Map<unknown, { readonly path: Path; readonly others: readonly unknown[] }>([[value, { path: undefined, others }]]);
  for (const [whole, beside] of todo) {
    if (!isPlainObject(whole) && !isPlainArray(whole)) {
      continue;
    }
    for (const [name, part] of Object.entries(whole)) {
      const path = below(beside.path, Array.isArray(whole) ? Number(name) : name);
      const parts = beside.others.map((other) => fieldOf(other, name));
      if (part !== undefined && parts.every((other) => other === undefined)) {
        extras.push({ whole, name, path });
      } else if (isObject(part) && !todo.has(part)) {
        todo.set(part, { path, others: parts }); // the loop goes on to it
      }
    }
  }
  return extras;
}

/** Whether the two are alike but for their parts, which it adds to `todo`. */
function compareTop(pair: Pair, todo: Pair[]): boolean {
  const { path, given, read, owner } = pair;
  if (typeof given === "bigint" && typeof read === "number") {
    return !Number.isSafeInteger(read) && String(given) === String(read); // some long ids happen to fit a number
  }
  if (!isObject(given) || !isObject(read)) {
    return given === read || Object.is(given, read); // -0 is 0, and NaN is NaN
  }
  const add = (step: string | number, givenPart: unknown, readPart: unknown, partOwner = owner): void => {
    if (givenPart !== readPart) {
      todo.push({ path: below(path, step), given: givenPart, read: readPart, owner: partOwner });
    }
  };
  if (isPlainArray(given) && isPlainArray(read)) {
    for (let index = 0; index < given.length && index < read.length; index++) {
      add(index, given[index], read[index]);
    }
    for (const name of namesIn(given)) {
      add(name, Reflect.get(given, name), Reflect.get(read, name), owner ?? pair);
    }
    return given.length === read.length;
  }
  if (isPlainObject(given) && isPlainObject(read)) {
    for (const name of Object.keys(given)) {
      if (given[name] !== undefined) {
        add(name, given[name], fieldOf(read, name));
      }
    }
    return true;
  }
  const contents = classOf(given) === classOf(read) ? contentsOf(given) : undefined;
  todo.push({ path, given: contents, read: contentsOf(read), owner: owner ?? pair });
  return contents !== undefined;
}

/** What an instance of a class holds, or `undefined` if that cannot be seen. Such an instance equals no other. */
function contentsOf(instance: object): unknown[] | undefined {
  if (Symbol.iterator in instance && ("size" in instance || "length" in instance)) {
    return Array.from(instance as Iterable<unknown>);
  }
  if (hasToJson(instance)) {
    return [instance.toJSON()];
  }
  const tag = Object.prototype.toString.call(instance);
  if (tag === "[object RegExp]" || tag === "[object Error]") {
    return [String(instance), { ...instance }];
  }
  return Object.keys(instance).length === 0 || hasPrivateFields(instance) ? undefined : [{ ...instance }];
}

function hasToJson(value: object): value is { toJSON(): unknown } {
  return typeof (value as Fields)["toJSON"] === "function";
}

/** Only the source of a class tells. */
function hasPrivateFields(instance: object): boolean {
  for (let prototype = Object.getPrototypeOf(instance); prototype !== null; prototype = Object.getPrototypeOf(prototype)) {
    if (String(prototype.constructor).includes("this.#")) {
      return true;
    }
  }
  return false;
}
