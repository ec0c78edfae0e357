/** Compressed messages, with frames written and read by hand. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { encodeFrame, FRAME } from "./http2/frames.ts";
import { GRPC_STATUS } from "./terms/status.ts";
import { testServices } from "./testing/services.ts";
import { compressedMessage, dataFrame, grpcMessage, gzipOfZeros, messagesOf, requestFields, u32, WireClient } from "./testing/wire.ts";

const MIB = 1024 * 1024;
const packed = (content: string | Uint8Array) => compressedMessage(gzipSync(content));

function connect(limits = {}) {
  const { services, log } = testServices(limits);
  const client = new WireClient(services);
  const call = (stream: number, method: string, ...messages: Uint8Array[]) => {
    const fields = requestFields(`/test.Service/${method}`, ["grpc-encoding", "gzip", "grpc-timeout", `${stream}H`]);
    client.send(client.headers(stream, fields), dataFrame(stream, Buffer.concat(messages), true));
  };
  const statusOf = (stream: number) => Number(client.framesOf(stream).findLast(({ fields }) => fields)?.fields?.["grpc-status"]);
  return { client, log, call, statusOf };
}

test("a unary request may be compressed or not, and empty", () => {
  const { client, call } = connect();
  for (const [i, message] of [packed("a"), packed("b"), packed(""), compressedMessage(new Uint8Array())].entries()) {
    call(2 * i + 1, "Echo", message);
  }
  client.port.runDeferred();
  call(9, "Echo", grpcMessage(Buffer.from("c")));
  deepEqual(messagesOf(client.frames()).map(String), ["a", "b", "", "", "c"]);
});

test("a stream keeps its order, also over a pause, and ends after its last message", () => {
  const { client, log, call } = connect();
  call(1, "Raw", packed("a"), grpcMessage(Buffer.from("b")), packed("c"), packed(Buffer.alloc(MIB)));
  log.raw[0]?.pause();
  client.port.runDeferred();
  deepEqual([log.received, log.halfCloses], [[], 0]);
  ok(client.connection.held < 10_000, "messages wait in their compressed form");
  log.raw[0]?.resume();
  client.port.runDeferred();
  deepEqual([log.received.slice(0, 3).join(), log.received[3]?.length, log.halfCloses], ["a,b,c", MIB, 1]);
});

test("the limit is on the decompressed size: a gigabyte is refused unread, and a false size does not help", () => {
  const bomb = gzipOfZeros(1024);
  const lying = Buffer.concat([bomb.subarray(0, -4), Buffer.from([100, 0, 0, 0])]);
  for (const method of ["Hold", "Raw"]) {
    const { client, log, call, statusOf } = connect();
    call(1, method, compressedMessage(bomb));
    equal(statusOf(1), GRPC_STATUS.RESOURCE_EXHAUSTED);
    call(3, method, packed(Buffer.alloc(2 * MIB + 1)));
    equal(statusOf(3), GRPC_STATUS.RESOURCE_EXHAUSTED);
    for (const [i, bytes] of [lying, Buffer.concat([bomb, gzipSync("a")]), Buffer.from("no")].entries()) {
      call(2 * i + 5, method, compressedMessage(bytes));
      client.port.runDeferred();
      equal(statusOf(2 * i + 5), GRPC_STATUS.INTERNAL);
    }
    call(11, method, packed(Buffer.alloc(2 * MIB)));
    client.port.runDeferred();
    equal(log.held.length + log.received.length, 1);
  }
});

test("requests take their turns by their decompressed size, and a cancelled one never runs", () => {
  const { client, log, call } = connect({ intakeBytesMax: MIB });
  for (const stream of [1, 3, 5]) {
    call(stream, "Hold", packed(Buffer.alloc(MIB)));
  }
  client.send(encodeFrame(FRAME.RST_STREAM, 0, 1, u32(8)));
  for (const stream of [3, 5]) {
    client.port.runDeferred();
    deepEqual(
      log.held.splice(0).map((held) => held.stream),
      [stream],
    );
    client.connection.reply(stream, new Uint8Array());
  }
});
