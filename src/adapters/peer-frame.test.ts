/** Tests the hand-written PeerFrame codec against the generated code, and with malformed bytes. */
import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, MalformedBytes } from "../base/bytes.js";
import { ZERO_HASH } from "../base/hash64.js";
import { encodeEnvelope } from "../paxos/codec/message-codec.js";
import { ballot } from "../paxos/terms/ballot.js";
import { commandsBatch } from "../paxos/terms/batch.js";
import { clusterId, NO_LINEAGE, replicaId, slot } from "../paxos/terms/ids.js";
import type { Header, Message } from "../paxos/terms/message.js";
import { decodePeerFrame, encodePeerFrame } from "./peer-frame.js";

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
