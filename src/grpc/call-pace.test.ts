/** The unary calls of a connection that is above its share of memory, without a socket. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { FREE_BYTES } from "./connection-memory.ts";
import { ERROR, encodeFrame, FRAME, SETTING } from "./http2/frames.ts";
import { GRPC_STATUS } from "./terms/status.ts";
import { testServices } from "./testing/services.ts";
import { dataFrame, grpcMessage, requestFields, u32, WireClient } from "./testing/wire.ts";

const HOLD = "/test.Service/Hold";
/** The calls that the smallest share has room for. */
const AT_ONCE = 8;

/** A client that has made `count` calls, whose requests are their numbers. */
function crowded(count: number, { window = 65_535, fields = [] as string[] } = {}) {
  const { services, log } = testServices();
  const unhandled = { trailers: [["outcome", "not-applied"]] as const, tooLarge: () => ({ status: GRPC_STATUS.INTERNAL, message: "" }) };
  const client = new WireClient({ ...services, unhandled, urgent: new Set(["/test.Service/Echo"]) }, [
    [SETTING.INITIAL_WINDOW_SIZE, window],
  ]);
  Object.assign(client.port, { shareBytes: () => FREE_BYTES });
  for (let i = 0; i < count; i++) {
    client.unary(2 * i + 1, Uint8Array.of(i), requestFields(HOLD, fields));
  }
  const begun = (): readonly unknown[] => {
    client.port.runDeferred();
    return log.held.slice(AT_ONCE).map(({ message }) => message[0]);
  };
  const endOf = (stream: number) => client.framesOf(stream).at(-1)?.fields;
  equal(log.held.length, AT_ONCE);
  return { client, log, connection: client.connection, begun, endOf };
}

test("calls beyond the share wait, and begin in order as answers leave", () => {
  const { client, connection, begun } = crowded(12, { window: 0 });
  connection.reply(1, new Uint8Array(10));
  connection.reply(3, new Uint8Array(10));
  deepEqual(begun(), []);
  client.send(encodeFrame(FRAME.WINDOW_UPDATE, 0, 3, u32(100)));
  deepEqual(begun(), [8]);
  connection.fail(5, GRPC_STATUS.NOT_FOUND, "");
  deepEqual(begun(), [8, 9]);
});

test("an urgent call and a stream pass the calls that wait", () => {
  const { client, log, begun, endOf } = crowded(9);
  client.unary(101, Uint8Array.of(1));
  equal(endOf(101)?.["grpc-status"], "0");
  client.send(client.headers(103, requestFields("/test.Service/Raw")));
  equal(log.raw.length, 1);
  deepEqual(begun(), []);
});

test("calls that block give up their room at the next check, and free none when they end", () => {
  const { connection, begun } = crowded(20);
  connection.check();
  equal(begun().length, AT_ONCE);
  connection.reply(1, new Uint8Array(10));
  equal(begun().length, AT_ONCE);
});

test("a waiting call that is cancelled or refused never begins, and leaves no memory behind", () => {
  const { client, connection, begun, endOf } = crowded(11);
  client.send(encodeFrame(FRAME.RST_STREAM, 0, 17, u32(ERROR.CANCEL)));
  connection.shed(1);
  equal(endOf(21)?.["grpc-status"], String(GRPC_STATUS.RESOURCE_EXHAUSTED));
  connection.check();
  deepEqual(begun(), [9]);
  for (const stream of [1, 3, 5, 7, 9, 11, 13, 15, 19]) {
    connection.reply(stream, new Uint8Array(1));
  }
  client.frames();
  deepEqual([connection.held, connection.expected], [0, 0]);
});

test("shed refuses a unary call whose request is incomplete, and spares a stream", () => {
  const { client, log, connection } = crowded(AT_ONCE);
  const request = grpcMessage(new Uint8Array(100));
  client.send(client.headers(101, requestFields(HOLD)));
  client.send(dataFrame(101, request.subarray(0, 50), false));
  client.send(client.headers(103, requestFields("/test.Service/Raw")));
  client.send(dataFrame(103, request.subarray(0, 50), false));
  connection.shed(Number.MAX_SAFE_INTEGER);
  equal(client.framesOf(101)[0]?.fields?.["grpc-status"], String(GRPC_STATUS.RESOURCE_EXHAUSTED));
  client.send(dataFrame(103, request.subarray(50), false));
  deepEqual([log.cancels, log.received], [[], [Buffer.alloc(100)]]);
});

test("a waiting call that passes its deadline is known not to be applied", () => {
  const { client, connection, begun } = crowded(9, { fields: ["grpc-timeout", "5m"] });
  client.port.time += 10;
  connection.onTimer();
  deepEqual(
    client.frames().map(({ fields }) => fields?.["outcome"]),
    [...Array(AT_ONCE).fill(undefined), "not-applied"],
  );
  deepEqual(begun(), []);
});
