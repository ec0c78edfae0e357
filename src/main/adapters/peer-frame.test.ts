/** Tests the hand-written PeerFrame codec against the generated code, and with malformed bytes. */
import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, MalformedBytes } from "../../base/bytes.ts";
import { ZERO_HASH } from "../../base/hash64.ts";
import { encodeEnvelope } from "../../paxos/codec/message-codec.ts";
import { ballot } from "../../paxos/terms/ballot.ts";
import { commandsBatch } from "../../paxos/terms/batch.ts";
import { clusterId, NO_LINEAGE, replicaId, slot } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";
import { decodePeerFrame, encodePeerFrame, encodePiece, PieceJoiner, piecesOf } from "./peer-frame.ts";

const HEADER: Header = { clusterId: clusterId(7n), lineage: NO_LINEAGE, from: replicaId(1), epoch: 1 };

/** A Propose whose envelope has `length` bytes. */
function proposeOf(length: number): Message {
  const inform = { ballot: ballot(1, 1), decided: slot(1), chain: ZERO_HASH };
  const of = (payload: Uint8Array): Message => ({
    kind: "propose",
    ballot: ballot(1, 1),
    slot: slot(2),
    batch: commandsBatch(payload),
    inform,
  });
  const around = encodeEnvelope(HEADER, of(new Uint8Array(128))).length - 128;
  return of(new Uint8Array(length - around).fill(7));
}

test("a message of any length comes back", () => {
  for (const length of [127, 128, 129, 16_383, 16_384, 2_097_152]) {
    const message = proposeOf(length);
    deepEqual(decodePeerFrame(concatBytes(encodePeerFrame(HEADER, message))), encodeEnvelope(HEADER, message));
  }
});

test("the batch of a Propose is not copied", () => {
  const message = proposeOf(5000);
  equal(encodePeerFrame(HEADER, message)[1], message.kind === "propose" && message.batch.payload);
});

test("nor is the chunk of a snapshot", () => {
  const bytes = new Uint8Array(5000);
  equal(encodePeerFrame(HEADER, { kind: "snapshotChunk", index: slot(1), chunk: 0, crc: 0, bytes })[1], bytes);
});

test("the head is the shortest that protobuf has", () => {
  const message: Message = { kind: "forward", id: 1, payload: new Uint8Array(0) };
  const payload = encodeEnvelope(HEADER, message);
  deepEqual(concatBytes(encodePeerFrame(HEADER, message)), Uint8Array.of(0x0a, payload.length, ...payload));
});

test("anything else is refused", () => {
  for (const bytes of [[], [0x0a], [0x0a, 2, 1], [0x0a, 1, 1, 1], [0x12, 1, 1], [0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]]) {
    throws(() => decodePeerFrame(Uint8Array.from(bytes)), MalformedBytes, bytes.join(" "));
  }
});

test("a frame can be cut anywhere, and joined again", () => {
  const frame = [Uint8Array.of(1, 2, 3), Uint8Array.of(4, 5, 6, 7)] as const;
  for (let cut = 1; cut < 7; cut++) {
    const joiner = new PieceJoiner();
    const joined = [...piecesOf(frame, 0, cut), ...piecesOf(frame, cut, 7)].map((piece) => joiner.take(concatBytes(piece)));
    deepEqual(
      joined.flatMap((whole) => whole?.join("") ?? []),
      ["1234567"],
    );
  }
});

test("pieces that do not add up, or announce too much, are refused", () => {
  const piece = (left: number): Uint8Array => concatBytes(encodePiece(new Uint8Array(4), left));
  const joiner = new PieceJoiner();
  deepEqual(joiner.take(piece(8)), null);
  throws(() => joiner.take(piece(0)), MalformedBytes);
  throws(() => new PieceJoiner().take(piece(2 ** 30)), MalformedBytes);
});
