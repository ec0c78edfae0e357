/** Long answers by JSON: the same as if they were written at once, and made while others are answered. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { present } from "../../base/assert.js";
import { RangeResponseSchema, TxnResponseSchema, WatchResponseSchema } from "../../gen/etcd/rpc_pb.js";
import { encode } from "../messages.js";
import { jsonOfBytes } from "./json.js";
import { jsonPieces } from "./long-answer.js";
import { ask, serve } from "./testing/serving.js";

const kvs = Array.from({ length: 20_000 }, (_, i) => ({
  key: Buffer.from(`key ${i}`),
  value: Buffer.from("a,b]}"),
  modRevision: BigInt(i),
}));

test("the pieces together are the answer, at every depth, and none of them is long", () => {
  const agree = <Desc extends DescMessage>(schema: Desc, init: MessageInitShape<Desc>): void => {
    const bytes = encode(schema, init);
    const pieces = [...jsonPieces(schema, bytes)];
    deepEqual(JSON.parse(pieces.join("")), JSON.parse(jsonOfBytes(schema, bytes)));
    equal(Math.max(...pieces.map(({ length }) => length)) < 10_000, true);
  };
  const some = kvs.slice(0, 1000);
  const range = { header: { revision: 7n }, kvs: some, more: true, count: 30_000n };
  agree(RangeResponseSchema, range);
  agree(RangeResponseSchema, { kvs: some });
  agree(TxnResponseSchema, {
    succeeded: true,
    responses: [{ response: { case: "responseRange", value: range } }, { response: { case: "responsePut", value: {} } }],
  });
  agree(WatchResponseSchema, { created: true, events: some.map((kv) => ({ kv, prevKv: kv })) });
});

test("others are answered while a long answer is written", async (t) => {
  const { port, calls } = await serve(t);
  const order: string[] = [];
  const long = ask(port, "/v3/kv/txn").then((answer) => {
    order.push("long");
    return answer;
  });
  while (calls.length === 0) {
    await new Promise(setImmediate);
  }
  const { responder, stream } = present(calls[0], "the call that waits");
  responder.reply(stream, encode(TxnResponseSchema, { responses: [{ response: { case: "responseRange", value: { kvs } } }] }));
  await ask(port, "/v3/kv/range").then(() => order.push("short"));
  equal(JSON.parse((await long).text).responses[0].response_range.kvs.length, kvs.length);
  deepEqual(order, ["short", "long"]);
});
