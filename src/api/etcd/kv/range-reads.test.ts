/** Long ranges over real sockets: the same pairs whole and as a stream, other calls in between, and a client that takes its time. */

import { deepEqual, equal, ok } from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { type TestContext, test } from "node:test";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { SLOW } from "../../../base/testing/run-settings.ts";
import { FIRST_KEY, leaseId, NO_LEASE, OPEN_END } from "../../../core/kv/model.ts";
import type { CallStatus } from "../../../grpc/channel.ts";
import { connect } from "../../../grpc/client.ts";
import { GrpcServer } from "../../../grpc/server.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { PutRequestSchema, RangeRequestSchema, RangeResponseSchema, RangeStreamResponseSchema } from "../../gen/etcd/rpc_pb.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { StoreBackend } from "../testing/store-backend.ts";
import { kvService } from "./kv-service.ts";

const LEASE = leaseId(0x7123_4567_89ab_cdefn);
const ALL = { key: FIRST_KEY, rangeEnd: OPEN_END };
const KEYS = 20_000;
const VALUE_BYTES = 1000;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A server with KEYS pairs, and a connection to it. */
async function start(t: TestContext) {
  const backend = new StoreBackend();
  backend.apply({ kind: "grantLease", lease: LEASE, ttlSeconds: 60 });
  for (let i = 0; i < KEYS; i++) {
    const key = bytes(`key${String(i).padStart(6, "0")}`);
    backend.apply({ kind: "put", key, value: new Uint8Array(VALUE_BYTES).fill(i), lease: i % 10 === 7 ? LEASE : NO_LEASE });
  }
  const server = new GrpcServer(handlersOf(kvService({ server: backend, config: { maxRequestBytes: 1024, requestTimeoutMs: 5000 } })));
  t.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  const nothing = (): void => {};
  const channel = connect(
    { host: "127.0.0.1", port, messageBytesMax: 2 ** 30 },
    { onConnected: nothing, onRefused: nothing, onClosed: nothing },
  );
  t.after(() => channel.close());
  const stream = (range: MessageInitShape<typeof RangeRequestSchema>, onMessage: (message: Uint8Array) => void) => {
    const events = new EventEmitter();
    const call = channel.open("/etcdserverpb.KV/RangeStream", { onMessage, onEnd: (status) => events.emit("end", status) });
    call.send(toBinary(RangeRequestSchema, create(RangeRequestSchema, range)));
    call.halfClose();
    return { call, end: once(events, "end").then(([status]: readonly unknown[]) => status as CallStatus) };
  };
  return { backend, channel, stream };
}

test("a long range: the same whole and as a stream, at one revision, with other calls in between", SLOW, async (t) => {
  const { backend, channel, stream } = await start(t);
  const answers: string[] = [];
  const whole = channel.unary("/etcdserverpb.KV/Range", toBinary(RangeRequestSchema, create(RangeRequestSchema, ALL)));
  const put = channel.unary("/etcdserverpb.KV/Put", toBinary(PutRequestSchema, create(PutRequestSchema, { key: bytes("new") })));
  void whole.then(() => answers.push("range"));
  void put.then(() => answers.push("put"));
  const { message } = await whole;
  equal((await put).status, GRPC_STATUS.OK);
  deepEqual(answers, ["put", "range"], "the put does not wait for the range before it");
  const response = fromBinary(RangeResponseSchema, message ?? new Uint8Array());
  equal(response.header?.revision, BigInt(KEYS + 1));
  const expected = backend.store.range({ ...ALL, revision: KEYS + 1 });
  ok("pairs" in expected);
  deepEqual(
    response.kvs.map(({ key, value, lease, modRevision }) => [Buffer.from(key), value.length, lease, modRevision]),
    expected.pairs.map(({ key, value, lease, modRevision }) => [Buffer.from(key), value.length, lease, BigInt(modRevision)]),
  );

  const parts: Uint8Array[] = [];
  const { end } = stream({ ...ALL, limit: BigInt(KEYS) }, (part) => parts.push(part));
  equal((await end).status, GRPC_STATUS.OK);
  const responses = parts.map((part) => fromBinary(RangeStreamResponseSchema, part).rangeResponse);
  ok(parts.length > 2);
  deepEqual(
    responses.flatMap((one) => one?.kvs ?? []),
    response.kvs,
  );
  deepEqual(
    responses.flatMap((one) => (one?.header === undefined ? [] : [[one.count, one.more]])),
    [[BigInt(KEYS + 1), true]],
  );
});

test("a stream is cut as etcd cuts it, but below 4 MiB, and its last pairs come with the header", SLOW, async (t) => {
  const { backend, stream } = await start(t);
  for (let i = 0; i < 9; i++) {
    backend.apply({ kind: "put", key: bytes(`large${i}`), value: new Uint8Array(1_000_000), lease: NO_LEASE });
  }
  const small = { key: bytes("key"), rangeEnd: bytes("kez") };
  for (const [range, expected] of [
    [{ ...small, limit: 500n }, "10, 20, 40, 80, 160, 190 of 20000 and more"],
    [{ ...small, limit: 10n }, "10 of 20000 and more"],
    [{ ...small, limit: 11n }, "10, 1 of 20000 and more"],
    [small, `10, 20, 40, 80, 160, 320, 640, ${"1280, ".repeat(14)}810 of 20000`],
    [{ ...small, countOnly: true }, "0 of 20000"],
    [{ key: bytes("absent") }, "0 of 0"],
    [{ key: bytes("large"), rangeEnd: bytes("largf") }, "4, 2, 2, 1 of 9"],
  ] as const) {
    const told: string[] = [];
    await stream(range, (part) => {
      const { kvs, header, count, more } = fromBinary(RangeStreamResponseSchema, part).rangeResponse ?? {};
      told.push(`${kvs?.length}${header === undefined ? "" : ` of ${count}`}${more ? " and more" : ""}`);
    }).end;
    equal(told.join(", "), expected);
  }
});

test("a stream goes no faster than its client, and a compaction meanwhile does not end it", SLOW, async (t) => {
  const { backend, stream } = await start(t);
  const events = new EventEmitter();
  const { call, end } = stream(ALL, () => events.emit("part"));
  events.once("part", () => call.pause());
  await once(events, "part");
  backend.apply({ kind: "put", key: bytes("new"), value: bytes("") });
  backend.apply({ kind: "compact", revision: KEYS + 2 });
  backend.store.maintain(1e9);
  call.resume();
  equal((await end).status, GRPC_STATUS.OK);
  equal(backend.store.isReclaiming, true);
});

test("a stream in another order is not to be had", async (t) => {
  const { stream } = await start(t);
  const { end } = stream({ ...ALL, sortOrder: 2 }, () => {});
  equal((await end).status, GRPC_STATUS.UNIMPLEMENTED);
});
