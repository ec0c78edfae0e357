/** Long answers by JSON: the same as if they were written at once, and made while others are answered. */

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { LeaseTimeToLiveResponseSchema, RangeResponseSchema, TxnResponseSchema, WatchResponseSchema } from "../../api/gen/etcd/rpc_pb.js";
import { encode } from "../../api/rpc/messages.js";
import { present } from "../../base/assert.js";
import { messagePrefix } from "../../base/message-prefix.js";
import type { OutflowSink } from "../../grpc/terms/service.js";
import { NodeClock } from "../adapters/node-clock.js";
import { jsonOfBytes } from "./json.js";
import { JsonFlow } from "./long-answer.js";
import { ask, serve } from "./testing/serving.js";

const kvs = Array.from({ length: 20_000 }, (_, i) => ({
  key: Buffer.from(`key ${i}`),
  value: Buffer.from("a,b]}"),
  modRevision: BigInt(i),
}));

/** The texts that a message becomes when its bytes come `step` at a time. */
function jsonPieces(schema: DescMessage, message: Uint8Array, step: number): Promise<string[]> {
  const bytes = Buffer.concat([messagePrefix(message.length), message]);
  const texts: string[] = [];
  let to: OutflowSink;
  let at = 0;
  const pull = () => {
    at += step;
    to.take(bytes.subarray(at - step, at), at >= bytes.length);
  };
  const outflow = { heldBytes: 0, begin: (sink: OutflowSink) => (to = sink), pull, close: () => {} };
  return new Promise((resolve) =>
    new JsonFlow({ clock: new NodeClock() }, schema, outflow, {
      hasRoom: true,
      write: (text) => texts.push(text),
      end: () => resolve(texts),
    }).resume(),
  );
}

test("the pieces together are the answer, at every depth and however the bytes are cut, and none of them is long", async () => {
  const agree = async <Desc extends DescMessage>(schema: Desc, init: MessageInitShape<Desc>): Promise<void> => {
    const bytes = encode(schema, init);
    for (const step of [7, 1_000_000]) {
      const pieces = await jsonPieces(schema, bytes, step);
      deepEqual(JSON.parse(pieces.join("")), JSON.parse(jsonOfBytes(schema, bytes)));
      equal(
        pieces.every(({ length }) => length < 100_000),
        true,
      );
    }
  };
  const some = kvs.slice(0, 1000);
  const range = { header: { revision: 7n }, kvs: some, more: true, count: 30_000n };
  await agree(RangeResponseSchema, range);
  await agree(RangeResponseSchema, { kvs: some });
  await agree(RangeResponseSchema, { kvs: [{ key: Buffer.from("k"), value: Buffer.alloc(200_000, "abcde"), lease: -1n }] });
  await agree(LeaseTimeToLiveResponseSchema, { TTL: 5n, keys: some.map(({ key }) => key) });
  await agree(TxnResponseSchema, {
    succeeded: true,
    responses: [{ response: { case: "responseRange", value: range } }, { response: { case: "responsePut", value: {} } }],
  });
  await agree(WatchResponseSchema, { created: true, events: some.map((kv) => ({ kv, prevKv: kv })) });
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
