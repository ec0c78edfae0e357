/** The codec against protobuf-es, for every message of our proto files; and the bounds of a request. */
import { deepEqual, equal, match, notEqual, ok, throws } from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMessage, fromBinary, type Message, toBinary } from "@bufbuild/protobuf";
import { configureTextEncoding, getTextEncoding } from "@bufbuild/protobuf/wire";
import { AssertionFailure } from "../../base/assert.ts";
import { ByteWriter, concatBytes, MalformedBytes } from "../../base/bytes.ts";
import { bytesTag } from "../../base/field-reader.ts";
import { nextInt, seedPrng } from "../../base/prng.ts";
import { damaged } from "../../base/testing/mutation.ts";
import { SEED, sized } from "../../base/testing/run-settings.ts";
import { StatusResponseSchema } from "../gen/admin_pb.ts";
import * as wire from "../gen/etcd/rpc_pb.ts";
import { pick, randomMessage, SCHEMAS } from "../testing/random-message.ts";
import { decode, decodeCopy, encode, fromBytes } from "./messages.ts";
import { FIELDS_MAX, NAME_BYTES_MAX } from "./request-bounds.ts";

const ROUNDS = sized({ short: 15, full: 100 });

/** Invalid bytes that the library reads nevertheless, and groups, which proto3 does not have. */
const STRICTER = /wrong wire type|overruns its parent|beyond its message|does not end|above 32 bits|wire type that proto3 does not have/;

// Left alone, the library drops a U+FEFF at the start of a string.
const exact = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
configureTextEncoding({ ...getTextEncoding(), decodeUtf8: (bytes) => exact.decode(bytes) });

function byLibrary(schema: DescMessage, bytes: Uint8Array): Message {
  return fromBinary(schema, bytes, { readUnknownFields: false });
}

function field(number: number, ...parts: readonly Uint8Array[]): Uint8Array {
  return new ByteWriter().varint(bytesTag(number)).bytes(concatBytes(parts)).finish();
}

test("property: every message has the library's bytes, and is read as the library reads it, also if two follow each other", () => {
  const prng = seedPrng(SEED);
  for (const schema of SCHEMAS) {
    for (let round = 0; round < ROUNDS; round++) {
      const message = randomMessage(prng, schema);
      const bytes = toBinary(schema, message);
      deepEqual(encode(schema, message), bytes, schema.typeName);
      deepEqual(fromBytes(schema, bytes), message);
      const merged = concatBytes([bytes, toBinary(schema, randomMessage(prng, schema))]);
      deepEqual(fromBytes(schema, merged), byLibrary(schema, merged));
    }
  }
});

test("property: damaged, truncated and foreign bytes are read as the library reads them, or refused for a known reason", () => {
  const prng = seedPrng(SEED);
  const counts = { read: 0, refused: 0 };
  for (const schema of SCHEMAS) {
    for (let round = 0; round < ROUNDS; round++) {
      const whole = encode(schema, randomMessage(prng, schema));
      const other = pick(prng, SCHEMAS);
      const inputs = [
        damaged(prng, whole, 2),
        whole.slice(0, nextInt(prng, 0, whole.length + 1)),
        encode(other, randomMessage(prng, other)),
      ];
      for (const bytes of inputs) {
        let message: Message;
        try {
          message = fromBytes(schema, bytes);
        } catch (error) {
          ok(error instanceof MalformedBytes, String(error));
          if (!STRICTER.test(error.message)) {
            throws(() => byLibrary(schema, bytes));
          }
          counts.refused++;
          continue;
        }
        deepEqual(message, byLibrary(schema, bytes));
        counts.read++;
      }
    }
  }
  ok(Math.min(counts.read, counts.refused) > SCHEMAS.length, JSON.stringify(counts));
});

test("a message that outgrows the scratch array has the library's bytes, and absent fields may be left out", () => {
  for (const length of [16_380, 131_050, 131_072, 3_000_000]) {
    const kv = { key: Uint8Array.of(1), value: new Uint8Array(length).fill(7), version: 2n };
    const init = { header: { revision: 5n }, kvs: [kv, kv], count: 2n };
    deepEqual(encode(wire.RangeResponseSchema, init), toBinary(wire.RangeResponseSchema, create(wire.RangeResponseSchema, init)));
  }
});

test("a number that does not fit its field is a bug", () => {
  for (const init of [{ level: -1 }, { level: 1.5 }, { lag: -1n }, { lag: 1n << 64n }]) {
    throws(() => encode(StatusResponseSchema, init), AssertionFailure);
  }
});

test("byte fields are views into the request, or copies", () => {
  const bytes = Buffer.from(encode(wire.PutRequestSchema, { key: Uint8Array.of(1) }));
  equal(decode(wire.PutRequestSchema, bytes).key.buffer, bytes.buffer);
  notEqual(decodeCopy(wire.PutRequestSchema, bytes).key.buffer, bytes.buffer);
});

test("a request has a bounded number of fields, items and levels, and short names; our own messages have no bounds", () => {
  const filters = (count: number): Uint8Array => encode(wire.WatchCreateRequestSchema, { filters: Array(count).fill(1) });
  equal(decode(wire.WatchCreateRequestSchema, filters(FIELDS_MAX)).filters.length, FIELDS_MAX);
  throws(() => decode(wire.WatchCreateRequestSchema, filters(FIELDS_MAX + 1)), /more than 1024 fields/);
  equal(fromBytes(wire.WatchCreateRequestSchema, filters(FIELDS_MAX + 1)).filters.length, FIELDS_MAX + 1);

  let nested: Uint8Array = new Uint8Array();
  for (let level = 0; level < FIELDS_MAX; level++) {
    nested = field(2, field(4, nested));
  }
  throws(() => decode(wire.TxnRequestSchema, nested), /more than 1024 fields/);

  const named = (length: number): Uint8Array => encode(wire.AuthRoleAddRequestSchema, { name: "n".repeat(length) });
  match(decode(wire.AuthRoleAddRequestSchema, named(NAME_BYTES_MAX)).name, /^n+$/);
  throws(() => decode(wire.AuthRoleAddRequestSchema, named(NAME_BYTES_MAX + 1)), /name is longer than 32 KiB/);
});

test("a list whose last number is cut short cannot hide items in an unknown field", () => {
  const [CREATE, FILTERS, UNKNOWN] = [1, 5, 15];
  // The length of this field, f0 15, is also the tag of an unknown number, whose value is the 0.
  const hiding = field(UNKNOWN, Uint8Array.of(0), field(FILTERS, new Uint8Array(2796).fill(1)));
  const request = (filter: number): Uint8Array => field(CREATE, field(FILTERS, Uint8Array.of(filter)), hiding);
  deepEqual((decode(wire.WatchRequestSchema, request(1)).requestUnion.value as wire.WatchCreateRequest).filters, [1]);
  throws(() => decode(wire.WatchRequestSchema, request(0x80)), MalformedBytes);
});
