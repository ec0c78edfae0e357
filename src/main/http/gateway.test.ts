/** Connections of the gateway, over real sockets: by which protocol they come, what they may hold, and how they end. */
import { deepEqual, equal, match } from "node:assert/strict";
import { once } from "node:events";
import { createConnection, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { connect } from "node:tls";
import { PutResponseSchema, WatchResponseSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { outflowOf } from "../../api/rpc/long/outflows.ts";
import { encode } from "../../api/rpc/messages.ts";
import { present } from "../../base/assert.ts";
import type { ServerStream } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { ask, post, type Serving, say, serve } from "./testing/serving.ts";

test("the rules of access are those of gRPC: a port for TLS alone says so in plain text", async (t) => {
  const { port } = await serve(t, "encrypted");
  const socket = createConnection({ port, host: "127.0.0.1" });
  match(await say(socket, post("/v3/kv/range")), /^HTTP\/1.1 401 .*"error":"This server takes clients by TLS only/s);
  socket.destroy();
  for (const offered of [["http/1.1"], undefined]) {
    const secure = connect({ port, host: "127.0.0.1", rejectUnauthorized: false, ...(offered && { ALPNProtocols: offered }) });
    match(await say(secure, post("/v3/kv/range")), /^HTTP\/1.1 200 OK/);
    equal(secure.alpnProtocol, offered === undefined ? false : "http/1.1");
    secure.destroy();
  }
});

test("connections count as others do: an idle one makes room, one that waits for an answer does not", async (t) => {
  const { port, server, calls } = await serve(t, "anybody", { connectionsMax: 2 });
  const busy = createConnection({ port, host: "127.0.0.1" });
  const answer = say(busy, post("/v3/kv/put"));
  while (calls.length === 0) {
    await new Promise(setImmediate);
  }
  const idle = createConnection({ port, host: "127.0.0.1" });
  match(await say(idle, post("/v3/kv/range")), /200 OK/);
  const ended = once(idle.resume(), "close");
  equal((await ask(port, "/v3/kv/range")).status, 200);
  await ended;
  calls[0]?.responder.reply(calls[0].stream, new Uint8Array());
  match(await answer, /200 OK/);
  equal(server.connections <= 2, true);
  busy.destroy();
});

test("a server that stops finishes its calls and says that the connection ends", async (t) => {
  const { port, server, calls } = await serve(t);
  const [idle, busy] = [createConnection({ port, host: "127.0.0.1" }), createConnection({ port, host: "127.0.0.1" })];
  await say(idle, post("/v3/kv/range"));
  const answer = say(busy, post("/v3/kv/put"), /^$/);
  while (calls.length === 0) {
    await new Promise(setImmediate);
  }
  const drained = server.drain(60_000);
  await once(idle.resume(), "close");
  calls[0]?.responder.reply(calls[0].stream, new Uint8Array());
  match(await answer, /^HTTP\/1.1 200 OK\r\nconnection: close\r\n/i);
  await drained;
});

test("a handler hears that its client is gone; noise and requests sent far ahead end the connection", async (t) => {
  const { port, calls } = await serve(t);
  const leaver = createConnection({ port, host: "127.0.0.1" });
  leaver.write(post("/v3/kv/put"));
  while (calls.length === 0) {
    await new Promise(setImmediate);
  }
  const [call] = calls;
  const gone = new Promise((resolve) => call?.responder.onCancel(call.stream, resolve));
  leaver.destroy();
  equal(await gone, "disconnected");
  equal(call?.responder.isOpen(call.stream), false);
  match(await say(createConnection({ port, host: "127.0.0.1" }), "GARBAGE\r\n\r\n", /^$/), /^HTTP\/1.1 400 /);
  equal(await say(createConnection({ port, host: "127.0.0.1" }), post("/v3/kv/put").repeat(200), /^$/), "");
});

/** A watch that the test answers, and its client. */
async function watch(t: TestContext, { port, watches }: Serving): Promise<{ readonly stream: ServerStream; readonly socket: Socket }> {
  const socket = createConnection({ port, host: "127.0.0.1" });
  t.after(() => socket.destroy());
  socket.write(post("/v3/watch"));
  while (watches.length === 0) {
    await new Promise(setImmediate);
  }
  return { stream: present(watches.pop(), "it was awaited"), socket };
}

test("a stream: headers at once, then each message in a chunk of its own, its failure too", async (t) => {
  const { stream, socket } = await watch(t, await serve(t));
  stream.sendHeaders();
  match(await say(socket, "", /\r\n\r\n$/), /^HTTP\/1.1 200 OK\r\n(.*\r\n)*transfer-encoding: chunked\r\n/i);
  const created = encode(WatchResponseSchema, { created: true });
  stream.send(created);
  stream.send(new Uint8Array(), created);
  stream.end(GRPC_STATUS.UNAVAILABLE, "etcdserver: no leader");
  const chunk = (text: string): string => `${text.length.toString(16)}\r\n${text}\r\n`;
  const line = chunk('{"result":{"created":true}}\n');
  const error = '{"grpc_code":14,"http_code":503,"message":"etcdserver: no leader","http_status":"Service Unavailable","code":14}';
  equal(await say(socket, "", /\r\n0\r\n\r\n$/), `${line}${line}${chunk(`{"error":${error}}\n`)}0\r\n\r\n`);
});

test("a long event is one chunk, which some clients need, unless memory is short", async (t) => {
  const events = Array.from({ length: 400 }, () => ({ prevKv: { value: Buffer.alloc(20_000) } }));
  for (const [heldBytesMax, isWhole] of [
    [256e6, true],
    [30e6, false],
  ] as const) {
    const { stream, socket } = await watch(t, await serve(t, "anybody", { heldBytesMax }));
    stream.sendLong(outflowOf(encode(WatchResponseSchema, { events })));
    const firstChunk = /\r\n\r\n(\w+)\r\n/;
    const [, size = ""] = firstChunk.exec(await say(socket, "", firstChunk)) ?? [];
    equal(Number.parseInt(size, 16) > 10_000_000, isWhole);
  }
});

test("a client that reads no events is given no more of them, and all that it missed once it reads", async (t) => {
  const { stream, socket } = await watch(t, await serve(t, "anybody", { streamQueueBytesMax: 100_000 }));
  const event = encode(WatchResponseSchema, { cancelReason: "x".repeat(50_000) });
  while (stream.send(event)) {
    await new Promise(setImmediate);
  }
  const drained = new Promise<void>((resolve) => stream.onDrain(resolve));
  socket.resume();
  await drained;
  equal(stream.send(event), true);
  const gone = new Promise((resolve) => stream.onCancel(resolve));
  socket.destroy();
  equal(await gone, "disconnected");
  equal(stream.send(event), false);
});

test("requests sent ahead run one by one; those behind a watch never do, and end with their client", async (t) => {
  const serving = await serve(t);
  const { port, calls, watches } = serving;
  const socket = createConnection({ port, host: "127.0.0.1" });
  const answers = say(socket, post("/v3/kv/put") + post("/v3/kv/range") + post("/v3/kv/put"), /\{"header":\{\}\}.*\{\}/s);
  while (calls.length === 0) {
    await new Promise(setImmediate);
  }
  calls[0]?.responder.reply(calls[0].stream, encode(PutResponseSchema, { header: {} }));
  match(await answers, /\{"header":\{\}\}HTTP.*\{\}/s);
  while (calls.length === 1) {
    await new Promise(setImmediate);
  }
  socket.destroy();

  const { stream, socket: watching } = await watch(t, serving);
  watching.write(post("/v3/watch").repeat(2));
  equal((await ask(port, "/v3/kv/range")).status, 200, "both have arrived by now");
  const gone = new Promise((resolve) => stream.onCancel(resolve));
  watching.destroy();
  await gone;
  await new Promise(setImmediate);
  deepEqual(watches, []);
});

test("a client that never finishes its headers is cut off", async (t) => {
  const { port } = await serve(t, "anybody", { firstBytesMsMax: 20 });
  match(await say(createConnection({ port, host: "127.0.0.1" }), "POST /v3/kv/put HTTP/1.1\r\nhost", /^$/), /^HTTP\/1.1 408 /);
});

test("noise is answered with 400, but not behind a write that runs: its client would take that for a refusal", async (t) => {
  const { port, calls } = await serve(t);
  const heard = async (socket: Socket): Promise<string> => (await socket.toArray().catch(() => [])).join("");
  const [idle, busy] = [createConnection({ port, host: "127.0.0.1" }), createConnection({ port, host: "127.0.0.1" })];
  idle.write("POST noise\r\n\r\n");
  match(await heard(idle), /^HTTP\/1.1 400 Bad Request/);
  busy.write(post("/v3/kv/put"));
  while (calls.length === 0) {
    await new Promise(setImmediate);
  }
  busy.write("POST noise\r\n\r\n");
  equal(await heard(busy), "");
});

test("a caller whose proof no longer holds loses its watch by HTTP/1", { timeout: 20_000 }, async (t) => {
  const serving = await serve(t);
  const { socket } = await watch(t, serving);
  serving.server.end(() => true);
  await once(socket.resume(), "close");
});
