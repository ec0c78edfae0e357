/**
 * The messages of KeyValueStore, read and written by hand over views: they are the hot path.
 * Protobuf's rules hold: fields in any order, the last occurrence of a field wins, unknown fields are skipped, an absent one is empty.
 * Nothing here copies a key or value; what is returned is valid only as long as the input is.
 */
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { bytesTag, FieldReader, numberTag } from "../../base/field-reader.ts";
import { FieldWriter, fieldBytes } from "../../base/field-writer.ts";

/** The fields of the requests. Bytes that a message lacks are empty, numbers are 0. */
export type KeyValue = {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly session: Uint8Array;
  /** Infinity where it is above the safe integers. */
  readonly seq: number;
  readonly firstUnacked: number;
  readonly expected: Uint8Array | undefined;
};

const KEY = bytesTag(1);
const VALUE = bytesTag(2);
const SESSION = bytesTag(3);
const SEQ = numberTag(4);
const FIRST_UNACKED = numberTag(5);
const EXPECTED = bytesTag(6);
const SCRATCH_BYTES = 64 * 1024;

const reader = new FieldReader();
const writer = new FieldWriter();

/**
 * A GetRequest, or a request of a write, or undefined where the bytes are not one. `hasValue` says whether field 2 is the value
 * or unknown; of the other fields the caller takes those that its message has. All are views into `input`.
 */
export function decodeKeyValue(input: Uint8Array, hasValue: boolean): KeyValue | undefined {
  try {
    return readKeyValue(reader.begin(input), hasValue);
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return undefined;
    }
    throw error;
  }
}

function readKeyValue(fields: FieldReader, hasValue: boolean): KeyValue {
  let key = EMPTY_BYTES as Uint8Array;
  let value = EMPTY_BYTES as Uint8Array;
  let session = EMPTY_BYTES as Uint8Array;
  let expected: Uint8Array | undefined;
  let seq = 0;
  let firstUnacked = 0;
  while (fields.next()) {
    const { tag } = fields;
    if (tag === KEY) {
      key = fields.bytes();
    } else if (tag === VALUE && hasValue) {
      value = fields.bytes();
    } else if (tag === SESSION) {
      session = fields.bytes();
    } else if (tag === SEQ) {
      seq = fields.number();
    } else if (tag === FIRST_UNACKED) {
      firstUnacked = fields.number();
    } else if (tag === EXPECTED) {
      expected = fields.bytes();
    } else {
      fields.skip();
    }
  }
  return { key, value, session, seq, firstUnacked, expected };
}

/** Where GetResponses are put together; grows to the largest one. */
let scratch = new Uint8Array(SCRATCH_BYTES);

/** A GetResponse with the bytes of `source` in [from, end). It is valid until the next call: a new array would cost more than the rest. */
export function encodeSlice(source: Uint8Array, from: number, end: number): Uint8Array {
  const bytes = fieldBytes(end - from);
  if (bytes > scratch.length) {
    scratch = new Uint8Array(Math.max(bytes, 2 * scratch.length));
  }
  return writer.begin(scratch).slice(1, source, from, end).written();
}
