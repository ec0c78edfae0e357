/** From a value to JSON text and back, with errors that name the field. */
import type { Schema } from "../api.ts";
import { below, isObject, type Path } from "./compare.ts";
import { circular, formless, nameOf } from "./refusals.ts";

export function parse<V>(source: string, schema: Schema<V> | undefined): V {
  if (schema === undefined) {
    return JSON.parse(source);
  }
  const result = schema["~standard"].validate(JSON.parse(source));
  if ("then" in result) {
    result.catch(() => undefined); // the error below takes its place
    throw new TypeError("the schema is asynchronous; expected one that answers at once");
  }
  if (result.issues !== undefined) {
    const lines = Array.from(result.issues, ({ message, path: steps = [] }) => {
      const path = steps.reduce<Path>((parent, step) => below(parent, stepOf(step)), undefined);
      return path === undefined ? message : `${nameOf(path)}: ${message}`;
    });
    throw new TypeError(lines.join("; "));
  }
  return result.value;
}

/** Standard Schema gives a step as it is, or as `{ key }`. */
function stepOf(step: unknown): string | number {
  const key = Object(step).key ?? step;
  return typeof key === "number" ? key : String(key);
}

export function stringify(value: unknown): string {
  const source = tryStringify(value) ?? JSON.stringify(value, refuseFormless()); // a replacer is slow, so it only finds the cause
  if (source === undefined) {
    throw formless(undefined, value);
  }
  return source;
}

/** `undefined` if JSON has no form for the value. */
export function tryStringify(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined; // `stringify` tells why
  }
}

/** Makes a replacer that throws where `JSON.stringify` would, but with the path. */
function refuseFormless(): (this: unknown, name: string, part: unknown) => unknown {
  const open: Array<{ readonly part: unknown; readonly path: Path }> = [];
  return function (name, part) {
    while (open.length > 0 && open.at(-1)?.part !== this) {
      open.pop();
    }
    const path = open.length === 0 ? undefined : below(open.at(-1)?.path, Array.isArray(this) ? Number(name) : name);
    if (typeof part === "bigint") {
      throw formless(path, part);
    }
    if (isObject(part) && open.some((outer) => outer.part === part)) {
      throw circular(path);
    }
    open.push({ part, path });
    return part;
  };
}
