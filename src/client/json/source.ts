/** From a value to JSON text and back, with errors that name the field. */
import type { Schema } from "../api.ts";
import { below, isObject, type Path } from "./compare.ts";
import { exact, mayHaveLongInteger, numbersIn, parseNumbers } from "./numbers.ts";
import { circular, formless, nameOf } from "./refusals.ts";
import { validateExactly } from "./stand-ins.ts";

/** If `source` is about to be written, `replaced` is the text before it, or empty. */
export function parse<V>(source: string, schema?: Schema<V>, replaced?: string): V {
  if (!mayHaveLongInteger(source)) {
    return schema === undefined ? JSON.parse(source) : validate(JSON.parse(source), schema);
  }
  if (schema === undefined) {
    return parseNumbers(source, exact) as V;
  }
  const { value, rounded } = validateExactly(source, (input) => validate(input, schema));
  if (replaced !== undefined && !new Set(rounded).isSubsetOf(numbersIn(replaced))) {
    throw new TypeError("the schema may have rounded an integer above 2^53; let it take a bigint, as z.coerce.bigint() does");
  }
  return value;
}

function validate<V>(input: unknown, schema: Schema<V>): V {
  const result = schema["~standard"].validate(input);
  if ("then" in result) {
    result.catch(() => undefined); // the error below takes its place
    throw new TypeError("the schema is asynchronous, or one of its checks has thrown; expected one that answers at once");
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
  let source: string | undefined;
  try {
    source = JSON.stringify(value);
  } catch {
    source = JSON.stringify(value, newReplacer()); // a replacer is slow, so it is only the second try
  }
  if (source === undefined) {
    throw formless(value);
  }
  return source;
}

/** `undefined` if JSON has no form for the value. */
export function tryStringify(value: unknown): string | undefined {
  try {
    return stringify(value);
  } catch {
    return undefined;
  }
}

/** It writes a bigint as digits, and refuses a cycle with its path. */
function newReplacer(): (this: unknown, name: string, part: unknown) => unknown {
  const open: Array<{ readonly part: unknown; readonly path: Path }> = [];
  return function (name, part) {
    while (open.length > 0 && open.at(-1)?.part !== this) {
      open.pop();
    }
    const path = open.length === 0 ? undefined : below(open.at(-1)?.path, Array.isArray(this) ? Number(name) : name);
    if (isObject(part) && open.some((outer) => outer.part === part)) {
      throw circular(path);
    }
    open.push({ part, path });
    return typeof part === "bigint" ? JSON.rawJSON(String(part)) : part;
  };
}
