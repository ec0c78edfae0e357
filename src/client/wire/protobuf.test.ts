/** Compares the client's tables and codec with protobuf-es on the same .proto files, with random messages and with damaged ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { create, type DescField, type DescMessage, fromBinary, ScalarType, toBinary } from "@bufbuild/protobuf";
import { file_etcd_rpc, RangeResponseSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../api/gen/keyvaluestore_pb.ts";
import { fc } from "../../base/testing/fast-check.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import { Auth, Cluster, KeyValue, KV, Lease, Maintenance, RangeResponse, TxnResponse, Watch } from "./etcd.ts";
import { decode, encode, type Message, message } from "./protobuf.ts";
import { Sessions } from "./sessions.ts";

/** The same value for our codec and for protobuf-es. */
type Twins<T = unknown> = { readonly ours: T; readonly theirs: T };
type Row = Message["rows"][number];

const same = (value: unknown): Twins => ({ ours: value, theirs: value });

function values({ type }: Row, field: DescField): fc.Arbitrary<Twins> {
  switch (type) {
    case "number":
      return field.enum !== undefined || field.scalar === ScalarType.UINT32
        ? fc.nat(4).map(same)
        : (field.scalar === ScalarType.INT64 ? fc.maxSafeInteger() : fc.maxSafeNat()).map((ours) => ({ ours, theirs: BigInt(ours) }));
    case "int64":
      return fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(same);
    case "uint64":
      return fc.bigInt(0n, 2n ** 64n - 1n).map(same);
    case "bool":
      return fc.boolean().map(same);
    case "string":
      return fc.string({ unit: "grapheme" }).map(same);
    case "bytes":
      if (field.fieldKind === "list" && field.listKind === "enum") {
        return fc.array(fc.nat(1)).map((theirs) => ({ ours: Uint8Array.from(theirs), theirs })); // a packed list
      }
      return fc.uint8Array({ maxLength: 200, size: "max" }).map(same);
    default:
      return messages(type, field.message as DescMessage);
  }
}

/** Fields are matched by name, so a wrong number in a table shows in the bytes. */
function messages({ rows }: Message, schema: DescMessage): fc.Arbitrary<Twins<Record<string, unknown>>> {
  const fields = rows.map((row) => {
    const field = schema.fields.find(({ localName }) => localName.toLowerCase() === row.name.toLowerCase());
    assert.ok(field !== undefined, `${schema.typeName} has a field ${row.name}`);
    const counts = { minLength: row.rule === undefined ? 1 : 0, maxLength: row.rule === "repeated" ? 3 : 1 };
    return fc.array(values(row, field), counts).map((items) => ({ row, field, items }));
  });
  return fc.tuple(...fields).map((drawn) => {
    const twins: Twins<Record<string, unknown>> = { ours: {}, theirs: {} };
    for (const { row, field, items } of drawn) {
      const pick = (side: keyof Twins): unknown => (row.rule === "repeated" ? items.map((item) => item[side]) : items[0]?.[side]);
      const name = (field.oneof ?? field).localName;
      const isLeftOut = pick("ours") === undefined || name in twins.theirs;
      twins.ours[row.name] = isLeftOut ? undefined : pick("ours");
      if (!isLeftOut) {
        twins.theirs[name] = field.oneof === undefined ? pick("theirs") : { case: field.localName, value: pick("theirs") };
      }
    }
    return twins;
  });
}

const generated = [...file_etcd_rpc.services, KeyValueStore].flatMap(({ methods }) => methods);

for (const { path, request, response } of [KV, Watch, Lease, Cluster, Maintenance, Auth, Sessions].flatMap(Object.values)) {
  test(`${path} is written and read as by protobuf-es`, async () => {
    const { input, output } = generated.find((method) => pathOf(method) === path) ?? assert.fail("no such method");
    await fc.assert(
      fc.property(messages(request, input), messages(response, output), (asked, answered) => {
        assert.deepEqual(fromBinary(input, new Uint8Array(encode(request, asked.ours as never))), create(input, asked.theirs));
        assert.deepEqual(decode(response, toBinary(output, create(output, answered.theirs))), answered.ours);
      }),
    );
  });
}

test("unknown fields of every wire type are skipped, and absent ones are zero", () => {
  const unknown = [0x78, 0x80, 1, 0x79, ...new Uint8Array(8), 0x7a, 1, 0xff, 0x7d, ...new Uint8Array(4)];
  const header = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };
  assert.deepEqual(decode(RangeResponse, Uint8Array.of(...unknown, 0x20, 7)), { header, kvs: [], more: false, count: 7 });
});

test("a message that is cut short is refused, and no damage makes the reader hang or crash", () => {
  const whole = encode(TxnResponse, { responses: [{ responseRange: { kvs: [{ key: Buffer.from("key"), lease: -1n }], count: 300 } }] });
  for (let length = 1; length < whole.length; length++) {
    assert.throws(() => decode(TxnResponse, whole.subarray(0, length)), RangeError);
  }
  for (let damage = 0; damage < whole.length * 256; damage++) {
    try {
      decode(TxnResponse, whole.with(damage >> 8, damage & 0xff));
    } catch (error) {
      assert.match(String(error), /^RangeError: a (field|number) /);
    }
  }
});

/** Answers with pairs, joined so that other fields lie between these, and then damaged at up to two places. */
const damagedRanges = fc
  .tuple(
    fc.array(messages(RangeResponse, RangeResponseSchema), { maxLength: 3 }),
    fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 }),
  )
  .map(([answers, damages]) => {
    const bytes = Buffer.concat(answers.map(({ ours }) => encode(RangeResponse, ours)));
    for (const [at, byte] of damages) {
      bytes[at % bytes.length] = byte;
    }
    return bytes;
  });

test("pairs are read by hand, and lazily, as by their table; damage is found before a lazy list is iterated", async () => {
  const ByTable = message({ ...RangeResponse.fields, kvs: [2, message(KeyValue.fields), "repeated"] });
  const Lazy = message({ ...RangeResponse.fields, kvs: [2, KeyValue, "lazy"] });
  const property = fc.property(damagedRanges, (bytes) => {
    let expected: RangeResponse;
    try {
      expected = decode(ByTable, bytes);
    } catch {
      assert.throws(() => decode(RangeResponse, bytes), RangeError);
      assert.throws(() => decode(Lazy, bytes), RangeError);
      return;
    }
    assert.deepEqual(decode(RangeResponse, bytes), expected);
    const lazy = decode(Lazy, bytes);
    assert.deepEqual({ ...lazy, kvs: [...lazy.kvs] }, expected);
    assert.deepEqual(decode(RangeResponse, Buffer.from(encode(Lazy, { kvs: lazy.kvs }))).kvs, expected.kvs);
  });
  await fc.assert(property, { numRuns: 1000 });
});
