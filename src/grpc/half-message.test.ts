/** Calls that end with UNAVAILABLE inside a message, on the wire: no trailers follow half of one, and other calls last as long as they can. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { present } from "../base/assert.ts";
import { messagePrefix } from "../base/message-prefix.ts";
import { ERROR, encodeFrame, FRAME, readU32, SETTING } from "./http2/frames.ts";
import type { Outflow, OutflowSink } from "./terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "./terms/status.ts";
import { testServices } from "./testing/services.ts";
import { requestFields, u32, WireClient } from "./testing/wire.ts";

const KINDS = ["unary", "streaming"] as const;

/** Stream 1 gets a long message, of which `window` bytes leave. Stream 3 is another open call. */
function begun(kind: (typeof KINDS)[number], window: number) {
  const { services, log } = testServices();
  const client = new WireClient(services, [[SETTING.INITIAL_WINDOW_SIZE, window]]);
  let sink: OutflowSink;
  const outflow: Outflow = {
    heldBytes: 0,
    begin: (to) => (sink = to),
    pull: () => sink.take(Buffer.concat([messagePrefix(1_000_000), new Uint8Array(50_000)]), false),
    close: () => {},
  };
  if (kind === "unary") {
    client.unary(1, u32(1), requestFields("/test.Service/Hold"));
    present(log.held[0], "the call").responder.replyLong(1, outflow);
  } else {
    client.send(client.headers(1, requestFields("/test.Service/Raw")));
    present(log.raw[0], "the call").sendLong(outflow);
  }
  client.send(client.headers(3, requestFields("/test.Service/Raw")));
  client.frames();
  const said = (): string[] => {
    client.port.runDeferred();
    return client.frames().flatMap(({ type, stream, fields, payload }) => {
      const goodbye = type === FRAME.GOAWAY ? [`GOAWAY ${readU32(payload, 4)} ${payload.subarray(8)}`] : [];
      return fields?.["grpc-status"] === undefined ? goodbye : [`${stream} ${fields["grpc-status"]}`];
    });
  };
  return { client, said, fail: (status: GrpcStatus) => sink.fail(status, "The reason.", []) };
}

for (const kind of KINDS) {
  test(`a ${kind} answer that is cut off frees its memory, and ends its connection only when the client reads on`, () => {
    const { client, said, fail } = begun(kind, 1000);
    fail(GRPC_STATUS.UNAVAILABLE);
    deepEqual([said(), client.connection.session.sender.held], [[], 0]);
    client.unary(5, u32(1));
    deepEqual(said(), ["5 0"]);
    client.send(encodeFrame(FRAME.WINDOW_UPDATE, 0, 1, u32(1)));
    match(said().join(), /^3 14,GOAWAY 0 An answer .* The reason.$/);
  });

  test(`a client that cancels its cut ${kind} answer keeps its connection`, () => {
    const { client, said, fail } = begun(kind, 1000);
    fail(GRPC_STATUS.UNAVAILABLE);
    client.send(encodeFrame(FRAME.RST_STREAM, 0, 1, u32(ERROR.CANCEL)));
    deepEqual(said(), []);
    equal(client.connection.openCalls, 1);
  });

  test(`a ${kind} answer that fails before its first byte gets trailers`, () => {
    const { said, fail } = begun(kind, 0);
    fail(GRPC_STATUS.UNAVAILABLE);
    deepEqual(said(), ["1 14"]);
  });

  test(`shutDown writes no trailers after half of a ${kind} answer`, () => {
    const { client, said } = begun(kind, 1000);
    client.connection.shutDown("It stops.");
    deepEqual(said(), ["3 14", "GOAWAY 0 It stops."]);
    equal(client.connection.openCalls, 0);
  });
}
