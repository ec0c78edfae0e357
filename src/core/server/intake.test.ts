/** How messages of other servers are routed and filtered before the replica sees them. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { seedPrng } from "../../base/prng.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { BALLOT_ZERO, ballot } from "../../paxos/terms/ballot.ts";
import { type Batch, commandsBatch, NOOP_BATCH } from "../../paxos/terms/batch.ts";
import { address, replicaId, SLOT_ZERO, slot } from "../../paxos/terms/ids.ts";
import type { Message } from "../../paxos/terms/message.ts";
import { loneReplica } from "../../paxos/testing/lone-replica.ts";
import { NO_SESSION } from "../kv/model.ts";
import { BatchBuilder } from "../kv/operations/batch.ts";
import { encodePlainPut } from "../kv/operations/command.ts";
import { Intake } from "./intake.ts";
import { FailRate } from "./loop/fail-rate.ts";

const prepare: Message = { kind: "prepare", ballot: ballot(3, 1), from: slot(1), handoverOf: null };

/** An intake, and what it did so far. `receive` gives it a message of n2. */
function testIntake(failRate: number) {
  const own = address("n1:1");
  const replica = loneReplica(own, [own]);
  const seen = { delivered: 0, refused: 0, unreadable: 0 };
  const nothing = (): void => {};
  const intake = new Intake({
    clock: { nowMicros: () => 0 },
    life: { guard: (work) => work() },
    driver: { replica, deliver: () => seen.delivered++, send: () => seen.refused++ },
    backlog: { onReport: () => {} },
    linkHandover: { onReport: () => {} },
    proposals: { coordinates: false, onConnected: nothing, onForward: nothing, onForwardReply: nothing },
    leases: { onConnected: nothing, onMessage: nothing },
    notices: { peerRefused: nothing, unreadable: () => seen.unreadable++ },
    failRate: new FailRate(failRate, seedPrng(7)),
    messageLog: null,
  });
  const header = { clusterId: replica.durable.clusterId, lineage: replica.durable.lineage, from: replicaId(2), epoch: 1 };
  return { replica, seen, receive: (message: Message) => intake.onMessage(address("n2:1"), header, message) };
}

test("before its identity is synced a server refuses nothing under it", () => {
  const { replica, seen, receive } = testIntake(0.9);
  replica.founding.identityLsn = replica.persistedLsn + 1;
  for (let i = 0; i < 50; i++) {
    receive(prepare);
  }
  equal(`${seen.delivered} ${seen.refused}`, "50 0");
  replica.founding.identityLsn = replica.persistedLsn;
  for (let i = 0; i < 50; i++) {
    receive(prepare);
  }
  ok(seen.refused > 10 && seen.delivered < 70);
});

/** Every message in which a value comes that will be applied, with `batch` as that value. */
function messagesWith(batch: Batch): readonly Message[] {
  const inform = { ballot: ballot(3, 2), decided: SLOT_ZERO, chain: NOOP_BATCH.digest };
  const entry = { slot: slot(1), acceptedAt: ballot(1, 1), batch };
  const promise = { replyId: { boot: 1, counter: 1 }, decided: SLOT_ZERO, trimmed: SLOT_ZERO, part: 0, parts: 1, entries: [entry] };
  return [
    { kind: "propose", ballot: inform.ballot, slot: slot(1), batch, inform },
    { kind: "promise", ballot: BALLOT_ZERO, ...promise },
    { kind: "catchUpReply", from: slot(1), entries: [NOOP_BATCH, batch], decided: slot(2), chain: inform.chain, highestRound: 3 },
  ];
}

test("commands that cannot be read never reach the replica: decided, they would end every server at every start", () => {
  const { seen, receive } = testIntake(0);
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 1, 0, encodePlainPut(utf8Encode("key"), utf8Encode("value")));
  const good = builder.finish();
  for (const message of [...messagesWith(commandsBatch(good)), ...messagesWith(NOOP_BATCH)]) {
    receive(message);
  }
  deepEqual(seen, { delivered: 6, refused: 0, unreadable: 0 });
  for (const payload of [new Uint8Array(0), Uint8Array.of(25), good.subarray(0, good.length - 1)]) {
    messagesWith(commandsBatch(payload)).forEach(receive);
  }
  deepEqual(seen, { delivered: 6, refused: 0, unreadable: 9 });
});
