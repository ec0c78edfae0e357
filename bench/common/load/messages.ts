/**
 * Puts and gets of either system, and the check of their answers, as bytes. One template per kind of call, changed in place, so
 * that a call costs the generator next to nothing. Knows nothing of connections and time.
 */
import type { Call, Method } from "./call.ts";
import { bytesField, Cursor, grpcMessage, WIRE_BYTES, WIRE_VARINT } from "./protobuf.ts";

/** A store's calls, and where their answers hold what is checked: numbers of protobuf fields, from the outside in. */
export type Api = {
  readonly putPath: string;
  readonly getPath: string;
  /** The value in the answer to a get. */
  readonly value: readonly number[];
  /** The revision in the answer to a put; empty where the answer has none. */
  readonly revision: readonly number[];
};

/** Synod's own API, and etcd's, which both systems speak. */
export type ApiName = "synod" | "etcd";

/** Both requests are the same in both APIs: field 1 the key, field 2 the value. etcd's Range is linearizable unless told otherwise. */
export const APIS: Readonly<Record<ApiName, Api>> = {
  synod: { putPath: "/keyvaluestore.KeyValueStore/PutPair", getPath: "/keyvaluestore.KeyValueStore/GetValue", value: [1], revision: [] },
  etcd: { putPath: "/etcdserverpb.KV/Put", getPath: "/etcdserverpb.KV/Range", value: [2, 5], revision: [1, 3] },
};

export const KEY_PREFIX = "bench-key-";
const DIGITS = 6;
/** Bytes of each key, and of the smallest value: a value begins with its key, so that another key's value is noticed. */
export const KEY_BYTES = KEY_PREFIX.length + DIGITS;
export const KEYS_MAX = 10 ** DIGITS;

/** The bytes of a request, in which every occurrence of the key is changed in place. */
export class Template {
  readonly bytes: Buffer;
  private readonly digitsFrom: readonly number[];

  constructor(bytes: Buffer) {
    const digitsFrom: number[] = [];
    for (let at = bytes.indexOf(KEY_PREFIX); at >= 0; at = bytes.indexOf(KEY_PREFIX, at + KEY_BYTES)) {
      digitsFrom.push(at + KEY_PREFIX.length);
    }
    this.bytes = bytes;
    this.digitsFrom = digitsFrom;
  }

  /** The bytes for `key`, good until the next call. */
  of(key: number): Buffer {
    for (const from of this.digitsFrom) {
      let rest = key;
      for (let at = from + DIGITS - 1; at >= from; at--) {
        this.bytes[at] = 48 + (rest % 10);
        rest = (rest / 10) | 0;
      }
    }
    return this.bytes;
  }
}

/** The value of key 0. */
export function firstValue(valueBytes: number): Buffer {
  if (valueBytes < KEY_BYTES) {
    throw new Error(`a value holds its key: at least ${KEY_BYTES} bytes`);
  }
  const value = Buffer.alloc(valueBytes, "v");
  value.write(FIRST_KEY.toString("latin1"), "latin1");
  return value;
}

export const FIRST_KEY = Buffer.from(KEY_PREFIX + "0".repeat(DIGITS));

export class Puts implements Method {
  readonly path: string;
  readonly isPut = true;
  private readonly revision: readonly number[];
  private readonly request: Template;
  private readonly cursor = new Cursor();

  constructor({ putPath, revision }: Api, valueBytes: number) {
    this.path = putPath;
    this.revision = revision;
    this.request = new Template(grpcMessage(Buffer.concat([bytesField(1, FIRST_KEY), bytesField(2, firstValue(valueBytes))])));
  }

  body({ key }: Call): Buffer {
    return this.request.of(key);
  }

  fault(call: Call, bytes: Buffer, from: number, end: number): string | null {
    const { cursor, revision } = this;
    if (revision.length === 0) {
      return null;
    }
    if (!cursor.set(bytes, from, end).find(revision, WIRE_VARINT)) {
      return "the answer to a put has no revision";
    }
    call.revision = cursor.number();
    return null;
  }
}

export class Gets implements Method {
  readonly path: string;
  readonly isPut = false;
  private readonly valuePath: readonly number[];
  private readonly request = new Template(grpcMessage(bytesField(1, FIRST_KEY)));
  private readonly value: Template;
  private readonly cursor = new Cursor();

  constructor({ getPath, value }: Api, valueBytes: number) {
    this.path = getPath;
    this.valuePath = value;
    this.value = new Template(firstValue(valueBytes));
  }

  body({ key }: Call): Buffer {
    return this.request.of(key);
  }

  fault({ key }: Call, bytes: Buffer, from: number, end: number): string | null {
    const { cursor } = this;
    if (!cursor.set(bytes, from, end).find(this.valuePath, WIRE_BYTES)) {
      return `key ${key} is absent`;
    }
    const value = this.value.of(key);
    const isSame = cursor.end - cursor.from === value.length && value.compare(bytes, cursor.from, cursor.end) === 0;
    return isSame ? null : `key ${key} does not have the value that was put`;
  }
}
