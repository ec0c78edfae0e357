// Only in a full run.
/**
 * Long answers of every kind over real sockets, against the short encoding of the same pairs: many readers at once, writes beside them,
 * compaction under them, and readers that stop.
 */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2, constants } from "node:http2";
import { type TestContext, test } from "node:test";
import { type DescMessage, type DescMethod, fromBinary, type MessageInitShape, type MessageShape } from "@bufbuild/protobuf";
import { messagePrefix } from "../../../base/message-prefix.ts";
import { FIRST_KEY, leaseId, NO_LEASE, OPEN_END, type Pair } from "../../../core/kv/model.ts";
import { connect } from "../../../grpc/client.ts";
import { GrpcServer } from "../../../grpc/server.ts";
import type { GrpcLimits } from "../../../grpc/terms/limits.ts";
import { pathOf } from "../../../grpc/terms/path.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { kvService } from "../../etcd/kv/kv-service.ts";
import { StoreBackend } from "../../etcd/testing/store-backend.ts";
import { KV } from "../../gen/etcd/rpc_pb.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { encode } from "../messages.ts";

const ALL = { key: FIRST_KEY, rangeEnd: OPEN_END };
const LEASES = [NO_LEASE, leaseId(5n), leaseId(-5n), leaseId(2n ** 56n - 1n), leaseId(2n ** 56n)];
const MIB = 1024 * 1024;
const key = (i: number) => Buffer.from(`key${String(i).padStart(6, "0")}`);

/** A server with a value of each of `sizes`. */
async function start(t: TestContext, sizes: readonly number[], limits: Partial<GrpcLimits> = {}) {
  const backend = new StoreBackend();
  for (const lease of LEASES.slice(1)) {
    backend.apply({ kind: "grantLease", lease, ttlSeconds: 60 });
  }
  for (const [i, size] of sizes.entries()) {
    backend.apply({ kind: "put", key: key(i), value: Buffer.alloc(size, `${i}.`), lease: LEASES[i % LEASES.length] ?? NO_LEASE });
  }
  const config = { maxRequestBytes: MIB, requestTimeoutMs: 5000 };
  const server = new GrpcServer({ ...handlersOf(kvService({ server: backend, config })), limits });
  t.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  const client = () => {
    const nothing = () => {};
    const channel = connect(
      { host: "127.0.0.1", port, messageBytesMax: 2 ** 30 },
      { onConnected: nothing, onRefused: nothing, onClosed: nothing },
    );
    t.after(() => channel.close());
    return async <In extends DescMessage, Out extends DescMessage>(
      method: DescMethod & { input: In; output: Out },
      request: MessageInitShape<In>,
    ): Promise<MessageShape<Out>> => {
      const { status, statusMessage, message = new Uint8Array() } = await channel.unary(pathOf(method), encode<In>(method.input, request));
      equal(status, GRPC_STATUS.OK, statusMessage);
      return fromBinary<Out>(method.output, message);
    };
  };
  const stored = backend.store.range(ALL);
  ok("pairs" in stored);
  return { backend, port, client, pairs: stored.pairs };
}

type Wire = { key: Uint8Array; value: Uint8Array; createRevision: bigint; modRevision: bigint; version: bigint; lease: bigint };

function samePairs(got: readonly (Wire | undefined)[], wanted: readonly Pair[]): void {
  const facts = (pair: Wire | Pair | undefined) =>
    `${Buffer.from(pair?.key ?? [])} ${pair?.createRevision} ${pair?.modRevision} ${pair?.version} ${pair?.lease}`;
  deepEqual(got.map(facts), wanted.map(facts));
  ok(wanted.every(({ value }, i) => Buffer.compare(value, got[i]?.value ?? Buffer.of(0)) === 0));
}

const many = (count: number, size: number): number[] => new Array(count).fill(size);

test("values of any size come whole: in a range, in another order, and one by one", async (t) => {
  const { client, pairs } = await start(t, [0, 1, 127, 128, 16_383, 16_384, 16_385, 32_769, 262_144, 3 * MIB, ...many(300, 999)]);
  const call = client();
  samePairs((await call(KV.method.range, ALL)).kvs, pairs);
  samePairs((await call(KV.method.range, { ...ALL, sortOrder: 2, sortTarget: 3 })).kvs, pairs.toReversed());
  const gets = await Promise.all(pairs.map((pair) => call(KV.method.range, { key: pair.key })));
  samePairs(
    gets.map(({ kvs }) => kvs[0]),
    pairs,
  );
});

test("forty readers get a page each, though one page is more than all connections may hold", async (t) => {
  const { client, pairs } = await start(t, many(1000, 10_000), { heldBytesMax: 8 * MIB, concurrentStreamsMax: 100 });
  const call = client();
  const pages = await Promise.all(many(40, 0).map(() => call(KV.method.range, { ...ALL, limit: 900n })));
  for (const { kvs, more, count } of pages) {
    deepEqual([kvs.length, more, count], [900, true, 1000n]);
  }
  samePairs(pages[39]?.kvs ?? [], pairs.slice(0, 900));
});

test("gets in flight whose values are more than all connections may hold", async (t) => {
  const { client } = await start(t, [30_000], { heldBytesMax: 16 * MIB });
  const call = client();
  const gets = await Promise.all(many(2000, 0).map(() => call(KV.method.range, { key: key(0) })));
  ok(gets.every(({ kvs }) => kvs[0]?.value.length === 30_000));
});

test("puts pass a long range on their connection, and each is answered", async (t) => {
  const { client } = await start(t, many(75, MIB));
  const call = client();
  let isRead = false;
  const range = call(KV.method.range, ALL).finally(() => (isRead = true));
  let puts = 0;
  while (!isRead) {
    await call(KV.method.put, { key: key(0), value: Uint8Array.of(1) });
    puts++;
  }
  ok(puts > 5, `${puts} puts`);
  equal((await range).kvs[0]?.value.length, MIB);
});

test("a delete returns more than 16 MiB of pairs, though they are compacted at once", async (t) => {
  const { backend, client, pairs } = await start(t, many(2000, 10_000));
  const { submit } = backend;
  backend.submit = (...write) => {
    submit.apply(backend, write);
    backend.apply({ kind: "put", key: key(0), value: key(0) });
    backend.apply({ kind: "compact", revision: backend.store.revision });
    backend.store.maintain(1e9);
  };
  const { deleted, prevKvs } = await client()(KV.method.deleteRange, { ...ALL, prevKv: true });
  equal(deleted, 2000n);
  samePairs(prevKvs, pairs);
  equal(backend.store.isReclaiming, true, "the pin is released");
});

test("a transaction's long ranges see its writes so far, at every depth", async (t) => {
  const { client, pairs } = await start(t, many(20, MIB));
  const range = { request: { case: "requestRange", value: ALL } } as const;
  const put = { request: { case: "requestPut", value: { key: key(0), value: key(0), prevKv: true } } } as const;
  const get = (i: number) => ({ request: { case: "requestRange", value: { key: key(i) } } }) as const;
  const call = client();
  const gets = await call(KV.method.txn, { success: pairs.map((_, i) => get(i)) });
  samePairs(
    gets.responses.flatMap(({ response }) => (response.case === "responseRange" ? response.value.kvs : [])),
    pairs,
  );

  const { succeeded, responses } = await call(KV.method.txn, {
    success: [get(99), range, put, { request: { case: "requestTxn", value: { success: [range] } } }],
  });
  const [none, before, previous, inner] = responses.map(({ response }) => response);
  ok(succeeded && none?.case === "responseRange" && before?.case === "responseRange");
  ok(previous?.case === "responsePut" && inner?.case === "responseTxn");
  const after = inner.value.responses[0]?.response;
  ok(after?.case === "responseRange");
  deepEqual([none.value.count, before.value.count, after.value.kvs[0]?.version], [0n, 20n, 2n]);
  samePairs(before.value.kvs, pairs);
  samePairs([previous.value.prevKv, ...after.value.kvs.slice(1)], pairs);
});

test("a reader whose pin the server takes back is cut off with the reason, and history is freed", async (t) => {
  const { backend, port } = await start(t, many(10, MIB));
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  t.after(() => session.destroy());
  const call = session.request({ ":method": "POST", ":path": pathOf(KV.method.deleteRange), "content-type": "application/grpc" });
  const request = encode(KV.method.deleteRange.input, { ...ALL, prevKv: true });
  call.end(Buffer.concat([messagePrefix(request.length), request]));
  const goodbye = once(session, "goaway");
  call.on("error", () => {});
  await once(call, "readable");
  backend.apply({ kind: "compact", revision: backend.store.revision });
  backend.store.maintain(1e9);
  equal(backend.store.isReclaiming, false);
  backend.store.oldestPins[0]?.reader?.end("Short of memory.");
  equal(backend.store.isReclaiming, true);
  call.resume();
  const [code, , text] = await goodbye;
  equal(code, constants.NGHTTP2_NO_ERROR);
  match(String(text), /Short of memory/);
});
