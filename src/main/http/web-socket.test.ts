/** Watches by WebSocket, with a client that others wrote; and what becomes of requests for other protocols. Over real sockets. */
import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { Module } from "node:module";
import { createConnection } from "node:net";
import { type TestContext, test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { WebSocket } from "ws";
import { WatchRequestSchema, WatchResponseSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { encode } from "../../api/rpc/messages.ts";
import { present } from "../../base/assert.ts";
import type { ServerStream } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { ask, post, SECRET, type Serving, say, serve } from "./testing/serving.ts";
import { makeToken, TOKEN_MS } from "./token.ts";

const BROWSER = { "user-agent": "Mozilla/5.0" };
const OWN = { origin: "http://127.0.0.1:8000", headers: { ...BROWSER, host: "127.0.0.1:8000" } };

function dial(t: TestContext, port: number, options: WebSocket.ClientOptions = OWN, protocols: string[] = []): WebSocket {
  const client = new WebSocket(`ws://127.0.0.1:${port}/v3/watch`, protocols, options);
  client.on("error", () => {}); // it was refused, as the test wants
  t.after(() => client.terminate());
  return client;
}

/** The outcome for a client: "open", or the status that refuses it. */
function fateOf(client: WebSocket): Promise<string | number> {
  return new Promise((resolve) => {
    client.once("open", () => resolve("open"));
    client.once("unexpected-response", (_request, response) => resolve(response.resume().statusCode ?? 0));
  });
}

async function watch(t: TestContext, serving: Serving): Promise<{ readonly client: WebSocket; readonly stream: ServerStream }> {
  const client = dial(t, serving.port);
  equal(await fateOf(client), "open");
  return { client, stream: present(serving.watches.pop(), "the call begins with the connection") };
}

// The first test: a library that has loaded once stays.
test("while an upgrade has removed the library, a WebSocket is refused and the server goes on", async (t) => {
  const serving = await serve(t);
  const removed = t.mock.method(Module.prototype, "require", () => {
    throw new Error("Cannot find module 'ws'");
  });
  equal(await fateOf(dial(t, serving.port)), 503);
  removed.mock.restore();
  await watch(t, serving);
});

test("a message may have several requests, and each answer is a message", async (t) => {
  const { client, stream } = await watch(t, await serve(t));
  const asked: string[] = [];
  const both = new Promise<void>((resolve) =>
    stream.onMessage((message) => {
      asked.push(fromBinary(WatchRequestSchema, message).requestUnion.case ?? "");
      if (asked.length === 2) {
        resolve();
      }
    }),
  );
  client.send('{"create_request":{"key":"YQ=="}}\n{"progress_request":{}}\n');
  await both;
  deepEqual(asked, ["createRequest", "progressRequest"]);
  const [answer] = await Promise.all([
    once(client, "message"),
    stream.send(encode(WatchResponseSchema, { created: true, watchId: 2n ** 60n })),
  ]);
  equal(`${answer[0]}`, `{"result":{"watch_id":"${2n ** 60n}","created":true}}`);
  const closed = once(client, "close");
  const [error] = await Promise.all([once(client, "message"), stream.end(GRPC_STATUS.UNAVAILABLE, "etcdserver: no leader")]);
  match(`${error[0]}`, /^\{"error":\{"grpc_code":14,/);
  await closed;
});

test("requests that come while the call is paused wait, and keep their order", async (t) => {
  const { client, stream } = await watch(t, await serve(t));
  const asked: string[] = [];
  const askedTimes = async (count: number): Promise<void> => {
    while (asked.length < count) {
      await new Promise(setImmediate);
    }
  };
  stream.onMessage((message) => {
    asked.push(`${fromBinary(WatchRequestSchema, message).requestUnion.case}`);
    stream.pause();
  });
  client.send('{"create_request":{}}');
  client.send('{"cancel_request":{}}');
  await askedTimes(1);
  await new Promise(setImmediate);
  deepEqual(asked, ["createRequest"]);
  stream.resume();
  await askedTimes(2);
  deepEqual(asked, ["createRequest", "cancelRequest"]);
});

test("a handler hears that its client is gone; noise and messages that are too long end the call", async (t) => {
  const serving = await serve(t, "anybody", { messageBytesMax: 1000 });
  for (const [sent, code] of [
    ["{", 1005],
    ["x".repeat(3000), 1009],
  ] as const) {
    const { client, stream } = await watch(t, serving);
    const over = once(client, "close");
    const told = new Promise((resolve) => stream.onCancel(resolve));
    client.send(sent);
    equal((await over)[0], code);
    await told; // or it would keep its watchers
    equal(stream.closed, true);
  }
  const { client, stream } = await watch(t, serving);
  const gone = new Promise((resolve) => stream.onCancel(resolve));
  client.terminate();
  equal(await gone, "disconnected");
});

test("pages of other websites get no WebSocket, and a token comes as the name of a protocol", async (t) => {
  const { port, watches, clusterId } = await serve(t);
  equal(await fateOf(dial(t, port, { ...OWN, origin: "https://example.org" })), 403);
  equal(await fateOf(dial(t, port, { ...OWN, headers: { host: "rebound.example.org" } })), 403);
  equal(await fateOf(dial(t, port, { headers: { host: "lb.example.org" } })), "open", "a program");
  const token = makeToken(SECRET, clusterId, Date.now() + TOKEN_MS);
  const client = dial(t, port, OWN, ["Bearer", token]);
  equal(await fateOf(client), "open");
  deepEqual([client.protocol, watches.pop()?.caller.token], ["Bearer", SECRET.fingerprint]);
  const other = new WebSocket(`ws://127.0.0.1:${port}/v3/kv/range`);
  equal(await fateOf(other), 404);
});

test("a program that sends its own URL as Origin gets its WebSocket, and a browser under a rebound name does not", async (t) => {
  const { port, watches } = await serve(t);
  const under = (name: string, headers: object) => fateOf(dial(t, port, { origin: `http://${name}`, headers: { host: name, ...headers } }));
  for (const name of ["etcd.svc:2379", "127.0.0.1:8000"]) {
    equal(await under(name, {}), "open");
    notEqual(present(watches.pop(), "its call").caller.isPage, true);
  }
  for (const headers of [BROWSER, { "user-agent": "changed by its user", pragma: "no-cache" }, { "accept-language": "en" }]) {
    equal(await under("rebound.example.org:2379", headers), 403);
  }
  equal(await fateOf(dial(t, port, { origin: "https://example.org", headers: { host: "127.0.0.1:8000" } })), 403);
});

test("a program that would like HTTP/2 is answered by HTTP/1", async (t) => {
  const { port } = await serve(t);
  const socket = createConnection({ port, host: "127.0.0.1" });
  t.after(() => socket.destroy());
  const wish = "connection: Upgrade, HTTP2-Settings\r\nupgrade: h2c\r\nhttp2-settings: AAMAAABkAAQAAP__\r\n";
  const request = `POST /v3/kv/range HTTP/1.1\r\nhost: x\r\n${wish}content-length: 2\r\n\r\n{}`;
  match(await say(socket, request), /^HTTP\/1.1 200 OK\r\n(.*\r\n)*\r\n\{\}$/);
  match(await say(socket, request), /^HTTP\/1.1 200 OK/, "and again");
});

test("a wish for another protocol right behind a request ends the connection, unless Node lets us ignore it", async (t) => {
  const { port } = await serve(t);
  const bothAnswered = /^(HTTP\/1.1 200 OK\r\n(.+\r\n)*\r\n\{.*\}){2}$/;
  for (const [path, protocol, expected] of [
    ["/nowhere", "websocket", /^$/],
    ["/v3/watch", "websocket", /^$/],
    ["/version", "h2c", "shouldUpgradeCallback" in createServer() ? bothAnswered : /^$/],
  ] as const) {
    const socket = createConnection({ port, host: "127.0.0.1" });
    t.after(() => socket.destroy());
    const wish = `GET ${path} HTTP/1.1\r\nhost: x\r\nconnection: Upgrade\r\nupgrade: ${protocol}\r\n\r\n`;
    match(await say(socket, `${post("/v3/kv/range")}${wish}`, bothAnswered), expected);
  }
  equal((await ask(port, "/v3/kv/range")).status, 200);
});
