/** JSON of etcd's API: what clients send, as messages, and what they get. */
import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMessage, fromBinary, type MessageInitShape, type MessageShape, toBinary } from "@bufbuild/protobuf";
import * as wire from "../../api/gen/etcd/rpc_pb.ts";
import { fc } from "../../base/testing/fast-check.ts";
import { TXN_OPERATIONS_MAX } from "../../core/kv/limits.ts";
import { bytesOfJson } from "./json.ts";
import { jsonOfBytes } from "./json-printer.ts";

function read<Desc extends DescMessage>(schema: Desc, text: string): MessageShape<Desc> {
  return fromBinary(schema, bytesOfJson(schema, text));
}

function written<Desc extends DescMessage>(schema: Desc, init: MessageInitShape<Desc>): string {
  return jsonOfBytes(schema, toBinary(schema, create(schema, init))).toString();
}

test("64 bits keep every digit, as strings and as numbers, and text that looks like a number stays text", () => {
  const id = 7475591113477384195n;
  equal(read(wire.PutRequestSchema, `{"key":"YQ==","lease":${id}}`).lease, id);
  equal(read(wire.PutRequestSchema, `{"key":"YQ==","lease": "${id}"}`).lease, id);
  equal(read(wire.LeaseGrantRequestSchema, '{"TTL":20,"ID":-9223372036854775808}').ID, -(2n ** 63n));
  const name = String.raw`a \"7475591113477384195, 7475591113477384195`;
  equal(read(wire.AuthenticateRequestSchema, `{"name":"${name}"}`).name, name.replace("\\", ""));
  equal(written(wire.LeaseGrantResponseSchema, { ID: id, TTL: 20n }), `{"ID":"${id}","TTL":"20"}`);
});

test("property: a whole number is exact wherever its point and exponent put it, and a further digit is refused", async () => {
  const idOf = (text: string): bigint => read(wire.LeaseGrantRequestSchema, `{"ID":${text}}`).ID;
  const cases = [fc.bigInt({ min: 1n, max: 2n ** 63n - 1n }), fc.nat(18), fc.constantFrom("", "-"), fc.constantFrom("", '"')] as const;
  await fc.assert(
    fc.property(...cases, (id, draw, sign, quote) => {
      const digits = String(id);
      const point = 1 + (draw % digits.length);
      const spelt = (end: string): string =>
        `${quote}${sign}${digits.slice(0, point)}.${digits.slice(point)}${end}e${digits.length - point}${quote}`;
      equal(idOf(spelt("0")), BigInt(sign + digits));
      throws(() => idOf(spelt("000000000000000000001")), /ID is not a whole decimal number/);
    }),
  );
  for (const text of ['""', '" "', '"007"', '"0x10"', '"+5"', '"1e999999999"', "1e-400"]) {
    throws(() => idOf(text), /ID is not a whole decimal number/, text);
  }
  throws(() => read(wire.AuthenticateRequestSchema, '{"name":1e3}'), /expected string/);
});

test("unknown fields are ignored at every depth; an unknown name of a value is not", () => {
  const body = (result: string): string =>
    `{"compare":[{"target":"MOD","result":${result},"mod_revision":"13","key":"YQ==","new":{"a":1}}],"failure":[],"__proto__":[]}`;
  const compare = (result: string) => read(wire.TxnRequestSchema, body(result)).compare[0];
  deepEqual(
    ['"NOT_EQUAL"', "3", "null"].map((result) => compare(result)?.result),
    [3, 3, 0],
  );
  equal(compare("0")?.targetUnion.value, 13n);
  throws(() => compare('"NOTEQUAL"'), /NOTEQUAL/);
});

test("a null stands for an absent field, also beside another choice of its oneof", () => {
  const { success } = read(wire.TxnRequestSchema, '{"compare":null,"success":[{"request_range":null,"request_put":{"key":"YQ=="}}]}');
  equal(success[0]?.request.case, "requestPut");
  equal(read(wire.WatchRequestSchema, '{"create_request":{},"cancel_request":null}').requestUnion.case, "createRequest");
});

test("plain text with a space is not taken for base64", () => {
  throws(() => read(wire.PutRequestSchema, '{"key":"my lock"}'), /key has a space, so it is not base64/);
});

test("an empty body is a request without fields; a body that is not JSON, or of another form, is refused with the reason", () => {
  equal(read(wire.RangeRequestSchema, "").limit, 0n);
  for (const text of ["{", "[]", "7", '{"key":7}', '{"key":"a', `${"[".repeat(100_000)}`, '{"limit":"9223372036854775808"}']) {
    throws(() => read(wire.RangeRequestSchema, text), Error, text.slice(0, 40));
  }
});

test("a request of very many parts is refused before they are read; the largest transaction is not", () => {
  const ops = (count: number, op: string): string => `{"success":[${Array(count).fill(op)}]}`;
  const nested = ops(8, `{"request_txn":${ops(TXN_OPERATIONS_MAX, '{"request_put":{"key":"YQ==","value":"YQ=="}}')}}`);
  equal(read(wire.TxnRequestSchema, nested).success.length, 8);
  for (const part of ["{}", "[]", "null", '""', "1"]) {
    throws(() => read(wire.TxnRequestSchema, ops(1_000_000, part)), /too many names and values/, part);
  }
});

test("a string without an end takes no longer than others", () => {
  throws(() => read(wire.RangeRequestSchema, `{"key":"${'\\"'.repeat(1_000_000)}`), SyntaxError);
});

test("property: base64 gives the same bytes with line ends, in either alphabet, with or without padding", async () => {
  const forms = fc.tuple(
    fc.uint8Array(),
    fc.constantFrom("base64", "base64url"),
    fc.constantFrom("", "\n", "\r\n"),
    fc.integer({ min: 1, max: 9 }),
  );
  await fc.assert(
    fc.property(forms, ([bytes, alphabet, end, width]) => {
      const key = Buffer.from(bytes)
        .toString(alphabet)
        .replace(new RegExp(`.{1,${width}}`, "g"), `$&${end}`);
      deepEqual([...read(wire.DeleteRangeRequestSchema, JSON.stringify({ key })).key], [...bytes]);
    }),
    { seed: 1, numRuns: 500 },
  );
});

test("padding ends a value, and too much of it costs no byte", () => {
  throws(() => read(wire.PutRequestSchema, '{"value":"aA==aA=="}'), /value goes on after its padding/);
  deepEqual([...read(wire.PutRequestSchema, '{"key":"YWI=="}').key], [0x61, 0x62]);
});

test("deep nesting is refused with its limit", () => {
  throws(() => read(wire.TxnRequestSchema, '{"success":[{"request_txn":'.repeat(2000)), /nested deeper than 500 levels/);
});

test("a string may have millions of escapes", () => {
  const text = JSON.stringify({ unknown: '"'.repeat(4_000_000), name: "ann" });
  equal(read(wire.AuthenticateRequestSchema, text).name, "ann");
});
