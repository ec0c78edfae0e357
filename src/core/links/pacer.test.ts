/** Tests what the pacer writes to a stream. The test plays the stream and the peer. sim/network/full-links.slow.test.ts has whole clusters. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { hashOfWords } from "../../base/hash64.ts";
import { encodeEnvelope } from "../../paxos/codec/message-codec.ts";
import { commandsBatch } from "../../paxos/terms/batch.ts";
import { clusterId, replicaId, slot } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";
import { WINDOW_BYTES_FIRST } from "./link-window.ts";
import { Pacer, PIECE_BYTES_MAX } from "./pacer.ts";

const MIB = 1024 * 1024;
const HEADER: Header = { clusterId: clusterId(1n), lineage: { number: 1, random: 2n }, from: replicaId(2), epoch: 0 };
const ballot = { round: 1, replica: replicaId(2) };
const LARGE = commandsBatch(new Uint8Array(5 * MIB));
const SMALL = commandsBatch(new Uint8Array(10));

function propose(at: number, batch = LARGE): Message {
  return { kind: "propose", ballot, slot: slot(at), batch, inform: { ballot, decided: slot(0), chain: hashOfWords(0, 0) } };
}

function newStream(bytesMax = 32 * MIB) {
  const seen = { now: 0, dropped: 0, receipts: 0, bytes: 0, messages: [] as Message[] };
  const owed: Array<() => void> = [];
  const pacer: Pacer = new Pacer({
    clock: { nowMicros: () => seen.now },
    bytesMax: () => bytesMax,
    encode: (header, message) => {
      const { length } = encodeEnvelope(header, message);
      const send = (from: number, end: number): void => {
        ok(from < end && end - from <= PIECE_BYTES_MAX);
        seen.bytes += end - from;
        seen.messages.push(...(end === length ? [message] : []));
      };
      return { length, send };
    },
    askReceipt: () => {
      seen.receipts++;
      owed.push(() => pacer.onReceipt());
    },
    onTransfer: () => {},
    onDropped: () => seen.dropped++,
  });
  const take = (message: Message) => pacer.take(HEADER, message);
  const drain = (): readonly Message[] => {
    while (owed.length > 0) {
      owed.shift()?.();
    }
    return seen.messages;
  };
  return { pacer, take, drain, seen };
}

test("a large batch goes in pieces, once; later batches stay behind it, and other messages pass", () => {
  const { take, drain, seen } = newStream();
  equal(take(propose(1, SMALL)), false);
  deepEqual([propose(2), propose(3, SMALL), propose(2), propose(3, SMALL)].map(take), [true, true, true, true]);
  equal(take({ kind: "catchUp", from: slot(1), maxBytes: 1 }), false);
  ok(seen.bytes <= PIECE_BYTES_MAX, "a Ping waits behind little");
  deepEqual(drain(), [propose(2), propose(3, SMALL)]);
  equal(take(propose(4, SMALL)), false);
  ok(seen.receipts > 0);
});

test("a resend is dropped until its first copy has a receipt", () => {
  const { take, drain, seen } = newStream();
  const message = propose(1, commandsBatch(new Uint8Array(50_000)));
  take(message);
  equal(seen.messages.length, 1);
  equal(take(message), true);
  equal(drain().length, 1);
  equal(take(message), false);
});

test("the resend of a Propose that did not wait is dropped too, and asks for the receipt", () => {
  const { take, drain } = newStream();
  deepEqual(
    [1, 1, 2, 1].map((at) => take(propose(at, SMALL))),
    [false, true, false, true],
  );
  deepEqual(drain(), []);
  equal(take(propose(1, SMALL)), false);
});

test("a full queue drops batches, but not the parts of a Promise", () => {
  const { take, drain, seen } = newStream(1000);
  const part = (part: number): Message => {
    const entries = [{ slot: slot(part + 1), acceptedAt: ballot, batch: LARGE }];
    return { kind: "promise", ballot, replyId: { boot: 1, counter: 1 }, decided: slot(0), trimmed: slot(0), part, parts: 2, entries };
  };
  for (const message of [part(0), propose(1), part(1)]) {
    take(message);
  }
  deepEqual([drain(), seen.dropped], [[part(0), part(1)], 1]);
});

test("a queue that is seconds behind takes no Propose", () => {
  const { pacer, take, drain, seen } = newStream();
  take(propose(1));
  equal(pacer.batchBytes, 0);
  for (const at of [2, 3]) {
    seen.now += 3_100_000;
    take(propose(at, SMALL));
  }
  deepEqual([drain().slice(1), seen.dropped], [[propose(2, SMALL)], 1]);
});

test("a window that is not used shrinks again", () => {
  const { pacer, take, drain, seen } = newStream();
  take(propose(1));
  drain();
  ok(pacer.batchBytes > MIB);
  seen.now += 10_000_000;
  take(propose(2, SMALL));
  equal(pacer.batchBytes, WINDOW_BYTES_FIRST / 4);
});
