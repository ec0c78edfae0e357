/**
 * The loads that only etcd's API has must notice every answer that is not the right one. Each runs against a store that is honest, or lies in
 * one way, over real sockets; it must end well, or fail with the reason. Measures nothing.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMessage, fromBinary, type MessageInitShape, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { CallLoad } from "../../../bench/common/load/call-load.ts";
import type { Job, Work } from "../../../bench/common/load/job.ts";
import { KeepAlives } from "../../../bench/common/load/keep-alives.ts";
import type { Load } from "../../../bench/common/load/load.ts";
import { KEY_PREFIX } from "../../../bench/common/load/messages.ts";
import { ProductionLoad } from "../../../bench/common/load/production-load.ts";
import { Tally } from "../../../bench/common/load/tally.ts";
import * as wire from "../../../src/api/gen/etcd/rpc_pb.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import type { ServerStream, UnaryHandler } from "../../../src/grpc/terms/service.ts";

type Pair = { readonly key: Uint8Array; readonly value: Uint8Array; readonly modRevision: bigint };
type Of<Desc extends DescMessage> = MessageInitShape<Desc>;
type TxnResponse = Of<typeof wire.TxnResponseSchema>;
type KeepAliveResponse = Of<typeof wire.LeaseKeepAliveResponseSchema>;

/** A small honest store. A lie overrides one of its answers. */
class Store {
  revision = 1n;
  readonly pairs = new Map<string, Pair>();
  readonly watchers = new Map<string, ReadonlyArray<{ readonly stream: ServerStream; readonly watchId: bigint }>>();

  put({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): Of<typeof wire.PutResponseSchema> {
    const pair = { key, value, modRevision: ++this.revision };
    const name = Buffer.from(key).toString();
    const previous = this.pairs.get(name);
    this.pairs.set(name, pair);
    this.tell(name, pair);
    if (this.watchers.has(KEY_PREFIX)) {
      this.tell(KEY_PREFIX, pair, previous);
    }
    return { header: this.header() };
  }

  txn({ compare, success, failure }: wire.TxnRequest): TxnResponse {
    const [asked] = compare;
    const found = this.pairs.get(Buffer.from(asked?.key ?? []).toString());
    const succeeded = asked?.targetUnion.value === (found?.modRevision ?? 0n);
    const request = (succeeded ? success : failure)[0]?.request;
    if (request?.case === "requestPut") {
      return { succeeded, responses: [{ response: { case: "responsePut", value: this.put(request.value) } }], header: this.header() };
    }
    const value = { kvs: found === undefined ? [] : [found] };
    return { succeeded, responses: [{ response: { case: "responseRange", value } }], header: this.header() };
  }

  get(key: Uint8Array): Pair | undefined {
    return this.pairs.get(Buffer.from(key).toString());
  }

  tell(name: string, kv: Pair, prevKv?: Pair): void {
    for (const { stream, watchId } of this.watchers.get(name) ?? []) {
      stream.send(bytesOf(wire.WatchResponseSchema, { watchId, events: [{ kv, ...(prevKv && { prevKv }) }] }));
    }
  }

  keepAlive(ID: bigint): KeepAliveResponse {
    return { header: this.header(), ID, TTL: 600n };
  }

  private header(): { readonly revision: bigint } {
    return { revision: this.revision };
  }
}

const bytesOf = <Desc extends DescMessage>(schema: Desc, message: Of<Desc>): Uint8Array => toBinary(schema, create(schema, message));

function serve(store: Store): GrpcServer {
  const unary =
    <In extends DescMessage, Out extends DescMessage>(
      schemas: readonly [In, Out],
      answer: (request: MessageShape<In>) => Of<Out>,
    ): UnaryHandler =>
    (message, responder, stream) =>
      responder.reply(stream, bytesOf(schemas[1], answer(fromBinary(schemas[0], new Uint8Array(message)))));
  const watch = (stream: ServerStream): void =>
    stream.onMessage((message) => {
      const { requestUnion } = fromBinary(wire.WatchRequestSchema, message);
      assert.equal(requestUnion.case, "createRequest");
      const { key, watchId } = requestUnion.value as wire.WatchCreateRequest;
      const name = Buffer.from(key).toString();
      store.watchers.set(name, [...(store.watchers.get(name) ?? []), { stream, watchId }]);
      stream.send(bytesOf(wire.WatchResponseSchema, { watchId, created: true }));
    });
  const keepAlive = (stream: ServerStream): void =>
    stream.onMessage((message) => {
      const { ID } = fromBinary(wire.LeaseKeepAliveRequestSchema, message);
      stream.send(bytesOf(wire.LeaseKeepAliveResponseSchema, store.keepAlive(ID)));
    });
  return new GrpcServer({
    unary: new Map([
      ["/etcdserverpb.KV/Put", unary([wire.PutRequestSchema, wire.PutResponseSchema], (request) => store.put(request))],
      ["/etcdserverpb.KV/Txn", unary([wire.TxnRequestSchema, wire.TxnResponseSchema], (request) => store.txn(request))],
      [
        "/etcdserverpb.KV/Range",
        unary([wire.RangeRequestSchema, wire.RangeResponseSchema], ({ key }) => ({ kvs: [store.get(key) ?? {}] })),
      ],
      [
        "/etcdserverpb.Lease/LeaseGrant",
        unary([wire.LeaseGrantRequestSchema, wire.LeaseGrantResponseSchema], ({ ID, TTL }) => ({ ID, TTL })),
      ],
    ]),
    streaming: new Map([
      ["/etcdserverpb.Watch/Watch", watch],
      ["/etcdserverpb.Lease/LeaseKeepAlive", keepAlive],
    ]),
  });
}

const KEYS = 4;
const VALUE_BYTES = 64;
/** So many right answers are enough, and every lie below is told before. */
const ENOUGH = 40;
const LOADS = {
  "txn-puts": CallLoad,
  "keep-alives": KeepAlives,
  production: ProductionLoad,
} as const;

/** Tells when enough is done. */
class Counter extends Tally {
  onEnough: () => void = () => {};

  override good(sentAt: number, now?: number): void {
    super.good(sentAt, now);
    if (this.count === ENOUGH) {
      this.onEnough();
    }
  }
}

/** Runs a load against `store`, whose keys have their values: the reason for which it fails, or "right". */
async function outcome(work: Work, store: Store): Promise<string> {
  const server = serve(store);
  const { port } = await server.listen("127.0.0.1", 0);
  const base = { api: "etcd", isEncrypted: false, ports: [port], pids: [], warmUpMs: 0, measureMs: 1 } as const;
  const job: Job = {
    ...base,
    work,
    hasDeadlines: work === "txn-puts",
    connections: 2,
    streams: 2,
    keys: work === "production" ? 2 * KEYS : KEYS,
    valueBytes: VALUE_BYTES,
    putShare: work === "production" ? 0.6 : 1,
  };
  if (work === "production") {
    const filling = new ProductionLoad({ ...job, measureMs: 0 }, new Tally());
    await filling.ready;
    filling.start();
    await filling.finish();
    filling.close();
  }
  const tally = new Counter();
  const load: Load = new LOADS[work](job, tally);
  const revision = store.revision;
  try {
    await tally.patiently(load.ready, () => load.open);
    const enough = new Promise<void>((resolve) => {
      tally.onEnough = resolve;
    });
    load.start();
    await tally.patiently(enough, () => load.open);
    await tally.patiently(load.finish(), () => load.open);
    assert.equal(load.open, 0);
    assert.equal(BigInt(tally.puts), store.revision - revision, "each put is counted once");
    return "right";
  } catch (error) {
    return (error as Error).message;
  } finally {
    load.close();
    server.close();
  }
}

const keyOf = (key: number): string => `bench-key-00000${key}`;
const valueFor = (key: number): string => keyOf(key).padEnd(VALUE_BYTES, "v");

/** Gives a store the keys and values that the runner puts first. */
function filled(store: Store): Store {
  for (let key = 0; key < KEYS; key++) {
    store.put({ key: Buffer.from(keyOf(key)), value: Buffer.from(valueFor(key)) });
  }
  return store;
}

for (const work of Object.keys(LOADS) as Work[]) {
  test(`${work}: right answers are right`, async () => {
    assert.equal(await outcome(work, filled(new Store())), "right");
  });
}

test("txn-puts: a comparison that is answered wrongly, and a missing revision, are noticed", async () => {
  class Succeeds extends Store {
    override txn(request: wire.TxnRequest): TxnResponse {
      return { ...super.txn(request), succeeded: true };
    }
  }
  class Misses extends Store {
    override txn(request: wire.TxnRequest): TxnResponse {
      return { ...super.txn(request), succeeded: false };
    }
  }
  class HidesRevision extends Store {
    override txn(request: wire.TxnRequest): TxnResponse {
      const answer = super.txn(request);
      return answer.succeeded ? { succeeded: true } : answer;
    }
  }
  assert.match(await outcome("txn-puts", filled(new Succeeds())), /passed for absent/);
  assert.match(await outcome("txn-puts", filled(new Misses())), /lost revision|does not tell/);
  assert.match(await outcome("txn-puts", filled(new HidesRevision())), /does not tell its new revision/);
});

test("keep-alives: a lease that is gone, and the answer to another request, are noticed", async () => {
  class Ends extends Store {
    override keepAlive(ID: bigint): KeepAliveResponse {
      return { ID, TTL: 0n };
    }
  }
  let first: bigint | undefined;
  class AnswersOne extends Store {
    override keepAlive(ID: bigint): KeepAliveResponse {
      first ??= ID;
      return { ID: first, TTL: 600n };
    }
  }
  assert.match(await outcome("keep-alives", new Ends()), /with a TTL of 0 s in place of 600 s/);
  assert.match(await outcome("keep-alives", new AnswersOne()), /answer to a keep-alive/);
});

test("production: a failed guard, a stale get, a skipped event and a missing previous value are noticed", async () => {
  class Misses extends Store {
    override txn(request: wire.TxnRequest): TxnResponse {
      return { ...super.txn(request), succeeded: false };
    }
  }
  class Stale extends Store {
    override get(key: Uint8Array): Pair | undefined {
      const pair = super.get(key);
      return pair && { ...pair, modRevision: 1n };
    }
  }
  class Skips extends Store {
    override tell(name: string, pair: Pair, previous?: Pair): void {
      if (pair.modRevision !== 20n) {
        super.tell(name, pair, previous);
      }
    }
  }
  class Forgets extends Store {
    override tell(name: string, pair: Pair): void {
      super.tell(name, pair);
    }
  }
  assert.match(await outcome("production", new Misses()), /lost revision/);
  assert.match(await outcome("production", new Stale()), /read at revision 1 after \d+ was acknowledged/);
  assert.match(await outcome("production", new Skips()), /got revision 21 in place of 20/);
  assert.match(await outcome("production", new Forgets()), /lacks the value or the previous value/);
});
