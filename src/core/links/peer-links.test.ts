/** Tests which streams of peers the network accepts, greets and refuses. The test plays the connections and streams. */
import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { present } from "../../base/assert.ts";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { encodeEnvelope } from "../../paxos/codec/message-codec.ts";
import { address, clusterId, diskId, replicaId, slot } from "../../paxos/terms/ids.ts";
import { EMPTY_BEGINNING, type Header, type Message, PEER_VERSION } from "../../paxos/terms/message.ts";
import type { StreamEvents } from "../ports/peer-transport.ts";
import { DEAF_CHECKS, SILENCE_CHECKS, SILENCE_MS_MIN } from "./peer-link.ts";
import { type Call, PeerLinks } from "./peer-links.ts";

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
  const dials: StreamEvents[] = [];
  const nothing = (): void => {};
  const network = new PeerLinks({
    clock,
    suspectMs: 600,
    self: address("127.0.0.1:9000"),
    run: "own",
    log: nothing,
    transport: {
      encode: () => [EMPTY_BYTES, EMPTY_BYTES],
      lookUp: (_, done) => done(["127.0.0.1"]),
      open(_, events) {
        dials.push(events);
        const [close, abort] = [() => seen.push("close"), () => seen.push("abort")];
        return { isOpen: true, queuedBytes: 0, send: nothing, sendPiece: nothing, askReceipt: nothing, close, abort };
      },
    },
  });
  await network.start([PEER], {
    onConnected: () => {},
    onGone: () => {},
    onMessage: (from, _, message) => seen.push(`${message.kind} of ${from}`),
    onRefused: (from) => seen.push(`refused ${from}`),
  });
  present(dials[0], "the network dials").onOpen();
  return { clock, seen, network, stream: (call: Partial<Call> = {}) => streamOf(network, seen, call) };
}

/** Opens a stream as a peer would; returns the means to send on it. */
function streamOf(network: PeerLinks, seen: string[], call: Partial<Call>): (message: Message) => void {
  const stream = network.accept({ from: "127.0.0.1:7", answer: () => {}, end: ({ kind }) => seen.push(`end ${kind}`), ...call });
  return (message) => stream.receive(encodeEnvelope(HEADER, message), 1);
}

test("a peer that speaks keeps our stream, one that falls silent loses it", async () => {
  const { clock, seen, stream } = await harness();
  const say = stream();
  say(HELLO);
  for (let checks = 0; checks < 3 * SILENCE_CHECKS; checks++) {
    clock.advance(SILENCE_MS_MIN / SILENCE_CHECKS);
    say(PING);
  }
  equal(seen.includes("abort"), false);
  for (let checks = 0; checks <= SILENCE_CHECKS; checks++) {
    clock.advance(SILENCE_MS_MIN / SILENCE_CHECKS);
  }
  equal(seen.at(-1), "abort");
});

test("the first Hello of a stream tells of a peer that came back, a later one does not", async () => {
  const { clock, seen, stream } = await harness();
  const silence = (): void => {
    for (let checks = 0; checks < DEAF_CHECKS; checks++) {
      clock.advance(SILENCE_MS_MIN / SILENCE_CHECKS);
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
  const { stream } = await harness();
  throws(() => stream()(PING), MalformedBytes);
});

test("a stream that is meant for another address is ended, and only the Hello of a peer or of this process is passed on", async () => {
  const { seen, stream } = await harness();
  const stranger = { ...HELLO, address: address("elsewhere:1") };
  stream({ to: "127.0.0.1:9002" })(HELLO);
  stream({ to: "127.0.0.1:9002" })(stranger);
  stream({ to: "127.0.0.1:9002", run: "own" })(stranger);
  deepEqual(seen, ["end misdirected", `hello of ${PEER}`, "end misdirected", "refused null", "end misdirected", "hello of elsewhere:1"]);
});

test("a misdirected Hello of this server's own cluster is passed on, because it may tell the server its name", async () => {
  const { seen, network, stream } = await harness();
  for (const header of [{ ...HEADER, clusterId: clusterId(7n) }, HEADER]) {
    network.send([PEER], header, { ...HELLO, address: address("127.0.0.1:9000") });
    stream({ to: "name:9000" })({ ...HELLO, address: address("elsewhere:1") });
  }
  deepEqual(seen, ["end misdirected", "refused null", "end misdirected", "hello of elsewhere:1"]);
});

test("a server takes streams for each address that it has gone by", async () => {
  const { seen, network, stream } = await harness();
  network.send([PEER], HEADER, { ...HELLO, address: address("name:9000") });
  stream({ to: "name:9000" })(HELLO);
  stream({ to: "127.0.0.1:9000" })(HELLO);
  deepEqual(seen, [`hello of ${PEER}`, `hello of ${PEER}`]);
});

test("a second server under a peer's address is turned away while the first is heard", async () => {
  const { clock, seen, stream } = await harness();
  const say = stream();
  say(HELLO);
  for (let checks = 0; checks <= SILENCE_CHECKS; checks++) {
    clock.advance(SILENCE_MS_MIN / SILENCE_CHECKS);
    say(PING);
  }
  seen.length = 0;
  stream()({ ...HELLO, boot: 2 });
  equal(seen[0], "end turned-away");
  equal(seen.includes(`hello of ${PEER}`), false);
});
