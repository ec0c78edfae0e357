/**
 * Every way in which a call can end without an answer, played by a server of node:http2 on real sockets: what the client says of it, above
 * all whether the write may have happened, and whether it asked again.
 */
import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { execFile } from "node:child_process";
import { constants, createServer, type Http2Server, type Http2Session, type ServerHttp2Stream } from "node:http2";
import { createServer as createTcpServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { encodeFrame, FRAME } from "../../grpc/http2/frames.ts";
import { failure } from "../testing/failure.ts";
import { Putter, type PutterOptions } from "../testing/putter.ts";
import { KV } from "../wire/etcd.ts";
import { readStream } from "./read-stream.ts";

const GRPC_HEADERS = { ":status": 200, "content-type": "application/grpc" };
const EMPTY_MESSAGE = Buffer.alloc(5);

/** `cut` ends all connections as the end of a process does. */
type Answer = (stream: ServerHttp2Stream, call: number, cut: () => void) => void;

/** Answers OK with `message`, its five bytes of prefix included. */
function answer(stream: ServerHttp2Stream, message: Uint8Array = EMPTY_MESSAGE): void {
  stream.respond(GRPC_HEADERS, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(message);
}

/** A server that does as `onCall` says with each whole request; `calls` counts them from 1. */
async function serve(context: TestContext, onCall: Answer, maxConcurrentStreams = 100) {
  const seen = { endpoint: "", calls: 0, connections: 0 };
  const server: Http2Server = createServer({ settings: { maxConcurrentStreams } });
  const sockets = new Set<Socket>();
  const cut = (): void => {
    for (const socket of sockets) {
      socket.destroy();
    }
  };
  server.on("connection", (socket: Socket) => {
    seen.connections++;
    sockets.add(socket);
  });
  server.on("sessionError", () => undefined);
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => undefined);
    stream.resume().on("end", () => onCall(stream, ++seen.calls, cut));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(() => {
    server.close();
    cut();
  });
  const address = server.address();
  seen.endpoint = `127.0.0.1:${typeof address === "object" && address !== null ? address.port : 0}`;
  return seen;
}

/** The address of a server that is no more than `onSocket`. */
async function listen(context: TestContext, onSocket: (socket: Socket) => void): Promise<string> {
  const server = createTcpServer((socket) => {
    context.after(() => socket.destroy());
    onSocket(socket.on("error", () => undefined));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(() => server.close());
  const address = server.address();
  return `127.0.0.1:${typeof address === "object" && address !== null ? address.port : 0}`;
}

/** Without sessions: each call is one of the test's own. */
function client(context: TestContext, endpoint: string, options: PutterOptions = {}): Putter {
  const made = new Putter([endpoint], { failsFast: true, ...options });
  context.after(() => made.close());
  return made;
}

const reset =
  (code: number): Answer =>
  (stream) =>
    stream.close(code);
const notFound: Answer = (stream) => stream.respond({ ":status": 404, "content-type": "text/html" }, { endStream: true });
/** A message that is announced with `bytes`, compressed or not, and begins. */
const announce =
  (bytes: number, flag = 0): Answer =>
  (stream) => {
    const prefix = Buffer.alloc(6, flag);
    prefix.writeUInt32BE(bytes, 1);
    stream.respond(GRPC_HEADERS);
    stream.write(prefix);
  };

const ENDS: ReadonlyArray<readonly [what: string, onCall: Answer, code: string, outcome: string, message: RegExp, calls: number]> = [
  ["REFUSED_STREAM, again and again", reset(constants.NGHTTP2_REFUSED_STREAM), "unavailable", "not-applied", /HTTP\/2 error 7$/, 2],
  ["a reset with CANCEL", reset(constants.NGHTTP2_CANCEL), "unavailable", "unknown", /gave the request up$/, 1],
  ["a reset with INTERNAL_ERROR", reset(constants.NGHTTP2_INTERNAL_ERROR), "unavailable", "unknown", /HTTP\/2 error 2$/, 1],
  ["the connection's end", (_stream, _call, cut) => cut(), "connection", "unknown", /^the connection to \S+ broke \(.+\)$/, 1],
  [
    "a goodbye that covers the call, and the connection's end",
    ({ session, id }) => {
      session?.goaway(constants.NGHTTP2_NO_ERROR, id);
      setTimeout(() => session?.destroy(), 20);
    },
    "connection",
    "unknown",
    /^the connection to \S+ broke/,
    1,
  ],
  ["an answer above the limit", announce(2 ** 31), "too-large", "unknown", /2147483648 bytes is above the limit/, 1],
  ["a compressed answer", announce(1, 1), "internal", "unknown", /compressed/, 1],
  [
    "an answer that is not a message",
    (stream) => answer(stream, Buffer.from([0, 0, 0, 0, 1, 0xff])),
    "internal",
    "unknown",
    /cannot be read$/,
    1,
  ],
  ["an answer without a message", (stream) => answer(stream, Buffer.alloc(0)), "internal", "unknown", /0 messages answer/, 1],
  ["the error page of a proxy", notFound, "internal", "unknown", /without a gRPC status \(HTTP 404\)$/, 1],
  ["silence", () => undefined, "timeout", "unknown", /did not answer in time$/, 1],
];

for (const [what, onCall, code, outcome, message, calls] of ENDS) {
  test(`a put that ends with ${what}: ${code}, ${outcome}`, async (context) => {
    const server = await serve(context, onCall);
    const error = await failure(client(context, server.endpoint, { timeoutMs: code === "timeout" ? 500 : 10_000 }).put("a", "1"));
    deepEqual([error.code, error.outcome, error.endpoint], [code, outcome, server.endpoint]);
    match(error.message, message);
    equal(server.calls, calls);
  });
}

test("a goodbye that leaves a call out: it is made again on a new connection, the others end on the old one", async (context) => {
  const waiting: ServerHttp2Stream[] = [];
  const server = await serve(context, (stream, call) => {
    if (call === 1) {
      waiting.push(stream);
    } else if (call === 2) {
      stream.session?.goaway(constants.NGHTTP2_NO_ERROR, 1);
    } else {
      answer(stream);
      waiting.map((first) => answer(first));
    }
  });
  const store = client(context, server.endpoint);
  await Promise.all([store.put("first", "1"), store.put("second", "1")]);
  deepEqual([server.calls, server.connections], [3, 2]);
});

test("a proxy's error page does not prove that the servers know no sessions: the write is not sent without one", async (context) => {
  const server = await serve(context, notFound);
  const { code, outcome } = await failure(client(context, server.endpoint, { exactlyOnce: true }).put("a", "1"));
  deepEqual([code, outcome, server.calls], ["internal", "not-applied", 1]);
});

test("a server that says goodbye to each new connection is dialled once, not without a pause", async (context) => {
  let connections = 0;
  const endpoint = await listen(context, (socket) => {
    connections++;
    socket.write(Buffer.concat([encodeFrame(FRAME.SETTINGS, 0, 0, Buffer.alloc(0)), encodeFrame(FRAME.GOAWAY, 0, 0, Buffer.alloc(8))]));
  });
  const error = await failure(client(context, endpoint).put("a", "1"));
  deepEqual([error.code, error.outcome, connections], ["connection", "not-applied", 1]);
  match(error.message, /takes no requests/);
});

test("a stream ends when its reader stops, or when the server falls silent", async (context) => {
  const { promise: closed, resolve: close } = Promise.withResolvers<void>();
  const server = await serve(context, (stream) => {
    stream.on("close", close).respond(GRPC_HEADERS);
    stream.write(EMPTY_MESSAGE);
  });
  const connection = client(context, server.endpoint).caller.servers.connectionTo(server.endpoint);
  for await (const _head of readStream(connection, KV.range, {}, { silenceMs: 60_000 })) {
    break;
  }
  await closed;
  const parts = readStream(connection, KV.range, {}, { silenceMs: 100 });
  match((await failure(parts.next().then(() => parts.next()))).message, /sent nothing for 100 ms$/);
});

test("a time that is not a number is refused; one without end warns of nothing", async (context) => {
  const session = Buffer.from([0, 0, 0, 0, 5, 0x0a, 1, 7, 0x10, 8]); // one byte of name, eight numbers
  const server = await serve(context, (stream, call) => setTimeout(() => answer(stream, call === 1 ? session : EMPTY_MESSAGE), 20));
  const warnings: string[] = [];
  const note = ({ message }: Error): void => void warnings.push(message);
  process.on("warning", note);
  context.after(() => process.off("warning", note));
  const store = client(context, server.endpoint, { exactlyOnce: true, dialTimeoutMs: Number.POSITIVE_INFINITY });
  const patient = { timeoutMs: Number.POSITIVE_INFINITY };
  await Promise.all([store.put("a", "1", patient), store.put("b", "1", patient)]);
  deepEqual(warnings, []);
  equal((await failure(store.put("a", "1", { timeoutMs: Number.NaN }))).code, "invalid-argument");
});

test("aborted before it is sent, while dialling, or closed while dialling: not applied, and at once", async (context) => {
  const store = client(context, await listen(context, () => undefined), { timeoutMs: 60_000 });
  const server = await serve(context, (stream) => answer(stream));
  const ready = client(context, server.endpoint);
  await ready.put("a", "1");
  const controller = new AbortController();
  const dialling = store.put("a", "1", { signal: controller.signal });
  const other = store.put("a", "1");
  setImmediate(() => controller.abort());
  await rejects(dialling, { name: "AbortError" });
  await rejects(ready.put("a", "1", { signal: controller.signal }), { name: "AbortError" });
  store.close();
  await rejects(other, { code: "cancelled", outcome: "not-applied" });
  equal(server.calls, 1);
});

test("closing ends what is under way, with an unknown outcome; the next request dials anew", async (context) => {
  const server = await serve(context, (stream, call) => (call === 1 ? store.close() : answer(stream)));
  const store = client(context, server.endpoint);
  const { code, outcome } = await failure(store.put("a", "1"));
  deepEqual([code, outcome], ["cancelled", "unknown"]);
  await store.put("a", "2");
  deepEqual([server.calls, server.connections], [2, 2]);
});

test("more requests than the server takes at once wait for their turn, or for their time to end", async (context) => {
  const held: ServerHttp2Stream[] = [];
  let most = 0;
  const server = await serve(
    context,
    (stream, call) => {
      most = Math.max(most, held.push(stream));
      if (call <= 50) {
        setImmediate(() => held.splice(0).map((one) => answer(one)));
      }
    },
    4,
  );
  const store = client(context, server.endpoint);
  await Promise.all(Array.from({ length: 50 }, (_, i) => store.put(`k${i}`, "1")));
  deepEqual([server.calls, server.connections, most <= 4], [50, 1, true]);
  const late = Array.from({ length: 5 }, (_, i) => failure(store.put(`k${i}`, "2", { timeoutMs: i < 4 ? 300 : 50 })));
  const outcomes = (await Promise.all(late)).map(({ code, outcome }) => `${code} ${outcome}`);
  deepEqual(outcomes, [...Array.from({ length: 4 }, () => "timeout unknown"), "timeout not-applied"]);
});

const MORE_ROOM: ReadonlyArray<readonly [what: string, say: (session: Http2Session | undefined) => void, connections: number]> = [
  ["a larger number", (session) => session?.settings({ maxConcurrentStreams: 2 }), 1],
  ["a goodbye", (session) => session?.goaway(constants.NGHTTP2_NO_ERROR, 2 ** 31 - 1), 2],
];

for (const [what, say, connections] of MORE_ROOM) {
  test(`a request that waits for room goes on at ${what}, though no call has ended`, async (context) => {
    const held: ServerHttp2Stream[] = [];
    const server = await serve(
      context,
      (stream, call) => {
        if (call === 1) {
          held.push(stream);
          say(stream.session);
        } else {
          answer(stream);
          held.map((first) => answer(first));
        }
      },
      1,
    );
    const store = client(context, server.endpoint);
    await Promise.all([store.put("first", "1"), store.put("second", "1")]);
    deepEqual([server.calls, server.connections], [2, connections]);
  });
}

test("a process ends while its client is idle, but not before an answer", async (context) => {
  const server = await serve(context, (stream) => setTimeout(() => answer(stream), 100));
  const program = `
    import { Putter } from ${JSON.stringify(new URL("../testing/putter.ts", import.meta.url).href)};
    const store = new Putter(["${server.endpoint}"], { timeoutMs: 60_000 });
    store.put("a", "1").then(() => console.log("stored"));`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { timeout: 30_000 });
  equal(stdout, "stored\n");
});
