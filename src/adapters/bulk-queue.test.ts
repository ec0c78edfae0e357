/** Tests how large messages cross a slow stream. The test plays the stream, and reads it as the peer would. */
import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../sim/testing/test-clock.js";
import { concatBytes, MalformedBytes } from "../base/bytes.js";
import { hashOfWords } from "../base/hash64.js";
import { decodeEnvelope } from "../paxos/codec/message-codec.js";
import { commandsBatch } from "../paxos/terms/batch.js";
import { clusterId, replicaId, slot } from "../paxos/terms/ids.js";
import type { Header, Message } from "../paxos/terms/message.js";
import { BulkQueue, PIECE_BYTES } from "./bulk-queue.js";
import { decodePeerFrame, encodePiece, PieceJoiner } from "./peer-frame.js";

const MIB = 1024 * 1024;
const HEADER: Header = { clusterId: clusterId(1n), lineage: { number: 1, random: 2n }, from: replicaId(2), epoch: 0 };
const ballot = { round: 1, replica: replicaId(2) };
const LARGE = commandsBatch(new Uint8Array(5 * MIB).map((_, i) => i % 251));
const SMALL = commandsBatch(new Uint8Array(10));

function propose(at: number, batch = LARGE): Message {
  return { kind: "propose", ballot, slot: slot(at), batch, inform: { ballot, decided: slot(0), chain: hashOfWords(0, 0) } };
}

function slowStream(bytesMax = 32 * MIB) {
  const clock = new TestClock();
  const frames: Uint8Array[] = [];
  const counts = { dropped: 0 };
  const stream = {
    closed: false,
    queuedBytes: 0,
    send(head: Uint8Array, rest = new Uint8Array()): boolean {
      frames.push(concatBytes([head, rest]));
      this.queuedBytes += head.length + rest.length;
      return true;
    },
  };
  const queue = new BulkQueue({ stream, clock, bytesMax, onSent: () => {}, onDropped: () => counts.dropped++ });
  const received = async (): Promise<readonly Message[]> => {
    while (stream.queuedBytes > 0) {
      ok(stream.queuedBytes < 3 * PIECE_BYTES, "a Ping waits behind little");
      stream.queuedBytes = 0;
      await clock.advance(1);
    }
    const joiner = new PieceJoiner();
    return frames.flatMap((frame) => joiner.take(frame) ?? []).map((frame) => decodeEnvelope(decodePeerFrame(frame)).message);
  };
  return { take: (message: Message) => queue.take(HEADER, message), received, counts };
}

test("a large batch goes in pieces, once; later batches stay behind it, and other messages pass", async () => {
  const { take, received } = slowStream();
  equal(take(propose(1, SMALL)), false);
  deepEqual([propose(2), propose(3, SMALL), propose(2), propose(3, SMALL)].map(take), [true, true, true, true]);
  equal(take({ kind: "forward", id: 1, payload: SMALL.payload }), false);
  equal(take({ kind: "catchUp", from: slot(1), maxBytes: 1 }), false);
  deepEqual(await received(), [propose(2), propose(3, SMALL)]);
  equal(take(propose(4, SMALL)), false);
});

test("no batch that level 9 allows is cut into pieces", () => {
  equal(slowStream().take(propose(1, commandsBatch(new Uint8Array(4 * MIB)))), false);
});

test("a full queue drops batches, but not the parts of a Promise", async () => {
  const { take, received, counts } = slowStream(MIB);
  const part = (part: number): Message => {
    const entries = [{ slot: slot(part + 1), acceptedAt: ballot, batch: LARGE }];
    return { kind: "promise", ballot, replyId: { boot: 1, counter: 1 }, decided: slot(0), trimmed: slot(0), part, parts: 2, entries };
  };
  for (const message of [part(0), propose(1), part(1)]) {
    take(message);
  }
  deepEqual([await received(), counts.dropped], [[part(0), part(1)], 1]);
});

test("pieces that do not add up, or announce too much, are refused", () => {
  const piece = (left: number): Uint8Array => concatBytes(encodePiece(new Uint8Array(4), left));
  const joiner = new PieceJoiner();
  equal(joiner.take(piece(8)), null);
  throws(() => joiner.take(piece(0)), MalformedBytes);
  throws(() => new PieceJoiner().take(piece(2 ** 30)), MalformedBytes);
});
