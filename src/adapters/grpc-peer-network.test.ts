/** Tests which streams of peers the network accepts, greets and refuses. The test plays the connections and streams. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../sim/testing/test-clock.js";
import { present } from "../base/assert.js";
import { concatBytes } from "../base/bytes.js";
import type { ChannelEvents } from "../grpc/channel.js";
import { callerOf } from "../grpc/terms/caller.js";
import { EMPTY_METADATA } from "../grpc/terms/metadata.js";
import type { ServerStream } from "../grpc/terms/service.js";
import { address, clusterId, diskId, replicaId, slot } from "../paxos/terms/ids.js";
import { EMPTY_BEGINNING, type Header, type Message, PEER_VERSION } from "../paxos/terms/message.js";
import { GrpcPeerNetwork } from "./grpc-peer-network.js";
import { encodePeerFrame } from "./peer-frame.js";
import { DEAF_CHECKS, SILENCE_CHECKS } from "./peer-link.js";

const PEER = address("127.0.0.1:9001");
const HEADER: Header = { clusterId: clusterId(1n), lineage: { number: 1, random: 2n }, from: replicaId(2), epoch: 0 };
const HELLO: Message = {
  kind: "hello",
  peerVersion: PEER_VERSION,
  diskId: diskId("2".repeat(32)),
  boot: 1,
  beginning: EMPTY_BEGINNING,
  address: PEER,
  label: { name: "", clientAddress: "127.0.0.1:8001" },
  list: [PEER],
  decided: slot(0),
  highestRound: 0,
};
const PING: Message = {
  kind: "ping",
  seq: 1,
  coordinator: null,
  preVote: false,
  decided: slot(0),
  checkpoint: null,
  compare: slot(0),
  hears: [],
};

async function harness() {
  const clock = new TestClock();
  const seen: string[] = [];
  const dials: ChannelEvents[] = [];
  const network = new GrpcPeerNetwork({
    clock,
    suspectMs: 600,
    lookUp: () => Promise.reject(new Error("not used")),
    onLookup: () => {},
    connect: (_, events) => {
      seen.push("dial");
      dials.push(events);
      return {
        usable: true,
        hasRoom: true,
        unary: () => Promise.reject(new Error("not used")),
        open: () => ({
          closed: false,
          queuedBytes: 0,
          send: () => true,
          halfClose: () => {},
          cancel: () => {},
          pause: () => {},
          resume: () => {},
        }),
        close: () => seen.push("close"),
        abort: () => seen.push("abort"),
      };
    },
  });
  await network.start([PEER], {
    onConnected: () => {},
    onGone: () => {},
    onMessage: (from, _, message) => seen.push(`${message.kind} of ${from}`),
    onRefused: (from) => seen.push(`refused ${from}`),
  });
  present(dials[0], "the network dials").onConnected();
  return { clock, seen, network, stream: () => streamOf(network, seen) };
}

/** Opens a stream as a peer would; returns the means to send on it. */
function streamOf(network: GrpcPeerNetwork, seen: string[]): (message: Message) => void {
  let receive: (frame: Uint8Array) => void = () => {};
  const nothing = (): void => {};
  const stream: ServerStream = {
    sendLong: () => false,
    metadata: EMPTY_METADATA,
    caller: callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 }),
    closed: false,
    writable: true,
    deadlineMs: () => undefined,
    sendHeaders: nothing,
    send: () => true,
    onMessage: (callback) => {
      receive = callback;
    },
    onHalfClose: nothing,
    onCancel: nothing,
    onDrain: nothing,
    pause: nothing,
    resume: nothing,
    end: (_, reason) => seen.push(`end ${reason}`),
  };
  network.onExchange(stream);
  return (message) => receive(concatBytes(encodePeerFrame(HEADER, message)));
}

test("a peer that speaks keeps our stream, one that falls silent loses it", async () => {
  const { clock, seen, stream } = await harness();
  const say = stream();
  say(HELLO);
  for (let checks = 0; checks < 3 * SILENCE_CHECKS; checks++) {
    clock.next();
    say(PING);
  }
  equal(seen.includes("abort"), false);
  for (let checks = 0; checks <= SILENCE_CHECKS; checks++) {
    clock.next();
  }
  equal(seen.at(-1), "abort");
});

test("the first Hello of a stream tells of a peer that came back, a later one does not", async () => {
  const { clock, seen, stream } = await harness();
  const silence = (): void => {
    for (let checks = 0; checks < DEAF_CHECKS; checks++) {
      clock.next();
    }
  };
  const say = stream();
  say(HELLO);
  silence();
  say(HELLO);
  equal(seen.includes("abort"), false);
  silence();
  stream()(HELLO);
  deepEqual(seen.slice(-2), ["abort", `hello of ${PEER}`]);
});

test("a stream that does not begin with a Hello is refused", async () => {
  const { seen, stream } = await harness();
  stream()(PING);
  deepEqual(seen.slice(1), ["end a stream between servers begins with a Hello", "refused null"]);
});
