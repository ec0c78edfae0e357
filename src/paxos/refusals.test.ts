/**
 * Messages that no correct member sends (PROTOCOL §1.10): each is refused, changes nothing and stops no server.
 * An answer to no open question is dropped in silence, since copies and late ones are as common between honest servers.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { present } from "../base/assert.ts";
import { chainHash, ZERO_HASH } from "../base/hash64.ts";
import { crc32 } from "../base/native.ts";
import { blockedSentence, type ReplicaState, step } from "./replica.ts";
import { lifeOf } from "./safety/peers.ts";
import { type Ballot, ballot, ROUND_LEAP_MAX } from "./terms/ballot.ts";
import { type Batch, commandsBatch, NOOP_BATCH } from "./terms/batch.ts";
import { genesisConfiguration } from "./terms/configuration.ts";
import { replicaId, SLOT_ZERO, slot } from "./terms/ids.ts";
import type { Message, PromiseEntry, PromiseReply } from "./terms/message.ts";
import { applyRecord } from "./terms/record.ts";
import { loneReplica, tickUntil } from "./testing/lone-replica.ts";
import { acquainted, DISK1, HELLO, hear, IDENTITY, LINEAGE, N1, N2, newServer } from "./testing/two-members.ts";

/** Everything that n2 can say with a ballot or a round in it. */
function sayings(bears: Ballot): readonly Message[] {
  const inform = { ballot: bears, decided: SLOT_ZERO, chain: NOOP_BATCH.digest };
  const coordinator = { inform, wantGrant: true, settling: null };
  return [
    { kind: "prepare", ballot: bears, from: slot(1), handoverOf: null },
    { kind: "propose", ballot: bears, slot: slot(1), batch: NOOP_BATCH, inform },
    { kind: "ping", seq: 1, coordinator, preVote: false, decided: SLOT_ZERO, checkpoint: null, compare: SLOT_ZERO, hears: [] },
    { kind: "inform", inform },
    { kind: "handover", ballot: bears },
  ];
}

/** Answers and greetings that name a round but no ballot of their sender. */
function tellings(round: number): readonly Message[] {
  const promised = ballot(round, 2);
  const decided = SLOT_ZERO;
  const pong = {
    kind: "pong",
    seq: 1,
    ballot: ballot(0, 0),
    okFor: true,
    granting: null,
    decided,
    hears: [],
    disk: "ok",
    isEager: false,
    compared: null,
  } as const;
  return [
    { ...pong, promised, highestRound: 0 },
    { ...pong, promised: ballot(0, 0), highestRound: round },
    { kind: "nack", ballot: ballot(1, 1), reason: "ballot", promised, decided, slot: slot(1) },
    { kind: "catchUpReply", from: slot(1), entries: [], decided, chain: NOOP_BATCH.digest, highestRound: round },
    { ...HELLO, boot: 2, decided, highestRound: round },
  ];
}

/** The state that a refused message must not change. */
function marksOf({ durable, highestRound, grant, decided, lsn }: ReplicaState): readonly unknown[] {
  return [durable.promised, durable.accepted.size, highestRound, grant, decided, lsn];
}

/** The alarm that a message of n2 raises, "" for none; it has no other effect. */
function refusedText(state: ReplicaState, message: Message): string {
  const before = marksOf(state);
  const effects = hear(state, message);
  assert.deepEqual(marksOf(state), before, message.kind);
  return effects.map((effect) => (effect.kind === "notice" ? `${effect.code}: ${effect.text}` : effect.kind)).join();
}

test("a message that bears another replica's ballot is refused, and people hear of its sender", () => {
  for (const owner of [1, 3]) {
    for (const message of sayings(ballot(7, owner))) {
      assert.match(refusedText(acquainted(LINEAGE), message), /^refused-message: n2:1 .* ballot of another replica/, message.kind);
    }
  }
});

test("no message moves the highest round so far that later elections could lack one", () => {
  for (const round of [ROUND_LEAP_MAX + 1, Number.MAX_SAFE_INTEGER]) {
    for (const message of [...sayings(ballot(round, 2)), ...tellings(round)]) {
      const state = acquainted(LINEAGE);
      state.pingsSent.set(1, 0);
      present(state.peers.get(N2), "n1 knows n2").asked = slot(1);
      assert.match(refusedText(state, message), /^refused-message: n2:1 .* a round far above/, message.kind);
    }
  }
  const state = acquainted(LINEAGE);
  hear(state, { ...HELLO, boot: 2, decided: SLOT_ZERO, highestRound: ROUND_LEAP_MAX });
  assert.equal(state.highestRound, ROUND_LEAP_MAX);
});

test("an alarm is told once, and the refusals are counted", () => {
  const state = acquainted(LINEAGE);
  const handover = { kind: "handover", ballot: ballot(7, 3) } as const;
  assert.notEqual(refusedText(state, handover), "");
  assert.equal(refusedText(state, handover), "");
  assert.equal(state.refused.get("ballot"), 2);
});

const FORGED = commandsBatch(Uint8Array.of(1, 2, 3));
const CHAIN = chainHash(ZERO_HASH, FORGED.digest);

/** One answer of each kind, all of them well made. One such CatchUpReply once replaced the data of a whole cluster. */
function answers(state: ReplicaState): readonly Message[] {
  const bears = ballot(1, 3);
  const index = slot(1);
  const life = lifeOf(state);
  const { configuration, clusterId, lineage } = IDENTITY;
  const meta = { index, chain: CHAIN, stateHash: ZERO_HASH, configuration, chunks: 1, bytes: 3, hash: ZERO_HASH };
  const promise = { replyId: { boot: 2, counter: 1 }, decided: SLOT_ZERO, trimmed: SLOT_ZERO, part: 0, parts: 1 };
  return [
    { kind: "promise", ballot: bears, ...promise, entries: [{ slot: index, acceptedAt: "decided", batch: FORGED }] },
    { kind: "accepted", ballot: bears, slots: [index], boot: 1 },
    { kind: "catchUpReply", from: index, entries: [FORGED], decided: index, chain: CHAIN, highestRound: 1 },
    { kind: "snapshotOffer", meta },
    { kind: "snapshotChunk", index, chunk: 0, bytes: FORGED.payload, crc: crc32(FORGED.payload) },
    { kind: "readIndexReply", life, id: 1, ballot: bears, index },
    { kind: "changeReply", life, id: 1, slot: index, refusal: null },
    { kind: "settleAck", epoch: 1, slot: index },
    { kind: "joinReply", clusterId, lineage, configuration, listed: true },
  ];
}

test("an answer that nobody asked for changes nothing, and raises no alarm", () => {
  for (const message of answers(acquainted(LINEAGE))) {
    const state = acquainted(LINEAGE);
    assert.equal(refusedText(state, message), "", message.kind);
    assert.equal(state.refused.get("unasked"), 1, message.kind);
  }
});

const propose = (batch: Batch): Message => {
  const bears = ballot(1, 2);
  return { kind: "propose", ballot: bears, slot: slot(1), batch, inform: { ballot: bears, decided: SLOT_ZERO, chain: ZERO_HASH } };
};

test("a coordinator that proposes two values in one slot and ballot is refused", () => {
  const state = acquainted(LINEAGE);
  hear(state, propose(FORGED));
  assert.match(refusedText(state, propose(NOOP_BATCH)), /contradicts a value .*invariants 1 and 6/);
  assert.equal(state.durable.accepted.get(slot(1))?.batch, FORGED);
});

test("a Promise that contradicts this server's log, itself, or what it promises does not count", () => {
  const wrong = (changes: Partial<PromiseReply>, entry: Partial<PromiseEntry>): string => {
    const state = acquainted(LINEAGE);
    hear(state, propose(FORGED));
    step(state, { kind: "persisted", lsn: state.lsn, now: state.now });
    tickUntil(state, 1_000_000);
    step(state, { kind: "nominate", now: state.now });
    const { ballot: prepared } = present(state.candidate, "n1 is half of the voters and breaks ties: it needs no pre-vote");
    const part = { kind: "promise", ballot: prepared, replyId: { boot: 2, counter: 1 }, decided: SLOT_ZERO, trimmed: SLOT_ZERO } as const;
    const entries = [{ slot: slot(1), acceptedAt: ballot(1, 2), batch: FORGED, ...entry }];
    hear(state, { ...part, part: 0, parts: 2, entries: [] });
    const text = refusedText(state, { ...part, part: 1, parts: 2, entries, ...changes });
    assert.equal((state.candidate?.promises.get(replicaId(2))?.complete ?? null) === null, text !== "");
    return text;
  };
  assert.equal(wrong({}, {}), "");
  assert.match(wrong({}, { batch: NOOP_BATCH }), /contradicts a value/);
  assert.match(wrong({ trimmed: slot(1), decided: slot(1) }, { slot: slot(2) }), /other parts/);
  assert.match(wrong({}, { acceptedAt: ballot(3, 1) }), /its promise rules out/);
  assert.match(wrong({}, { slot: slot(2 ** 50) }), /its promise rules out/);
});

test("a server whose disk promised the last round there is starts, says what helps, and never stands", () => {
  const { durable } = newServer();
  const configuration = genesisConfiguration([{ address: N1, diskId: DISK1 }]);
  applyRecord(durable, { kind: "identity", ...IDENTITY, configuration });
  applyRecord(durable, { kind: "promise", ballot: ballot(Number.MAX_SAFE_INTEGER, 2) });
  const state = loneReplica(N1, [N1]);
  const effects = step(state, { kind: "start", durable, now: 0 });
  assert.ok(effects.some((effect) => effect.kind === "notice" && effect.code === "forged-round" && effect.text.includes("synod recover")));
  assert.match(blockedSentence(state) ?? "", /has promised round 9007199254740991/);
  for (let now = 1; now < 5; now++) {
    step(state, { kind: "nominate", now: now * 1_000_000 });
  }
  assert.equal(state.candidate ?? state.coordinator, null);
});
