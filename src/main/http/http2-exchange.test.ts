/** JSON, pages and gRPC on one HTTP/2 connection, by Node's own client over TLS. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { TxnResponseSchema, WatchResponseSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { outflowOf } from "../../api/rpc/long/outflows.ts";
import { encode } from "../../api/rpc/messages.ts";
import { present } from "../../base/assert.ts";
import { SLOW } from "../../base/testing/run-settings.ts";
import { type Answer, type Asked, ask, askHttp2, connectHttp2, SECRET, serve, WEB_FOLDER } from "./testing/serving.ts";
import { makeToken } from "./token.ts";

const GRPC = { headers: { "content-type": "application/grpc" }, body: Buffer.alloc(5) };
const RANGE = "/etcdserverpb.KV/Range";

async function next<T>(list: T[]): Promise<T> {
  while (list.length === 0) {
    await new Promise(setImmediate);
  }
  return present(list.shift(), "it was awaited");
}

test("HTTP/2 is preferred, and each request gets the answer that HTTP/1 gives, between gRPC calls", async (t) => {
  const { port } = await serve(t, "anybody", { messageBytesMax: 100_000, intakeBytesMax: 1 });
  writeFileSync(join(WEB_FOLDER, "large.txt"), "x".repeat(300_000));
  const session = await connectHttp2(t, port);
  equal(session.alpnProtocol, "h2");
  const origin = "http://localhost:8000";
  const cases: ReadonlyArray<readonly [status: number, path: string, asked: Asked]> = [
    [200, "/version?x", { method: "GET" }],
    [200, "/version", { method: "HEAD" }],
    [200, "/large.txt", { method: "GET", headers: { origin } }],
    [200, "/synod/Admin/Status", {}],
    [200, "/v3beta/kv/range", { body: `{"key":"${"A".repeat(120_000)}"}`, headers: { expect: "100-continue" } }],
    [200, "/v3/kv/range", { body: gzipSync("{}"), headers: { "content-encoding": "gzip" } }],
    [400, "/v3/kv/range", { body: "{" }],
    [400, "/v3/kv/range", { body: `{}${" ".repeat(9_000_000)}` }],
    [204, "/v3/kv/range", { method: "OPTIONS", headers: { origin } }],
    [405, "/v3/kv/range", { method: "GET" }],
    [404, RANGE, {}],
    [403, "/v3/kv/range", { headers: { origin: "https://example.org" } }],
    [403, "/large.txt", { method: "GET", headers: { host: "rebound.example.org", "sec-fetch-site": "same-origin" } }],
    [401, "/v3/kv/put", { headers: { origin } }],
  ];
  const ofTransport = /^(:status|date|connection|content-security-policy)$/;
  const essence = ({ headers, ...rest }: Answer) => ({
    ...rest,
    headers: Object.entries(headers).filter(([name]) => !ofTransport.test(name)),
  });
  for (const [status, path, asked] of cases) {
    const answer = await askHttp2(session, path, asked);
    equal(answer.status, status, path);
    deepEqual(essence(answer), essence(await ask(port, path, asked)));
    equal((await askHttp2(session, RANGE, GRPC)).text, "\0\0\0\0\0");
  }
});

test("a page cannot pass for a program by calling gRPC, unless it is trusted and comes through a proxy", async (t) => {
  const { port } = await serve(t);
  const sessions = [await connectHttp2(t, port), await connectHttp2(t, port, ["h2"])];
  const from = (origin: string) =>
    Promise.all(
      sessions.map(async (session) => (await askHttp2(session, RANGE, { ...GRPC, headers: { ...GRPC.headers, origin } })).status),
    );
  deepEqual(await from("https://127.0.0.1:8000"), [403, 403]);
  deepEqual(await from("null"), [403, 403]);
  deepEqual(await from("https://app.example.org"), [403, 200]);
  deepEqual(await from("billing-service"), [200, 200]);
});

test("the watches of one connection have one owner, and each gets its long events", async (t) => {
  const { port, watches } = await serve(t);
  const session = await connectHttp2(t, port);
  const answers = Array.from({ length: 40 }, () => askHttp2(session, "/v3/watch"));
  const streams = await Promise.all(answers.map(() => next(watches)));
  equal(new Set(streams.map(({ caller }) => caller)).size, 1);
  const value = Buffer.alloc(100_000);
  for (const stream of streams) {
    stream.sendLong(outflowOf(encode(WatchResponseSchema, { events: [{ kv: { value } }] })));
    stream.end();
  }
  for (const { text } of await Promise.all(answers)) {
    equal(JSON.parse(text).result.events[0].kv.value, value.toString("base64"));
  }
});

test("a port that wants certificates wants them for HTTP/2, too, and ends the connection", async (t) => {
  const { port } = await serve(t, "proved");
  for (const [path, method] of [
    ["/v3/kv/range", "POST"],
    ["/version", "GET"],
  ] as const) {
    const session = await connectHttp2(t, port);
    const ended = once(session, "goaway");
    equal((await askHttp2(session, path, { method })).status, 401);
    await ended;
  }
});

test("a watch that is not read holds up no other request, goes on when it is, and hears of its reset", async (t) => {
  const { port, watches, calls } = await serve(t, "anybody", { streamQueueBytesMax: 100_000 });
  const session = await connectHttp2(t, port);
  const watch = session.request({ ":method": "POST", ":path": "/v3/watch" }).end("{}");
  const stream = await next(watches);
  while (stream.send(encode(WatchResponseSchema, { cancelReason: "x".repeat(50_000) }))) {
    await new Promise(setImmediate);
  }
  const drained = new Promise<void>((resolve) => stream.onDrain(resolve));
  const long = askHttp2(session, "/v3/kv/txn");
  const call = await next(calls);
  const kvs = Array.from({ length: 2000 }, () => ({ value: Buffer.alloc(1000) }));
  call.responder.reply(call.stream, encode(TxnResponseSchema, { responses: [{ response: { case: "responseRange", value: { kvs } } }] }));
  equal(JSON.parse((await long).text).responses[0].response_range.kvs.length, kvs.length);
  watch.resume();
  await drained;
  ok(stream.writable);
  const gone = new Promise((resolve) => stream.onCancel(resolve));
  watch.close();
  equal(await gone, "disconnected");
});

test("a token that expires ends its stream, and no other of a proxy's connection", { timeout: 20_000 }, async (t) => {
  const { port, watches, clusterId } = await serve(t);
  const session = await connectHttp2(t, port);
  t.mock.timers.enable({ apis: ["Date"], now: 1_000_990 });
  const authorization = `Bearer ${makeToken(SECRET, clusterId, 1_001_000)}`;
  const ended = once(session.request({ ":method": "POST", ":path": "/v3/watch", authorization }).end("{}"), "error");
  const stream = await next(watches);
  t.mock.timers.tick(10);
  await ended;
  ok(stream.closed);
  equal((await askHttp2(session, "/v3/kv/range")).status, 200);
});

test("many large requests of one connection wait in their client, and none is refused", async (t) => {
  const { port } = await serve(t, "anybody", { intakeBytesMax: 1_000_000, receiveHeldBytesMax: 4_000_000 });
  const session = await connectHttp2(t, port);
  const asked = { body: `{}${" ".repeat(499_998)}`, headers: { "content-length": "500000" } };
  const answers = await Promise.all(Array.from({ length: 40 }, () => askHttp2(session, "/v3/kv/range", asked)));
  deepEqual(new Set(answers.map(({ status }) => status)), new Set([200]));
});

test("a connection is read again after a burst, also if nothing was answered", SLOW, async (t) => {
  const { port, calls } = await serve(t);
  const session = await connectHttp2(t, port);
  for (let i = 0; i < 3000; i++) {
    session.request({ ":method": "POST", ":path": "/v3/kv/put" }, { endStream: true }).on("error", () => {});
  }
  equal((await askHttp2(session, "/version", { method: "GET" })).status, 200);
  equal(calls.length, 3000);
});

test("a server that stops finishes its requests", async (t) => {
  const { port, server, calls } = await serve(t);
  const session = await connectHttp2(t, port);
  const answer = askHttp2(session, "/v3/kv/put");
  const { responder, stream } = await next(calls);
  const drained = server.drain(60_000);
  await once(session, "goaway");
  responder.reply(stream, new Uint8Array());
  equal((await answer).status, 200);
  await drained;
});
