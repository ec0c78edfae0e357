/** JsonPrinter against protobuf-es, for random messages of every type that a call answers with. */
import { deepEqual, equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { create, type DescField, type DescMessage, ScalarType, toBinary, toJson } from "@bufbuild/protobuf";
import { RangeResponseSchema, WatchResponseSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { FILES } from "../../api/rpc/catalog.ts";
import { encode } from "../../api/rpc/messages.ts";
import { present } from "../../base/assert.ts";
import { messagePrefix } from "../../base/message-prefix.ts";
import { fc } from "../../base/testing/fast-check.ts";
import { JsonPrinter, jsonOfBytes } from "./json-printer.ts";
import { jsonText } from "./json-text.ts";
import { resultLine } from "./result-lines.ts";

const OUTPUTS = new Set(FILES.flatMap(({ services }) => services.flatMap(({ methods }) => methods.map(({ output }) => output))));
const DEPTH_MAX = 6;
const edges = (...values: bigint[]) => fc.constantFrom(0n, 9n, 10n, 2n ** 31n - 1n, 2n ** 31n, 2n ** 32n, ...values);
const texts = fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("", "\ufeffa", 'a"\\\n'));
const SCALARS = new Map<ScalarType | undefined, fc.Arbitrary<unknown>>([
  [ScalarType.BYTES, fc.oneof(fc.uint8Array(), fc.uint8Array({ minLength: 90, maxLength: 110 }))],
  [ScalarType.STRING, texts],
  [ScalarType.INT64, fc.oneof(edges(-1n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n))],
  [ScalarType.UINT64, fc.oneof(edges(), fc.bigInt(0n, 2n ** 64n - 1n))],
  [ScalarType.INT32, fc.integer()],
  [ScalarType.UINT32, fc.integer({ min: 0, max: 2 ** 32 - 1 })],
  [ScalarType.BOOL, fc.boolean()],
  [ScalarType.DOUBLE, fc.double().filter((value) => !Object.is(value, -0))],
]);

function valuesOf(field: DescField, depth: number): fc.Arbitrary<unknown> {
  const numbers = field.enum && fc.constantFrom(...field.enum.values.map(({ number }) => number), 99, -1);
  const one = field.message ? messagesOf(field.message, depth + 1) : (numbers ?? present(SCALARS.get(field.scalar), `values of ${field}`));
  if (field.fieldKind === "map") {
    return fc.dictionary(fc.constantFrom("", "a", '"é'), one);
  }
  return field.fieldKind === "list" ? fc.array(one, { maxLength: 3 }) : one;
}

function messagesOf(schema: DescMessage, depth = 0): fc.Arbitrary<Record<string, unknown>> {
  const members = (depth < DEPTH_MAX ? schema.members : []).map((member) => [
    member.localName,
    member.kind === "oneof"
      ? fc.oneof(...member.fields.map((field) => fc.record({ case: fc.constant(field.localName), value: valuesOf(field, depth) })))
      : valuesOf(member, depth),
  ]);
  return fc.record(Object.fromEntries(members), { requiredKeys: [] });
}

/** The texts of the messages in `bytes`, which arrive `step` at a time, and leave in slices of about `sliceBytes`. */
function printInPieces(schema: DescMessage, bytes: Uint8Array, step: number, sliceBytes: number): string[] {
  const printer = new JsonPrinter(schema);
  const messages: string[] = [];
  const slices: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += step) {
    printer.add(bytes.slice(at, at + step));
    for (let stop = "full"; stop !== "starved";) {
      stop = printer.print(sliceBytes);
      slices.push(jsonText.take());
      if (stop === "ended") {
        messages.push(Buffer.concat(slices.splice(0)).toString());
      }
    }
  }
  return messages;
}

test("property: every answer has the JSON of protobuf-es, however its bytes and its text are cut", async () => {
  for (const schema of OUTPUTS) {
    const cut = fc.integer({ min: 1, max: 40 });
    await fc.assert(
      fc.property(messagesOf(schema), cut, cut, (init, step, sliceBytes) => {
        const message = create(schema, init);
        const bytes = toBinary(schema, message);
        const text = jsonOfBytes(schema, bytes).toString();
        deepEqual(JSON.parse(text), JSON.parse(JSON.stringify(toJson(schema, message, { useProtoFieldName: true }))));
        const twice = Buffer.concat([messagePrefix(bytes.length), bytes, messagePrefix(bytes.length), bytes]);
        deepEqual(printInPieces(schema, twice, step, sliceBytes), [text, text]);
      }),
      { seed: 1, numRuns: 30 },
    );
  }
});

test("jsonOfBytes leaves out defaults that are written, and unknown fields", () => {
  const pair = [0x0a, 0, 0x10, 0, 0x18, 7, 0x2a, 0];
  const unknown = [0x48, 1, 0x52, 1, 9, 0x59, ...Array(8).fill(1), 0x65, 1, 1, 1, 1];
  const bytes = Uint8Array.of(0x18, 0, 0x12, pair.length, ...pair, ...unknown, 0x20, 0);
  equal(jsonOfBytes(RangeResponseSchema, bytes).toString(), '{"kvs":[{"mod_revision":"7"}]}');
});

test("jsonOfBytes prints a value that is longer than its buffer", () => {
  const value = Buffer.alloc(3_000_001, "abcdefg");
  const text = jsonOfBytes(RangeResponseSchema, encode(RangeResponseSchema, { kvs: [{ value }] })).toString();
  equal(text, JSON.stringify({ kvs: [{ value: value.toString("base64") }] }));
});

test("resultLine prints shared events once, and gives each watcher its own id", () => {
  const events = encode(WatchResponseSchema, { events: [{ type: 1 }] });
  const lineFor = (watchId: bigint, message = events) => resultLine(WatchResponseSchema, message, encode(WatchResponseSchema, { watchId }));
  equal(lineFor(5n).toString(), '{"result":{"events":[{"type":"DELETE"}],"watch_id":"5"}}\n');
  equal(lineFor(0n).toString(), '{"result":{"events":[{"type":"DELETE"}]}}\n');
  equal(lineFor(0n), lineFor(0n));
  notEqual(lineFor(0n), lineFor(0n, events.slice()));
  equal(lineFor(5n, new Uint8Array()).toString(), '{"result":{"watch_id":"5"}}\n');
});
