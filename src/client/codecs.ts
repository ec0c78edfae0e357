/** The codecs for values that come with the client. None may change a value silently: it throws instead. */
import { utf8Decode } from "../base/utf8.ts";
import type { Codec, Schema } from "./api.ts";
import { differenceOf, isPlainData } from "./json/compare.ts";
import { unshared } from "./json/copy.ts";
import { changed } from "./json/refusals.ts";
import { revise } from "./json/revise.ts";
import { parse, stringify } from "./json/source.ts";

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
 * did not touch as they are stored. An integer is read as a bigint if a number would write other digits.
 */
export function json<V>(): Codec<V>;
/** JSON that is checked when read and written. Takes a synchronous Standard Schema: one of zod, valibot or arktype, but not of Yup. */
export function json<V>(schema: Schema<V>): Codec<V>;
export function json<V>(schema?: Schema<V>): Codec<V> {
  const write = (value: V, replaced: string): string => {
    const source = stringify(value);
    const difference = schema === undefined && isPlainData(value) ? undefined : differenceOf(value, parse(source, schema, replaced));
    if (difference !== undefined) {
      throw changed(difference);
    }
    return source;
  };
  const encode = (value: V): string => write(value, "");
  const decode = (stored: Uint8Array): V => {
    const value = parse(text.decode(stored), schema);
    return schema === undefined ? value : unshared(value);
  };
  return {
    encode,
    decode,
    revise(stored, value) {
      // A codec such as `{ ...json(), encode: compress }` has this method too, but its own stored form.
      const isUnchanged = this.encode === encode && this.decode === decode;
      const source = isUnchanged ? utf8Decode(stored) : undefined;
      return source === undefined ? this.encode(value) : (revise(source, value, schema) ?? write(value, source));
    },
  };
}
