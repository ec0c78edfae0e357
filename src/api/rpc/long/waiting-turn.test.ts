/** `LongAnswer` on a connection whose client reads little at a time, without a socket. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { FREE_BYTES } from "../../../grpc/connection-memory.ts";
import { encodeFrame, FRAME, SETTING } from "../../../grpc/http2/frames.ts";
import type { UnaryHandler } from "../../../grpc/terms/service.ts";
import { requestFields, u32, WireClient } from "../../../grpc/testing/wire.ts";
import { LongAnswer } from "./long-answer.ts";
import { fixed, message } from "./parts.ts";

const CALLS = 100;
const BYTES = new Uint8Array(100_000);

/** A client that has asked for many long answers. `pinned` has the streams whose answers are not over. */
function asking(window: number, isTight = false) {
  const server = { clock: new TestClock() };
  const pinned = new Set<number>();
  const answer: UnaryHandler = (_, responder, stream) => {
    pinned.add(stream);
    const pin = { reader: undefined, release: () => void pinned.delete(stream) };
    new LongAnswer(server, { pin, memoryBytes: 0 }, message([fixed(BYTES)])).reply(responder, stream);
  };
  const client = new WireClient({ unary: new Map([["/Long", answer]]), streaming: new Map() }, [[SETTING.INITIAL_WINDOW_SIZE, window]]);
  Object.assign(client.port, { shareBytes: () => (isTight ? CALLS * FREE_BYTES : Number.POSITIVE_INFINITY) });
  for (let i = 0; i < CALLS; i++) {
    client.unary(2 * i + 1, new Uint8Array(), requestFields("/Long"));
  }
  const second = (connectionCredit: number): void => {
    if (connectionCredit > 0) {
      client.send(encodeFrame(FRAME.WINDOW_UPDATE, 0, 0, u32(connectionCredit)));
    }
    for (let step = 0; step < 100; step++) {
      server.clock.advance(10);
      client.frames();
    }
  };
  return { client, clock: server.clock, pinned, second };
}

test("answers outlast an hour in which their client is seen to take nothing, and then come whole", () => {
  const { client, clock, pinned, second } = asking(2 ** 20);
  second(0);
  const open = pinned.size;
  ok(open > CALLS * 0.8, `${open} answers are open`);
  for (let left = 3600; left > 0; left--) {
    clock.advance(1000);
  }
  equal(pinned.size, open);
  second(2 ** 30);
  deepEqual([pinned.size, client.connection.session.sender.queued], [0, 0]);
});

test("while memory is tight, streams that are not read keep next to no bytes", () => {
  const [loose, tight] = [false, true].map((isTight) => {
    const { client, second } = asking(10_000, isTight);
    second(2 ** 30);
    second(0);
    return client.connection.session.sender.queued;
  });
  deepEqual([(loose ?? 0) > CALLS * 50_000, tight], [true, CALLS]);
});
