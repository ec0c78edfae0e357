/** Dialling, redialling and the difference between gone and unreachable, with connections played by the test. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { present } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { address } from "../../paxos/terms/ids.ts";
import type { StreamEvents } from "../ports/peer-transport.ts";
import {
  CALM_CHECKS,
  PEER_QUEUE_BYTES_MAX,
  PeerLink,
  REDIAL_MS_LAST,
  SILENCE_CHECKS,
  SILENCE_MS_MIN,
  SUSPECTS_SILENT,
} from "./peer-link.ts";
import { LOOKUP_AGAIN_MS } from "./peer-name.ts";

function harness(suspectMs = 600, peer = "[::1]:9001") {
  const timeouts: number[] = [];
  const lookups: ((found: string[] | Error) => void)[] = [];
  /** An IP address is found at once. The timer for its next lookup is left out, so that `clock.next` shows those of the link. */
  let isLookingUp = false;
  const clock = new TestClock();
  const seen: string[] = [];
  const dials: (StreamEvents & { stream: { queuedBytes: number } })[] = [];
  const link = new PeerLink({
    peer: address(peer),
    run: "own",
    log: (_level, _code, text) => seen.push(text),
    clock: { nowMicros: () => clock.nowMicros(), after: (ms, then) => (isLookingUp ? { cancel() {} } : clock.after(ms, then)) },
    suspectMs,
    transport: {
      encode: () => [EMPTY_BYTES, EMPTY_BYTES],
      lookUp(_, done) {
        isLookingUp = peer.startsWith("[");
        isLookingUp ? done(["::1"]) : lookups.push(done);
        isLookingUp = false;
      },
      open({ ips, timeoutMs }, events) {
        seen.push(`dial ${ips[0]} 9001`);
        timeouts.push(timeoutMs);
        const stream = {
          isOpen: false,
          queuedBytes: 0,
          send: ([bytes]: readonly Uint8Array[]) => seen.push(`send ${bytes?.[0]}`),
          sendPiece: () => {},
          askReceipt: () => {},
          close: () => seen.push("close"),
          abort: () => seen.push("abort"),
        };
        const onOpen = () => {
          stream.isOpen = true;
          events.onOpen();
        };
        dials.push({ ...events, onOpen, stream });
        return stream;
      },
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
    answer: (found: string | null) => present(lookups.shift(), "a lookup runs")(found === null ? new Error("EAI_AGAIN") : [found]),
    last: () => present(dials.at(-1), "the link has dialled"),
  };
}

test("a peer that never answered is dialled again at growing intervals, and is not called gone", () => {
  const { clock, seen, last } = harness();
  const waits: (number | undefined)[] = [];
  for (let i = 0; i < 7; i++) {
    last().onEnd({ kind: "refused" });
    waits.push(clock.next());
  }
  deepEqual(waits, [20, 40, 80, 160, 320, 500, 500]);
  deepEqual(new Set(seen), new Set(["dial ::1 9001"]));
});

test("nothing leaves before a Hello, and a Hello is needed again on the next stream", () => {
  const { clock, seen, link, last } = harness();
  link.send([Uint8Array.of(1), EMPTY_BYTES], false);
  last().onOpen();
  link.send([Uint8Array.of(2), EMPTY_BYTES], false);
  link.send([Uint8Array.of(3), EMPTY_BYTES], true);
  link.send([Uint8Array.of(4), EMPTY_BYTES], false);
  last().onEnd({ kind: "lost" });
  link.send([Uint8Array.of(5), EMPTY_BYTES], false);
  equal(clock.next(), 0);
  last().onOpen();
  link.send([Uint8Array.of(6), EMPTY_BYTES], false);
  link.send([Uint8Array.of(7), EMPTY_BYTES], true);
  deepEqual(seen, ["dial ::1 9001", "connected", "send 3", "send 4", "dial ::1 9001", "connected", "send 7"]);
});

test("a connection that broke is dialled at once; when that is refused the peer is gone, once", () => {
  const { clock, seen, last } = harness();
  last().onOpen();
  last().onEnd({ kind: "lost" });
  equal(clock.next(), 0);
  last().onEnd({ kind: "refused" });
  clock.next();
  last().onEnd({ kind: "refused" });
  deepEqual(
    seen.filter((line) => line === "gone"),
    ["gone"],
  );
});

test("a peer that is only unreachable is not gone", () => {
  const { clock, seen, last } = harness();
  last().onOpen();
  last().onEnd({ kind: "lost" });
  clock.next();
  last().onEnd({ kind: "lost" });
  clock.next();
  equal(seen.includes("gone"), false);
});

test("a peer that was heard from is dialled without waiting", () => {
  const { seen, link, last } = harness();
  last().onEnd({ kind: "refused" });
  link.greeted(false);
  link.greeted(true);
  equal(seen.filter((line) => line.startsWith("dial")).length, 2);
});

test("a stream whose peer is silent for too long is replaced, at once and as often as it takes", () => {
  const { clock, seen, last, link } = harness();
  last().onOpen();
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
  last().onOpen(); // the new stream gets as many checks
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
  last().onOpen();
  equal(clock.next(), (SUSPECTS_SILENT * suspectMs) / SILENCE_CHECKS);
});

test("a new stream of a peer that was silent replaces ours of before; one of a peer that spoke does not", () => {
  const { clock, seen, last, link } = harness();
  last().onOpen();
  clock.next();
  link.greeted(true); // at a start both sides dial
  clock.next();
  link.greeted(false); // a Hello again on the stream it had: that one is alive
  link.heard(1);
  link.greeted(true);
  equal(seen.includes("abort"), false);
  clock.next();
  clock.next();
  link.greeted(true); // a quiet follower is silent for so long
  equal(seen.includes("abort"), false);
  clock.next();
  link.greeted(true);
  equal(seen.at(-1), "abort");
  equal(clock.next(), 0);
  equal(seen.at(-1), "dial ::1 9001");
});

test("a peer that must prove itself again loses the old connection, and gets a new one at once", () => {
  const { clock, seen, last, link } = harness();
  last().onOpen();
  link.renew();
  equal(seen.at(-1), "abort");
  link.renew(); // nothing is left to end
  equal(clock.next(), 0);
  deepEqual(seen.slice(2), ["abort", "dial ::1 9001"]);
});

test("a peer that ends our stream is left alone for a while, and its reason is passed on", () => {
  const { clock, seen, last } = harness();
  for (const end of [{ kind: "reset" }, { kind: "turned-away", reason: "Hello of protocol version 2" }] as const) {
    last().onOpen();
    last().onEnd(end);
    equal(clock.next(), REDIAL_MS_LAST);
  }
  deepEqual(seen.slice(-2), ["refused Hello of protocol version 2", "dial ::1 9001"]);
});

test("messages for a full queue are dropped and counted; a stopped link does nothing more", () => {
  const { clock, seen, link, last } = harness();
  last().onOpen();
  link.send([Uint8Array.of(1), EMPTY_BYTES], true);
  last().stream.queuedBytes = PEER_QUEUE_BYTES_MAX + 1;
  link.send([Uint8Array.of(2), EMPTY_BYTES], false);
  equal(link.dropped, 1);
  link.stop();
  equal(clock.next(), undefined);
  deepEqual(seen, ["dial ::1 9001", "connected", "send 1", "close"]);
});

test("the time to connect grows for a slow server, and only a little for a machine that does not answer", () => {
  const { clock, last, timeouts } = harness();
  for (const kind of [...Array(6).fill("slow"), "unreached", "unreached"]) {
    last().onEnd({ kind });
    clock.next();
  }
  deepEqual(timeouts, [2000, 4000, 8000, 16_000, 32_000, 64_000, 64_000, 4000, 4000]);
  deepEqual(harness(5000).timeouts, [15_000]);
});

test("a new stream of the peer replaces a dial with a long timeout, and leaves the next one as much time", () => {
  const { clock, seen, last, link, timeouts } = harness();
  for (let dial = 0; dial < 2; dial++) {
    link.greeted(true); // at a start both sides dial
    last().onEnd({ kind: "slow" });
    clock.next();
  }
  link.greeted(false);
  equal(seen.includes("abort"), false);
  link.greeted(true);
  equal(seen.at(-1), "abort");
  clock.next();
  deepEqual(timeouts, [2000, 4000, 8000, 8000]);
  last().onOpen();
  link.greeted(true);
  equal(seen.at(-1), "connected");
});

test("with a long suspect_ms, a new stream of the peer replaces even the first dial", () => {
  const { seen, link } = harness(5000);
  link.greeted(true);
  equal(seen.at(-1), "abort");
});

test("each stream that is replaced gives the next more time, which shrinks while the peer is heard", () => {
  const { clock, last, link, timeouts } = harness();
  last().onOpen();
  while (timeouts.length === 1) {
    clock.next();
  }
  last().onOpen();
  deepEqual([clock.next(), clock.next(), clock.next()], [1000, 1000, 1000]);
  link.greeted(true);
  clock.next();
  last().onOpen();
  const checks = Array.from({ length: 3 * CALM_CHECKS + 1 }, () => {
    link.heard(1);
    return clock.next();
  });
  deepEqual([...new Set(checks)], [2000, 1000, 500]);
});

test("while DNS does not answer the last address is dialled, with one lookup at a time, and the log says so once", () => {
  const { clock, seen, last, lookups, answer } = harness(600, "peer.test:9001");
  deepEqual(seen, []);
  answer("10.0.0.1");
  for (let i = 0; i < 3; i++) {
    last().onEnd({ kind: "refused" });
    clock.next();
  }
  deepEqual([seen.splice(0), lookups.length], [Array(4).fill("dial 10.0.0.1 9001"), 1]);
  answer(null);
  clock.next();
  answer(null);
  deepEqual(seen, ["DNS gives no address for peer.test (EAI_AGAIN). Its last address, 10.0.0.1, is used meanwhile."]);
});

test("a connection to an address that the name has lost is replaced", () => {
  const { clock, seen, last, lookups, answer } = harness(600, "peer.test:9001");
  answer("10.0.0.1");
  last().onEnd({ kind: "refused" });
  clock.next();
  last().onOpen();
  answer(null);
  while (lookups.length === 0) {
    clock.next();
  }
  answer("10.0.0.2");
  deepEqual([seen.slice(-3), lookups], [["DNS gives an address for peer.test now.", "abort", "dial 10.0.0.2 9001"], []]);
});

test("a name is looked up until the process that answers our stream is the one that is heard", () => {
  for (const [answered, heard, isAskedAgain] of [
    ["a", "a", false],
    ["stranger", "a", true],
    [undefined, undefined, true],
  ] as const) {
    const { clock, link, last, lookups, answer } = harness(600, "peer.test:9001");
    answer("10.0.0.1");
    last().onOpen();
    answered === undefined || last().onAnswer(answered);
    link.greeted(true, heard);
    lookups.shift()?.(["10.0.0.1"]);
    clock.advance(LOOKUP_AGAIN_MS);
    equal(lookups.length, isAskedAgain ? 1 : 0, `${answered} answers`);
  }
});

test("a server at the wrong address is logged once, and is not taken for the peer that refuses us", () => {
  const { clock, seen, link, last } = harness();
  for (let i = 0; i < 3; i++) {
    last().onOpen();
    last().onEnd({ kind: "misdirected", reason: "it calls itself b:1" });
    equal(clock.next(), REDIAL_MS_LAST);
  }
  const said = seen.filter((line) => !/^(dial|connected)/.test(line));
  deepEqual([said.map((line) => line.split(".")[0]), link.refusals], [["[::1]:9001 leads to another server: it calls itself b:1"], 0]);
});

test("a clone makes a link look its peer's name up, although all seemed right", () => {
  const { clock, link, last, lookups, answer } = harness(600, "peer.test:9001");
  answer("10.0.0.1");
  last().onOpen();
  last().onAnswer("a");
  link.admits("first");
  link.greeted(true, "a");
  for (let checks = 0; checks <= SILENCE_CHECKS; checks++) {
    link.heard(1);
    clock.next();
  }
  deepEqual([lookups.length, link.admits("second"), lookups.length], [0, false, 1]);
});

test("a new run of the peer is a clone while the old one answers at its address, and is admitted once that is silent or closed", () => {
  for (const ending of ["silent", "closed"]) {
    const { clock, last, link } = harness();
    last().onOpen();
    equal(link.admits("first"), true);
    for (let checks = 0; checks < SILENCE_CHECKS; checks++) {
      link.heard(1);
      clock.next();
    }
    clock.next(); // as between two Pings of a quiet follower
    deepEqual([link.admits("second"), link.admits("first")], [false, true]);
    if (ending === "closed") {
      last().onEnd({ kind: "lost" });
      clock.next();
      last().onOpen();
    } else {
      clock.next();
    }
    equal(link.admits("second"), true, ending);
  }
});
