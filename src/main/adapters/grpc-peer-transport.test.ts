/** How the ends of gRPC calls and connections are reported to a link. The test plays the connection. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { present } from "../../base/assert.ts";
import type { Channel, ChannelEvents, ClientStream, ClientStreamEvents } from "../../grpc/channel.ts";
import { TOO_SLOW, UNREACHED } from "../../grpc/client.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import { REFUSED } from "../../grpc/tls/reasons.ts";
import { address } from "../../paxos/terms/ids.ts";
import { exchangeHandler, grpcPeerTransport, STRAY_END_MS } from "./grpc-peer-transport.ts";

function dial() {
  const clock = new TestClock();
  const seen: string[] = [];
  const played: { channel?: ChannelEvents; call?: ClientStreamEvents } = {};
  const open: Channel["open"] = (_, events) => {
    played.call = events;
    return {} as ClientStream;
  };
  const stream = grpcPeerTransport({
    clock,
    build: () => ({ version: "0.5.0", levelMax: 12 }),
    security: () => undefined,
    lookUp: () => Promise.reject(new Error("not used")),
    connect(_, events) {
      played.channel = events;
      return { open, close: () => void seen.push("close") } as Channel;
    },
  }).open(
    { peer: address("127.0.0.1:9001"), run: "own", ips: ["127.0.0.1"], timeoutMs: 2000, refusals: 0 },
    { onOpen: () => {}, onAnswer: () => {}, onReceipt: () => {}, onEnd: (end) => seen.push(Object.values(end).join(": ")) },
  );
  const channel = present(played.channel, "it dials");
  const endCall = (status: GrpcStatus): void => {
    channel.onConnected();
    played.call?.onEnd({ status, statusMessage: "why", trailers: [], ending: "answered" });
  };
  return { clock, seen, stream, channel, endCall };
}

test("a connection that fails is reported by its cause", () => {
  const ends = [TOO_SLOW, UNREACHED, REFUSED.other, "ECONNRESET"].flatMap((code) => {
    const { channel, seen } = dial();
    channel.onClosed("why", code);
    return seen;
  });
  deepEqual(ends, ["slow", "unreached", "turned-away: why", "lost"]);
});

test("the end of the stream that a lost connection brings is not taken for a refusal", () => {
  const { clock, seen, channel, endCall } = dial();
  endCall(GRPC_STATUS.UNAVAILABLE);
  channel.onClosed("the connection was closed");
  clock.advance(STRAY_END_MS);
  deepEqual(seen, ["lost"]);
});

test("a stream that ends as if the connection were lost, while that lives on, closes the connection", () => {
  const { clock, seen, stream, endCall } = dial();
  endCall(GRPC_STATUS.UNAVAILABLE);
  equal(stream.isOpen, false);
  equal(clock.next(), STRAY_END_MS);
  deepEqual(seen, ["close", "reset"]);
});

test("a peer that ends the stream with an error says why", () => {
  const ends = [GRPC_STATUS.FAILED_PRECONDITION, GRPC_STATUS.NOT_FOUND].flatMap((status) => {
    const { seen, endCall } = dial();
    endCall(status);
    return seen;
  });
  deepEqual(ends, ["close", "turned-away: why", "close", "misdirected: why"]);
});

test("exchangeHandler ends a stream that has no room for a receipt", () => {
  const ends = [true, false].map((hasRoom) => {
    let end: GrpcStatus | undefined;
    exchangeHandler({ accept: () => ({ isNamed: true }) as never })({
      caller: { address: "127.0.0.1:1" },
      metadata: [],
      onMessage: (take: (bytes: Uint8Array) => void) => take(new Uint8Array(0)),
      onHalfClose: () => {},
      send: () => hasRoom,
      end: (status: GrpcStatus) => {
        end = status;
      },
    } as never);
    return end;
  });
  deepEqual(ends, [undefined, GRPC_STATUS.UNAVAILABLE]);
});
