/** Requests that are not gRPC, with frames written and read by hand: their limits, and how they end. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import type { HttpStream } from "./http-stream.ts";
import { ERROR, encodeFrame, FLAG, FRAME } from "./http2/frames.ts";
import { testServices } from "./testing/services.ts";
import { dataFrame, HTTP_FIELDS, u32, WireClient } from "./testing/wire.ts";

const WHOLE = FLAG.END_HEADERS | FLAG.END_STREAM;

/** Each request takes its handler a millisecond, and stays open. */
function connect(limits = {}) {
  const seen: HttpStream[] = [];
  const onStream = (stream: HttpStream) => {
    seen.push(stream);
    client.port.time++;
  };
  const client = new WireClient({
    ...testServices(limits).services,
    http: { bodyBytesMax: 10_000, requestMsMax: 1000, trusts: () => false, onStream },
  });
  const ends = () =>
    client.frames().flatMap(({ stream, fields, payload }) => (stream === 0 ? [] : [[stream, fields?.[":status"] ?? payload[3]]]));
  return { client, seen, ends };
}

test("a burst of requests is spread over turns, and those that were reset meanwhile cost nothing", () => {
  const { client, seen } = connect();
  client.send(...[1, 3, 5].map((stream) => client.headers(stream, HTTP_FIELDS, WHOLE)), encodeFrame(FRAME.RST_STREAM, 0, 3, u32(8)));
  client.port.deferred.shift()?.();
  equal(seen.length, 1);
  client.port.runDeferred();
  deepEqual(
    seen.map(({ stream }) => stream),
    [1, 5],
  );
});

test("reading rests while many requests wait for their turns", () => {
  const { client } = connect();
  client.send(...Array.from({ length: 300 }, (_, i) => client.headers(2 * i + 1, HTTP_FIELDS, WHOLE)));
  equal(client.connection.session.congested, true);
  client.port.runDeferred();
  equal(client.connection.session.congested, false);
});

test("a request that waits for room keeps its Grpc-Timeout, and little memory", () => {
  const { client, seen, ends } = connect();
  Object.assign(client.port, { shareBytes: () => 0 });
  client.send(...Array.from({ length: 3 }, (_, i) => client.headers(2 * i + 1, HTTP_FIELDS, WHOLE)));
  client.port.runDeferred();
  const before = client.connection.held;
  for (const [stream, timeout] of [
    [17, "100m"],
    [19, "500m"],
  ] as const) {
    client.send(client.headers(stream, [...HTTP_FIELDS, "grpc-timeout", timeout]), dataFrame(stream, u32(1), true));
  }
  ok(client.connection.held - before < 2 * 1400);
  client.advance(200);
  deepEqual(ends(), [[17, "504"]]);
  client.connection.check();
  client.port.runDeferred();
  deepEqual(
    seen.slice(3).map(({ stream, remainingMs }) => [stream, remainingMs]),
    [[19, 300]],
  );
});

test("a request must be complete in time, but its answer need not", () => {
  const { client, ends } = connect();
  client.send(client.headers(1, HTTP_FIELDS), client.headers(3, HTTP_FIELDS, WHOLE));
  client.port.runDeferred();
  client.advance(1000);
  deepEqual(ends(), [
    [1, "408"],
    [1, ERROR.NO_ERROR],
  ]);
  equal(client.connection.busy, true);
});

test("a shutdown refuses only what no handler has seen", () => {
  const { client, seen, ends } = connect();
  client.send(client.headers(1, HTTP_FIELDS, WHOLE));
  client.port.runDeferred();
  client.send(client.headers(3, HTTP_FIELDS, WHOLE));
  client.connection.shutDown();
  client.port.runDeferred();
  deepEqual(ends(), [
    [1, ERROR.INTERNAL_ERROR],
    [3, "503"],
  ]);
  deepEqual([seen.length, client.connection.held], [1, 0]);
});

test("a body that differs from its content-length reaches no handler", () => {
  const { client, seen, ends } = connect();
  for (const stream of [1, 3]) {
    client.send(client.headers(stream, [...HTTP_FIELDS, "content-length", "2"]), dataFrame(stream, new Uint8Array(stream), true));
  }
  client.port.runDeferred();
  deepEqual(ends(), [
    [1, ERROR.PROTOCOL_ERROR],
    [3, ERROR.PROTOCOL_ERROR],
  ]);
  equal(seen.length, 0);
});

test("requests count towards the memory and the streams of their connection", () => {
  const { client, ends } = connect({ receiveHeldBytesMax: 20_000, messageBytesMax: 0, concurrentStreamsMax: 2 });
  for (const stream of [1, 3]) {
    client.send(client.headers(stream, HTTP_FIELDS), dataFrame(stream, new Uint8Array(9000), false));
  }
  client.send(client.headers(5, HTTP_FIELDS), client.headers(7, HTTP_FIELDS));
  deepEqual(ends(), [
    [3, "429"],
    [3, ERROR.NO_ERROR],
    [7, ERROR.REFUSED_STREAM],
  ]);
});

test("long answers run a few at a time, and stalled ones do not keep the others out", () => {
  const { client, seen } = connect();
  client.send(...Array.from({ length: 30 }, (_, i) => client.headers(2 * i + 1, HTTP_FIELDS, WHOLE)));
  client.port.runDeferred();
  const before = client.connection.held;
  for (const stream of seen) {
    stream.pour(() => 100);
  }
  const heldBack = () => seen.filter(({ isHeldBack }) => isHeldBack).length;
  deepEqual([heldBack(), client.connection.held - before], [14, 3000]);
  seen[0]?.destroy();
  client.port.runDeferred();
  equal(heldBack(), 13);
  client.advance(1000);
  equal(heldBack(), 0);
});

test("compressed bodies take their turns by their decompressed size", () => {
  const { client, seen } = connect({ intakeBytesMax: 10_000 });
  for (const stream of [1, 3]) {
    client.send(
      client.headers(stream, [...HTTP_FIELDS, "content-encoding", "gzip"]),
      dataFrame(stream, gzipSync(Buffer.alloc(9000)), true),
    );
  }
  client.port.runDeferred();
  equal(seen.length, 1);
  seen[0]?.destroy();
  client.port.runDeferred();
  equal(seen.length, 2);
});

test("data or trailers after the end of a request reset its stream", () => {
  const { client, seen, ends } = connect();
  client.send(client.headers(1, HTTP_FIELDS, WHOLE), dataFrame(1, new Uint8Array(1), false));
  client.send(client.headers(3, HTTP_FIELDS, WHOLE), client.headers(3, ["x-a", "1"], WHOLE));
  client.port.runDeferred();
  deepEqual(ends(), [
    [1, ERROR.STREAM_CLOSED],
    [3, ERROR.STREAM_CLOSED],
  ]);
  equal(seen.length, 0);
});

test("DATA beyond a request's window resets its stream with FLOW_CONTROL_ERROR", () => {
  const { client, seen, ends } = connect({ intakeBytesMax: 2 ** 20 });
  const { streamWindow } = client.connection;
  client.send(client.headers(1, HTTP_FIELDS), dataFrame(1, new Uint8Array(streamWindow + 1), true));
  client.send(client.headers(3, HTTP_FIELDS), dataFrame(3, new Uint8Array(streamWindow), true));
  client.port.runDeferred();
  deepEqual([ends(), seen.map(({ stream }) => stream)], [[[1, ERROR.FLOW_CONTROL_ERROR]], [3]]);
});
