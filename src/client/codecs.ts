/** The codecs for values that come with the client. None may change a value silently: it throws instead. */
import { utf8Decode } from "../base/utf8.js";
import type { Codec, Schema } from "./api.js";
import { type Difference, differenceOf, isPlainData } from "./json/compare.js";
import { unshared } from "./json/copy.js";
import { merge } from "./json/merge.js";
import { changed } from "./json/refusals.js";
import { parse, stringify, tryStringify } from "./json/source.js";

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

/**
 * JSON, trusted to be a `V`. A write reads back as it was given, or is refused with the field's path. An update leaves the fields that it
 * did not touch as they are stored.
 */
export function json<V>(): Codec<V>;
/** JSON that is checked when read and written. Takes a schema of zod, valibot, arktype or any other library with Standard Schema. */
export function json<V>(schema: Schema<V>): Codec<V>;
export function json<V>(schema?: Schema<V>): Codec<V> {
  const differenceIn = (source: string, value: V): Difference | undefined => differenceOf(value, parse(source, schema));
  const checked = (source: string, value: V): string => {
    const difference = differenceIn(source, value);
    if (difference !== undefined) {
      throw changed(difference);
    }
    return source;
  };
  const encode = (value: V): string => {
    const source = stringify(value);
    return schema === undefined && isPlainData(value) ? source : checked(source, value);
  };
  const revise = (stored: Uint8Array, value: V): string => {
    let source: string;
    let read: V;
    try {
      source = text.decode(stored);
      read = parse(source, schema); // anew, because the program may have changed the one that it got
    } catch {
      return encode(value); // it was not made from what this codec cannot read
    }
    if (tryStringify(read) === source) {
      return encode(value); // the program has seen all that is stored
    }
    const merged = merge(source, read, value, false);
    // A default may depend on the clock or on another field. Then it stays as the program saw it only if it is written.
    return differenceIn(merged, value) === undefined ? merged : checked(merge(source, read, value, true), value);
  };
  const decode = (stored: Uint8Array): V => {
    const value = parse(text.decode(stored), schema);
    return schema === undefined ? value : unshared(value);
  };
  return { encode, decode, revise };
}
