/** The codecs for values that come with the client. None may change a value silently: it throws instead. */
import { utf8Decode } from "../base/utf8.js";
import type { Codec, Schema } from "./api.js";

/** Text in UTF-8. This is the default. */
export const text: Codec<string> = {
  encode(value) {
    if (typeof value !== "string") {
      throw new TypeError(`it is of type ${typeof value}; expected a string, or another codec such as db.as(json())`);
    }
    return value;
  },
  decode(stored) {
    const value = utf8Decode(stored);
    if (value === undefined) {
      throw new TypeError("it is not UTF-8 text; read it with db.as(bytes)");
    }
    return value;
  },
};

/** Bytes as they are. */
export const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (stored) => new Uint8Array(stored), // a view would hold the whole network buffer
};

/** JSON, trusted to be a `V`. */
export function json<V>(): Codec<V>;
/** JSON that is checked when read and written. Takes a schema of zod, valibot, arktype or any other library with Standard Schema. */
export function json<V>(schema: Schema<V>): Codec<V>;
export function json<V>(schema?: Schema<V>): Codec<V> {
  const parse = (source: string): V => (schema === undefined ? JSON.parse(source) : validate(schema, JSON.parse(source)));
  return {
    encode(value) {
      const source: string | undefined = JSON.stringify(value);
      if (source === undefined) {
        throw new TypeError(`JSON has no form for a value of type ${typeof value}`);
      }
      if (source.includes("null") || source.includes("{}")) {
        JSON.stringify(value, refuseLoss); // a replacer is slow, and what it looks for leaves one of these marks
      }
      if (schema !== undefined) {
        parse(source); // checks what a reader will get, so nothing unreadable is stored
      }
      return source;
    },
    decode: (stored) => parse(text.decode(stored)),
  };
}

/** Objects whose contents JSON does not see. */
const OPAQUE = /^(Map|Set|WeakMap|WeakSet|Promise|RegExp|ArrayBuffer|Blob|URLSearchParams|Headers|.*Iterator|.*Generator)$/;

/** A replacer that throws where JSON would write `null` or `{}` in place of a value. */
function refuseLoss(field: string, value: unknown): unknown {
  const kind = typeof value === "object" ? Object.prototype.toString.call(value).slice("[object ".length, -1) : "";
  const isOpaque = OPAQUE.test(kind);
  if (isOpaque || (typeof value === "number" && !Number.isFinite(value))) {
    const where = field === "" ? "" : ` in '${field}'`;
    throw new TypeError(`JSON has no form for ${isOpaque ? `the ${kind}` : value}${where}${kind === "Promise" ? "; await it" : ""}`);
  }
  return value;
}

function validate<V>(schema: Schema<V>, value: unknown): V {
  const result = schema["~standard"].validate(value);
  if ("then" in result) {
    result.catch(() => undefined); // the error below takes its place
    throw new TypeError("the schema is asynchronous; expected one that answers at once");
  }
  if (result.issues !== undefined) {
    const pathOf = (path: readonly unknown[] = []): string => path.map((step) => `${String(Object(step).key ?? step)}: `).join("");
    throw new TypeError(result.issues.map(({ message, path }) => `${pathOf(path)}${message}`).join("; "));
  }
  return result.value;
}
