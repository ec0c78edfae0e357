/** The formats that print pair by pair agree with the general `goJson`, `goMessage` and `fieldLines` on whole decoded answers. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.ts";
import { type KeyValue, TxnResponse, WatchResponse } from "../../client/wire/etcd.ts";
import { decode, encode } from "../../client/wire/protobuf.ts";
import { LazyTxn } from "../../connect/wire.ts";
import { fieldLines, goJson, goMessage, headerLines } from "../../terminal/output/go.ts";
import { txnResult, watchResult } from "./results.ts";

const bytes = fc.uint8Array({ maxLength: 5 });
const number = fc.oneof(fc.nat(1), fc.maxSafeInteger());
const fields = { key: bytes, createRevision: number, modRevision: number, version: number, value: bytes, lease: fc.bigInt(-9n, 2n ** 62n) };
const pair = fc.oneof(fc.record(fields), fc.record(fields, { requiredKeys: [] }), fc.constant({}));
const pairs = fc.array(pair, { maxLength: 3 });

function linesOf({ key, createRevision, modRevision, version, value, lease }: KeyValue, prefix: string): string[] {
  const named = { Key: key, CreateRevision: createRevision, ModRevision: modRevision, Version: version, Value: value, Lease: lease };
  return fieldLines(named, prefix);
}

test("property: a range and a deletion in a transaction", async () => {
  const property = fc.property(pairs, pairs, (kvs, prevKvs) => {
    const answer = encode(TxnResponse, { responses: [{ responseRange: { kvs, count: 1 } }, { responseDeleteRange: { prevKvs } }] });
    const whole = decode(TxnResponse, answer);
    const [range, deletion] = [whole.responses[0]?.responseRange, whole.responses[1]?.responseDeleteRange];
    const [read, deleted] = [range?.kvs ?? [], deletion?.prevKvs ?? []];
    const result = txnResult(decode(LazyTxn, answer), {});

    const responses = [
      { Response: { responseRange: range, response_range: range } },
      { Response: { responseDeleteRange: deletion, response_delete_range: deletion } },
    ];
    equal(goJson(result.json?.()), goJson(goMessage({ responses })));
    const simpleOf = ({ key, value }: KeyValue): Uint8Array[] => [key, value];
    deepEqual([...result.simple()], ["FAILURE", "", ...read.flatMap(simpleOf), "", "0", ...deleted.flatMap(simpleOf)]);
    const lines = [
      ...headerLines(whole.header, { Succeeded: false }),
      ...headerLines(whole.header),
      ...read.flatMap((one) => linesOf(one, "")),
      ...fieldLines({ More: false, Count: 1 }),
      ...headerLines(whole.header, { Deleted: 0 }),
      ...deleted.flatMap((one) => linesOf(one, "Prev")),
    ];
    equal([...(result.fields?.() ?? [])].join("\n"), lines.join("\n"));
    deepEqual(result.protobuf?.(), encode(TxnResponse, whole));
  });
  await fc.assert(property);
});

test("property: the JSON of events", async () => {
  const event = fc.record({ type: fc.nat(1), kv: pair, prevKv: pair }, { requiredKeys: [] });
  const property = fc.property(fc.array(event, { minLength: 1, maxLength: 3 }), (events) => {
    const response = decode(WatchResponse, encode(WatchResponse, { events }));
    const rest = { CompactRevision: 0, Canceled: false, Created: false, CancelReason: "" };
    equal(goJson(watchResult(response, {}).json?.()), goJson({ ...goMessage({ Events: response.events }), ...rest }));
  });
  await fc.assert(property);
});
