/**
 * Bytes that nobody chose, against both ends: mutated sessions must never throw, hang or keep a call for ever, and any cut of a good session's
 * bytes must give the same answer. A failure prints fast-check's seed and path.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { concatBytes } from "../base/bytes.ts";
import { fc } from "../base/testing/fast-check.ts";
import { type Mutation, mutate } from "../base/testing/mutation.ts";
import { SLOW, sized } from "../base/testing/run-settings.ts";
import { ClientConnection } from "./client-connection.ts";
import type { HttpHandler } from "./http-stream.ts";
import { encodeFrame, encodeSettings, FLAG, FRAME, SETTING } from "./http2/frames.ts";
import { DEFAULT_LIMITS } from "./limits.ts";
import { ServerConnection } from "./server-connection.ts";
import { testServices } from "./testing/services.ts";
import { compressedMessage, dataFrame, grpcMessage, HTTP_FIELDS, requestFields, TestPort, u32, WireClient } from "./testing/wire.ts";

/** A session with every kind of frame and call. */
function session(): readonly Uint8Array[] {
  const wire = new WireClient(testServices().services);
  const chat = requestFields("/test.Service/Chat", ["x-a", "1", "x-bin", "AAEC", "grpc-timeout", "10S"]);
  return [
    encodeFrame(
      FRAME.SETTINGS,
      0,
      0,
      encodeSettings([
        [SETTING.INITIAL_WINDOW_SIZE, 40],
        [SETTING.HEADER_TABLE_SIZE, 100],
      ]),
    ),
    encodeFrame(FRAME.SETTINGS, FLAG.ACK, 0, new Uint8Array(0)),
    wire.headers(1),
    dataFrame(1, grpcMessage(Buffer.from("first")), true),
    wire.headers(3),
    dataFrame(3, grpcMessage(Buffer.from("second, longer than the window of forty bytes")), true),
    wire.headers(5, chat),
    dataFrame(5, concatBytes([grpcMessage(Buffer.from("a")), grpcMessage(Buffer.from("bc")).subarray(0, 3)]), false),
    encodeFrame(FRAME.WINDOW_UPDATE, 0, 3, u32(1000)),
    encodeFrame(FRAME.PING, 0, 0, new Uint8Array(8)),
    dataFrame(5, grpcMessage(Buffer.from("bc")).subarray(3), false),
    wire.headers(7, requestFields("/test.Service/Fail")),
    dataFrame(7, grpcMessage(Buffer.from("\x03no")), true),
    wire.headers(9, requestFields("/test.Service/Hold")),
    dataFrame(9, grpcMessage(Buffer.from("x")), true),
    encodeFrame(FRAME.RST_STREAM, 0, 9, u32(8)),
    wire.headers(11, requestFields("/test.Service/Nowhere"), FLAG.END_HEADERS | FLAG.END_STREAM),
    dataFrame(5, new Uint8Array(0), true),
    encodeFrame(FRAME.WINDOW_UPDATE, 0, 0, u32(1_000_000)),
    wire.headers(13),
    dataFrame(13, grpcMessage(Buffer.from("last")), true),
  ];
}

/** Compressed calls and HTTP requests. They wait for their turns, so the order of their answers depends on the cuts. */
function deferredSession(): Buffer {
  const wire = new WireClient(testServices().services);
  const gzip = ["grpc-encoding", "gzip"];
  const packed = compressedMessage(gzipSync("abc".repeat(1000)));
  return Buffer.concat([
    encodeFrame(FRAME.SETTINGS, 0, 0, encodeSettings([[SETTING.INITIAL_WINDOW_SIZE, 40]])),
    wire.headers(1, HTTP_FIELDS, FLAG.END_HEADERS | FLAG.END_STREAM),
    wire.headers(3, [...HTTP_FIELDS, "content-length", "50", "expect", "100-continue"]),
    dataFrame(3, new Uint8Array(20), false),
    wire.headers(5, requestFields("/test.Service/Echo", gzip)),
    dataFrame(5, packed, true),
    dataFrame(3, new Uint8Array(30), true),
    wire.headers(7, requestFields("/test.Service/Chat", gzip)),
    dataFrame(7, concatBytes([packed, grpcMessage(Buffer.from("a")), packed]), true),
    wire.headers(9, HTTP_FIELDS),
    dataFrame(9, new Uint8Array(61), true),
    encodeFrame(FRAME.RST_STREAM, 0, 5, u32(8)),
    encodeFrame(FRAME.WINDOW_UPDATE, 0, 3, u32(1000)),
    encodeFrame(FRAME.GOAWAY, 0, 0, new Uint8Array(8)),
  ]);
}

const http: HttpHandler = {
  bodyBytesMax: 60,
  requestMsMax: 1000,
  trusts: () => false,
  onStream: (stream, body) => {
    stream.respond([":status", "200"]);
    body === null ? stream.destroy() : stream.end(body);
  },
};

const frames = session();
const whole = Buffer.from(concatBytes(frames));

interface Run {
  readonly output: Buffer;
  readonly connection: ServerConnection;
  readonly port: TestPort;
}

/** The server's response to chunks of bytes. */
function serve(chunks: Iterable<Buffer>): Run {
  const port = new TestPort();
  const { services } = testServices();
  const connection = new ServerConnection({ ...services, http }, DEFAULT_LIMITS, port, {
    address: "fuzz:1",
    isLoopback: true,
    isEncrypted: false,
    proof: null,
  });
  const parts: Buffer[] = [];
  const { output, sender } = connection.session;
  for (const chunk of chunks) {
    connection.session.receive(chunk);
    while (output.size > 0) {
      parts.push(...output.take().map((part) => Buffer.from(part)));
      output.giveBack();
      sender.onWritten();
    }
    port.runDeferred();
  }
  return { output: Buffer.concat(parts), connection, port };
}

const expected = serve([whole]).output;

test("every cut in two gives the same answer", () => {
  assert.ok(expected.length > 300);
  for (let at = 1; at < whole.length; at++) {
    assert.deepEqual(serve([whole.subarray(0, at), whole.subarray(at)]).output, expected, `cut at ${at}`);
  }
});

test("byte by byte, and any other cut, gives the same answer", async () => {
  assert.deepEqual(serve(Array.from(whole, (_, i) => whole.subarray(i, i + 1))).output, expected);
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 0, max: whole.length }), { maxLength: 20 }), (cuts) => {
      const ends = [...cuts, whole.length].sort((a, b) => a - b);
      assert.deepEqual(serve(ends.map((end, i) => whole.subarray(i === 0 ? 0 : ends[i - 1], end))).output, expected);
    }),
    { numRuns: 300 },
  );
});

const mutation: fc.Arbitrary<Mutation> = fc.oneof(
  fc.record({ kind: fc.constant("set" as const), at: fc.nat(whole.length - 1), byte: fc.nat(255) }),
  fc.record({ kind: fc.constant("cut" as const), at: fc.nat(whole.length - 1), length: fc.nat(12) }),
  fc.record({ kind: fc.constant("insert" as const), at: fc.nat(whole.length - 1), bytes: fc.uint8Array({ maxLength: 12 }) }),
  fc.record({ kind: fc.constant("repeat" as const), at: fc.nat(whole.length - 1), length: fc.nat(60) }),
);

function mutated(bytes: Uint8Array, mutations: readonly Mutation[]): Buffer {
  return Buffer.from(mutations.reduce(mutate, bytes));
}

test("mutated sessions, in any cut, never throw at the server, and end with nothing open or held", SLOW, async () => {
  const sessions = fc.constantFrom(whole, deferredSession());
  await fc.assert(
    fc.property(
      fc.array(mutation, { minLength: 1, maxLength: 8 }),
      fc.integer({ min: 1, max: 400 }),
      sessions,
      (mutations, chunkBytes, good) => {
        const bytes = mutated(
          good,
          mutations.map((each) => ({ ...each, at: each.at % good.length })),
        );
        const chunks: Buffer[] = [];
        for (let at = 0; at < bytes.length; at += chunkBytes) {
          chunks.push(bytes.subarray(at, at + chunkBytes));
        }
        const { connection, port } = serve(chunks);
        port.time += 100_000;
        connection.onTimer();
        connection.session.disconnected("end of the test");
        connection.session.output.take();
        assert.deepEqual([connection.openCalls, connection.busy, connection.held], [0, false, 0]);
      },
    ),
    { numRuns: sized({ short: 1500, full: 6000 }) },
  );
});

test("random frames never throw at the server", async () => {
  const one = fc.tuple(fc.integer({ min: 0, max: 11 }), fc.nat(255), fc.nat(16), fc.uint8Array({ maxLength: 40 }));
  await fc.assert(
    fc.property(fc.array(one, { maxLength: 30 }), (list) => {
      const settings = frames[0] as Uint8Array;
      const { connection } = serve(
        [settings, ...list.map(([type, flags, stream, payload]) => encodeFrame(type, flags, stream, payload))].map((each) =>
          Buffer.from(each),
        ),
      );
      connection.session.disconnected("end of the test");
      connection.session.output.take();
      assert.deepEqual([connection.openCalls, connection.busy, connection.held], [0, false, 0]);
    }),
    { numRuns: sized({ short: 750, full: 3000 }) },
  );
});

test("a server's mutated answers never throw at the client, and every call ends", async () => {
  const runs: Array<Promise<unknown>> = [];
  await fc.assert(
    fc.property(fc.array(mutation, { maxLength: 6 }), (mutations) => {
      const port = new TestPort();
      const client = new ClientConnection({ authority: "a:1", messageBytesMax: 1000, streamQueueBytesMax: 1000 }, port, {
        connected: () => {},
        changed: () => {},
        busy: () => {},
        over: () => {},
      });
      for (let call = 0; call < 7; call++) {
        runs.push(client.unary("/test.Service/Echo", Buffer.from("x"), { timeoutMs: 5000 }));
      }
      const bytes = mutated(
        expected,
        mutations.map((each) => ({ ...each, at: each.at % expected.length })),
      );
      client.session.receive(bytes);
      port.runDeferred();
      client.close();
      port.runDeferred();
      assert.equal(client.openCalls, 0);
    }),
    { numRuns: sized({ short: 400, full: 1500 }) },
  );
  await Promise.all(runs);
});
