/**
 * etcd's Watch service over real sockets, with a foreign client and a real state machine: dialogues with the answers that etcd gives, in words;
 * clients that read slowly; the ends that make Go's client go on elsewhere.
 */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Client, type ClientDuplexStream, credentials, Metadata, type StatusObject } from "@grpc/grpc-js";
import { present } from "../../../base/assert.ts";
import { SLOW } from "../../../base/testing/run-settings.ts";
import { HistoryWalk } from "../../../core/kv/versions/history.ts";
import { buffersWithin } from "../../../core/server/terms/memory.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import { WatchHub } from "../../../core/server/watch/watch-hub.ts";
import type { WatchClient, Watcher } from "../../../core/server/watch/watcher.ts";
import { GrpcServer } from "../../../grpc/server.ts";
import { callerOf } from "../../../grpc/terms/caller.ts";
import type { Outflow, ServerStream } from "../../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { NodeRandom } from "../../../main/adapters/node-random.ts";
import { type Event, Event_EventType } from "../../gen/etcd/data_pb.ts";
import {
  WatchCreateRequest_FilterType as Filter,
  WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from "../../gen/etcd/rpc_pb.ts";
import { gather } from "../../rpc/long/outflows.ts";
import { anybody, handlersOf } from "../../testing/handlers.ts";
import { StreamGuard } from "../stream-guard.ts";
import { StoreBackend } from "../testing/store-backend.ts";
import { WatchResponses } from "./watch-responses.ts";
import { watchService } from "./watch-service.ts";
import { WatchStream } from "./watch-stream.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value);
const GONE = new StoreError("unavailable", "not-applied", "This server is stopping.");

/** How long an election takes here. */
const ELECTION_MS = 5;
const MAX_REQUEST_BYTES = 1024;
const FRAGMENT_BYTES = MAX_REQUEST_BYTES + 512 * 1024;

/** One server: a state machine of its own behind a port. */
class World extends StoreBackend {
  withoutCoordinatorMs = 0;
  takesStreams = true;
  readonly watches = new WatchHub({
    buffers: buffersWithin(2 ** 40),
    applier: { store: this.store },
    life: {
      after: (millis, work) => {
        const timer = setTimeout(work, millis);
        return { cancel: () => clearTimeout(timer) };
      },
      endOfTurn: setImmediate,
      takesStreams: true,
      absence: () => GONE,
    },
  });
  private client: Client | undefined;

  static async start(context: TestContext, progressMs = 600_000): Promise<World> {
    const world = new World();
    const guard = new StreamGuard(world, ELECTION_MS);
    const server = new GrpcServer(
      handlersOf(
        watchService({
          server: world,
          config: { maxRequestBytes: MAX_REQUEST_BYTES, watchProgressMs: progressMs },
          guard,
          random: new NodeRandom(),
        }),
      ),
    );
    const { port } = await server.listen("127.0.0.1", 0);
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), { "grpc.max_receive_message_length": -1 });
    world.client = client;
    context.after(() => {
      client.close();
      server.close();
    });
    return world;
  }

  override apply(...command: Parameters<StoreBackend["apply"]>): void {
    super.apply(...command);
    this.watches.onApplied();
  }

  put(...pairs: readonly string[]): void {
    for (const pair of pairs) {
      const [key = "", value = ""] = pair.split("=");
      this.apply({ kind: "put", key: bytes(key), value: bytes(value) });
    }
  }

  /** Resolves once the live watchers have been handed all that is applied. */
  async handedOut(): Promise<void> {
    const probe = this.watches.watch({ key: bytes("probe"), puts: true, deletes: true, withPrevious: false }, 0, NOBODY) as Watcher;
    await new Promise((resolve) => this.watches.askProgress(new Set([probe]), resolve));
    this.watches.end(probe);
  }

  del(key: string): void {
    this.apply({ kind: "deleteRange", key: bytes(key) });
  }

  watch(headers: Readonly<Record<string, string>> = {}): Watch {
    const metadata = new Metadata();
    for (const [name, value] of Object.entries(headers)) {
      metadata.set(name, value);
    }
    const same = (message: Buffer): Buffer => message;
    return new Watch((this.client as Client).makeBidiStreamRequest("/etcdserverpb.Watch/Watch", same, same, metadata));
  }
}

type Request = NonNullable<MessageInitShape<typeof WatchRequestSchema>["requestUnion"]>;
type CreateRequest = Extract<Request, { case: "createRequest" }>["value"];

/** A call of the foreign client. */
class Watch {
  readonly call: ClientDuplexStream<Buffer, Buffer>;
  readonly status: Promise<StatusObject>;
  private readonly answers: WatchResponse[] = [];
  private readonly waiting: ((answer: WatchResponse) => void)[] = [];

  constructor(call: ClientDuplexStream<Buffer, Buffer>) {
    this.call = call;
    this.status = new Promise((resolve) => call.on("status", resolve));
    call.on("error", () => {});
    call.on("data", (message: Buffer) => {
      const answer = fromBinary(WatchResponseSchema, message);
      const next = this.waiting.shift();
      if (next === undefined) {
        this.answers.push(answer);
      } else {
        next(answer);
      }
    });
  }

  ask(requestUnion: Request): this {
    this.call.write(Buffer.from(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion }))));
    return this;
  }

  begin(key: string, more: CreateRequest = {}): this {
    return this.ask({ case: "createRequest", value: { key: bytes(key), ...more } });
  }

  next(): Promise<WatchResponse> {
    const answer = this.answers.shift();
    return answer === undefined ? new Promise((resolve) => this.waiting.push(resolve)) : Promise.resolve(answer);
  }

  /** The next answers in words. */
  async hear(count: number): Promise<string[]> {
    const heard: string[] = [];
    while (heard.length < count) {
      heard.push(describe(await this.next()));
    }
    return heard;
  }
}

/** "@REVISION WATCHER what: events", without what is at its default. */
function describe({ header, watchId, created, canceled, compactRevision, cancelReason, fragment, events }: WatchResponse): string {
  const words = [
    `@${header?.revision}`,
    watchId,
    ...(created ? ["created"] : []),
    ...(canceled ? ["canceled"] : []),
    ...(compactRevision > 0n ? [`from ${compactRevision}`] : []),
    ...(cancelReason === "" ? [] : [`(${cancelReason})`]),
    ...(fragment ? ["more follows"] : []),
    ...events.map(describeEvent),
  ];
  return words.join(" ");
}

function describeEvent({ type, kv, prevKv }: Event): string {
  const what = type === Event_EventType.DELETE ? `-${text(kv?.key)}/${kv?.modRevision}` : `${text(kv?.key)}=${text(kv?.value)}`;
  return prevKv === undefined ? what : `${what} after ${text(prevKv.value)}/${prevKv.modRevision}`;
}

const NOPUT = 0;
const NODELETE = 1;
const ALL: CreateRequest = { rangeEnd: bytes("\0") };
const cancel = (watchId: bigint): Request => ({ case: "cancelRequest", value: { watchId } });
const PROGRESS: Request = { case: "progressRequest", value: {} };
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";

const NOBODY: WatchClient = { onEvents: () => true, onCompacted: () => {}, onEnd: () => {} };

/** Something happens, and these answers come of it; those of several watchers in any order. */
type Step = readonly [happens: (watch: Watch, world: World) => void, answers: readonly string[]];

const DIALOGUES: Readonly<Record<string, readonly Step[]>> = {
  "ids, starts, filters, the pair before": [
    [(watch) => watch.begin("a"), ["@1 0 created"]],
    [(watch) => watch.begin("b", { watchId: 2n }), ["@1 2 created"]],
    [(watch) => watch.begin("", { ...ALL, prevKv: true, filters: [NOPUT] }), ["@1 1 created"]],
    [(watch) => watch.begin("a", { startRevision: 4n, filters: [NODELETE] }), ["@1 3 created"]],
    [(_, world) => world.put("a=1", "b=1", "a=2"), ["@2 0 a=1", "@3 2 b=1", "@4 0 a=2", "@4 3 a=2"]],
    [(_, world) => world.del("a"), ["@5 0 -a/5", "@5 1 -a/5 after 2/4"]],
    [(watch) => watch.begin("a", { startRevision: 3n, prevKv: true }), ["@5 4 created", "@5 4 a=2 after 1/2 -a/5 after 2/4"]],
  ],
  "refusals, which leave the other watchers alone": [
    [(watch) => watch.begin("a", { watchId: 5n }), ["@1 5 created"]],
    [(watch) => watch.begin("b", { watchId: 5n }), ["@1 -1 created canceled (mvcc: duplicate watch ID provided on the WatchStream)"]],
    [(watch) => watch.begin("b", { rangeEnd: bytes("a") }), ["@1 -1 created canceled (mvcc: watcher range is empty)"]],
    [(watch) => watch.begin("b", { startRevision: -1n }), [`@1 -1 created canceled (${COMPACTED})`]],
    [(_, world) => world.put("a=1", "b=1"), ["@2 5 a=1"]],
  ],
  "cancelling: an unknown id is passed over in silence": [
    [(watch) => watch.begin("a").begin("b"), ["@1 0 created", "@1 1 created"]],
    [(watch) => watch.ask(cancel(9n)).ask(cancel(0n)).ask(cancel(0n)), ["@1 0 canceled"]],
    [(_, world) => world.put("a=1", "b=1"), ["@3 1 b=1"]],
  ],
  "a start below the compaction: created, then canceled without a reason, and what the client says to that": [
    [(_, world) => world.put("a=1", "a=2", "a=3"), []],
    [(_, world) => world.apply({ kind: "compact", revision: 2 }), []],
    [(watch) => watch.begin("a", { startRevision: 2n }), ["@4 0 created", "@0 0 canceled from 3"]],
    [(watch) => watch.ask(cancel(0n)).begin("a", { startRevision: 3n }), ["@4 0 canceled", "@4 1 created", "@4 1 a=2 a=3"]],
  ],
  "progress of the stream: once all its watchers are in sync, and never without one": [
    [(watch) => watch.ask(PROGRESS).begin("a", { startRevision: 3n }), ["@1 0 created"]],
    [(watch) => watch.ask(PROGRESS).begin("b"), ["@1 1 created"]],
    [(_, world) => world.put("x=1"), ["@2 -1"]],
    [(watch, world) => world.put("x=1") ?? watch.ask(PROGRESS), ["@3 -1"]],
  ],
  "progress is told again after a question that lost its last watcher": [
    [(_, world) => void world.watches.watch({ key: bytes("z"), puts: true, deletes: true, withPrevious: false }, 0, NOBODY), []],
    [(watch) => watch.begin("a", { startRevision: 9n }).ask(PROGRESS).ask(cancel(0n)), ["@1 0 created", "@1 0 canceled"]],
    [(_, world) => world.put("x=1"), []],
    [(watch) => watch.begin("a").ask(PROGRESS), ["@2 1 created", "@2 -1"]],
  ],
  "bytes that are not a request end the call": [
    [(watch) => watch.begin("a"), ["@1 0 created"]],
    [(watch) => watch.call.write(Buffer.of(0xff)), []],
  ],
};

for (const [name, steps] of Object.entries(DIALOGUES)) {
  test(name, async (context) => {
    const world = await World.start(context);
    const watch = world.watch();
    for (const [happens, answers] of steps) {
      happens(watch, world);
      deepEqual((await watch.hear(answers.length)).sort(), [...answers].sort());
    }
    // An answer too many would come before this.
    watch.begin("z");
    const [last] = await Promise.race([watch.hear(1), watch.status.then(({ details }) => [details])]);
    match(last ?? "", / created$|^The request is not a valid protobuf message of its type.$/);
  });
}

test("a revision that is too large for one request comes in parts where the watcher asks for it", async (context) => {
  const world = await World.start(context);
  const watch = world
    .watch()
    .begin("", { ...ALL, fragment: true })
    .begin("", ALL);
  await watch.hear(2);
  const success = ["a", "b", "c", "d", "e"].map((key) => ({ kind: "put", key: bytes(key), value: new Uint8Array(200_000) }) as const);
  world.apply({ kind: "txn", compares: [], success, failure: [] });
  const answers = [await watch.next(), await watch.next(), await watch.next(), await watch.next()];
  const [parts, [whole]] = [answers.filter(({ watchId }) => watchId === 0n), answers.filter(({ watchId }) => watchId === 1n)];
  deepEqual(
    parts.map(({ fragment, events }) => [fragment, events.length]),
    [
      [true, 2],
      [true, 2],
      [false, 1],
    ],
  );
  ok(parts.every((part) => toBinary(WatchResponseSchema, part).length < FRAGMENT_BYTES));
  deepEqual(
    parts.flatMap(({ events }) => events),
    whole?.events,
  );
  equal(whole?.fragment, false);
});

test("a client that does not read delays nobody, and loses nothing", SLOW, async (context) => {
  const world = await World.start(context);
  const [slow, quick] = [world.watch().begin("", ALL), world.watch().begin("", ALL)];
  await Promise.all([slow.hear(1), quick.hear(1)]);
  slow.call.pause();
  const value = "v".repeat(100_000);
  for (let i = 0; i < 200; i++) {
    world.put(`k${i}=${value}`);
    equal((await quick.next()).events.length, 1);
  }
  slow.begin("x"); // even its answer waits for its turn
  slow.call.resume();
  const keys: string[] = [];
  while (keys.length < 201) {
    const { created, events } = await slow.next();
    keys.push(...(created ? ["created"] : events.map(({ kv }) => text(kv?.key))));
  }
  deepEqual(
    keys.filter((key) => key !== "created"),
    Array.from({ length: 200 }, (_, i) => `k${i}`),
  );
});

/** A call without a connection. Its client takes one long response, and reads nothing of it until it is told to. */
class Unread {
  readonly short: Uint8Array[] = [];
  long: Outflow | undefined;
  takes = true;
  private hear = (_: Uint8Array): void => {};
  private drain = (): void => {};
  cancel = (): void => {};

  constructor(world: World, responses: WatchResponses) {
    const stream = {
      caller: { address: "127.0.0.1:1" },
      onMessage: (callback: Unread["hear"]) => (this.hear = callback),
      onDrain: (callback: () => void) => (this.drain = callback),
      onCancel: (callback: () => void) => (this.cancel = callback),
      pause: () => {},
      resume: () => {},
      send: (message: Uint8Array) => this.takes && this.short.push(message) > 0,
      sendLong: (outflow: Outflow) => {
        this.long = this.takes ? outflow : undefined;
        return this.takes;
      },
    };
    const who = anybody(callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 }));
    new WatchStream(stream as unknown as ServerStream, { server: world, who, responses, progressMs: 1 });
  }

  begin(key: string, more: CreateRequest = {}): this {
    const value = { key: bytes(key), rangeEnd: bytes("z"), ...more };
    this.hear(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion: { case: "createRequest", value } })));
    return this;
  }

  /** Reads the long response, which is one message. */
  async read(): Promise<WatchResponse> {
    const outflow = present(this.long, "a long response waits");
    const message = await new Promise<Uint8Array>((resolve, reject) => gather(outflow, resolve, reject));
    this.long = undefined;
    this.drain();
    return fromBinary(WatchResponseSchema, message);
  }

  close(): void {
    this.long?.close();
    this.cancel();
  }
}

test("nothing is encoded or pinned for a client that takes nothing", () => {
  const world = new World();
  const responses = new WatchResponses(world, FRAGMENT_BYTES);
  let encoded = 0;
  const responseOf = responses.responseOf.bind(responses);
  responses.responseOf = (...events) => {
    encoded++;
    return responseOf(...events);
  };
  const inUse = world.store.inUse();
  for (const value of ["1", "v".repeat(2 * FRAGMENT_BYTES)]) {
    const call = new Unread(world, responses).begin("a").begin("b").begin("c");
    call.takes = false;
    encoded = 0;
    world.put(`x=${value}`);
    equal(encoded, 1, "the first refusal holds for all its watchers");
    deepEqual(world.store.inUse(), inUse);
  }
});

const LARGE = "v".repeat(200_000);
const WATCHERS = 100;

for (const [name, keyOf] of [
  ["the same keys", () => "a"],
  ["overlapping keys", (i: number) => `a${i}`],
] as const) {
  test(`a large value waits for many watchers of ${name} in little memory`, async () => {
    const world = new World();
    const responses = new WatchResponses(world, FRAGMENT_BYTES);
    const calls = Array.from({ length: WATCHERS }, (_, i) => new Unread(world, responses).begin(keyOf(i)));
    world.put(`x=${LARGE}`);
    await world.handedOut();
    const held = calls.reduce((sum, { long }) => sum + present(long, "each has a long response").heldBytes, 0);
    ok(held < 2 * FRAGMENT_BYTES + WATCHERS * 16 * 1024, `${held} bytes`);
    for (const call of [calls[0], calls[WATCHERS - 1]]) {
      equal(describe(await (call as Unread).read()), `@2 0 x=${LARGE}`);
    }
    for (const call of calls) {
      call.close();
    }
    const inUse = world.store.inUse();
    const next = new Unread(world, responses).begin("a");
    world.put(`x=${LARGE}`);
    deepEqual([next.long !== undefined, world.store.inUse()], [true, inUse], "there is room for a copy again, so nothing is pinned");
    next.close();
  });
}

test(
  "watchers of one large delete read it twice in all, whatever their ranges, and one that leaves takes nothing away",
  SLOW,
  async (t) => {
    const world = new World();
    const keys = Array.from({ length: 20_000 }, (_, i) => `k${String(i).padStart(5, "0")}`);
    world.put(...keys.map((key) => `${key}=v`));
    const responses = new WatchResponses(world, FRAGMENT_BYTES);
    const [leaver, ...calls] = ["a", "a", "a", "b", "c"].map((key) => new Unread(world, responses).begin(key));
    const inUse = world.store.inUse();
    world.apply({ kind: "deleteRange", key: bytes("k"), rangeEnd: bytes("l") });
    await world.handedOut();
    leaver?.close();
    world.apply({ kind: "compact", revision: world.store.revision });
    world.store.maintain(1e9);
    const steps = t.mock.method(HistoryWalk.prototype, "next");
    for (const { events } of await Promise.all(calls.map((call) => call.read()))) {
      deepEqual(
        events.map(({ kv }) => text(kv?.key)),
        keys,
      );
    }
    equal(Math.round(steps.mock.callCount() / keys.length), 2, "once to measure, and once to encode");
    deepEqual(world.store.inUse(), inUse);
  },
);

test("watchers of a large revision that begin with the same event, but want other ones, each get their own", SLOW, async () => {
  const world = new World();
  const responses = new WatchResponses(world, FRAGMENT_BYTES);
  const interests = [{}, { rangeEnd: bytes("y") }, { filters: [Filter.NODELETE] }, { prevKv: true }, {}];
  world.put("w=old", "x=old");
  const calls = interests.map((more) => new Unread(world, responses).begin("a", more));
  const put = (key: string) => ({ kind: "put", key: bytes(key), value: bytes(LARGE.repeat(6)) }) as const;
  world.apply({ kind: "txn", compares: [], success: [put("w"), { kind: "deleteRange", key: bytes("x") }, put("y")], failure: [] });
  await world.handedOut();
  const answers = await Promise.all(calls.map((call) => call.read()));
  deepEqual(
    answers.map(({ events }) => events.map(({ kv, prevKv }) => text(kv?.key) + text(prevKv?.value)).join()),
    ["w,x,y", "w,x", "w,y", "wold,xold,y", "w,x,y"],
  );
});

test("each watcher of a stream has one long response waiting at most, which a compaction does not take from it", async () => {
  const world = new World();
  const call = new Unread(world, new WatchResponses(world, FRAGMENT_BYTES));
  const count = 8;
  for (let i = 0; i < count; i++) {
    call.begin(`a${i}`);
  }
  world.put(`x=${LARGE}`, `y=${LARGE}`);
  await world.handedOut();
  world.apply({ kind: "compact", revision: 2 });
  world.store.maintain(1e9);
  const heard: string[] = [];
  while (call.long !== undefined) {
    heard.push(describe(await call.read()).slice(0, 8));
  }
  deepEqual(
    heard.sort(),
    Array.from({ length: count }, (_, i) => `@2 ${i} x=v`),
  );
  call.close();
});

test("a quiet watcher that asked for it hears how far the server is", async (context) => {
  const world = await World.start(context, 20);
  const watch = world.watch().begin("a").begin("b", { progressNotify: true });
  deepEqual(await watch.hear(4), ["@1 0 created", "@1 1 created", "@1 1", "@1 1"]);
});

test("without a leader an open watch ends after a while", async (context) => {
  const world = await World.start(context);
  const [wants, plain] = [world.watch({ hasleader: "true" }).begin("a"), world.watch({ "client-api-version": "3.7" }).begin("a")];
  await Promise.all([wants.hear(1), plain.hear(1)]);
  world.withoutCoordinatorMs = 1000;
  const statuses = await Promise.all([wants, plain].map(({ status }) => status));
  deepEqual(
    statuses.map(({ code, details }) => `${code} ${details}`),
    [
      `${GRPC_STATUS.UNAVAILABLE} etcdserver: no leader`,
      `${GRPC_STATUS.UNAVAILABLE} etcdserver: request timed out, possibly due to connection lost`,
    ],
  );
});

test("a server that stops ends the calls, those without watchers too", async (context) => {
  const world = await World.start(context);
  const [watching, idle] = [world.watch().begin("a"), world.watch()];
  await watching.hear(1);
  world.watches.endAll(GONE);
  const { code, details, metadata } = await watching.status;
  deepEqual([code, details], [GRPC_STATUS.UNAVAILABLE, "etcdserver: server stopped"]);
  deepEqual(metadata.get("synod-detail"), [GONE.message]);
  world.takesStreams = false;
  equal((await idle.status).code, GRPC_STATUS.UNAVAILABLE);
});

test("a revision too large to copy reaches every watcher, whole or in fragments, live or from the history", SLOW, async (t) => {
  const world = await World.start(t);
  const keys = Array.from({ length: 12_000 }, (_, i) => `k${String(i).padStart(5, "0")}`);
  const valueAt = (i: number): string => (i % 4000 === 0 ? "v".repeat(600_000) : "v");
  world.put(...keys.map((key, i) => `${key}=${valueAt(i)}`));
  const at = world.store.revision + 1;
  const expected = keys.map((key, i) => `-${key}/${at} after ${valueAt(i)}/${i + 2}`);
  const hearAll = async (watch: Watch, isFragmented: boolean): Promise<void> => {
    const answers = [await watch.next()];
    while (answers.at(-1)?.fragment) {
      answers.push(await watch.next());
    }
    deepEqual(
      answers.flatMap(({ events }) => events.map(describeEvent)),
      expected,
    );
    deepEqual(
      answers.map(({ events }) => events.length),
      isFragmented ? [1, 3999, 1, 3999, 1, 3999] : [12_000],
    );
    ok(!isFragmented || answers.every((one) => one.events.length === 1 || toBinary(WatchResponseSchema, one).length < FRAGMENT_BYTES));
  };
  const interest = { ...ALL, prevKv: true };
  const live = world
    .watch()
    .begin("k", interest)
    .begin("k", { ...interest, fragment: true });
  await live.hear(2);
  world.apply({ kind: "deleteRange", key: bytes("k"), rangeEnd: bytes("l") });
  const late = world.watch().begin("k", { ...interest, startRevision: BigInt(at) });
  await late.hear(1);
  await hearAll(late, false);
  world.put("next=1");
  world.apply({ kind: "compact", revision: at });
  world.store.maintain(1e9);
  await hearAll(live, false);
  await hearAll(live, true);
  deepEqual((await live.hear(2)).sort(), [`@${at + 1} 0 next=1`, `@${at + 1} 1 next=1`]);
});

test("after a jump of revisions, a watch from the current one is created, and one from before it is compacted", async (context) => {
  const world = await World.start(context);
  world.put("k=old");
  world.apply({ kind: "skipRevisions", by: 1000 });
  const [current, earlier] = [world.watch().begin("k", { startRevision: 1002n }), world.watch().begin("k", { startRevision: 1001n })];
  await Promise.all([current.next(), earlier.next()]);
  equal((await earlier.next()).canceled, true);
  world.put("k=new");
  equal(text((await current.next()).events[0]?.kv?.value), "new");
});
