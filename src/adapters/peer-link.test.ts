/** Dialling, redialling and the difference between gone and unreachable, with connections played by the test. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../sim/testing/test-clock.js";
import { present } from "../base/assert.js";
import { EMPTY_BYTES } from "../base/bytes.js";
import type { Channel, ChannelEvents, ClientStreamEvents } from "../grpc/channel.js";
import { TOO_SLOW, UNREACHED } from "../grpc/client.js";
import { address } from "../paxos/terms/ids.js";
import { CALM_CHECKS, PeerLink, REDIAL_MS_LAST, SILENCE_CHECKS, SILENCE_MS_MIN, STRAY_END_MS, SUSPECTS_SILENT } from "./peer-link.js";

function harness(suspectMs = 600, peer = "[::1]:9001") {
  const timeouts: (number | undefined)[] = [];
  const lookups: ((address: string | null) => void)[] = [];
  const clock = new TestClock();
  const seen: string[] = [];
  const dials: ChannelEvents[] = [];
  let stream: ClientStreamEvents | null = null;
  let full = false;
  const link = new PeerLink({
    peer: address(peer),
    lookUp: () =>
      new Promise((resolve, reject) => {
        lookups.push((found) => (found === null ? reject(new Error("EAI_AGAIN")) : resolve([{ address: found, family: 4 }])));
      }),
    onLookup: (_isFailing, text) => seen.push(text),
    clock,
    suspectMs,
    connect: ({ host, port, addresses, connectTimeoutMs }, events): Channel => {
      seen.push(`dial ${addresses?.[0]?.address ?? host} ${port}`);
      timeouts.push(connectTimeoutMs);
      dials.push(events);
      return {
        usable: true,
        hasRoom: true,
        unary: () => Promise.reject(new Error("not used")),
        open: (_path, events) => {
          stream = events;
          const send = (message: Uint8Array): boolean => {
            if (!full) {
              seen.push(`send ${message[0]}`);
            }
            return !full;
          };
          return { closed: false, queuedBytes: 0, send, halfClose: () => {}, cancel: () => {}, pause: () => {}, resume: () => {} };
        },
        close: () => seen.push("close"),
        abort: () => seen.push("abort"),
      };
    },
    onConnected: () => seen.push("connected"),
    onGone: () => seen.push("gone"),
    onRefused: (reason) => seen.push(`refused ${reason}`),
  });
  link.dial();
  return {
    clock,
    seen,
    link,
    timeouts,
    lookups,
    /** Ends the oldest lookup; null: without an address. */
    answer: async (found: string | null) => {
      present(lookups.shift(), "a lookup runs")(found);
      await Promise.resolve();
    },
    last: () => present(dials.at(-1), "the link has dialled"),
    stream: () => present(stream, "a stream is open"),
    fill: () => {
      full = true;
    },
  };
}

test("a peer that never answered is dialled again at growing intervals, and is not called gone", () => {
  const { clock, seen, last } = harness();
  const waits: (number | undefined)[] = [];
  for (let i = 0; i < 7; i++) {
    last().onRefused();
    waits.push(clock.next());
  }
  deepEqual(waits, [20, 40, 80, 160, 320, 500, 500]);
  deepEqual(new Set(seen), new Set(["dial ::1 9001"]));
});

test("nothing leaves before a Hello, and a Hello is needed again on the next stream", () => {
  const { clock, seen, link, last } = harness();
  link.send([Uint8Array.of(1), EMPTY_BYTES], false);
  last().onConnected();
  link.send([Uint8Array.of(2), EMPTY_BYTES], false);
  link.send([Uint8Array.of(3), EMPTY_BYTES], true);
  link.send([Uint8Array.of(4), EMPTY_BYTES], false);
  last().onClosed("reset");
  link.send([Uint8Array.of(5), EMPTY_BYTES], false);
  equal(clock.next(), 0);
  last().onConnected();
  link.send([Uint8Array.of(6), EMPTY_BYTES], false);
  link.send([Uint8Array.of(7), EMPTY_BYTES], true);
  deepEqual(seen, ["dial ::1 9001", "connected", "send 3", "send 4", "dial ::1 9001", "connected", "send 7"]);
});

test("a connection that broke is dialled at once; when that is refused the peer is gone, once", () => {
  const { clock, seen, last } = harness();
  last().onConnected();
  last().onClosed("reset");
  equal(clock.next(), 0);
  last().onRefused();
  clock.next();
  last().onRefused();
  deepEqual(
    seen.filter((line) => line === "gone"),
    ["gone"],
  );
});

test("the end of the stream that a lost connection brings is not taken for a refusal", () => {
  const { clock, seen, last, stream } = harness();
  last().onConnected();
  stream().onEnd({ status: 14, statusMessage: "the connection was closed", trailers: [], ending: "lost" });
  last().onClosed("the connection was closed");
  equal(clock.next(), 0);
  deepEqual(seen, ["dial ::1 9001", "connected", "dial ::1 9001"]);
});

test("a peer that is only unreachable is not gone", () => {
  const { clock, seen, last } = harness();
  last().onConnected();
  last().onClosed("no route to host");
  clock.next();
  last().onClosed("no answer within 2000 ms");
  clock.next();
  equal(seen.includes("gone"), false);
});

test("a peer that was heard from is dialled without waiting", () => {
  const { seen, link, last } = harness();
  last().onRefused();
  link.greeted(false);
  link.greeted(true);
  equal(seen.filter((line) => line.startsWith("dial")).length, 2);
});

test("a stream whose peer is silent for too long is replaced, at once and as often as it takes", () => {
  const { clock, seen, last, link } = harness();
  last().onConnected();
  const checkMs = SILENCE_MS_MIN / SILENCE_CHECKS;
  for (let checks = 0; checks < 3 * SILENCE_CHECKS; checks++) {
    equal(clock.next(), checkMs);
    link.heard(1);
  }
  for (let checks = 0; checks < SILENCE_CHECKS; checks++) {
    equal(clock.next(), checkMs);
  }
  equal(seen.includes("abort"), false);
  equal(clock.next(), checkMs);
  deepEqual(seen.slice(2), ["abort"]);
  equal(clock.next(), 0);
  deepEqual(seen.slice(2), ["abort", "dial ::1 9001"]);
  last().onConnected(); // the new stream gets as many checks
  for (let checks = 0; checks < SILENCE_CHECKS; checks++) {
    clock.next();
  }
  equal(seen.filter((line) => line === "abort").length, 1);
  clock.next();
  equal(seen.filter((line) => line === "abort").length, 2);
});

test("where servers ping seldom, silence is longer", () => {
  const suspectMs = 5000;
  const { clock, last } = harness(suspectMs);
  last().onConnected();
  equal(clock.next(), (SUSPECTS_SILENT * suspectMs) / SILENCE_CHECKS);
});

test("a new stream of a peer that was silent replaces ours of before; one of a peer that spoke does not", () => {
  const { clock, seen, last, link } = harness();
  last().onConnected();
  clock.next();
  link.greeted(true); // at a start both sides dial
  clock.next();
  link.greeted(false); // a Hello again on the stream it had: that one is alive
  link.heard(1);
  link.greeted(true);
  equal(seen.includes("abort"), false);
  clock.next();
  clock.next();
  link.greeted(true);
  equal(seen.at(-1), "abort");
  equal(clock.next(), 0);
  equal(seen.at(-1), "dial ::1 9001");
});

test("a peer that must prove itself again loses the old connection, and gets a new one at once", () => {
  const { clock, seen, last, link } = harness();
  last().onConnected();
  link.renew();
  equal(seen.at(-1), "abort");
  link.renew(); // nothing is left to end
  equal(clock.next(), 0);
  deepEqual(seen.slice(2), ["abort", "dial ::1 9001"]);
});

test("a stream that ends as if the connection were lost, while that lives on, does not stay ended", () => {
  const { clock, seen, link, last, stream } = harness();
  last().onConnected();
  link.send([Uint8Array.of(1), EMPTY_BYTES], true);
  stream().onEnd({ status: 14, statusMessage: "the server ended the stream with HTTP/2 error 7", trailers: [], ending: "untouched" });
  equal(link.connected, false);
  equal(clock.next(), STRAY_END_MS);
  deepEqual(seen.slice(3), ["close"]);
  equal(clock.next(), REDIAL_MS_LAST);
  last().onConnected();
  link.send([Uint8Array.of(2), EMPTY_BYTES], true);
  deepEqual(seen.slice(4), ["dial ::1 9001", "connected", "send 2"]);
});

test("a peer that ends our stream says why, and is left alone for a while", () => {
  const { clock, seen, last, stream } = harness();
  last().onConnected();
  stream().onEnd({ status: 9, statusMessage: "Hello of protocol version 2", trailers: [], ending: "answered" });
  deepEqual(seen.slice(2), ["refused Hello of protocol version 2", "close"]);
  equal(clock.next(), REDIAL_MS_LAST);
});

test("messages for a full queue are dropped and counted; a stopped link does nothing more", () => {
  const { clock, seen, link, last, fill } = harness();
  last().onConnected();
  link.send([Uint8Array.of(1), EMPTY_BYTES], true);
  fill();
  link.send([Uint8Array.of(2), EMPTY_BYTES], false);
  equal(link.dropped, 1);
  link.stop();
  last().onClosed("closed");
  equal(clock.next(), undefined);
  deepEqual(seen, ["dial ::1 9001", "connected", "send 1", "close"]);
});

test("the time to connect grows for a slow server, and only a little for a machine that does not answer", () => {
  const { clock, last, timeouts } = harness();
  for (const code of [...Array(6).fill(TOO_SLOW), UNREACHED, UNREACHED]) {
    last().onClosed("no answer", code);
    clock.next();
  }
  deepEqual(timeouts, [2000, 4000, 8000, 16_000, 32_000, 64_000, 64_000, 4000, 4000]);
  deepEqual(harness(5000).timeouts, [15_000]);
});

test("a new stream of the peer replaces a dial with a long timeout, and leaves the next one as much time", () => {
  const { clock, seen, last, link, timeouts } = harness();
  for (let dial = 0; dial < 2; dial++) {
    link.greeted(true); // at a start both sides dial
    last().onClosed("no answer", TOO_SLOW);
    clock.next();
  }
  link.greeted(false);
  equal(seen.includes("abort"), false);
  link.greeted(true);
  equal(seen.at(-1), "abort");
  clock.next();
  deepEqual(timeouts, [2000, 4000, 8000, 8000]);
  last().onConnected();
  link.greeted(true);
  equal(seen.at(-1), "connected");
});

test("each stream that is replaced gives the next more time, which shrinks while the peer is heard", () => {
  const { clock, last, link, timeouts } = harness();
  last().onConnected();
  while (timeouts.length === 1) {
    clock.next();
  }
  last().onConnected();
  deepEqual([clock.next(), clock.next()], [1000, 1000]);
  link.greeted(true);
  clock.next();
  last().onConnected();
  const checks = Array.from({ length: 3 * CALM_CHECKS + 1 }, () => {
    link.heard(1);
    return clock.next();
  });
  deepEqual([...new Set(checks)], [2000, 1000, 500]);
});

test("while DNS does not answer the last address is dialled, with one lookup at a time, and the log says so once", async () => {
  const { clock, seen, last, lookups, answer } = harness(600, "peer.test:9001");
  deepEqual(seen, []);
  await answer("10.0.0.1");
  for (let i = 0; i < 3; i++) {
    last().onRefused();
    clock.next();
  }
  deepEqual([seen.splice(0), lookups.length], [Array(4).fill("dial 10.0.0.1 9001"), 1]);
  await answer(null);
  clock.next();
  await answer(null);
  deepEqual(seen, ["DNS gives no address for peer.test (EAI_AGAIN). Its last address, 10.0.0.1, is used meanwhile."]);
});

test("a connection to an address that the name has lost is replaced", async () => {
  const { clock, seen, last, lookups, answer } = harness(600, "peer.test:9001");
  await answer("10.0.0.1");
  last().onRefused();
  clock.next();
  last().onConnected();
  await answer(null);
  while (lookups.length === 0) {
    clock.next();
  }
  await answer("10.0.0.2");
  deepEqual([seen.slice(-3), lookups], [["DNS gives an address for peer.test now.", "abort", "dial 10.0.0.2 9001"], []]);
});

test("a new run of the peer is a clone while the old one answers at its address, and is admitted once that is silent or closed", () => {
  for (const ending of ["silent", "closed"]) {
    const { clock, last, link } = harness();
    last().onConnected();
    equal(link.admits("first"), true);
    for (let checks = 0; checks < SILENCE_CHECKS; checks++) {
      link.heard(1);
      clock.next();
    }
    deepEqual([link.admits("second"), link.admits("first")], [false, true]);
    if (ending === "closed") {
      last().onClosed("reset");
      clock.next();
      last().onConnected();
    } else {
      clock.next();
    }
    equal(link.admits("second"), true, ending);
  }
});
