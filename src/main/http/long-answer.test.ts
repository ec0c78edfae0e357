/** Long answers by JSON: the same as if they were written at once, and made while others are answered. */

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { LeaseTimeToLiveResponseSchema, RangeResponseSchema, TxnResponseSchema, WatchResponseSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { encode } from "../../api/rpc/messages.ts";
import { present } from "../../base/assert.ts";
import { messagePrefix } from "../../base/message-prefix.ts";
import type { Outflow, OutflowSink } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import { jsonOfBytes } from "./json-printer.ts";
import { JsonFlow } from "./long-answer.ts";
import { ask, askHttp2, connectHttp2, serve } from "./testing/serving.ts";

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
      write: (text) => texts.push(text.toString()),
      end: () => resolve(texts),
    }).resume(),
  );
}

test("the pieces together are the answer, at every depth and however the bytes are cut, and none of them is long", async () => {
  const agree = async <Desc extends DescMessage>(schema: Desc, init: MessageInitShape<Desc>): Promise<void> => {
    const bytes = encode(schema, init);
    for (const step of [7, 1_000_000]) {
      const pieces = await jsonPieces(schema, bytes, step);
      deepEqual(JSON.parse(pieces.join("")), JSON.parse(jsonOfBytes(schema, bytes).toString()));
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

/** An outflow that makes an empty piece, as while it is measured, and then fails. */
function failing(): Outflow {
  let to: OutflowSink;
  let pulls = 0;
  const fail = () => to.fail(GRPC_STATUS.OUT_OF_RANGE, "the reason", [["synod-code", "compacted"]]);
  const pull = () => (pulls++ === 0 ? to.take(new Uint8Array(), false) : fail());
  return { heldBytes: 0, begin: (sink) => (to = sink), pull, close: () => {} };
}

async function next<T>(list: T[]): Promise<T> {
  while (list.length === 0) {
    await new Promise(setImmediate);
  }
  return present(list.pop(), "the call that waits");
}

test("a long answer that fails before its first byte is an error like any other", async (t) => {
  const { port, calls, watches } = await serve(t);
  const session = await connectHttp2(t, port);
  for (const send of [(path: string) => ask(port, path, { body: "{}" }), (path: string) => askHttp2(session, path, { body: "{}" })]) {
    const unary = send("/v3/kv/txn");
    const { responder, stream } = await next(calls);
    responder.replyLong(stream, failing());
    const { status, headers, text } = await unary;
    deepEqual([status, headers["synod-code"], JSON.parse(text).message], [400, "compacted", "the reason"]);

    const streamed = send("/v3/watch");
    (await next(watches)).sendLong(failing());
    equal(JSON.parse((await streamed).text).error.message, "the reason");
  }
});
