/** Answers that no message can hold. Many reads of one large value make them, so nothing of that size is allocated. */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { FIRST_KEY, OPEN_END } from "../../../core/kv/model.ts";
import { bytes } from "../../../core/kv/testing/kit.ts";
import { metadataGet } from "../../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { kvService } from "../../etcd/kv/kv-service.ts";
import { callUnary, StoreBackend } from "../../etcd/testing/store-backend.ts";
import { type RequestOpSchema, TxnRequestSchema, TxnResponseSchema } from "../../gen/etcd/rpc_pb.ts";
import { handlersOf } from "../../testing/handlers.ts";
import type { Failure } from "../terms/failure.ts";
import { LongAnswer } from "./long-answer.ts";
import { message, nested, type Part } from "./parts.ts";
import { ANSWER_BYTES_MAX } from "./too-long.ts";

type Operation = MessageInitShape<typeof RequestOpSchema>;

const MIB = 1024 * 1024;

function factsOf({ status, trailers }: Failure): readonly unknown[] {
  return [status, metadataGet(trailers, "synod-outcome"), metadataGet(trailers, "synod-code")];
}

test("a read is refused with the remedy, and a write says that it was applied", async () => {
  const backend = new StoreBackend();
  const key = bytes("large");
  backend.apply({ kind: "put", key, value: new Uint8Array(20 * MIB) });
  const { unary } = handlersOf(kvService({ server: backend, config: { maxRequestBytes: MIB, requestTimeoutMs: 5000 } }));
  const failureOf = async (operation: Operation, ...more: readonly Operation[]): Promise<Failure> => {
    const success = [...new Array<Operation>(120).fill(operation), ...more];
    const ended = await callUnary(unary.get("/etcdserverpb.KV/Txn"), [TxnRequestSchema, TxnResponseSchema], { success });
    ok("status" in ended);
    return ended;
  };
  const get: Operation = { request: { case: "requestRange", value: { key } } };
  const sorted: Operation = { request: { case: "requestRange", value: { key: FIRST_KEY, rangeEnd: OPEN_END, sortOrder: 2 } } };
  for (const read of [get, sorted]) {
    const failure = await failureOf(read);
    deepEqual(factsOf(failure), [GRPC_STATUS.RESOURCE_EXHAUSTED, "not-applied", "too-large"]);
    match(failure.text, /it has 2.3 GiB, and a message must stay below 2 GiB. Ask for fewer keys/);
  }

  const failure = await failureOf(get, { request: { case: "requestDeleteRange", value: { key, prevKv: true } } });
  deepEqual(factsOf(failure), [GRPC_STATUS.INTERNAL, "unknown", "reply-dropped"]);
  match(failure.text, /^The write was applied/);
  equal(backend.store.get(key), undefined);
  ok(Object.values(backend.store.inUse()).every((count) => count === 0));
});

test("a stream gets a message up to the limit, and no byte of a longer one", async () => {
  const backend = new StoreBackend();
  const ofBytes = (length: number): Part => ({
    *measure() {
      yield;
      return length;
    },
    *write() {
      yield;
    },
  });
  const sent = (part: Part): Promise<string> =>
    new Promise((resolve) => {
      const pinned = { pin: { reader: undefined, release: () => {} }, memoryBytes: 0 };
      const answer = new LongAnswer(backend, pinned, message([part]));
      let hex = "";
      answer.begin({
        take: (piece, isLast) => {
          hex += Buffer.from(piece).toString("hex");
          isLast ? resolve(hex) : answer.pull();
        },
        fail: (status) => resolve(`${hex}status ${status}`),
      });
      answer.pull();
    });
  equal(await sent(ofBytes(ANSWER_BYTES_MAX)), "007fffffff");
  for (const part of [ofBytes(ANSWER_BYTES_MAX + 1), ofBytes(2 ** 32 + 5), nested(1, [ofBytes(2 ** 40)])]) {
    equal(await sent(part), `status ${GRPC_STATUS.RESOURCE_EXHAUSTED}`);
  }
});
